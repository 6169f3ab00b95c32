import type { DrainHold } from "../placement/drain.ts";

/** What is requested of one OSD, and how it stands in Ceph's maps. */
export interface RemovalFacts {
  readonly osd: number;
  readonly uuid: string;
  /** Null: it is to stay, or to come back. */
  readonly mode: RemovalMode | null;
  /** Share of data that the CRUSH map gives it; null when it has left the map. */
  readonly weight: number | null;
  /** The weight that a drain of ours took away and nothing has given back; null when none did. */
  readonly drainedFrom: number | null;
  /** A decision to purge it is being carried out. */
  readonly isDecided: boolean;
  /** Ceph's word that it can be destroyed without any data having fewer copies; null: it was not asked, or did not know. */
  readonly isSafe: boolean | null;
  /** Whether all data stays served without it; null: nobody was asked, or could tell. */
  readonly mayStop: boolean | null;
  readonly isUp: boolean;
  /** Whether all other copies of what it holds are whole; null: it was not asked, or Ceph did not know. */
  readonly isSpare: boolean | null;
  /** What the placement model has against draining it now; null if nothing, or if the model was not asked. */
  readonly hold: DrainHold | null;
}

/** As it is requested: `replace` keeps the number and the weight for another disk, so nothing is drained. */
export type RemovalMode = "drain" | "fewer-copies" | "now" | "replace" | "replace-now";

export type RemovalStep = "drain" | "pause" | "refill" | "purge" | "forget";

/**
 * The one next step: first its data moves to the others while it still serves; only what nothing depends on is
 * taken out. Without the request, what a drain took away is given back. Everything follows from Ceph's maps and the
 * request, so a crash anywhere changes nothing.
 */
export function planRemoval(facts: RemovalFacts): {
  readonly step: RemovalStep | null;
  readonly reason: string;
} {
  const { osd, mode, weight, drainedFrom, isDecided, isSafe, mayStop, isUp, isSpare, hold } = facts;
  if (mode === null) {
    if (weight === 0 && drainedFrom !== null && drainedFrom > 0) {
      return { step: "refill", reason: `the removal of osd.${osd} was cancelled, so its data moves back` };
    }
    return { step: null, reason: "" };
  }
  if (weight === null) {
    // The decision's end is on record first: by it its host knows that it may empty the disk.
    return { step: isDecided ? null : "forget", reason: `osd.${osd} is no longer in Ceph's maps` };
  }
  if (mode === "now" || mode === "replace-now") {
    return {
      step: "purge",
      reason: `osd.${osd} is removed at once, without checking that other OSDs have replicas of its data`,
    };
  }
  if (mode === "replace") {
    return isSpare === true
      ? {
          step: "purge",
          reason: `osd.${osd} is being replaced, and all other replicas of its data are complete`,
        }
      : {
          step: null,
          reason: `osd.${osd} will be replaced when all other replicas of its data are complete`,
        };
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
  if (mode === "fewer-copies" && mayStop === true && hold === null) {
    return {
      step: "purge",
      reason: `all data stays available without osd.${osd}, and an operator accepted that some data will have fewer replicas`,
    };
  }
  if (mayStop === false && !isUp) {
    const help = `reconnect its disk, or accept the loss of that data: microceph disk remove ${osd} --force --yes-i-really-mean-it`;
    return { step: null, reason: `osd.${osd} is down, and some data is unavailable without it: ${help}` };
  }
  return { step: null, reason: `the data of osd.${osd} is moving to other OSDs` };
}
