import { adviceOf, hasCause, maintainedIn, type Obstacle } from "#features/cluster/permits/judge.ts";
import { say, type Text } from "#health/text.ts";

/** Why the member `name` cannot enter maintenance. The page shows this instead of the obstacles' texts about OSDs. */
export function adviceFor(name: string, obstacles: readonly Obstacle[]): Text {
  const other = maintainedIn(obstacles);
  if (other !== undefined)
    return say`the cluster cannot spare ${name} while ${other.name} is in maintenance. ${adviceOf(obstacles) ?? ""}`;
  if (hasCause(obstacles, "permit"))
    return say`the cluster cannot spare ${name} while other work stops a node or a disk. Try again when that work has finished`;
  const effect = obstacles.some(({ about }) => about === "data")
    ? say`some data could be unavailable without ${name}`
    : say`the other nodes could not keep the cluster running without ${name}`;
  return say`${effect}. If the overview shows a problem or missing copies, try again when that has ended. Otherwise the cluster has too few nodes or copies to spare a node`;
}

/** For the page, if a check has ended with an error instead of a verdict. */
export function uncheckedAdvice(name: string): Text {
  return say`the cluster could not check whether it can spare ${name}. Check the overview for a problem, and then try again`;
}
