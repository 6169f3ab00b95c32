import { type Condition, defineCondition } from "../../../health/condition.ts";
import { run, say } from "../../../health/text.ts";

const factsLeftOut = defineCondition<{ name: string; counts: readonly string[] }>({
  code: "FACTS_LEFT_OUT",
  severity: "warning",
  problem: ({ name, counts }) =>
    say`${name} has more disks, addresses or other items than it can report, so the other {members|nodes} do not list ${counts.join(", ")}`,
  advice: ({ name }) => say`these items still work. To see all disks, on ${name} ${run("listHostDisks")}`,
});

/** Members of which not everything is known to the others: there was no room for it. */
export function leftOutConditions(
  members: readonly { readonly name: string; readonly leftOut: Readonly<Record<string, number>> }[],
): Condition[] {
  return members.flatMap(({ name, leftOut }): Condition[] => {
    const counts = Object.entries(leftOut).map(([what, count]) => `${count} of its ${what}`);
    return counts.length === 0 ? [] : [factsLeftOut.raise({ name, counts })];
  });
}
