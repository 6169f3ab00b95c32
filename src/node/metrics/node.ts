import type { LobbyHost } from "#mesh/lobby/lobby-host.ts";
import { productVersion } from "#version/version.ts";
import type { MemberContext } from "../member/member-context.ts";
import type { NodeContext } from "../node-context.ts";
import { meshMetrics } from "./mesh.ts";
import { processMetrics } from "./process.ts";
import { labelled, type Metric, renderMetrics } from "./registry.ts";
import { stateMetrics } from "./state.ts";

/** Renders all metrics of this node in Prometheus' text format. `startedAt` is in epoch milliseconds. */
export function nodeMetrics(
  { cluster, loop, events }: NodeContext,
  lobby: LobbyHost,
  startedAt: number,
): string {
  return renderMetrics([
    ...processMetrics({ loop, events, lobby, version: productVersion, startedAt }),
    ...(cluster === null ? [] : [meshMetrics, stateMetrics, cephMetrics].flatMap((of) => of(cluster))),
  ]);
}

/** The metrics about this daemon's view of Ceph. Ceph's manager exports Ceph's own metrics. */
export function cephMetrics({ cephView }: Pick<MemberContext, "cephView">): Metric[] {
  return [
    {
      name: "microceph_ceph_reachable",
      help: "1 if Ceph's monitors answered this node's last status request.",
      read: () => (cephView.answers ? 1 : 0),
    },
    {
      name: "microceph_ceph_looks_total",
      help: "Status requests that this node has sent to Ceph.",
      read: () => cephView.polls,
    },
    {
      name: "microceph_ceph_osds",
      help: "Number of OSDs in the last known Ceph status.",
      read: () => labelled("state", cephView.health?.osds ?? {}),
    },
  ];
}
