// Restricts Ceph's routine scrubs to the night, for as long as they keep up (docs/design/ceph.md#scrubs).
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { isGuest } from "#control/monitors/origin.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";

const dayMs = 86_400_000;
const checkIntervalMs = 3_600_000;
/** In the local time of each OSD's host. */
const night: Readonly<Record<string, string>> = { osd_scrub_begin_hour: "23", osd_scrub_end_hour: "7" };
/** The limits below assume Ceph's own schedule, so an owner who sets any of these options decides alone. */
const scheduleOptions =
  /^osd_(?:scrub_(?:(?:begin|end)_(?:hour|week_day)|(?:min|max)_interval)|deep_scrub_interval)$/;

const stamp = z.string().transform((text) => Date.parse(text));
const groupsSchema = z.object({
  pg_stats: z.array(z.object({ last_scrub_stamp: stamp, last_deep_scrub_stamp: stamp })).default([]),
});

/**
 * Whether the nights are too short. Ceph reads each placement group in full every 4 to 10 days, and warns after 12. It
 * compares only their metadata every day, and warns after 10.
 */
function areScrubsBehind(groups: z.output<typeof groupsSchema>["pg_stats"], nowMs: number): boolean {
  const unreadFor = (days: number): number =>
    groups.filter((group) => nowMs - group.last_deep_scrub_stamp > days * dayMs).length;
  const isCompared = groups.every((group) => nowMs - group.last_scrub_stamp <= 5 * dayMs);
  return !isCompared || unreadFor(10) > 0 || unreadFor(8) > groups.length / 3;
}

/** Sets or removes the restriction. Idempotent. @returns whether it has changed anything */
export async function reconcileScrubHours(
  ceph: Pick<CephCommands, "configDump" | "configSet" | "run">,
  nowMs: number,
  call: CallOptions,
): Promise<boolean> {
  const rows = (await ceph.configDump(call)).filter(({ name }) => scheduleOptions.test(name));
  // `cluster config set` writes to this section too, so an owner's value replaces ours.
  const general = rows.filter(
    ({ section, mask, name }) => section === "global" && mask === "" && name in night,
  );
  const ours = general.filter(({ name, value }) => night[name] === value);
  // An owner who has changed one end of the night keeps the other.
  if (ours.length < general.length) return false;
  const isOwnSchedule = rows.length > ours.length;
  const readGroups = async () => groupsSchema.parse(await ceph.run(["pg", "ls"], call)).pg_stats;
  if (isOwnSchedule || areScrubsBehind(await readGroups(), nowMs)) {
    for (const { name } of ours) await ceph.run(["config", "rm", "global", name], call);
    return ours.length > 0;
  }
  const missing = Object.entries(night).filter(([name]) => !ours.some((row) => row.name === name));
  for (const [name, value] of missing) await ceph.configSet("global", name, value, call);
  return missing.length > 0;
}

/** The leader checks every hour, beginning an hour after its start. */
export const scrubAtNight: ReconcilerFactory = (member) => {
  const { cephNode, steadyNow, now, log } = member.deps;
  let dueAt: number | undefined;
  const run = async (signal: AbortSignal): Promise<void> => {
    dueAt ??= steadyNow() + checkIntervalMs;
    if (steadyNow() < dueAt || cephNode.commands === null || !member.cephView.answers) return;
    if (member.quorum.report().holder !== member.self || isGuest(member.journal.entries())) return;
    dueAt = steadyNow() + checkIntervalMs;
    if (await reconcileScrubHours(cephNode.commands, now(), { deadlineMs: 60_000, signal }))
      log.info("changed the hours in which Ceph may begin a routine scrub");
  };
  return [{ triggers: [], failureMessage: "could not check whether the routine scrubs keep up", run }];
};
