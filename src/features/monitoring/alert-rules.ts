interface Rule {
  readonly alert: string;
  readonly severity: "critical" | "warning";
  readonly expr: string;
  /** How long it has to be so. */
  readonly lasts: string;
  readonly summary: string;
  readonly description: string;
}

/** Of Ceph's metrics, as `enable prometheus` shows them. */
const ofCeph: readonly Rule[] = [
  {
    ...{ alert: "CephUnavailableData", severity: "critical", lasts: "2m" },
    // Groups whose OSDs are all gone keep the state that was last heard of them.
    expr: "sum(ceph_pg_total) - sum(ceph_pg_active) > 0 or sum(ceph_pg_stale) > 0",
    summary: "{{ $value }} placement groups serve nothing",
    description: "Clients that need this data wait. On any member: microceph doctor",
  },
  {
    ...{ alert: "CephHealthError", severity: "critical", lasts: "2m" },
    expr: "ceph_health_status == 2",
    summary: "Ceph reports HEALTH_ERR",
    description: "On any member: microceph doctor",
  },
  {
    ...{ alert: "CephHealthWarning", severity: "warning", lasts: "15m" },
    expr: "ceph_health_status == 1",
    summary: "Ceph has reported HEALTH_WARN for 15 minutes",
    description: "On any member: microceph doctor",
  },
  {
    ...{ alert: "CephMetricsMissing", severity: "critical", lasts: "5m" },
    expr: "absent(ceph_health_status)",
    summary: "No manager of Ceph answers Prometheus",
    description: "Nothing else is known of Ceph meanwhile. On any member: microceph status",
  },
  {
    ...{ alert: "CephMonitorOutOfQuorum", severity: "warning", lasts: "5m" },
    expr: "ceph_mon_quorum_status == 0",
    summary: "{{ $labels.ceph_daemon }} is out of quorum",
    description: "Fewer hosts may fail than usual. On any member: microceph explain mon",
  },
  {
    ...{ alert: "CephOsdDown", severity: "warning", lasts: "5m" },
    expr: "ceph_osd_up == 0",
    summary: "{{ $labels.ceph_daemon }} is down",
    description: "On any member: microceph explain {{ $labels.ceph_daemon }}",
  },
  {
    ...{ alert: "CephFillsUp", severity: "warning", lasts: "15m" },
    expr: "ceph_cluster_total_used_raw_bytes / ceph_cluster_total_bytes > 0.75",
    summary: "Ceph is {{ $value | humanizePercentage }} full",
    description:
      "Add disks (microceph disk add) or delete data: once an OSD is 95 % full, Ceph refuses writes",
  },
];

/** Of the daemons' own, as `microceph metrics` shows them on each member. */
const ofMembers: readonly Rule[] = [
  {
    // A manager goes on showing what it last knew.
    ...{ alert: "MicrocephCephSilent", severity: "critical", lasts: "2m" },
    expr: "microceph_ceph_reachable == 0",
    summary: "Ceph's monitors do not answer {{ $labels.instance }}",
    description: "On this member: microceph doctor",
  },
  {
    ...{ alert: "MicrocephNoQuorum", severity: "critical", lasts: "5m" },
    expr: "microceph_quorum == 0",
    summary: "{{ $labels.instance }} knows of no quorum of voters",
    description: "Ceph goes on; nothing can be decided. On this member: microceph mesh status",
  },
  {
    ...{ alert: "MicrocephMemberFailed", severity: "warning", lasts: "10m" },
    expr: 'max(microceph_members{state="failed"}) > 0',
    summary: "{{ $value }} members do not answer",
    description: "On any member: microceph mesh status",
  },
  {
    ...{ alert: "MicrocephDaemonSlow", severity: "warning", lasts: "10m" },
    expr: 'microceph_event_loop_delay_seconds{quantile="1"} > 2',
    summary: "microcephd on {{ $labels.instance }} is late by {{ $value }} s",
    description: "Its host is overloaded: others may take it for gone",
  },
  {
    ...{ alert: "MicrocephEventsLost", severity: "warning", lasts: "0m" },
    expr: "increase(microceph_events_dropped_total[10m]) > 0",
    summary: "{{ $labels.instance }} could not write events to its disk",
    description: "On this member: df -h /var/lib/microceph",
  },
];

function group(name: string, rules: readonly Rule[]): object {
  const written = rules.map(({ alert, severity, expr, lasts, summary, description }) => ({
    ...{ alert, expr, for: lasts, labels: { severity } },
    annotations: { summary, description },
  }));
  return { name, rules: written };
}

/** A rule file of Prometheus. */
export const alertRules = { groups: [group("ceph", ofCeph), group("microceph", ofMembers)] };
