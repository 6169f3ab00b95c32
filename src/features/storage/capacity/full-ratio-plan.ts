import { MicrocephError } from "#errors/microceph-error.ts";
import { overview, say, type Text, toSee, withCommand, worded } from "#health/text.ts";
import { longestRaiseSeconds } from "./contract.ts";
import { percent } from "./words.ts";

/** A temporary raise of Ceph's full ratio, as it is stored in the monitors' key-value store. */
export interface Raise {
  readonly id: string;
  /** The ratio to restore. */
  readonly original: number;
  readonly raised: number;
  /** RFC 3339. */
  readonly until: string;
}

export interface OsdFill {
  readonly osd: number;
  readonly host: string;
  /** Used fraction of the OSD, from 0 to 1. */
  readonly fill: number;
}

export interface RaiseFacts {
  readonly fullRatio: number;
  /** The OSDs that are up and have reported their usage. */
  readonly osds: readonly OsdFill[];
  readonly raises: readonly Raise[];
}

/** Ceph's default osd_failsafe_full_ratio. The space above it is the reserve of the OSD's own database. */
export const failsafeRatio = 0.97;
/** An OSD that runs out of space entirely aborts and might not start again, so the last percent is never released. */
const highestRatio = 0.99;
/** The raise leaves this much room above the fullest OSD if it can, and is pointless with less than `leastRoom`. */
const usualRoom = 0.01;
const leastRoom = 0.002;
/** The clocks of two members may differ by this much before an end time counts as implausible. */
const clockSlackMs = 600_000;

/** Ceph stores ratios as 32-bit floats, so 0.96 is read back as 0.95999997854. */
export function isSameRatio(a: number, b: number): boolean {
  return Math.abs(a - b) < 1e-5;
}

/** The raise that explains the current full ratio, if there is one. Of several, the one that ends last. */
export function activeRaise({ fullRatio, raises }: Pick<RaiseFacts, "fullRatio" | "raises">): Raise | null {
  const matching = raises.filter(({ raised }) => isSameRatio(raised, fullRatio));
  return matching.toSorted((a, b) => Date.parse(a.until) - Date.parse(b.until)).at(-1) ?? null;
}

export function fullestOf(osds: readonly OsdFill[]): OsdFill | undefined {
  return osds.toSorted((a, b) => b.fill - a.fill)[0];
}

/** The smallest raise that lets deletions succeed. Throws FULL_RATIO_REFUSED. */
export function planRaise(facts: RaiseFacts, confirmed: boolean): Pick<Raise, "original" | "raised"> {
  const original = activeRaise(facts)?.original ?? Number(facts.fullRatio.toFixed(6));
  const fullest = fullestOf(facts.osds);
  if (fullest === undefined) {
    throw refusal("no running OSD has reported its usage", say`check ${overview}, then try again`);
  }
  const state = `osd.${fullest.osd} on ${fullest.host} is ${percent(fullest.fill)} full`;
  if (fullest.fill < original) {
    throw refusal(
      `no OSD is full: ${state}, which is the highest usage, and writes stop at ${percent(original)}`,
      say`you can delete data without {raising the full ratio|the reserve}. ${toSee("how much can still be written", "showCapacity")}`,
    );
  }
  const needed = fullest.fill + leastRoom;
  // A repeated request only extends the raise, so that it does not creep upwards.
  if (needed <= facts.fullRatio) return { original, raised: Number(facts.fullRatio.toFixed(6)) };
  const otherwise = say`add a disk to ${fullest.host}${withCommand("addDisk", {})}${worded(say`, or remove a whole pool${withCommand("removePool")}; both work`, say`, which works`)} while the cluster is full`;
  if (needed > highestRatio) {
    throw refusal(`${state}; any further write could leave the OSD unable to start`, otherwise);
  }
  const limit = needed <= failsafeRatio ? failsafeRatio : highestRatio;
  if (limit > failsafeRatio && !confirmed) {
    throw refusal(
      `${state}, so the full ratio would have to exceed ${percent(failsafeRatio)}. That would use up the space that is reserved for the OSD's database; an OSD that runs out of space might not start again`,
      say`${otherwise}{. To accept the risk, stop all programs that write and run this command again with --yes-i-really-mean-it|}`,
    );
  }
  return { original, raised: Math.min(limit, Math.ceil((fullest.fill + usualRoom) * 1000) / 1000) };
}

export interface Restoration {
  /** The ratio to set first; null if the ratio stays as it is. */
  readonly ratio: number | null;
  /** The records to delete afterwards. */
  readonly ended: readonly Raise[];
}

/**
 * A raise ends when its time is over, or earlier when deletions have brought every OSD clearly below the original
 * ratio. A ratio that an operator has set by hand in the meantime is kept.
 */
export function planRestoration(facts: RaiseFacts, now: number): Restoration {
  const fill = fullestOf(facts.osds)?.fill ?? 1;
  const ended = facts.raises.filter(({ until, original }) => {
    const leftMs = Date.parse(until) - now;
    return leftMs <= 0 || leftMs > longestRaiseSeconds * 1000 + clockSlackMs || fill < original - usualRoom;
  });
  const remaining = facts.raises.filter((raise) => !ended.includes(raise));
  const isStillRaised = activeRaise({ ...facts, raises: remaining }) !== null;
  return {
    ratio: isStillRaised ? null : (activeRaise({ ...facts, raises: ended })?.original ?? null),
    ended,
  };
}

function refusal(reason: string, hint: Text): MicrocephError {
  return new MicrocephError("FULL_RATIO_REFUSED", `the full ratio was not raised: ${reason}`, { hint });
}
