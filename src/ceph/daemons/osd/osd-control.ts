import { randomBytes } from "node:crypto";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { ignoring } from "#files/if-present.ts";
import type { WithLogLines } from "#health/log-quote.ts";
import type { OsdFault } from "#health/osd-faults.ts";
import { noticeOfReason } from "#health/stored-sentences.ts";
import type { OsdId } from "#ids/ids.ts";
import type { BlockDevice } from "../../disks/inventory.ts";
import { makeLuksKey } from "../../disks/luks.ts";
import { killedExit } from "../../runner/last-exit.ts";
import type { UnitStatus } from "../../runner/runner.ts";
import { type DaemonDeps, unitName } from "../deps.ts";
import { lastLoggedError } from "../last-error.ts";
import { type LocalOsd, listLocalOsds, osdNotHere, startOsd, stopOsd, stoppedMarker } from "./osd.ts";
import { type EncryptedOsd, isUnlocked, rotateKey } from "./osd-encryption.ts";
import { type MovedPart, movedParts, relinkParts } from "./osd-moved-parts.ts";
import { readNotice, setNotice } from "./osd-notice.ts";
import { encryptedDevices, osdParts, unreadableError } from "./osd-parts.ts";
import { type OsdStartOptions, waitOsdStarted } from "./osd-start-wait.ts";

/**
 * Rotates the encryption key of one of this node's OSDs, which may be running. After a crash, calling it again
 * completes the rotation. Throws NOT_FOUND, NOT_ENCRYPTED.
 */
export async function rotateOsdKey(deps: DaemonDeps, osd: OsdId): Promise<void> {
  const target = await encryptedOsd(deps, osd);
  const store = deps.keys();
  if (store === null)
    throw new MicrocephError("NOT_INITIALIZED", "this node has no Ceph cluster configuration yet");
  await rotateKey(deps, store, target, () => makeLuksKey(randomBytes));
}

/** An OSD of this node with its encrypted devices. Throws NOT_FOUND, NOT_ENCRYPTED. */
export async function encryptedOsd(deps: DaemonDeps, osd: OsdId): Promise<EncryptedOsd> {
  const local = (await listLocalOsds(deps)).find((one) => one.osd === osd);
  if (local === undefined) throw osdNotHere(osd);
  if (local.unreadable !== undefined) throw unreadableError(local.unreadable);
  const devices = encryptedDevices(local.uuid, await osdParts(deps, osd));
  if (devices.length === 0) {
    throw new MicrocephError("NOT_ENCRYPTED", `osd.${osd} is not encrypted with a key of this cluster`, {
      data: { osd },
    });
  }
  return { osd, uuid: local.uuid, devices };
}

/** An OSD of this node, with the state of its process. */
export interface OsdReport extends LocalOsd, WithLogLines {
  readonly state: UnitStatus["state"];
  /** A description of what is wrong; null if the OSD is healthy. */
  readonly reason: string | null;
  readonly fault: OsdFault | null;
}

export type OsdAction = "restart" | "stop" | "start";

/** The state of a unit's process. If `lastError` is absent, the last error is read from the unit's log. */
export interface ProcessReport extends Pick<UnitStatus, "state" | "reason"> {
  readonly lastExit?: UnitStatus["lastExit"];
  readonly lastError?: string | null;
}

/** Reports the state of each OSD of this node. `processes` overrides the runner's status, by unit. */
export async function reportOsds(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  processes?: ReadonlyMap<string, ProcessReport>,
): Promise<OsdReport[]> {
  return Promise.all((await listLocalOsds(deps)).map((osd) => reportOsd(deps, osd, processes)));
}

async function reportOsd(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  osd: LocalOsd,
  processes: ReadonlyMap<string, ProcessReport> | undefined,
): Promise<OsdReport> {
  const unit = unitName("osd", osd.osd);
  const status: ProcessReport | undefined = processes?.get(unit) ?? (await deps.runner.status(unit));
  const state = status?.state ?? "stopped";
  if (osd.unreadable !== undefined) return { ...osd, state, reason: osd.unreadable, fault: "other" };
  const gone = await firstGone(osd);
  const notice = await readNotice(deps, osd.osd);
  if (notice !== null) return { ...osd, state, reason: notice, fault: noticeOfReason(notice) ?? "other" };
  if (osd.stopped) return { ...osd, state, reason: "stopped by an operator", fault: "stopped" };
  const missing = gone === null ? null : `${gone} is missing`;
  const ofDevice = gone === osd.path ? "data-missing" : "part-missing";
  if (state === "running" || state === "starting") {
    return { ...osd, state, reason: missing, fault: gone === null ? null : ofDevice };
  }
  if (gone === null && (await isLocked(deps, osd))) {
    return {
      ...osd,
      state,
      reason: "locked: waiting for the monitors, which store the OSD's encryption key",
      fault: "other",
    };
  }
  const lastError = status?.lastError === undefined ? await lastLoggedError(deps, unit) : status.lastError;
  const parts = [status?.reason ?? "was not started", missing];
  const ofProcess = state === "waiting" && status?.lastExit === killedExit ? "killed" : "other";
  return {
    ...osd,
    state,
    reason: parts.filter((part) => part !== null && part !== "").join("; "),
    fault: gone === null ? ofProcess : ofDevice,
    ...(lastError && { logLines: [lastError] }),
  };
}

/** Start an OSD that was stopped, without waiting for it. */
export async function resumeOsd(deps: DaemonDeps, osd: OsdId): Promise<void> {
  await rm(join(deps.paths.dataDir("osd", osd), stoppedMarker), { force: true });
  await setNotice(deps, osd, null);
  await startOsd(deps, osd);
}

/** An OSD of this node that is not running, and whose disk has a different path than the recorded one. */
export interface MovedOsd {
  readonly osd: OsdId;
  /** The disk's current path. */
  readonly path: string;
  /** Relink these before starting the OSD. `startOsd` does not relink during the moment in which a failing OSD runs. */
  readonly parts: readonly MovedPart[];
}

type ListDevices = () => Promise<readonly BlockDevice[]>;

/** The OSDs that cannot start because their disks have new paths. OSDs that were stopped on purpose are omitted. */
export async function movedOsds(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  list?: ListDevices,
): Promise<MovedOsd[]> {
  const found: MovedOsd[] = [];
  for (const { osd, uuid, stopped, unreadable } of await listLocalOsds(deps)) {
    if (unreadable !== undefined) continue;
    if (stopped || (await deps.runner.status(unitName("osd", osd)))?.state === "running") continue;
    const parts = await movedParts(deps, osd, uuid, list);
    if (parts[0] !== undefined) found.push({ osd, path: parts[0].to, parts });
  }
  return found;
}

/**
 * Starts the OSDs whose disks have new paths, so that they need no reboot. Call this when disks have appeared
 * or disappeared.
 */
export async function startMovedOsds(deps: DaemonDeps, list?: ListDevices): Promise<void> {
  for (const { osd, parts } of await movedOsds(deps, list)) {
    await relinkParts(deps, osd, parts)
      .then(() => startOsd(deps, osd))
      .catch((error: unknown) =>
        deps.log.warn(
          { osd, error: messageOf(error) },
          "the OSD did not start after its device path changed",
        ),
      );
  }
}

async function isLocked(deps: Pick<DaemonDeps, "paths">, { osd, uuid }: LocalOsd): Promise<boolean> {
  const devices = encryptedDevices(uuid, await osdParts(deps, osd));
  return devices.length > 0 && !(await isUnlocked({ osd, uuid, devices }));
}

async function firstGone({ path, wal, db }: LocalOsd): Promise<string | null> {
  for (const device of [path, wal, db]) {
    if (device === null) continue;
    // A loop file on a dead disk must not hide the reports of the other OSDs.
    if (!(await exists(device).catch(ignoring("EIO", "ESTALE", "ELOOP", "EACCES")))) return device;
  }
  return null;
}

/**
 * Restarts, stops or starts an OSD of this node, and waits for the result. A stopped OSD stays stopped, even
 * after a reboot, until it is started. Throws NOT_FOUND, or CEPH_DAEMON_DOWN with the reason if the OSD does
 * not come up.
 */
export async function controlOsd(
  deps: DaemonDeps,
  osd: OsdId,
  action: OsdAction,
  options: OsdStartOptions & { readonly whileStopped?: () => Promise<void> } = {},
): Promise<void> {
  if (!(await listLocalOsds(deps)).some((one) => one.osd === osd)) throw osdNotHere(osd);
  const marker = join(deps.paths.dataDir("osd", osd), stoppedMarker);
  await setNotice(deps, osd, null);
  if (action === "stop") {
    // The marker is written before the OSD is stopped, so that the OSD stays stopped even if microcephd crashes between
    // the two steps.
    await writeFileAtomic(marker, "");
    await stopOsd(deps, osd);
    return;
  }
  await rm(marker, { force: true });
  if (action === "restart") await stopOsd(deps, osd);
  try {
    if (action === "restart") await options.whileStopped?.();
  } finally {
    await startOsd(deps, osd);
  }
  try {
    await waitOsdStarted(deps, osd, options);
  } catch (error) {
    if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
    const report = (await reportOsds(deps)).find((one) => one.osd === osd);
    const message = report?.reason ? `osd.${osd} did not come up: ${report.reason}` : error.message;
    throw new MicrocephError("CEPH_DAEMON_DOWN", message, {
      data: { osd, logLines: report?.logLines },
      cause: error,
    });
  }
}
