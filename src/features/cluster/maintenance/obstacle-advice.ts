import type { Obstacle } from "#features/cluster/permits/judge.ts";
import type { MemberRef } from "#health/condition.ts";
import { run, say, type Text } from "#health/text.ts";

/** Advice for the member `name`, which cannot enter maintenance while one of the `maintained` members is in maintenance. */
export function adviceFor(
  name: string,
  obstacles: readonly Obstacle[],
  maintained: readonly MemberRef[],
): Text | undefined {
  const reserved = obstacles.flatMap(({ causes }) =>
    causes.flatMap(({ kind, scope }) => (kind === "reservation" && scope.kind === "host" ? scope.peer : [])),
  );
  const other = maintained.find(({ id }) => reserved.includes(id));
  if (other === undefined) return undefined;
  const member = { id: other.id, name: other.name };
  return say`the cluster cannot spare ${name} while ${other.name} is in maintenance. When ${other.name} is running again, ${run("endMaintenance", { member })}`;
}
