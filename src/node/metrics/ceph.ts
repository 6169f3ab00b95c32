import type { MemberContext } from "../member/member-context.ts";
import type { Metric } from "./registry.ts";
import { labelled } from "./registry.ts";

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
