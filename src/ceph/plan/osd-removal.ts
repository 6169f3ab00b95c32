import type { DrainHold } from "../placement/drain.ts";
import type { ErasureObstacle } from "../placement/erasure.ts";

/** The removal request for one OSD, and the OSD's state in Ceph's maps. */
export interface RemovalFacts {
  readonly osd: number;
  readonly uuid: string;
  /** Null if no removal is requested, or if the request was cancelled. */
  readonly mode: RemovalMode | null;
  /** The OSD's CRUSH weight; null if the OSD is no longer in the map. */
  readonly weight: number | null;
  /** The weight that the OSD had before we drained it; null if it was not drained or its weight was restored. */
  readonly drainedFrom: number | null;
  /** True while a decision to purge the OSD is open. */
  readonly isDecided: boolean;
  /** Whether Ceph reports the OSD as safe to destroy; null if Ceph was not asked or did not know. */
  readonly isSafe: boolean | null;
  readonly isUp: boolean;
  /** Why the OSD must not be erased with its data. Only the modes `replace` and `fewer-copies` use this. */
  readonly obstacle: ErasureObstacle | null;
  /** The placement model's objection to draining the OSD now; null if it has none or was not asked. */
  readonly hold: DrainHold | null;
}

/** The requested kind of removal. `replace` keeps the OSD's ID and weight for a new disk, so nothing is drained. */
export type RemovalMode = "drain" | "fewer-copies" | "now" | "replace" | "replace-now";

export type RemovalStep = "drain" | "pause" | "refill" | "purge" | "forget";

/**
 * The next step of an OSD's removal. The OSD is first drained while it still serves, and is purged only when no
 * data depends on it. If the request is cancelled, the OSD gets its weight back. The step depends only on
 * Ceph's maps and the request, so the removal can resume after a crash at any point.
 */
export function planRemoval(facts: RemovalFacts): {
  readonly step: RemovalStep | null;
  readonly reason: string;
} {
  const { osd, mode, weight, drainedFrom, isDecided, isSafe, isUp, obstacle, hold } = facts;
  if (mode === null) {
    if (weight === 0 && drainedFrom !== null && drainedFrom > 0) {
      return { step: "refill", reason: `the removal of osd.${osd} was cancelled, so its data moves back` };
    }
    return { step: null, reason: "" };
  }
  if (weight === null) {
    // The removal request is deleted only after the purge decision is closed, because the host erases the disk only
    // once that decision is done.
    return { step: isDecided ? null : "forget", reason: `osd.${osd} is no longer in Ceph's maps` };
  }
  if (mode === "now" || mode === "replace-now") {
    return {
      step: "purge",
      reason: `osd.${osd} is removed at once, without checking that other OSDs have replicas of its data`,
    };
  }
  if (mode === "replace") {
    return obstacle === null
      ? { step: "purge", reason: `osd.${osd} is being replaced, and the other OSDs have all of its data` }
      : { step: null, reason: `the replacement of osd.${osd} is waiting: ${obstacle.reason}` };
  }
  if (weight > 0 && hold !== null && hold.kind !== "moving")
    return { step: null, reason: `the drain of osd.${osd} is paused: ${hold.reason}` };
  if (weight > 0)
    return { step: "drain", reason: `osd.${osd} is being removed: its data moves to other OSDs first` };
  if (isSafe === true) return { step: "purge", reason: `no data depends on osd.${osd}` };
  if (hold?.kind === "too-full" && drainedFrom !== null) {
    return { step: "pause", reason: `pausing the drain of osd.${osd}: ${hold.reason}` };
  }
  if (hold?.kind === "too-full" || hold?.kind === "unmappable") {
    return { step: null, reason: `the drain of osd.${osd} cannot finish: ${hold.reason}` };
  }
  if (mode === "fewer-copies" && obstacle === null && hold === null) {
    return {
      step: "purge",
      reason: `all data stays available without osd.${osd}, and an operator accepted that some data will have fewer replicas`,
    };
  }
  if (obstacle?.kind === "damaged" || (obstacle?.kind === "incomplete" && hold === null))
    return { step: null, reason: `the removal of osd.${osd} is waiting: ${obstacle.reason}` };
  if (obstacle?.kind === "needed" && !isUp) {
    const help = `reconnect its disk, or accept the loss of that data: microceph disk remove ${osd} --force --yes-i-really-mean-it`;
    return { step: null, reason: `osd.${osd} is down, and some data is unavailable without it: ${help}` };
  }
  return { step: null, reason: `the data of osd.${osd} is moving to other OSDs` };
}
