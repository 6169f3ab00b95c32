import type { MemberContext } from "../member/member-context.ts";
import type { Metric } from "./registry.ts";
import { onMember } from "./registry.ts";

/** Ceph, as far as the daemon watches it; Ceph's own manager has the rest. */
export function cephMetrics(cluster: () => MemberContext | null): Metric[] {
  const ofMember = onMember(cluster);
  return [
    {
      name: "microceph_ceph_reachable",
      kind: "gauge",
      help: "1 when Ceph's monitors answered the last question of this node.",
      read: ofMember(({ cephView }) => (cephView.answers ? 1 : 0)),
    },
    {
      name: "microceph_ceph_looks_total",
      kind: "counter",
      help: "How often this node has asked Ceph for its status.",
      read: ofMember(({ cephView }) => cephView.looks),
    },
    {
      name: "microceph_ceph_osds",
      kind: "gauge",
      help: "OSDs as last heard.",
      read: ofMember(({ cephView }) => {
        const osds = cephView.health?.osds;
        if (osds === undefined) return null;
        return Object.entries(osds).map(([state, value]) => ({ labels: { state }, value }));
      }),
    },
  ];
}
