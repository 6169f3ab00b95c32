import { readlink, rename, rm, symlink } from "node:fs/promises";
import { isAbsolute, join } from "node:path";
import { syncDirectory, writeFileAtomic } from "../../files/atomic-file.ts";
import type { OsdId } from "../../ids/ids.ts";
import { searchableDevices } from "../disks/device-kinds.ts";
import { type BlockDevice, listBlockDevices } from "../disks/inventory.ts";
import type { LuksRole } from "../disks/luks.ts";
import { identifyStore, type StoreIdentity } from "../disks/store-identity.ts";
import type { DaemonDeps } from "./deps.ts";
import { encryptedDevices, type OsdAux, type OsdParts, osdParts, partsFile } from "./osd-parts.ts";

/** A part of an OSD that is on another device than the one on record: the kernel gave the names anew. */
export interface MovedPart {
  readonly role: LuksRole;
  readonly from: string;
  readonly to: string;
  /** Of a partition: its disk. */
  readonly carrier: string | null;
}

/** Name of the link in the OSD's data directory, and of the part in BlueStore's label. */
const partsOfOsd: readonly { readonly role: LuksRole; readonly link: string; readonly part: string }[] = [
  { role: "osd", link: "block", part: "main" },
  { role: "osd.wal", link: "block.wal", part: "bluefs wal" },
  { role: "osd.db", link: "block.db", part: "bluefs db" },
];

/**
 * Where the parts of an OSD are that are not where they were, by what stands on the devices. A part that is nowhere, or
 * in two places, is not among them. All devices are read only when one is missed. Nothing is written.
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
    // A loop file lies in the directory itself.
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

/** Lead an OSD to where its parts are now. Idempotent; the devices are not written to. */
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
    // An encrypted one is led to its mapping, whatever lies beneath.
    if (!isEncrypted) await relink(join(home, link), to);
  }
  await writeFileAtomic(join(home, partsFile), `${JSON.stringify(parts)}\n`);
}

/** Let a link lead elsewhere, in one step. */
export async function relink(link: string, target: string): Promise<void> {
  if ((await readlink(link).catch(() => undefined)) === target) return;
  await rm(`${link}.new`, { force: true });
  await symlink(target, `${link}.new`);
  await rename(`${link}.new`, link);
  await syncDirectory(join(link, ".."));
}
