import { readlink, rename, rm, symlink } from "node:fs/promises";
import { isAbsolute, join } from "node:path";
import { syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import type { OsdId } from "#ids/ids.ts";
import { searchableDevices } from "../../disks/device-kinds.ts";
import { isLuksMapping } from "../../disks/disks.ts";
import { type BlockDevice, listBlockDevices } from "../../disks/inventory.ts";
import type { LuksRole } from "../../disks/luks.ts";
import { identifyStore, type StoreIdentity } from "../../disks/store-identity.ts";
import type { DaemonDeps } from "../deps.ts";
import { encryptedDevices, type OsdAux, type OsdParts, osdParts, partsFile } from "./osd-parts.ts";

/** A device of an OSD whose path differs from the recorded path, because the kernel has renamed the devices. */
export interface MovedPart {
  readonly role: LuksRole;
  readonly from: string;
  readonly to: string;
  /** If the device is a partition, the path of its disk. */
  readonly carrier: string | null;
}

/** For each role, the name of the link in the OSD's data directory, and the name in BlueStore's label. */
const partsOfOsd: readonly { readonly role: LuksRole; readonly link: string; readonly part: string }[] = [
  { role: "osd", link: "block", part: "main" },
  { role: "osd.wal", link: "block.wal", part: "bluefs wal" },
  { role: "osd.db", link: "block.db", part: "bluefs db" },
];

/**
 * Finds the devices of an OSD that are no longer at their recorded paths. The devices are recognised by their BlueStore
 * labels or LUKS headers. A device is omitted if no path, or more than one path, has its label. The host's other
 * devices are scanned only if a recorded path is wrong. Nothing is written.
 */
export async function movedParts(
  deps: Pick<DaemonDeps, "paths">,
  osd: OsdId,
  uuid: string,
  list: () => Promise<readonly BlockDevice[]> = listBlockDevices,
): Promise<MovedPart[]> {
  const home = deps.paths.dataDir("osd", osd);
  const encrypted = encryptedDevices(uuid, await osdParts(deps, osd));
  const moved: MovedPart[] = [];
  let all: Promise<(readonly [BlockDevice, StoreIdentity])[]> | undefined;
  for (const { role, link, part } of partsOfOsd) {
    const locked = encrypted.find((one) => one.role === role);
    const from = locked?.path ?? (await readlink(join(home, link)).catch(() => undefined));
    // A loop file is in the data directory itself, so it cannot move.
    if (from === undefined || !isAbsolute(from)) continue;
    const isIt = ({ label, luks }: StoreIdentity): boolean =>
      locked ? luks === locked.header : label?.osdUuid === uuid && label.part === part;
    if (isIt(await identifyStore(from))) continue;
    all ??= identifyAll(list);
    const found = (await all).filter(([, identity]) => isIt(identity) && !identity.isCopy);
    const [device] = found.map(([one]) => one);
    if (device === undefined || found.length > 1) continue;
    const disk = (await list()).find(({ name }) => name === device.partOf?.disk);
    moved.push({ role, from, to: device.stablePath, carrier: disk?.stablePath ?? null });
  }
  return moved;
}

async function identifyAll(
  list: () => Promise<readonly BlockDevice[]>,
): Promise<(readonly [BlockDevice, StoreIdentity])[]> {
  const free = searchableDevices(await list());
  return Promise.all(free.map(async (device) => [device, await identifyStore(device.path)] as const));
}

/**
 * Updates an OSD's links and records to the current paths of its devices. Idempotent. The devices are not
 * written to.
 */
export async function relinkParts(
  deps: Pick<DaemonDeps, "paths" | "log">,
  osd: OsdId,
  moved: readonly MovedPart[],
): Promise<void> {
  if (moved.length === 0) return;
  const home = deps.paths.dataDir("osd", osd);
  let parts: OsdParts = await osdParts(deps, osd);
  for (const { role, from, to, carrier } of moved) {
    deps.log.warn({ osd, from, to }, "the device path of an OSD changed; the OSD now uses the new path");
    const kind = role === "osd.wal" ? "wal" : "db";
    const aux: OsdAux | null = role === "osd" ? null : parts[kind];
    if (aux !== null) {
      const partition = aux.partition && { ...aux.partition, carrier: carrier ?? aux.partition.carrier };
      parts = { ...parts, [kind]: { ...aux, path: to, partition } };
    }
    const isEncrypted = role === "osd" ? parts.encrypted != null : aux?.encrypted === true;
    if (role === "osd" && isEncrypted) parts = { ...parts, encrypted: to };
    const link = partsOfOsd.find((one) => one.role === role)?.link ?? "block";
    // The symbolic link of an encrypted device needs no update. It points to the device's dm-crypt mapping, whose name
    // does not change.
    if (!isEncrypted) await relink(join(home, link), to);
  }
  await writeFileAtomic(join(home, partsFile), `${JSON.stringify(parts)}\n`);
}

/**
 * Records which devices of an OSD are another tool's LUKS mappings, so that the OSD still counts as encrypted while they
 * are closed. A device counts only if its label names this OSD. Idempotent.
 */
export async function recordExternalMappings(
  deps: Pick<DaemonDeps, "paths">,
  osd: OsdId,
  uuid: string,
): Promise<void> {
  const home = deps.paths.dataDir("osd", osd);
  const parts = await osdParts(deps, osd);
  const own = encryptedDevices(uuid, parts).map(({ role }) => role);
  const external = new Set(parts.external);
  for (const { role, link } of partsOfOsd) {
    const path = join(home, link);
    if (own.includes(role) || (await isLuksMapping(path)) === external.has(role)) continue;
    if ((await identifyStore(path)).label?.osdUuid !== uuid) continue;
    if (!external.delete(role)) external.add(role);
    await writeFileAtomic(
      join(home, partsFile),
      `${JSON.stringify({ ...parts, external: [...external] })}\n`,
    );
  }
}

/** Points a symbolic link to a new target, atomically. */
export async function relink(link: string, target: string): Promise<void> {
  if ((await readlink(link).catch(() => undefined)) === target) return;
  await rm(`${link}.new`, { force: true });
  await symlink(target, `${link}.new`);
  await rename(`${link}.new`, link);
  await syncDirectory(join(link, ".."));
}
