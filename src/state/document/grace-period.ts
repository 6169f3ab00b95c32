// A retention rule that keeps less takes effect only after a grace period (docs/design/document.md#grace-periods).

import { z } from "zod";

const dayMs = 86_400_000;
const graceMs = 7 * dayMs;

/** A shorter rule, and when it takes effect. */
export function pendingRule<Rule extends z.ZodType>(
  rule: Rule,
): z.ZodObject<{ rule: Rule; at: z.ZodISODateTime }> {
  return z.object({ rule, at: z.iso.datetime() });
}

export interface RuleState<Rule> {
  /** The rule by which data is deleted now. */
  readonly inForce: Rule;
  readonly pending?: { readonly rule: Rule; readonly at: string } | undefined;
}

/** Returns the shortest rule that keeps everything that either rule keeps, in a canonical spelling. */
type Longer<Rule> = (a: Rule, b: Rule) => Rule;

const endOfGrace = (now: number): string => new Date(now + graceMs).toISOString();

function postponed<Rule>(before: Rule, rule: Rule, at: string, longer: Longer<Rule>): RuleState<Rule> {
  const inForce = longer(before, rule);
  return inForce === longer(rule, rule) ? { inForce: rule } : { inForce, pending: { rule, at } };
}

/** The state after an unconfirmed request for a rule. Repeating the request does not extend the grace period. */
export function requestRule<Rule>(
  { inForce, pending }: RuleState<Rule>,
  rule: Rule,
  now: number,
  longer: Longer<Rule>,
): RuleState<Rule> {
  return postponed(inForce, rule, pending?.rule === rule ? pending.at : endOfGrace(now), longer);
}

/** Merges two concurrent edits, so that nothing is deleted earlier than either edit intended. */
export function mergeRules<Rule>(
  a: RuleState<Rule>,
  b: RuleState<Rule>,
  longer: Longer<Rule>,
): RuleState<Rule> {
  const rule = longer(a.pending?.rule ?? a.inForce, b.pending?.rule ?? b.inForce);
  const at = [a, b]
    .flatMap(({ pending }) => pending?.at ?? [])
    .sort()
    .at(-1);
  return at === undefined ? { inForce: rule } : postponed(longer(a.inForce, b.inForce), rule, at, longer);
}

/** The state that the leader has to store now, or null if nothing changes. */
export function advanceRule<Rule>(
  { inForce, pending }: RuleState<Rule>,
  now: number,
): RuleState<Rule> | null {
  if (pending === undefined) return null;
  const leftMs = Date.parse(pending.at) - now;
  // Either a clock is or was wrong, or the cluster was off. The owner may not have had the seven days.
  if (leftMs < -dayMs || leftMs > graceMs + dayMs)
    return { inForce, pending: { ...pending, at: endOfGrace(now) } };
  return leftMs > 0 ? null : { inForce: pending.rule };
}
