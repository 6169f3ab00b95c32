type Texts = Readonly<Record<"expr" | "summary" | "description", string>>;

/** `lasts`: how long it has to be so. */
function rule(severity: "critical" | "warning", alert: string, lasts: string, { expr, ...texts }: Texts) {
  return { alert, expr, for: lasts, labels: { severity }, annotations: texts };
}

/** Of Ceph's metrics, as `enable prometheus` shows them. */
const ofCeph = [
  rule("critical", "CephUnavailableData", "2m", {
    // Groups whose OSDs are all gone keep the state that was last heard of them.
    expr: "sum(ceph_pg_total) - sum(ceph_pg_active) > 0 or sum(ceph_pg_stale) > 0",
    summary: "{{ $value }} placement groups are unavailable",
    description: "Clients that need this data are blocked. On any member, run: microceph doctor",
  }),
  rule("critical", "CephHealthError", "2m", {
    expr: "ceph_health_status == 2",
    summary: "Ceph reports HEALTH_ERR",
    description: "On any member: microceph doctor",
  }),
  rule("warning", "CephHealthWarning", "15m", {
    expr: "ceph_health_status == 1",
    summary: "Ceph has reported HEALTH_WARN for 15 minutes",
    description: "On any member: microceph doctor",
  }),
  rule("critical", "CephMetricsMissing", "5m", {
    expr: "absent(ceph_health_status)",
    summary: "Prometheus cannot scrape any Ceph manager",
    description: "No other Ceph alert can fire until this is fixed. On any member, run: microceph status",
  }),
  rule("warning", "CephMonitorOutOfQuorum", "5m", {
    expr: "ceph_mon_quorum_status == 0",
    summary: "{{ $labels.ceph_daemon }} is out of quorum",
    description:
      "The cluster tolerates fewer host failures than usual. On any member, run: microceph explain mon",
  }),
  rule("warning", "CephOsdDown", "5m", {
    expr: "ceph_osd_up == 0",
    summary: "{{ $labels.ceph_daemon }} is down",
    description: "On any member: microceph explain {{ $labels.ceph_daemon }}",
  }),
  rule("warning", "CephFillsUp", "15m", {
    expr: "ceph_cluster_total_used_raw_bytes / ceph_cluster_total_bytes > 0.75",
    summary: "Ceph is {{ $value | humanizePercentage }} full",
    description:
      "Add disks (microceph disk add) or delete data: once an OSD is 95 % full, Ceph refuses writes",
  }),
];

/** Of the daemons' own, as `microceph metrics` shows them on each member. */
const ofMembers = [
  // A manager goes on showing what it last knew.
  rule("critical", "MicrocephCephSilent", "2m", {
    expr: "microceph_ceph_reachable == 0",
    summary: "Ceph's monitors do not answer {{ $labels.instance }}",
    description: "On this member: microceph doctor",
  }),
  rule("critical", "MicrocephNoQuorum", "5m", {
    expr: "microceph_quorum == 0",
    summary: "{{ $labels.instance }} cannot reach a majority of the voters",
    description:
      "Ceph keeps running, but the cluster cannot make changes. On this member, run: microceph mesh status",
  }),
  rule("warning", "MicrocephMemberFailed", "10m", {
    expr: 'max(microceph_members{state="failed"}) > 0',
    summary: "{{ $value }} members do not answer",
    description: "On any member: microceph mesh status",
  }),
  rule("warning", "MicrocephDaemonSlow", "10m", {
    expr: 'microceph_event_loop_delay_seconds{quantile="1"} > 2',
    summary: "The event loop of microcephd on {{ $labels.instance }} is delayed by {{ $value }} s",
    description: "The host is overloaded, so other members might consider it failed",
  }),
  rule("warning", "MicrocephEventsLost", "0m", {
    expr: "increase(microceph_events_dropped_total[10m]) > 0",
    summary: "{{ $labels.instance }} could not write events to its disk",
    description: "On this member: microceph doctor",
  }),
];

/** A rule file of Prometheus. */
export const alertRules = {
  groups: [
    { name: "ceph", rules: ofCeph },
    { name: "microceph", rules: ofMembers },
  ],
};
