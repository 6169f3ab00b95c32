import { shortBuild } from "#version/build-text.ts";
import type { Action, RolloutBody } from "./decisions.ts";

/** A rollout as the subject of a sentence. */
export function rolloutTitle({
  build,
  isUndo,
  node,
}: Pick<RolloutBody, "build" | "isUndo" | "node">): string {
  if (build === null) return `The reboot of ${node ?? "the cluster"}`;
  return `The ${isUndo ? "return" : "update"} to ${shortBuild(build)}`;
}

/** A step of a rollout as a short instruction, such as `reboot n2`. */
export function stepTitle(action: Action, node: string | null): string {
  switch (action) {
    case "install":
      return `install the package on ${node}`;
    case "system-updates":
      return `update the operating system of ${node}`;
    case "restart-daemons":
      return "restart the daemons that run an earlier version";
    case "reboot":
      return `reboot ${node}`;
  }
}
