import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { isModuleUnloaded, whileLoading, whileRefused } from "#ceph/command/while-refused.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import { cephRetention, intervalOf, intervals, type Keep } from "./retention.ts";

// Drives the manager's snap_schedule module, which takes and prunes CephFS snapshots even while microcephd is stopped.

type Ceph = Pick<CephCommands, "run">;

export interface ScheduledDirectory {
  readonly fs: string;
  readonly root: string;
}

export interface DesiredSchedule {
  /** In Ceph's notation, such as `1h`. */
  readonly schedule: string;
  readonly retention: Readonly<Record<string, number>>;
}

const timeoutMs = 30_000;
/** Slots are counted from this time. It also tells our schedules from those that an operator has added by hand. */
const ownStart = "2001-01-01T00:00:00";

const schedulesSchema = z.array(
  z.object({
    schedule: z.string(),
    start: z.string(),
    active: z.boolean(),
    retention: z.record(z.string(), z.number()),
  }),
);
type Schedule = z.output<typeof schedulesSchema>[number];

async function readSchedules(
  ceph: Ceph,
  { fs, root }: ScheduledDirectory,
  signal: AbortSignal,
): Promise<Schedule[]> {
  const words = ["fs", "snap-schedule", "status", root, `--fs=${fs}`];
  return parseAnswer(
    "fs snap-schedule status",
    schedulesSchema,
    await ceph.run(words, { deadlineMs: timeoutMs, signal }),
  );
}

/** Enables the module, and waits until it answers. The first call restarts the active manager. */
export async function enableSchedules(ceph: Ceph, fs: string, signal: AbortSignal): Promise<void> {
  await ceph.run(["mgr", "module", "enable", "snap_schedule"], { deadlineMs: timeoutMs, signal });
  await whileLoading(() => readSchedules(ceph, { fs, root: "/" }, signal), signal);
}

/** Throws SNAPSHOT_SCHEDULE_CONFLICT. All schedules of a directory share one retention, so ours would prune theirs. */
export async function refuseForeignSchedule(
  ceph: Ceph,
  directory: ScheduledDirectory,
  signal: AbortSignal,
): Promise<Schedule[]> {
  const schedules = await readSchedules(ceph, directory, signal);
  if (schedules.every(({ start }) => start === ownStart)) return schedules;
  throw new MicrocephError(
    "SNAPSHOT_SCHEDULE_CONFLICT",
    `the directory ${directory.root} of the file system ${directory.fs} already has a schedule that was added with Ceph's own tool`,
    {
      hint: say`keep that schedule, or remove it${withCommand("ceph", { calls: ["fs snap-schedule remove"] })} and set the policy again`,
    },
  );
}

const versionsSchema = z.object({ mgr: z.record(z.string(), z.number()).default({}) });

/** Before 17.2.8 and 18.2.4, the module reads `M` as minutes and `m` as months. */
function hasCurrentLetters(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = /\d+\.\d+\.\d+/.exec(version)?.[0].split(".").map(Number) ?? [];
  return major > 18 || (minor >= 2 && ((major === 18 && patch >= 4) || (major === 17 && patch >= 8)));
}

/** Ceph's schedule for a policy; null if the active manager or a standby might misread the policy's units. */
export async function scheduleFor(
  ceph: Ceph,
  keep: Keep,
  signal: AbortSignal,
): Promise<DesiredSchedule | null> {
  if ("min" in keep || "mo" in keep) {
    const answer = await ceph.run(["versions"], { deadlineMs: timeoutMs, signal });
    const versions = Object.keys(parseAnswer("versions", versionsSchema, answer).mgr);
    if (versions.length === 0 || !versions.every(hasCurrentLetters)) return null;
  }
  return { schedule: intervals[intervalOf(keep)].schedule, retention: cephRetention(keep) };
}

function retentionText(retention: DesiredSchedule["retention"]): string {
  return Object.entries(retention)
    .map(([letter, count]) => `${count}${letter}`)
    .join("");
}

/**
 * Makes Ceph's schedule of a directory the desired one. If `desired` is null, Ceph neither takes nor prunes snapshots.
 * Idempotent. Throws SNAPSHOT_SCHEDULE_CONFLICT.
 */
export async function applySchedule(
  ceph: Ceph,
  directory: ScheduledDirectory,
  desired: DesiredSchedule | null,
  signal: AbortSignal,
): Promise<void> {
  const { fs, root } = directory;
  const call = { deadlineMs: timeoutMs, signal };
  const run = (...words: string[]): Promise<unknown> =>
    ceph.run(["fs", "snap-schedule", ...words, `--fs=${fs}`], call);
  let schedules = await refuseForeignSchedule(ceph, directory, signal).catch(async (error: unknown) => {
    if (!isModuleUnloaded(error)) throw error;
    await enableSchedules(ceph, fs, signal);
    return refuseForeignSchedule(ceph, directory, signal);
  });
  if (desired === null) {
    if (schedules.some(({ active }) => active)) await run("deactivate", root);
    return;
  }
  if (schedules.length !== 1 || schedules[0]?.schedule !== desired.schedule) {
    if (schedules.length > 0) await run("remove", root);
    if (desired.schedule === intervals.minute.schedule)
      await ceph.run(["config", "set", "mgr", "mgr/snap_schedule/allow_m_granularity", "true"], call);
    // The module rejects minutes with ENOENT until that option has reached it.
    const wait = { deadlineMs: 10_000, intervalMs: 500, signal };
    await whileRefused(["ENOENT"], () => run("add", root, desired.schedule, ownStart), wait);
    schedules = await readSchedules(ceph, directory, signal);
  }
  const { retention = {}, active = true } = schedules[0] ?? {};
  if (!isDeepStrictEqual(retention, desired.retention)) {
    // Ceph cannot change a count. Each command covers all units, because a partial retention would prune too much.
    if (retentionText(retention) !== "") await run("retention", "remove", root, retentionText(retention));
    await run("retention", "add", root, retentionText(desired.retention));
  }
  // Ceph deactivates a schedule for good if its directory is missing once.
  if (!active) await run("activate", root);
}

/** Removes our schedule of a directory, and leaves an operator's own. Idempotent. */
export async function removeSchedule(
  ceph: Ceph,
  directory: ScheduledDirectory,
  signal: AbortSignal,
): Promise<void> {
  const call = { deadlineMs: timeoutMs, signal };
  const modules = await ceph.run(["mgr", "module", "ls"], call);
  const enabled = parseAnswer("mgr module ls", z.object({ enabled_modules: z.array(z.string()) }), modules);
  if (!enabled.enabled_modules.includes("snap_schedule")) return;
  const schedules = await readSchedules(ceph, directory, signal);
  const own = schedules.filter(({ start }) => start === ownStart);
  for (const { schedule } of own) {
    // Without further arguments, the command also removes the directory's retention.
    const which = schedules.length === 1 ? [] : [schedule, ownStart];
    await ceph.run(["fs", "snap-schedule", "remove", directory.root, ...which, `--fs=${directory.fs}`], call);
  }
}
