import type { Obstacle } from "#features/cluster/permits/judge.ts";
import type { MemberRef } from "#health/condition.ts";
import { run, say, type Text } from "#health/text.ts";

/** The advice if the maintenance of one of the `maintained` members prevents that of the member `name`. */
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
