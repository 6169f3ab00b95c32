import uPlot from "uplot";
import { timeText } from "./format.ts";

export type Values = readonly (number | null)[];

export interface Line {
  readonly label: string;
  /** One for each time. The line is interrupted at null. */
  readonly values: Values;
  /** The name of a colour in styles/tokens.css. */
  readonly colour: "series-1" | "series-4" | "series-6";
  /** A forecast or a limit, as opposed to a measurement. */
  readonly dashed?: boolean;
}

export interface PlotData {
  /** Seconds since the epoch, ascending. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  /** For each time, whether nothing was measured. */
  readonly gaps: readonly boolean[];
  readonly format: (value: number) => string;
  /** True for bytes, whose axis is divided at powers of two. */
  readonly binary: boolean;
}

const height = 200;
const daySeconds = 86_400;
const powersOfTwo = Array.from({ length: 62 }, (_, power) => 2 ** power);

/** Draws in the current theme. `latest` is read at every redraw, so that new data needs only `setData`. */
export function createPlot(
  parent: HTMLElement,
  latest: () => PlotData,
  onPoint: (index: number | null) => void,
): uPlot {
  const style = getComputedStyle(parent);
  const colour = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  const { lines, binary } = latest();
  const axis: uPlot.Axis = {
    stroke: colour("quiet"),
    font: `12px ${style.fontFamily}`,
    ticks: { show: false },
  };
  const options: uPlot.Options = {
    width: parent.clientWidth,
    height,
    padding: [10, 28, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max((max ?? 0) * 1.08, binary ? 4096 : 1)] } },
    axes: [
      { ...axis, size: 28, space: 80, grid: { show: false }, values: timeLabels },
      {
        ...axis,
        size: 72,
        space: 34,
        grid: { stroke: colour("line"), width: 1 },
        values: (_plot, splits) => splits.map(latest().format),
        ...(binary && { incrs: powersOfTwo }),
      },
    ],
    series: [{}, ...lines.map((line) => seriesOf(line, colour(line.colour)))],
    hooks: {
      drawClear: [(plot) => shadeGaps(plot, latest(), colour("sunken"))],
      setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)],
    },
  };
  return new uPlot(options, alignedData(latest()), parent);
}

export function alignedData({ times, lines }: PlotData): uPlot.AlignedData {
  return [[...times], ...lines.map(({ values }) => [...values])];
}

function seriesOf({ label, dashed }: Line, stroke: string): uPlot.Series {
  if (dashed) return { label, stroke, width: 1.5, dash: [6, 5], points: { show: false } };
  const points = { show: false, size: 6, fill: stroke, filter: markedPoints };
  return { label, stroke, width: 1.75, fill: `${stroke}1a`, points };
}

/** A value between two gaps has no line, and the line of a new history is too short to see. Both get a point. */
function markedPoints({ data }: uPlot, series: number): number[] {
  const values = Array.from(data[series] ?? []);
  const isKnown = (index: number): boolean => typeof values[index] === "number";
  const known = [...values.keys()].filter(isKnown);
  return known.filter((index) => index === known.at(-1) || (!isKnown(index - 1) && !isKnown(index + 1)));
}

function timeLabels(_plot: uPlot, splits: number[], _axis: number, _space: number, step: number): string[] {
  const isMidnight = (time: number): boolean => new Date(time * 1000).setHours(0, 0, 0, 0) === time * 1000;
  return splits.map((time) => timeText(time, step < daySeconds && !isMidnight(time) ? "clock" : "day"));
}

function shadeGaps(plot: uPlot, { times, gaps }: PlotData, colour: string): void {
  const xOf = (index: number): number => {
    const time = times[Math.max(0, Math.min(times.length - 1, index))] ?? 0;
    return Math.round(plot.valToPos(time, "x", true));
  };
  // Saving and restoring keeps the context in the state that uPlot has cached.
  plot.ctx.save();
  plot.ctx.fillStyle = colour;
  for (const [index, isGap] of gaps.entries()) {
    if (isGap)
      plot.ctx.fillRect(xOf(index - 1), plot.bbox.top, xOf(index + 1) - xOf(index - 1), plot.bbox.height);
  }
  plot.ctx.restore();
}
