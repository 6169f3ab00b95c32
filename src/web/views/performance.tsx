import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { TrafficRange, TrafficTrend } from "#features/monitoring/trends/contract.ts";
import { durationInWords, unitLasting } from "#ids/duration.ts";
import { call } from "../api.ts";
import { shortLatency, shortRate, timeText } from "../charts/format.ts";
import type { Line, Values } from "../charts/plot.ts";
import { RangeSwitch } from "../charts/range-switch.tsx";
import { TimeChart } from "../charts/time-chart.tsx";
import { Figures } from "../charts/usage-chart.tsx";
import { useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { Card, Details, Notice, View } from "../kit/layout.tsx";
import { size } from "../model/words.ts";

export function Performance(): VNode {
  const [range, setRange] = useState<TrafficRange>("hour");
  const answer = useAnswer(() => call("trafficTrend", { range }), range === "hour" ? 5 : 30, range);
  return (
    <View
      title="Performance"
      lead="How much all clients read and write, and how long the cluster takes to answer them."
      actions={
        <RangeSwitch<TrafficRange> ranges={["hour", "day", "month"]} value={range} onChange={setRange} />
      }
    >
      <Shown answer={answer}>{(trend) => <Traffic trend={trend} />}</Shown>
    </View>
  );
}

function Traffic({ trend }: { readonly trend: TrafficTrend }): VNode {
  const { axis, rates, latencies } = useMemo(() => curvesOf(trend), [trend]);
  const { times, gaps } = axis;
  const isEmpty = !gaps.includes(false);
  const total = (values: Values): string => {
    const bytes = trend.observedSeconds.reduce(
      (sum, seconds, index) => sum + seconds * (values[index] ?? 0),
      0,
    );
    return isEmpty ? "Unknown" : size(Math.round(bytes));
  };
  const summary = (lines: readonly Line[], format: (value: number) => string): string =>
    [
      ...lines.map(({ label, values }) => {
        const peak = peakOf(values);
        if (peak === null) return `${label}: none measured.`;
        return `${label}: at most ${format(peak)}, at ${timeText(times[values.indexOf(peak)] ?? 0)}.`;
      }),
      gaps.includes(true) ? "Parts of the period were not measured." : "",
    ].join(" ");
  return (
    <>
      {isEmpty && (
        <Notice tone="info">
          Nothing was measured in this period. Measurements appear within two minutes while the disks are
          running.
        </Notice>
      )}
      <Card title="Throughput">
        <Figures
          rows={[
            ["Read in total", total(trend.readBytesPerSecond)],
            ["Written in total", total(trend.writeBytesPerSecond)],
            ["Peak read rate", peakText(trend.readBytesPerSecond, shortRate)],
            ["Peak write rate", peakText(trend.writeBytesPerSecond, shortRate)],
          ]}
        />
        <TimeChart
          {...axis}
          title="Throughput"
          summary={summary(rates, shortRate)}
          lines={rates}
          format={shortRate}
          binary
        />
      </Card>
      <Card title="Response time">
        <Figures
          rows={[
            ["Typical read", medianText(trend.readLatencyMs)],
            ["Typical write", medianText(trend.writeLatencyMs)],
            ["Slowest reads", peakText(trend.readLatencyMs, shortLatency)],
            ["Slowest writes", peakText(trend.writeLatencyMs, shortLatency)],
          ]}
        />
        <TimeChart
          {...axis}
          title="Response time"
          summary={summary(latencies, shortLatency)}
          lines={latencies}
          format={shortLatency}
          binary={false}
        />
        <small>
          Each point is an average over {stepText(trend.stepSeconds)}. The lines have gaps where nobody was
          reading or writing.
        </small>
        <Details>
          <p>
            The figures come from the request counters of Ceph's OSDs. They exclude replication and recovery
            traffic, and the time that a request spends in a gateway or on its way from the client.
          </p>
        </Details>
      </Card>
    </>
  );
}

interface Curves {
  readonly axis: { readonly times: readonly number[]; readonly gaps: readonly boolean[] };
  readonly rates: readonly Line[];
  readonly latencies: readonly Line[];
}

function curvesOf(trend: TrafficTrend): Curves {
  // The newest interval is not a gap merely because it has only just begun.
  const length = trend.times.length - (trend.readBytesPerSecond.at(-1) === null ? 1 : 0);
  const pair = (read: Values, write: Values): Line[] => [
    { label: "Read", values: read.slice(0, length), colour: "series-1" },
    { label: "Write", values: write.slice(0, length), colour: "series-4" },
  ];
  const gaps = trend.readBytesPerSecond.slice(0, length).map((rate) => rate === null);
  return {
    axis: { times: trend.times.slice(0, length), gaps },
    rates: pair(trend.readBytesPerSecond, trend.writeBytesPerSecond),
    latencies: pair(trend.readLatencyMs, trend.writeLatencyMs),
  };
}

function peakOf(values: Values): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : Math.max(...known);
}

function peakText(values: Values, format: (value: number) => string): string {
  const peak = peakOf(values);
  return peak === null ? "–" : format(peak);
}

function medianText(latencies: Values): string {
  const sorted = latencies.filter((ms) => ms !== null).sort((a, b) => a - b);
  const median = sorted[Math.floor(sorted.length / 2)];
  return median === undefined ? "–" : shortLatency(median);
}

function stepText(seconds: number): string {
  const unit = unitLasting(seconds * 1000);
  return unit === undefined ? durationInWords(seconds * 1000) : `one ${unit}`;
}
