// Sets how many placement groups a running OSD recovers at once. Nothing is stored, so a restart of the OSD undoes it.
import { z } from "zod";
import { askAdminSocket } from "../../../ceph/command/admin-socket.ts";
import { isFirstSetting } from "../../../control/monitors/first-settings.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { fieldsOf } from "../../../ids/json.ts";

const call = { deadlineMs: 1000 };
const groupsOption = "osd_max_backfills";
/** Each placement group has one object in flight, so this limit on objects follows the limit on groups. */
const objectsOption = "osd_recovery_max_active_hdd";
const cephDefaultObjects = "3";
/**
 * BlueStore admits writes up to a cost of 64 MiB, and on a hard disk it adds this cost for every 64 KiB. With Ceph's
 * default, only one object of 4 MiB fits, so no two objects share a commit. With the lower cost, six fit.
 */
const writeCost = { option: "bluestore_throttle_cost_per_io_hdd", cephDefault: 670_000, batching: 100_000 };
/** An owner who sets any of these options decides alone. */
const tuningOptions = /^osd_(?:recovery_max_(?:active|single)|mclock_profile|op_queue$)/;

/** The values of each option by their source, such as `default`, `mon`, `file` and `override`. */
const configDiff = z.object({ diff: z.record(z.string(), z.record(z.string(), z.coerce.string())) });
type Diff = z.output<typeof configDiff>["diff"];

function hasFirstSettings(diff: Diff): boolean {
  const isTuned = Object.entries(diff).some(
    ([option, sources]) =>
      tuningOptions.test(option) && Object.keys(sources).some((one) => one !== "default" && one !== "final"),
  );
  const { mon = "", file } = diff[groupsOption] ?? {};
  // Without this option, mClock refuses other limits. Ceph 16 lacks it.
  const isAllowed = diff.osd_mclock_override_recovery_settings?.final === "true";
  return isAllowed && !isTuned && file === undefined && isFirstSetting("global", groupsOption, mon);
}

/**
 * Changing a recovery option can deadlock an OSD that is opening or closing its store. The command waits for the OSD's
 * lock (OSD::handle_conf_change), while the holder of that lock waits for the command to end
 * (AdminSocket::unregister_commands). An OSD answers `status` only after it has opened its store.
 */
async function assertActive(socket: string): Promise<void> {
  const { state } = fieldsOf(await askAdminSocket(socket, { prefix: "status" }, call));
  if (state !== "active") throw new MicrocephError("CEPH_DAEMON_DOWN", `the OSD at ${socket} is not active`);
}

/**
 * Sets the limit, unless the owner has tuned recovery. Null restores the configured limit. Idempotent. Throws
 * CEPH_DAEMON_DOWN if the OSD is not active.
 *
 * The monitors store a limit on groups, so only an override can change it. The limit on objects is set as the OSD's
 * default, before the override and to the same number. That distinguishes our override from an owner's `ceph tell`, even
 * after a crash.
 */
export async function setRecoveryLimit(socket: string, groups: number | null): Promise<void> {
  const { diff } = configDiff.parse(await askAdminSocket(socket, { prefix: "config diff" }, call));
  await assertActive(socket);
  const objects = diff[objectsOption]?.default ?? cephDefaultObjects;
  const override = diff[groupsOption]?.override;
  const ours = objects !== cephDefaultObjects && override === objects ? override : undefined;
  const desired = override === ours && hasFirstSettings(diff) ? groups?.toString() : undefined;
  if (ours !== undefined && ours !== desired)
    await askAdminSocket(socket, { prefix: "config unset", var: groupsOption }, call);
  const desiredObjects = desired ?? cephDefaultObjects;
  if (objects !== desiredObjects) {
    const cost = Number(desired ?? 0) > 1 ? writeCost.batching : writeCost.cephDefault;
    const defaults = [
      `--default-${objectsOption}=${desiredObjects}`,
      `--default-${writeCost.option}=${cost}`,
    ];
    await askAdminSocket(socket, { prefix: "injectargs", injected_args: defaults }, call);
  }
  if (desired !== undefined && ours !== desired)
    await askAdminSocket(socket, { prefix: "config set", var: groupsOption, val: [desired] }, call);
}
