const datasource = { type: "prometheus", uid: `\${DS_PROMETHEUS}` };
const height = 6;

/** Expressions by their legends; one alone needs none. */
type Queries = string | Readonly<Record<string, string>>;

/** `width`: of 24. `values`: what is shown instead of a number. */
function panel(type: string, title: string, width: number, unit: string, queries: Queries, values?: object) {
  const asked =
    typeof queries === "string"
      ? [{ expr: queries }]
      : Object.entries(queries).map(([legendFormat, expr]) => ({ expr, legendFormat }));
  const targets = asked.map((query, at) => ({ refId: String.fromCharCode(65 + at), datasource, ...query }));
  const mappings = values === undefined ? [] : [{ type: "value", options: values }];
  return { title, type, width, targets, fieldConfig: { defaults: { unit, mappings }, overrides: [] } };
}

const graph = (title: string, unit: string, queries: Queries) =>
  panel("timeseries", title, 12, unit, queries);

/** The read and write rates, summed over all pools: bytes per second with the suffix, otherwise operations per second. */
function rates(suffix: "_bytes" | ""): Queries {
  return { read: `sum(rate(ceph_pool_rd${suffix}[1m]))`, written: `sum(rate(ceph_pool_wr${suffix}[1m]))` };
}

const panels = [
  panel("stat", "Health", 4, "short", "ceph_health_status", {
    0: { text: "HEALTH_OK", color: "green" },
    1: { text: "HEALTH_WARN", color: "orange" },
    2: { text: "HEALTH_ERR", color: "red" },
  }),
  panel("stat", "Used", 4, "percentunit", "ceph_cluster_total_used_raw_bytes / ceph_cluster_total_bytes"),
  panel("stat", "OSDs", 4, "short", { up: "sum(ceph_osd_up)", all: "count(ceph_osd_up)" }),
  panel("stat", "Monitors in quorum", 4, "short", "sum(ceph_mon_quorum_status)"),
  panel("stat", "Members", 8, "short", { "{{state}}": "max by (state) (microceph_members)" }),
  graph("Clients: data", "Bps", rates("_bytes")),
  graph("Clients: requests", "ops", rates("")),
  graph("Placement groups", "short", {
    all: "sum(ceph_pg_total)",
    active: "sum(ceph_pg_active)",
    clean: "sum(ceph_pg_clean)",
  }),
  graph("Used by pools", "bytes", {
    "{{name}}": "ceph_pool_stored_raw * on (pool_id) group_left (name) ceph_pool_metadata",
  }),
  graph("Daemons: memory", "bytes", { "{{instance}}": "microceph_resident_memory_bytes" }),
  graph("Decisions", "short", {
    "{{state}}": "max by (state) (sum by (instance, state) (microceph_decisions))",
  }),
];

function laidOut() {
  let [x, y] = [0, 0];
  return panels.map(({ title, type, width, ...content }, at) => {
    if (x + width > 24) [x, y] = [0, y + height];
    const gridPos = { x, y, w: width, h: height };
    x += width;
    return { id: at + 1, title, type, datasource, gridPos, ...content };
  });
}

/** What Grafana imports; it asks then which Prometheus it is about. */
export const grafanaDashboard = {
  __inputs: [{ name: "DS_PROMETHEUS", label: "Prometheus", type: "datasource", pluginId: "prometheus" }],
  ...{ uid: "microceph", title: "MicroCeph", tags: ["ceph"], schemaVersion: 39, refresh: "10s" },
  time: { from: "now-1h", to: "now" },
  panels: laidOut(),
};
