// The decisions of a rollout. They are stored in the journal, and members read them while they run different versions,
// so fields can only be added. The kind of a turn is `kinds.turn`, because the controller must know its lane.
import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";

export const rolloutKind = "cluster.rollout";
export const stopKind = "cluster.rollout-stop";

const logLines = z.array(z.string()).readonly().optional();

export const action = z.enum(["install", "system-updates", "restart-daemons", "reboot"]);
export type Action = Shape<typeof action>;

const step = z.object({
  action,
  /** Null for `restart-daemons`. */
  peer: z.string().max(128).nullable(),
  /** The member's name at the start of the rollout, for display only. */
  name: z.string().max(253).nullable(),
  /** True if the owner has accepted that this step makes storage unavailable. */
  interrupts: z.boolean().optional(),
  /** True if a reboot is skipped unless the host's operating system requires it. */
  ifNeeded: z.boolean().optional(),
  /**
   * The OSDs that must be up after a reboot. Ceph could otherwise recover without them, and the next host would boot
   * the kernel that has lost them.
   */
  osds: z.array(z.int()).max(1000).optional(),
});
export type RolloutStep = Shape<typeof step>;

/** Starts a rollout. Its progress is not stored anywhere, but follows from the turns that name its ID. */
export const rolloutBody = z.object({
  id: z.string().min(1).max(100),
  cause: z.enum(["owner", "window", "catch-up"]),
  build: z.string().max(128).nullable(),
  steps: z.array(step).min(1).max(3001),
  /** The members that were offline, and therefore have no step. */
  absent: z.array(z.object({ peer: z.string().max(128), name: z.string().max(253) })).max(1000),
  /** False if the cluster had a fault at the start. An installation then does not wait for the cluster to be whole. */
  wasWhole: z.boolean(),
  /** True if the package is root's own, and not a signed release. */
  isOwnPackage: z.boolean().optional(),
  /** True if the members return to the package that each has kept from before an unfinished update. */
  isUndo: z.boolean().optional(),
  /** The member's name, if the owner has chosen one host to reboot. */
  node: z.string().max(253).optional(),
});
export type RolloutBody = Shape<typeof rolloutBody>;

/** No further turn of the rollout begins. A turn that has begun stays open until its host has answered. */
export const stopBody = z.object({
  rollout: z.string().max(100),
  /** The fault that stops the rollout; null if the owner has cancelled it. */
  fault: z.string().max(1000).nullable(),
  logLines,
  /** The daemon whose log explains the fault. */
  unit: z.string().optional(),
  /** True if the rollout had already failed, and the owner has dismissed the warning about that. */
  dismisses: z.boolean().optional(),
  /** The pause that the job of `restart-daemons` has measured, if that job reports the fault. */
  pauseMs: z.number().nullable().optional(),
});
export type StopBody = Shape<typeof stopBody>;

/** Lets one step of a rollout run. The cluster has at most one open turn. */
export const turnBody = step.extend({
  rollout: z.string(),
  index: z.int().min(0),
  build: rolloutBody.shape.build,
  wasWhole: z.boolean(),
  /**
   * The step must not begin after this time, so that no host reboots unexpectedly after a long outage or after a
   * restore of the journal. A step that has begun never expires.
   */
  beginBy: z.iso.datetime(),
});
export type Turn = Shape<typeof turnBody>;

export const turnResult = z.object({
  outcome: z.enum(["done", "skipped", "failed", "rolled-back"]).catch("failed"),
  /** The longest time for which a service did not answer the leader; null if it was not measured throughout the turn. */
  pauseMs: z.number().nullable().default(null),
  /** How long the host's task took, including a reboot; null if that is unknown. */
  taskMs: z.number().nullable().default(null),
  /** After a failure of `restart-daemons`: whether the members can return to their previous package. */
  canUndo: z.boolean().optional(),
  /** After such a failure: the monitor or OSD that is down, and that only a corrected package can start. */
  stuckDaemon: z.string().optional(),
  /** The end of the log of a microcephd that has failed its trial. */
  logLines,
});
export type TurnResult = Shape<typeof turnResult>;

/** What a host's agent answers to a turn. */
export const agentReply = z.object({ refusal: z.string().nullable() });
