import { z } from "zod";
import { label } from "../lobby/messages.ts";

/** What a running daemon reports about itself to another daemon that holds the same node key. */
export const keyUsageSchema = z.object({
  /** A random ID for each run of the daemon, which breaks ties. */
  run: z.string().max(64),
  name: label,
  /**
   * How far this node has joined a cluster: not at all, by accepting a claim, as a member, or as a removed member. The
   * value decides whether the node may replace its key if another machine has the same key. A node that has a member's
   * Ceph data on disk counts as `member`, even if its stored membership state says otherwise.
   */
  binding: z.enum(["none", "claim", "member", "removed"]),
  /** Only a daemon in the stage `running` runs Ceph daemons and takes part in the mesh. */
  stage: z.enum(["starting", "running", "blocked"]),
  /** True if the state directory was last used on different hardware, which suggests that this machine is a clone. */
  moved: z.boolean(),
  /**
   * When a daemon with this state directory last reached the stage `running` after a boot. The time is in epoch
   * milliseconds, or 0 if unknown.
   */
  lastStart: z.number().min(0).max(8.64e15),
});
export type KeyUsage = z.infer<typeof keyUsageSchema>;

export type DuplicateAction = "continue" | "replace-key" | "block";

/**
 * Decides what this daemon does after another daemon has proved that it holds the same node key. A member that is
 * already running always continues, because it cannot know which of the two machines has the data that the user wants
 * to keep.
 */
export function duplicateAction(own: KeyUsage, other: KeyUsage): DuplicateAction {
  switch (own.binding) {
    case "none":
      return "replace-key";
    case "claim": {
      const otherKeepsKey = other.binding === "claim" ? other.run <= own.run : other.binding !== "none";
      return otherKeepsKey ? "replace-key" : "continue";
    }
    case "member":
      if (own.stage !== "starting" || !isActiveMember(other)) return "continue";
      return other.stage === "running" || startsFirst(other, own) ? "block" : "continue";
    case "removed":
      return "continue";
  }
}

/** Whether the daemon is running as a member of a cluster, or is starting to. */
export function isActiveMember({ binding, stage }: KeyUsage): boolean {
  return binding === "member" && stage !== "blocked";
}

/**
 * Whether the daemon `one` may start, if it boots at the same time as the daemon `other` with the same member's key.
 * The daemon whose hardware has not changed wins. If that does not decide, the daemon that ran most recently wins.
 */
function startsFirst(one: KeyUsage, other: KeyUsage): boolean {
  if (one.moved !== other.moved) return other.moved;
  return one.lastStart === other.lastStart ? one.run < other.run : one.lastStart > other.lastStart;
}
