import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { withDeadline } from "#process/deadline.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { CallOptions, CephCommands } from "./commands.ts";
import { query } from "./schemas.ts";

export const longTickMs = 10_000;
/** A key with a manager's name exists from before its tick is lengthened until after its last long tick. */
export const longTickPrefix = "microceph/long-tick/";
/** The monitors commit a report within a second. */
const commitMs = 1_100;
const pollIntervalMs = 250;

const summarySchema = z.object({ pg_map: z.object({ version: z.number() }) });

export async function awaitReport(ceph: CephCommands, options?: CallOptions): Promise<void> {
  const deadline = { deadlineMs: 3 * longTickMs, signal: options?.signal };
  const what = "a report of Ceph's manager";
  await withDeadline(deadline, `waiting for ${what}`, async (signal) => {
    const call = { ...options, signal };
    const version = async (): Promise<number> =>
      (await query(ceph, ["pg", "dump", "summary"], summarySchema, call)).pg_map.version;
    const wait = { ...deadline, intervalMs: pollIntervalMs, signal };
    const isReported = async (): Promise<true | undefined> => {
      if ((await managerWithLongTick(ceph, call)) === null) return true;
      const [{ epoch }, before] = [await ceph.osdStat(call), await version()];
      await waitUntil(what, async () => (await version()) !== before || undefined, wait);
      await delay(commitMs, undefined, { signal });
      // A new OSD map also raises the version, but sends no report to the monitors.
      return (await ceph.osdStat(call)).epoch === epoch || undefined;
    };
    await waitUntil(what, isReported, wait);
  });
}

/** The name of the active manager if its tick may be long, and otherwise null. */
export async function managerWithLongTick(ceph: CephCommands, call: CallOptions): Promise<string | null> {
  const keys = await query(ceph, ["config-key", "dump", longTickPrefix], z.looseObject({}), call);
  if (Object.keys(keys).length === 0) return null;
  const { available, activeName } = await ceph.mgrStat(call);
  return available && `${longTickPrefix}${activeName}` in keys ? activeName : null;
}
