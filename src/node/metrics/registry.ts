/** One value of a metric, with labels if the metric has several values. */
export interface Sample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

/** A Prometheus metric. `read` returns its current value, or null if there is no value yet. */
export interface Metric {
  /** `microceph_…`, ending in the base unit, or in `_total` for a counter. */
  readonly name: string;
  /** If this is absent, the metric is a counter if its name ends in `_total`, and otherwise a gauge. */
  readonly kind?: "summary";
  readonly help: string;
  readonly read: () => number | null | readonly Sample[];
}

/** Renders Prometheus' text format: https://prometheus.io/docs/instrumenting/exposition_formats/ */
export function renderMetrics(metrics: readonly Metric[]): string {
  return metrics.map(renderMetric).join("");
}

function renderMetric(metric: Metric): string {
  const { name, help, read, kind = name.endsWith("_total") ? "counter" : "gauge" } = metric;
  const found = read();
  const samples = typeof found === "number" ? [{ value: found }] : (found ?? []);
  const lines = samples.map(
    ({ labels, value }: Sample) => `${name}${labelText(labels)} ${numberText(value)}\n`,
  );
  return lines.length === 0 ? "" : `# HELP ${name} ${help}\n# TYPE ${name} ${kind}\n${lines.join("")}`;
}

function labelText(labels: Sample["labels"]): string {
  const pairs = Object.entries(labels ?? {}).map(([key, value]) => {
    const escaped = value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
    return `${key}="${escaped}"`;
  });
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function numberText(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  return String(value);
}

/** Counts the items for each set of labels, as in `countBy(members, ({ state }) => ({ state }))`. */
export function countBy<T>(
  items: Iterable<T>,
  labelsOf: (item: T) => Readonly<Record<string, string>>,
): Sample[] {
  const groups = Map.groupBy([...items].map(labelsOf), (labels) => JSON.stringify(labels));
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, same]) => ({ labels: same[0] ?? {}, value: same.length }));
}

export function labelled(label: string, counts: Readonly<Record<string, number>>): Sample[] {
  return Object.entries(counts).map(([key, value]) => ({ labels: { [label]: key }, value }));
}
