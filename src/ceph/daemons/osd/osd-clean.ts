import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { isMicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { syncDirectory } from "../../../files/atomic-file.ts";
import { wipeDisk } from "../../disks/disks.ts";
import { systemRoots } from "../../disks/inventory.ts";
import { luksErase } from "../../disks/luks.ts";
import { deletePartition } from "../../disks/partitions.ts";
import { identifyStore, type OwnStore } from "../../disks/store-identity.ts";
import { type DaemonDeps, unitName } from "../deps.ts";
import { type LocalOsd, listLocalOsds } from "./osd.ts";
import { lock } from "./osd-encryption.ts";
import { learnHeaders } from "./osd-headers.ts";
import { encryptedDevices, osdParts, ownStore } from "./osd-parts.ts";

/**
 * Cleans up a purged OSD of this node: stops its process, erases its devices, and deletes its partitions and its
 * directory, including a loop file. A device is skipped if it is missing or no longer holds this OSD, even if it has
 * the recorded path. Idempotent: the directory, which lists the devices, is deleted last. The caller must make sure
 * that exactly this OSD was purged.
 */
export async function cleanOsd(deps: DaemonDeps, local: LocalOsd): Promise<void> {
  const { osd, uuid, path, kind, wal, db } = local;
  await deps.runner.stop(unitName("osd", osd), { removeAlso: true });
  await learnHeaders(deps, osd, uuid);
  const parts = await osdParts(deps, osd);
  const devices = encryptedDevices(uuid, parts);
  await lock(deps, { osd, uuid, devices });
  const own = ownStore(uuid, parts);
  for (const device of [kind === "device" ? path : null, wal, db]) {
    if (device !== null) await ifThere(() => empty(deps, device, own));
  }
  for (const aux of [parts.wal, parts.db]) {
    if (!aux?.partition) continue;
    const { carrier, uuid: partition } = aux.partition;
    const tools = { roots: systemRoots, run: deps.run };
    await ifThere(async () => deletePartition(await deps.guard.toPartition(carrier), partition, tools));
  }
  const home = deps.paths.dataDir("osd", osd);
  await rm(home, { recursive: true, force: true });
  await syncDirectory(dirname(home));
}

/**
 * Closes the dm-crypt mappings of this node's stopped OSDs, without changing the disks. An open mapping would keep the
 * disk from being adopted again. It would also occupy a mapping name that an OSD of another cluster may need.
 */
export async function lockOsds(deps: DaemonDeps): Promise<void> {
  for (const { osd, uuid } of await listLocalOsds(deps)) {
    await osdParts(deps, osd)
      .then((parts) => lock(deps, { osd, uuid, devices: encryptedDevices(uuid, parts) }))
      .catch((error: unknown) =>
        deps.log.warn({ osd, error: messageOf(error) }, "could not close the encrypted device of the OSD"),
      );
  }
}

/** Erases a device, but only if it still holds this OSD. */
async function empty(deps: DaemonDeps, path: string, own: OwnStore): Promise<void> {
  const device = await deps.guard.toErase(path, own);
  if (device === null) {
    deps.log.warn(
      { path, osd: own.uuid },
      "the device was not erased, because it no longer contains the removed OSD",
    );
    return;
  }
  const { luks } = await identifyStore(device.path);
  await (luks === null ? wipeDisk(device, { roots: systemRoots, run: deps.run }) : luksErase(deps, device));
}

/**
 * This node's OSDs whose disks may be erased. Such an OSD is listed in `purged`, and is also missing from Ceph's OSD
 * map. Both conditions are required, so that one wrong source cannot cause a disk to be erased.
 */
export async function purgedHere(
  deps: Pick<DaemonDeps, "paths" | "log">,
  purged: ReadonlySet<string>,
  inMap: () => Promise<readonly { readonly uuid: string }[]>,
): Promise<LocalOsd[]> {
  const found = (await listLocalOsds(deps)).filter(({ uuid }) => purged.has(uuid));
  if (found.length === 0) return [];
  const there = new Set((await inMap()).map(({ uuid }) => uuid));
  for (const { osd, uuid } of found) {
    if (there.has(uuid))
      deps.log.error(
        { osd, uuid },
        "the disk of a removed OSD was not erased, because Ceph still lists that OSD in its OSD map",
      );
  }
  return found.filter(({ uuid }) => !there.has(uuid));
}

/** Ignores NOT_FOUND, because a device that is gone cannot be wiped and need not be. */
async function ifThere(act: () => Promise<void>): Promise<void> {
  try {
    await act();
  } catch (error) {
    if (!isMicrocephError(error, "NOT_FOUND")) throw error;
  }
}
