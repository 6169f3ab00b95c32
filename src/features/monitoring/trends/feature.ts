import { memberWatchOf } from "#features/storage/capacity/capacity-watch.ts";
import type { Feature } from "#node/feature.ts";
import { namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { type LinkFaults, trendEndpoints } from "./contract.ts";
import { Trends } from "./member-trends.ts";
import { nodeLoad } from "./node-load.ts";
import { quotaConditions } from "./quotas/conditions.ts";
import { bucketFindingEntry, shareFindingEntry } from "./quotas/findings.ts";
import { watchQuotas } from "./quotas/watch.ts";
import { localCounters } from "./read-counters.ts";

/** The history of traffic and usage, and the state of the links, for the web page's charts and its map. It also watches quotas. */
export const feature: Feature<typeof trendEndpoints> = {
  endpoints: trendEndpoints,
  resident: Trends,
  entries: [shareFindingEntry, bucketFindingEntry],
  reconcilers: watchQuotas,
  conditions: ({ cluster }) => (cluster === null ? [] : quotaConditions(cluster.document.view().services)),
  handlers: {
    trafficTrend: ({ range }, { daemon }) => daemon.resident(Trends).recorder.traffic(range),
    usageTrend: ({ range, scope }, { daemon }) => {
      // In a large cluster, this makes the member keep its reading of the capacity current.
      memberWatchOf(daemon).headroom();
      return daemon.resident(Trends).recorder.usage(range, scope);
    },
    linkFaults: (_, { cluster }) => linkFaults(cluster),
    nodeLoad: (_, { signal }) => nodeLoad(signal),
    trafficCounters: (_, { cluster, signal }) => localCounters(cluster, pathsOf(cluster), signal),
    trendRecords: (_, { daemon }) => daemon.resident(Trends).recorder.records(),
  },
};

/** Uses what the members have published. The facts of a failed member may be outdated, and are ignored. */
export function linkFaults(member: KnowsMembers): LinkFaults {
  const { nodes } = member.document.view();
  const running = namedMembers(member).filter(({ id }) =>
    ["alive", "suspect"].includes(presenceOf(member, id)),
  );
  const names = new Map<string, string>(running.map(({ id, name }) => [id, name]));
  const pairs = running.flatMap(({ id, name }) =>
    (nodes[id]?.unreached ?? []).flatMap((peer) => {
      const other = names.get(peer);
      if (other === undefined) return [];
      return [name < other ? { from: name, to: other } : { from: other, to: name }];
    }),
  );
  return {
    broken: [...new Map(pairs.map((pair) => [JSON.stringify(pair), pair])).values()],
    slow: running.flatMap(({ id, name }) =>
      (nodes[id]?.slowLinks ?? []).map((link) => ({ node: name, ...link })),
    ),
  };
}
