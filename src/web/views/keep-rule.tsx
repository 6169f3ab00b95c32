import type { VNode } from "preact";
import { allUnits, countOf, type Unit, unitNames } from "#features/storage/snapshots/keep-text.ts";
import { Refusal } from "../api.ts";
import { Field, type Fields } from "../kit/form.tsx";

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
            type="count"
            value={countOf(rule, unit) ?? "0"}
          />
        ))}
    </fieldset>
  );
}

/** Throws a Refusal if the rule would keep nothing. */
export function keepRuleOf(fields: Fields): string {
  const counts = allUnits.map((unit) => ({ unit, count: Number(fields.text(`keep-${unit}`)) }));
  if (counts.every(({ count }) => count === 0)) {
    throw new Refusal("USAGE", "at least one of the numbers must be above zero");
  }
  return counts.flatMap(({ unit, count }) => (count > 0 ? [`${count}${unit}`] : [])).join();
}
