import type { Condition } from "../../../api/contract/health.ts";
import { warning } from "../../monitoring/status/condition.ts";

/** Members of which not everything is known to the others: there was no room for it. */
export function leftOutConditions(
  members: readonly { readonly name: string; readonly leftOut: Readonly<Record<string, number>> }[],
): Condition[] {
  return members.flatMap(({ name, leftOut }): Condition[] => {
    const counts = Object.entries(leftOut).map(([what, count]) => `${count} of its ${what}`);
    if (counts.length === 0) return [];
    return [
      warning(
        "FACTS_LEFT_OUT",
        `${name} has more disks, addresses or other items than it can report, so the other members do not list ${counts.join(", ")}`,
      ),
    ];
  });
}
