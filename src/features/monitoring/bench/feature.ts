import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { PeerId } from "../../../ids/ids.ts";
import type { Feature } from "../../../node/feature.ts";
import { networksOf } from "../../../node/member/cluster-facts.ts";
import { askMember, requestFor } from "../../../node/member-job.ts";
import { addressIn } from "../../../node/network/interface-facts.ts";
import { pathsOf } from "../../../node/runtime-of.ts";
import { benchJob } from "./bench-job.ts";
import { performanceConditions } from "./conditions.ts";
import { benchEndpoints, linkListener } from "./contract.ts";
import { measureDisk } from "./measure-disk.ts";
import { listenForMeasurement, measureLink } from "./measure-link.ts";
import { Performance } from "./performance.ts";

/** Answers "why is it slow?", on request with a benchmark and all the time with conditions. */
export const feature: Feature<typeof benchEndpoints> = {
  endpoints: benchEndpoints,
  jobs: [benchJob],
  resident: Performance,
  conditions: (node, { members }) => {
    const nodes = node.cluster?.document.view().nodes ?? {};
    const online = members.flatMap(({ id, name, presence }) => {
      const facts = nodes[id as PeerId];
      return facts === undefined || presence === "failed"
        ? []
        : [{ id, name, osds: facts.osds, slowLinks: facts.slowLinks }];
    });
    return performanceConditions(online, node.resident(Performance).latencies.outliers);
  },
  handlers: {
    bench: (request, { join }) => join(benchJob, request),
    benchDisk: ({ osd }, { cluster, signal }) =>
      measureDisk(pathsOf(cluster).adminSocket("osd", osd), signal),
    benchLink: async ({ to, network }, { cluster, signal }) => {
      const request = requestFor("benchListen", { network });
      const listener = linkListener.parse(
        await askMember(cluster, to, request, { deadlineMs: 5_000, signal }),
      );
      return measureLink(listener, signal);
    },
    benchListen: ({ network }, { cluster }) => {
      const subnets = networksOf(cluster.journal.entries())?.clusterNetwork ?? "";
      const address =
        network === "public"
          ? cluster.publicAddress(cluster.self)
          : addressIn(cluster.addressesOf(cluster.self), subnets);
      if (address === null) {
        throw new MicrocephError(
          "ADDRESS_UNAVAILABLE",
          `${cluster.handle} has no address in Ceph's ${network} network`,
        );
      }
      return listenForMeasurement(address);
    },
  },
};
