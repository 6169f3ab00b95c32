import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { UsageItem } from "#features/monitoring/trends/contract.ts";
import { call } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { Refused } from "../kit/feedback.tsx";
import { Card } from "../kit/layout.tsx";
import { size } from "../model/words.ts";
import { linkTo } from "../router.ts";
import type { Line, Values } from "./plot.ts";
import { TimeChart } from "./time-chart.tsx";
import { fullText, growthText, usageCurves, usageSummary } from "./usage-forecast.ts";

interface UsageProps {
  readonly item: UsageItem;
  readonly times: readonly number[];
}

export function UsageChart({ item, times }: UsageProps): VNode {
  const data = useMemo(() => {
    const { stored, forecast, limit, ...axis } = usageCurves(item, times);
    const lines: Line[] = [{ label: "Stored", values: stored, colour: "series-1" }];
    if (forecast) lines.push({ label: "Forecast", values: forecast, colour: "series-1", dashed: true });
    const limitLabel = item.kind === "cluster" ? "Usable size today" : "Quota";
    if (limit) lines.push({ label: limitLabel, values: limit, colour: "series-6", dashed: true });
    return { ...axis, lines };
  }, [item, times]);
  const title = item.kind === "cluster" ? "Stored data" : `Stored data of ${item.name}`;
  return <TimeChart {...data} title={title} summary={usageSummary(item)} format={size} binary />;
}

export function Figures({
  rows,
}: {
  readonly rows: readonly (readonly [term: string, value: string])[];
}): VNode {
  return (
    <dl class="figures">
      {rows.map(([term, value]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function UsageFigures({ item }: Pick<UsageProps, "item">): VNode {
  const known = (bytes: number | null): string => (bytes === null ? "Unknown" : size(bytes));
  return (
    <Figures
      rows={[
        ["Stored", known(item.bytes)],
        ["Free", known(item.freeBytes)],
        ["Growth", growthText(item)],
        ["Runs full", fullText(item)],
      ]}
    />
  );
}

/** The overview's card. It appears once there is a history to show. */
export function CapacityTrend(): VNode | null {
  const { value, refusal } = useAnswer(() => call("usageTrend", { scope: "cluster" }), 10);
  const item = value?.items[0];
  if (value === undefined || item === undefined || !hasShape(item.history)) return null;
  return (
    <Card title="Stored data over time" actions={<a href={linkTo("capacity")}>By share and bucket</a>}>
      {refusal === undefined ? <UsageChart item={item} times={value.times} /> : <Refused refusal={refusal} />}
    </Card>
  );
}

function hasShape(values: Values): boolean {
  return values.filter((value) => value !== null).length >= 3;
}

/** The shape of a history at a glance. The row around it gives the figures. */
export function Sparkline({ values }: { readonly values: Values }): VNode {
  if (!hasShape(values)) return <span class="quiet">–</span>;
  const shown = values.slice(values.findIndex((value) => value !== null));
  const top = Math.max(1, ...values.map((value) => value ?? 0));
  const path = shown.map((value, index) => {
    if (value === null) return "";
    const point = `${((index / (shown.length - 1)) * 96).toFixed(1)} ${(22 - (value / top) * 20).toFixed(1)}`;
    return `${(shown[index - 1] ?? null) === null ? "M" : "L"}${point}`;
  });
  return (
    <svg class="sparkline" viewBox="0 0 96 24" aria-hidden="true">
      <path d={path.join("")} />
    </svg>
  );
}
