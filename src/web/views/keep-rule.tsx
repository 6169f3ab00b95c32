import type { VNode } from "preact";
import { listed } from "../../features/storage/capacity/words.ts";
import { Refusal } from "../api.ts";
import { Field, type Fields } from "../kit/form.tsx";

// Snapshots and backups are kept by rules such as `24h,7d,4w`: the newest of each of so many hours, days and weeks.

const unitNames = {
  min: "per-minute",
  h: "hourly",
  d: "daily",
  w: "weekly",
  mo: "monthly",
  y: "yearly",
} as const;
type Unit = keyof typeof unitNames;
const allUnits: readonly Unit[] = ["min", "h", "d", "w", "mo", "y"];

function countOf(rule: string, unit: Unit): string | undefined {
  return new RegExp(`(?:^|,)(\\d+)${unit}(?:,|$)`).exec(rule)?.[1];
}

/** `24 hourly, 7 daily and 4 weekly` */
export function keepText(rule: string): string {
  const used = allUnits.filter((unit) => countOf(rule, unit) !== undefined);
  return listed(used.map((unit) => `${countOf(rule, unit)} ${unitNames[unit]}`));
}

/** Offers `units`, and every other unit that the rule uses, so that saving never drops a part of it. */
export function KeepFields({
  rule,
  units,
}: {
  readonly rule: string;
  readonly units: readonly Unit[];
}): VNode {
  return (
    <fieldset class="keep-fields">
      <legend>How many to keep</legend>
      {allUnits
        .filter((unit) => units.includes(unit) || countOf(rule, unit) !== undefined)
        .map((unit) => (
          <Field
            key={unit}
            label={unitNames[unit].replace(/^./, (letter) => letter.toUpperCase())}
            name={`keep-${unit}`}
            type="number"
            value={countOf(rule, unit) ?? "0"}
          />
        ))}
    </fieldset>
  );
}

/** Throws a Refusal if a number is negative, or if the rule would keep nothing. */
export function keepRuleOf(fields: Fields): string {
  const counts = allUnits.map((unit) => ({ unit, count: Number(fields.text(`keep-${unit}`)) }));
  if (counts.some(({ count }) => count < 0) || counts.every(({ count }) => count === 0)) {
    throw new Refusal("USAGE", "the numbers must not be negative, and at least one must be above zero");
  }
  return counts.flatMap(({ unit, count }) => (count > 0 ? [`${count}${unit}`] : [])).join();
}
