// The overview's answers to an owner's daily questions.
import type { BackupTarget } from "#features/protection/backup/contract.ts";
import type { PoolCapacity } from "#features/storage/capacity/contract.ts";
import { counted } from "#ids/counted.ts";
import type { ShareState } from "./share-state.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

export function sharesHeadline(states: readonly Pick<ShareState, "tone" | "label">[]): string {
  const [first] = states;
  if (first === undefined) return "None yet";
  if (states.every(({ label }) => label === first.label))
    return states.length === 1 ? first.label : `All ${states.length} ${first.label.toLowerCase()}`;
  // A share keeps working while a change is applied.
  if (states.every(({ tone }) => tone === "ok" || tone === "info")) return "Applying changes";
  return `${states.filter(({ tone }) => tone === "ok").length} of ${states.length} available`;
}

/** The age of the newest complete backup on any target. */
export function backupHeadline(
  targets: readonly Pick<BackupTarget, "last_success_at">[],
  now: number,
): string {
  const times = targets.flatMap(({ last_success_at: at }) => (at === null ? [] : Date.parse(at)));
  if (times.length === 0) return "None yet";
  const ageMs = now - Math.max(...times);
  // The browser's clock or a node's clock is wrong, so an old backup could look new.
  if (ageMs < -5 * minuteMs) return "Age unknown";
  return ageMs < minuteMs ? "Just now" : `${roughDuration(ageMs)} ago`;
}

type BackupFacts = Pick<BackupTarget, "last_backup" | "last_verify" | "last_success_at" | "node_offline">;

/** The problem that makes this backup target unreliable; null if the target has no known problem. */
export function backupProblem(target: BackupFacts): string | null {
  if (target.last_verify?.error) return "Check failed";
  if (target.last_backup?.error) return "Last attempt failed";
  if (target.node_offline) return "Its node is offline";
  return target.last_success_at === null ? "No complete backup" : null;
}

/** How long the free space lasts, which is until the first of these pools is full. */
export function spaceForecast(
  pools: readonly Pick<PoolCapacity, "fullAt" | "growthBytesPerDay">[],
  now: number,
): string {
  const fullAt = Math.min(...pools.flatMap(({ fullAt: at }) => (at === null ? [] : Date.parse(at))));
  if (fullAt - now < dayMs) return "At the current rate, the space runs out within a day.";
  if (Number.isFinite(fullAt))
    return `At the current rate, the space lasts about ${roughDuration(fullAt - now)}.`;
  return pools.length > 0 && pools.every(({ growthBytesPerDay }) => growthBytesPerDay !== null)
    ? "At the current rate, the space lasts more than 10 years."
    : "How long the space lasts is not known yet. The forecast needs one day of use.";
}

function roughDuration(ms: number): string {
  const days = ms / dayMs;
  if (ms < hourMs) return counted(Math.floor(ms / minuteMs), "minute");
  if (days < 2) return counted(Math.floor(ms / hourMs), "hour");
  if (days < 61) return counted(Math.floor(days), "day");
  return days < 731 ? counted(Math.floor(days / 30.44), "month") : counted(Math.floor(days / 365.25), "year");
}
