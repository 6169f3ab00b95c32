import { mkdir, rename, rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import { type Fsid, type OsdId, osdId } from "#ids/ids.ts";
import { renderKeyring } from "../../config/keyring.ts";
import type { BluestoreLabel } from "../../disks/bluestore-label.ts";
import type { RegisteredOsd } from "../../disks/device-owners.ts";
import type { BlockDevice } from "../../disks/inventory.ts";
import {
  isLuks,
  type LuksRole,
  luksClose,
  luksOpen,
  luksOpensWith,
  mappingName,
  mappingPath,
} from "../../disks/luks.ts";
import { identifyStore } from "../../disks/store-identity.ts";
import { type DaemonDeps, ensureCephDirectories } from "../deps.ts";
import { listLocalOsds, readyMarker, stoppedMarker } from "./osd.ts";
import { keysOf } from "./osd-encryption.ts";
import { noticeFile } from "./osd-notice.ts";
import { type OsdAux, type OsdParts, partsFile } from "./osd-parts.ts";

/** A device of an OSD for which this node has no data directory. */
export interface FoundPart {
  readonly device: BlockDevice;
  readonly label: BluestoreLabel;
  readonly encrypted: boolean;
  /** The UUID of the device's LUKS header; null if the device is not encrypted. */
  readonly header: string | null;
}

/** An OSD of this cluster whose devices are attached to this node, but for which this node has no data directory. */
export interface FoundOsd {
  readonly osd: OsdId;
  readonly uuid: string;
  readonly main: FoundPart;
  readonly wal: FoundPart | null;
  readonly db: FoundPart | null;
}

const probeName = "luksadopt-probe";

/**
 * Finds the OSDs of this cluster on these devices, by their BlueStore labels. Encrypted devices are opened with
 * the keys that the monitors store. Nothing is written.
 */
export async function findOsds(
  deps: DaemonDeps,
  {
    devices,
    registered,
    keyed = [],
    fsid,
  }: {
    readonly devices: readonly BlockDevice[];
    /**
     * The OSDs in Ceph's map. Null if the monitors are unavailable, in which case the devices' labels are
     * trusted.
     */
    readonly registered: readonly RegisteredOsd[] | null;
    /**
     * The UUIDs of the OSDs whose encryption keys `deps.keys` can supply. This list is used only if the monitors are
     * unavailable (`registered` is null).
     */
    readonly keyed?: readonly string[];
    readonly fsid: Fsid;
  },
): Promise<FoundOsd[]> {
  const known = new Set((await listLocalOsds(deps)).map(({ uuid }) => uuid));
  const candidates = (registered?.map(({ uuid }) => uuid) ?? keyed).filter((uuid) => !known.has(uuid));
  const parts: FoundPart[] = [];
  for (const device of devices) {
    if (device.usedBy.length > 0) continue;
    const { label: plain, luks: header } = await identifyStore(device.path);
    if (plain !== null) parts.push({ device, label: plain, encrypted: false, header: null });
    else {
      const label = await labelWithin(deps, device.path, candidates);
      if (label !== null) parts.push({ device, label, encrypted: true, header });
    }
  }
  const missing = (registered ?? labelledOsds(parts, fsid)).filter(({ uuid }) => !known.has(uuid));
  return missing.flatMap(({ id, uuid }): FoundOsd[] => {
    const partOf = (name: string): FoundPart | null =>
      parts.find(({ label }) => label.osdUuid === uuid && label.part === name) ?? null;
    const main = partOf("main");
    // The fsid must match too, because an OSD of another cluster can have any ID. A device is also skipped if its label
    // has a different OSD ID than the cluster has registered for this UUID.
    if (main === null || main.label.cephFsid !== fsid || main.label.osd !== id) return [];
    return [{ osd: osdId(id), uuid, main, wal: partOf("bluefs wal"), db: partOf("bluefs db") }];
  });
}

/**
 * The OSDs of this cluster according to the devices' labels alone. An OSD is omitted if two devices have the label of
 * its main device.
 */
function labelledOsds(parts: readonly FoundPart[], fsid: Fsid): RegisteredOsd[] {
  const found = new Map<string, RegisteredOsd | null>();
  for (const { label } of parts) {
    if (label.part !== "main" || label.cephFsid !== fsid || label.osd === null) continue;
    const { osd: id, osdUuid: uuid } = label;
    found.set(uuid, found.has(uuid) ? null : { id, uuid });
  }
  return [...found.values()].filter((one) => one !== null);
}

/**
 * Reads the BlueStore label inside an encrypted device, by trying the key of each of these OSDs. Returns null if no key
 * opens the device.
 */
async function labelWithin(
  deps: DaemonDeps,
  path: string,
  uuids: readonly string[],
): Promise<BluestoreLabel | null> {
  const store = deps.keys();
  if (store === null || uuids.length === 0 || !(await isLuksHere(deps, path))) return null;
  const keys: string[] = [];
  for (const uuid of uuids) keys.push(...(await keysOf(store, uuid).catch(withoutDamagedKeys)));
  for (const key of keys) {
    if (!(await luksOpensWith(deps, path, key))) continue;
    await luksClose(deps, probeName);
    await luksOpen(deps, path, probeName, key);
    try {
      return (await identifyStore(mappingPath(probeName))).label;
    } finally {
      await luksClose(deps, probeName);
    }
  }
  return null;
}

/** One OSD's damaged key must not hide the other OSDs. */
function withoutDamagedKeys(error: unknown): string[] {
  if (isMicrocephError(error, "STATE_CORRUPT")) return [];
  throw error;
}

/** If cryptsetup is not installed, the device counts as unencrypted. */
async function isLuksHere(deps: DaemonDeps, path: string): Promise<boolean> {
  return isLuks(deps, path).catch(() => false);
}

export interface AdoptTools {
  /**
   * If the device is a partition that microcephd created for an OSD, returns the partition's disk and the partition's
   * UUID.
   */
  readonly partitionOf: (device: BlockDevice) => Promise<OsdAux["partition"]>;
  /** The OSD's cephx key, from the monitors. */
  readonly key: string;
  /** True if the OSD must not start before monitors answer. `resumeOsd` starts it. */
  readonly waitsForMonitors?: boolean;
}

/** The content of `stoppedMarker` for an OSD that was adopted while no monitor answered. */
const waitingMark = "adopted\n";

/** The OSDs that were adopted without monitors, and that no operator has started or stopped since. */
export async function awaitingMonitors(deps: Pick<DaemonDeps, "paths">): Promise<OsdId[]> {
  const waiting: OsdId[] = [];
  for (const { osd } of await listLocalOsds(deps)) {
    const mark = await readUntrustedFile(join(deps.paths.dataDir("osd", osd), stoppedMarker));
    if (mark === waitingMark) waiting.push(osd);
  }
  return waiting;
}

/**
 * Recreates the data directory of an OSD from its devices, which are only read. The files are written to a temporary
 * directory, which is then atomically renamed to `ceph-<id>`. An interrupted run starts over. Idempotent.
 */
export async function adoptOsd(deps: DaemonDeps, found: FoundOsd, tools: AdoptTools): Promise<void> {
  const { osd, uuid, main, wal, db } = found;
  if ((await listLocalOsds(deps)).some((one) => one.uuid === uuid)) return;
  await ensureCephDirectories(deps.paths);
  const home = deps.paths.dataDir("osd", osd);
  const work = join(dirname(home), `adopt-${uuid}`);
  await rm(work, { recursive: true, force: true });
  await mkdir(work, { recursive: true, mode: 0o700 });
  const parts: OsdParts = {
    v: 1,
    backingFile: main.device.backingFile,
    wal: wal && (await auxOf(wal, tools)),
    db: db && (await auxOf(db, tools)),
    encrypted: main.encrypted ? main.device.stablePath : null,
    luks: headersOf(found),
  };
  // For an encrypted device, the symbolic link in the OSD's directory points to the device's dm-crypt mapping. That
  // mapping is created when the OSD starts.
  const target = (part: FoundPart, role: LuksRole): string =>
    part.encrypted ? mappingPath(mappingName(role, osd)) : part.device.stablePath;
  await symlink(target(main, "osd"), join(work, "block"));
  if (wal) await symlink(target(wal, "osd.wal"), join(work, "block.wal"));
  if (db) await symlink(target(db, "osd.db"), join(work, "block.db"));
  await describe(found, work);
  await writeFileAtomic(join(work, partsFile), `${JSON.stringify(parts)}\n`);
  await writeFileAtomic(join(work, "keyring"), renderKeyring([{ entity: `osd.${osd}`, key: tools.key }]));
  if (tools.waitsForMonitors) {
    await writeFileAtomic(join(work, stoppedMarker), waitingMark);
    await writeFileAtomic(join(work, noticeFile), "adopted; the OSD starts when Ceph's monitors answer");
  }
  await writeFileAtomic(join(work, readyMarker), "");
  await syncDirectory(work);
  await rename(work, home).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOTEMPTY" && error.code !== "EEXIST") throw error;
    throw new MicrocephError(
      "DISK_IN_USE",
      `${home} already contains other data; move that data elsewhere first`,
      {
        data: { path: home, osd },
      },
    );
  });
  await syncDirectory(dirname(home));
}

/** The UUIDs of the OSD's LUKS headers. Each of these devices was opened and found to contain this OSD's store. */
function headersOf({ main, wal, db }: FoundOsd): Partial<Record<LuksRole, string>> {
  return {
    ...(main.header ? { osd: main.header } : {}),
    ...(wal?.header ? { "osd.wal": wal.header } : {}),
    ...(db?.header ? { "osd.db": db.header } : {}),
  };
}

/**
 * Writes the small files that `ceph-osd` reads before it opens its devices. Everything else is in the devices'
 * labels.
 */
async function describe({ osd, uuid, main }: FoundOsd, work: string): Promise<void> {
  const files = { type: "bluestore", fsid: uuid, whoami: String(osd), ceph_fsid: main.label.cephFsid ?? "" };
  for (const [name, text] of Object.entries(files)) await writeFileAtomic(join(work, name), `${text}\n`);
}

async function auxOf({ device, encrypted }: FoundPart, { partitionOf }: AdoptTools): Promise<OsdAux> {
  return {
    path: device.stablePath,
    partition: await partitionOf(device),
    backingFile: device.backingFile,
    encrypted,
  };
}
