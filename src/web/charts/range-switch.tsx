import type { VNode } from "preact";

interface RangeSwitchProps<Range extends string> {
  readonly ranges: readonly Range[];
  readonly value: Range;
  readonly onChange: (range: Range) => void;
}

export function RangeSwitch<Range extends string>({
  ranges,
  value,
  onChange,
}: RangeSwitchProps<Range>): VNode {
  return (
    <fieldset class="range-switch" aria-label="Period">
      {ranges.map((range) => (
        <button key={range} type="button" aria-pressed={range === value} onClick={() => onChange(range)}>
          Last {range}
        </button>
      ))}
    </fieldset>
  );
}
