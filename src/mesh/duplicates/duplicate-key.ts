import { z } from "zod";
import { label } from "../lobby/messages.ts";

/** What a running daemon reports about itself to another daemon that holds the same node key. */
export const keyUsageSchema = z.object({
  /** A random ID for each run of the daemon, which breaks ties. */
  run: z.string().max(64),
  name: label,
  /**
   * How strongly a cluster depends on the key. A node also counts as a member if it merely has a member's Ceph data.
   */
  binding: z.enum(["none", "claim", "member", "removed"]),
  /** Only a daemon in the stage `running` runs Ceph daemons and takes part in the mesh. */
  stage: z.enum(["starting", "running", "blocked"]),
  /** The state directory was last used on different hardware. */
  moved: z.boolean(),
  /** When this state directory last entered the stage `running` after a boot, in epoch milliseconds; 0 if unknown. */
  lastStart: z.number().min(0).max(8.64e15),
});
export type KeyUsage = z.infer<typeof keyUsageSchema>;

export type DuplicateAction = "continue" | "replace-key" | "block";

/**
 * Decides what a daemon does after another daemon has proved that it holds the same key. A running member always
 * continues: it cannot know which machine has the data that the user wants to keep.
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
      // Version 0.1 reports neither a run ID nor its state, so it may be an unused clone of this member's template.
      if (other.run === "" && !own.moved) return "continue";
      return other.stage === "running" || startsFirst(other, own) ? "block" : "continue";
    case "removed":
      return "continue";
  }
}

/** Whether the daemon is running as the member, or is about to. */
export function isActiveMember({ binding, stage }: KeyUsage): boolean {
  return binding === "member" && stage !== "blocked";
}

/**
 * Picks the winner of two daemons that boot together with one member's key. The daemon whose hardware has not changed
 * wins. If that does not decide, the daemon that ran most recently wins.
 */
function startsFirst(one: KeyUsage, other: KeyUsage): boolean {
  if (one.moved !== other.moved) return other.moved;
  return one.lastStart === other.lastStart ? one.run < other.run : one.lastStart > other.lastStart;
}
