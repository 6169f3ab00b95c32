import { lstatSync, readlinkSync } from "node:fs";
import { stat } from "node:fs/promises";
import { isAbsolute, join, resolve } from "node:path";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { listIfPresent } from "#files/if-present.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import { isOsdId, type OsdId, osdId } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";
import { type AdminSocketOptions, askAdminSocket } from "../../command/admin-socket.ts";
import type { StoreFiles } from "../../runner/runner.ts";
import { restoreTimers, useBuildTimers } from "../build-timers.ts";
import { type DaemonDeps, skipBenchmark, startDaemon, unitName } from "../deps.ts";
import { deviceRecordsFile } from "./osd-device-records.ts";
import { activateDevices } from "./osd-devices.ts";
import { expansionCommand } from "./osd-expansion.ts";
import {
  type OsdParts,
  partsFile,
  partsIn,
  readOsdFile,
  reserveParts,
  unreadableError,
} from "./osd-parts.ts";

/**
 * The file that exists in an OSD's data directory once the OSD is formatted and may be started. MicroCeph uses the same
 * file name.
 */
export const readyMarker = "ready";
/**
 * The file that exists in an OSD's data directory while the OSD must stay stopped, because an operator stopped the OSD
 * or because the OSD kept failing.
 */
export const stoppedMarker = "stopped";
/**
 * The name of the loop file that stores an OSD's data, inside the OSD's data directory. MicroCeph uses the same name.
 */
export const backingFile = "osd-backing.img";

/**
 * The files in an OSD's directory that remain owned by root, because microcephd relies on them to decide which devices
 * to open and erase. The OSD process may write to `sharedFiles`. `fsid` is one of those files, because the OSD opens
 * `fsid` for writing in order to lock it.
 */
const storeFiles: StoreFiles = {
  rootFiles: [readyMarker, stoppedMarker, partsFile, deviceRecordsFile, "keyring", "type"],
  sharedFiles: ["fsid", backingFile],
};

/** An OSD of this node, as its data directory describes it. */
export interface LocalOsd {
  readonly osd: OsdId;
  readonly uuid: string;
  /** The device, or the loop file. */
  readonly path: string;
  readonly kind: "loop" | "device";
  /** Whether the main device is encrypted. `path` is the device itself, not its mapping. */
  readonly encrypted: boolean;
  /** Set if the main device is a LUKS mapping that another tool opens. The cluster has no key for it. */
  readonly isOnLuksMapping?: true;
  /** The devices of the write-ahead log and the database; null if they are on the main device. */
  readonly wal: string | null;
  readonly db: string | null;
  /** The parts of an encrypted OSD that are on an unencrypted device; absent if there are none. */
  readonly unencrypted?: readonly ("wal" | "db")[];
  /** True if the OSD must stay stopped, even after a reboot. */
  readonly stopped: boolean;
  /** Size of the loop file in bytes; null for a device. */
  readonly bytes: number | null;
  /** Why `fsid` or `parts.json` cannot be read. `uuid` may then be empty, and the devices may be incomplete. */
  readonly unreadable?: string;
}

/** Reads `fsid` and `parts.json`. A failure is returned, so that one directory does not stop the work on other OSDs. */
async function readRecords(home: string): Promise<{ uuid: string; parts?: OsdParts; unreadable?: string }> {
  let uuid = "";
  try {
    uuid = (await readOsdFile(join(home, "fsid")))?.trim() ?? "";
    return { uuid, parts: await partsIn(home) };
  } catch (error) {
    return { uuid, unreadable: messageOf(error) };
  }
}

/** Null if the path is missing or is not a symbolic link. */
function linkTarget(path: string): string | null {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ? readlinkSync(path) : null;
}

/** The finished OSDs on this node, sorted by ID. Other directories are ignored. */
export async function listLocalOsds(deps: Pick<DaemonDeps, "paths">): Promise<LocalOsd[]> {
  const directory = join(deps.paths.data, "osd");
  const found: LocalOsd[] = [];
  for (const name of await listIfPresent(directory)) {
    const id = Number(/^ceph-([0-9]{1,9})$/.exec(name)?.[1] ?? Number.NaN);
    if (!isOsdId(id)) continue;
    const home = join(directory, name);
    if ((await readFileIfPresent(join(home, readyMarker))) === undefined) continue;
    const target = linkTarget(join(home, "block"));
    if (target === null) continue;
    const { uuid, parts, unreadable } = await readRecords(home);
    const path = parts?.encrypted ?? (isAbsolute(target) ? target : resolve(home, target));
    const loop = target === backingFile;
    const bytes = loop ? ((await stat(path).catch(() => undefined))?.size ?? null) : null;
    const auxOf = (kind: "wal" | "db"): string | null => {
      const aux = parts?.[kind];
      return aux?.encrypted ? aux.path : linkTarget(join(home, `block.${kind}`));
    };
    const [wal, db] = [auxOf("wal"), auxOf("db")];
    const stopped = await readUntrustedFile(join(home, stoppedMarker));
    const isOnLuksMapping = parts?.external?.includes("osd") === true;
    const isProtected = parts?.encrypted != null || isOnLuksMapping;
    const unencrypted = (["wal", "db"] as const).filter(
      (kind) =>
        isProtected && parts?.[kind] && !parts[kind].encrypted && !parts.external?.includes(`osd.${kind}`),
    );
    found.push({
      osd: osdId(id),
      uuid,
      path,
      kind: loop ? "loop" : "device",
      encrypted: parts?.encrypted != null,
      ...(isOnLuksMapping && { isOnLuksMapping }),
      ...(unencrypted.length > 0 && { unencrypted }),
      wal,
      db,
      stopped: stopped !== undefined,
      bytes,
      ...(unreadable !== undefined && { unreadable }),
    });
  }
  return found.sort((a, b) => a.osd - b.osd);
}

/** The OSD with this UUID. Throws STATE_CORRUPT if that may be an OSD whose UUID cannot be read. */
export function osdWithUuid(osds: readonly LocalOsd[], uuid: string): LocalOsd | undefined {
  const found = osds.find((one) => one.uuid === uuid);
  const doubt = osds.find((one) => one.uuid === "" && one.unreadable !== undefined)?.unreadable;
  if (found === undefined && doubt !== undefined) throw unreadableError(doubt);
  return found;
}

/** Start a finished OSD, or adopt the running one. Idempotent. Throws NOT_FOUND when it is not on this node. */
export async function startOsd(deps: DaemonDeps, osd: OsdId): Promise<void> {
  const home = deps.paths.dataDir("osd", osd);
  if ((await readFileIfPresent(join(home, readyMarker))) === undefined) throw osdNotHere(osd);
  const { uuid, unreadable } = await readRecords(home);
  // Ceph 20 omits the file `type` if the device had a label from an interrupted formatting, and the OSD does
  // not start without that file.
  if (!(await exists(join(home, "type")))) await writeFileAtomic(join(home, "type"), "bluestore\n");
  await reserveParts(home);
  // Without its records, the OSD starts with the links that it has. Ceph checks the labels of those devices.
  if (unreadable === undefined) await activateDevices(deps, osd, uuid);
  // An OSD on a loop file skips mClock's disk benchmark. The benchmark would measure a disk that other programs share,
  // and would permanently allocate 400 MiB of the sparse file.
  const args = (await exists(join(home, backingFile))) ? [skipBenchmark] : [];
  await startDaemon(deps, "osd", osd, {
    args,
    ...(unreadable === undefined && { wrapper: await expansionCommand(home) }),
    needs: { store: storeFiles },
  });
}

/** Stop an OSD; its data stays. Idempotent. */
export async function stopOsd(deps: DaemonDeps, osd: OsdId): Promise<void> {
  await deps.runner.stop(unitName("osd", osd));
}

/** The state that the OSD itself reports (`preboot`, `booting`, `active` …); undefined if it does not answer. */
export async function osdState(
  deps: Pick<DaemonDeps, "paths">,
  osd: OsdId,
  options: AdminSocketOptions = {},
): Promise<string | undefined> {
  try {
    const answer = await askAdminSocket(deps.paths.adminSocket("osd", osd), { prefix: "status" }, options);
    const { state } = fieldsOf(answer);
    return typeof state === "string" ? state : undefined;
  } catch (error) {
    if (isMicrocephError(error)) return undefined;
    throw error;
  }
}

/**
 * Waits until the OSD reports that it is up in the cluster's map. A starting OSD gets the short build timers
 * meanwhile. Throws DEADLINE_EXCEEDED.
 */
export async function waitOsdUp(
  deps: Pick<DaemonDeps, "paths">,
  osd: OsdId,
  options: WaitOptions,
): Promise<void> {
  let hasBuildTimers = false;
  const check = async (): Promise<true | undefined> => {
    if ((await osdState(deps, osd)) === "active") return true;
    hasBuildTimers ||= await useBuildTimers(deps.paths, "osd", String(osd));
    return undefined;
  };
  try {
    await waitUntil(`osd.${osd} to come up`, check, options);
  } finally {
    if (hasBuildTimers) await restoreTimers(deps.paths, "osd", String(osd));
  }
}

export function osdNotHere(osd: number): MicrocephError {
  return new MicrocephError("NOT_FOUND", `osd.${osd} is not on this node`, { data: { osd } });
}
