import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { Table } from "../kit/table.tsx";
import { timeText } from "./format.ts";
import { alignedData, createPlot, type PlotData } from "./plot.ts";

interface TimeChartProps extends PlotData {
  readonly title: string;
  /** What the chart shows, in whole sentences, for somebody who cannot see it. */
  readonly summary: string;
}

/** A line chart whose legend shows the values under the pointer. The same values are available as a table. */
export function TimeChart(props: TimeChartProps): VNode {
  const { title, summary, times, lines, gaps, format } = props;
  const [pointed, setPointed] = useState<number | null>(null);
  const [hasTable, setHasTable] = useState(false);
  const canvas = usePlot(props, setPointed);
  const pointedTime = times[pointed ?? -1];
  return (
    <div class="chart">
      <div ref={canvas} class="chart-canvas" role="img" aria-label={`${title}. ${summary}`} />
      <ul class="chart-legend" aria-label={`Legend of ${title}`}>
        {lines.map(({ label, values, colour, dashed }) => {
          const value = values[pointed ?? -1] ?? null;
          return (
            <li key={label}>
              <span class={dashed ? "swatch dashed" : "swatch"} style={{ color: `var(--${colour})` }} />
              {label} {value !== null && <b>{format(value)}</b>}
            </li>
          );
        })}
        {gaps.includes(true) && (
          <li>
            <span class="swatch gap" /> Not measured
          </li>
        )}
        <li class="chart-time">{pointedTime !== undefined && timeText(pointedTime)}</li>
      </ul>
      <details onToggle={({ currentTarget }) => setHasTable(currentTarget.open)}>
        <summary>Show as a table</summary>
        {hasTable && <ValueTable {...props} />}
      </details>
    </div>
  );
}

/** Newest first. A run of intervals without measurements takes one row. */
function ValueTable({ title, times, lines, gaps, format }: TimeChartProps): VNode {
  const rows = [...times.keys()].filter((index) => !(gaps[index] && gaps[index + 1])).reverse();
  const valueColumns = lines.map(({ label, values, dashed }) => ({
    title: label,
    class: "number",
    cell: (index: number): string => {
      const value = values[index] ?? null;
      if (value !== null) return format(value);
      return gaps[index] && !dashed ? "Not measured" : "–";
    },
  }));
  const timeColumn = {
    title: "Time",
    cell: (index: number): string =>
      `${gaps[index] && gaps[index - 1] ? "Until " : ""}${timeText(times[index] ?? 0)}`,
  };
  return <Table label={title} rows={rows} keyOf={(index) => index} columns={[timeColumn, ...valueColumns]} />;
}

/** Keeps a plot in step with its data, its width and the theme. Returns the reference for its container. */
function usePlot(
  data: PlotData,
  onPoint: (index: number | null) => void,
): { current: HTMLDivElement | null } {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef(data);
  latest.current = data;
  const labels = data.lines.map(({ label }) => label).join();
  useEffect(() => {
    const parent = container.current;
    if (parent === null) return;
    const draw = (): void => {
      plot.current?.destroy();
      plot.current = createPlot(parent, () => latest.current, onPoint);
    };
    const resizing = new ResizeObserver(() => {
      const width = parent.clientWidth;
      if (width > 0 && width !== plot.current?.width)
        plot.current?.setSize({ width, height: plot.current.height });
    });
    draw();
    resizing.observe(parent);
    document.addEventListener("theme-changed", draw);
    return () => {
      document.removeEventListener("theme-changed", draw);
      resizing.disconnect();
      plot.current?.destroy();
      plot.current = null;
    };
  }, [labels, onPoint]);
  // Moving the pointer renders this component again, but does not change its properties.
  useEffect(() => plot.current?.setData(alignedData(data)), [data.times, data.lines]);
  return container;
}
