import type { MemberContext } from "../member/member-context.ts";
import type { Metric } from "./registry.ts";
import { labelled } from "./registry.ts";

/** Ceph, as far as the daemon watches it; Ceph's own manager has the rest. */
export function cephMetrics({ cephView }: MemberContext): Metric[] {
  return [
    {
      name: "microceph_ceph_reachable",
      help: "1 when Ceph's monitors answered the last question of this node.",
      read: () => (cephView.answers ? 1 : 0),
    },
    {
      name: "microceph_ceph_looks_total",
      help: "How often this node has asked Ceph for its status.",
      read: () => cephView.looks,
    },
    {
      name: "microceph_ceph_osds",
      help: "OSDs as last heard.",
      read: () => labelled("state", cephView.health?.osds ?? {}),
    },
  ];
}
