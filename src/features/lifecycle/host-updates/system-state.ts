// What the script host-task has found out about the operating system's packages, and what follows from that.
import type { SystemUpdates } from "./contract.ts";
import { type PendingReboot, pendingReboot } from "./pending-reboot.ts";
import { readFields } from "./task-files.ts";

const dayMs = 24 * 3_600_000;
/** A supported distribution publishes security updates far more often. */
const staleListDays = 30;

export interface SystemState {
  /** Null if apt has not been asked yet. */
  readonly updates: SystemUpdates | null;
  /** When the first of the downloads failed that have all been incomplete since. */
  readonly failingSince: number | null;
  /** Set if running programs use files that an update has replaced. */
  readonly replaced: PendingReboot | null;
}

export async function readSystemState(directory: string, bootId: string, now: number): Promise<SystemState> {
  const values = await readFields(directory, "apt/state");
  const time = (key: string): number | null => Number(values(key)[0]) * 1000 || null;
  if (values("bootId").length === 0) return { updates: null, failingSince: null, replaced: null };
  const [error] = values("error");
  const [fetchError] = values("fetchError");
  const kept = values("kept");
  const gaps = [
    error === undefined
      ? listGap(values("sources")[0] !== "0", time("listedAt"), now)
      : `apt fails (${error})`,
    fetchError === undefined ? null : `the last download was incomplete (${fetchError})`,
    kept.length === 0 ? null : `apt keeps back ${firstOf(kept)}`,
  ].filter((gap) => gap !== null);
  const since = values("bootId")[0] === bootId ? time("replacedSince") : null;
  const reason = `running programs still use the earlier version of ${firstOf(values("replaced"))}`;
  return {
    updates: { installable: error === undefined ? values("installable").length : null, gaps },
    failingSince: time("failingSince"),
    replaced: since === null ? null : { reason, since },
  };
}

export function neededReboot({ replaced }: SystemState): PendingReboot | null {
  return pendingReboot() ?? replaced;
}

function listGap(hasSources: boolean, listedAt: number | null, now: number): string | null {
  if (!hasSources) return "apt has no package sources in /etc/apt";
  if (listedAt === null) return "apt has no package lists";
  if (now - listedAt < staleListDays * dayMs) return null;
  return `the newest package list is from ${new Date(listedAt).toISOString().slice(0, 10)}`;
}

function firstOf(names: readonly string[]): string {
  return `${names.slice(0, 3).join(", ")}${names.length > 3 ? ` and ${names.length - 3} more` : ""}`;
}
