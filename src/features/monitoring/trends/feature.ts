import type { Feature } from "../../../node/feature.ts";
import { pathsOf } from "../../../node/runtime-of.ts";
import { memberWatchOf } from "../../storage/capacity/capacity-watch.ts";
import { trendEndpoints } from "./contract.ts";
import { linkFaults } from "./link-faults.ts";
import { Trends } from "./member-trends.ts";
import { localCounters } from "./read-counters.ts";

/** The history of traffic and usage, and the state of the links, for the web page's charts and its map. */
export const feature: Feature<typeof trendEndpoints> = {
  endpoints: trendEndpoints,
  resident: Trends,
  handlers: {
    trafficTrend: ({ range }, { daemon }) => daemon.resident(Trends).recorder.traffic(range),
    usageTrend: ({ range, scope }, { daemon }) => {
      // In a large cluster, this makes the member keep its reading of the capacity current.
      memberWatchOf(daemon).headroom();
      return daemon.resident(Trends).recorder.usage(range, scope);
    },
    linkFaults: (_, { cluster }) => linkFaults(cluster),
    trafficCounters: (_, { cluster, signal }) => localCounters(cluster, pathsOf(cluster), signal),
    trendRecords: (_, { daemon }) => daemon.resident(Trends).recorder.records(),
  },
};
