import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { syncDirectory } from "#files/atomic-file.ts";
import { deletePartition } from "../../disks/partitions.ts";
import { type DaemonDeps, unitName } from "../deps.ts";
import { type LocalOsd, listLocalOsds } from "./osd.ts";
import { lock } from "./osd-encryption.ts";
import { type EraseTools, erasePart, type PurgedPart } from "./osd-erase.ts";
import { learnHeaders } from "./osd-headers.ts";
import { encryptedDevices, osdParts, ownStore } from "./osd-parts.ts";

export interface CleanTools extends EraseTools {
  /** The UUIDs of the OSDs for which `markOsd` has finished. It keeps a failing disk from being tried twice. */
  readonly marked?: Set<string>;
}

/** The quick first part of `cleanOsd`: stops the OSD's process, and marks its whole devices for the zeroing job. */
export async function markOsd(deps: DaemonDeps, local: LocalOsd, tools: CleanTools): Promise<void> {
  const { osd, uuid } = local;
  if (tools.marked?.has(uuid)) return;
  await deps.runner.stop(unitName("osd", osd), { removeAlso: true });
  await learnHeaders(deps, osd, uuid);
  const parts = await osdParts(deps, osd);
  await lock(deps, { osd, uuid, devices: encryptedDevices(uuid, parts) });
  for (const part of ["data", "wal", "db"] as const) {
    const path = part === "data" ? local.path : local[part];
    if (path === null || (part === "data" ? local.kind === "loop" : parts[part]?.partition)) continue;
    const isEncrypted = part === "data" ? local.encrypted : parts[part]?.encrypted === true;
    await erasePart(
      { ...deps, ...tools },
      { osd, uuid, part, path, kind: "device", isEncrypted },
      ownStore(uuid, parts),
    );
  }
  tools.marked?.add(uuid);
}

/**
 * Cleans up a purged OSD of this node: stops its process, erases its devices, and deletes its partitions and its
 * directory, including a loop file. A device is skipped if it is missing or no longer holds this OSD, even if it has
 * the recorded path. Idempotent: the directory, which lists the devices, is deleted last. The caller must make sure
 * that exactly this OSD was purged.
 */
export async function cleanOsd(deps: DaemonDeps, local: LocalOsd, tools: CleanTools): Promise<void> {
  const { osd, uuid, path, kind } = local;
  await markOsd(deps, local, tools);
  const parts = await osdParts(deps, osd);
  const own = ownStore(uuid, parts);
  const all = { ...deps, ...tools };
  const erase = (part: Omit<PurgedPart, "osd" | "uuid">): Promise<boolean> =>
    erasePart(all, { osd, uuid, ...part }, own);
  if (kind === "loop") await erase({ part: "data", path, kind: "file", isEncrypted: local.encrypted });
  for (const part of ["wal", "db"] as const) {
    const { partition = null, encrypted: isEncrypted = false } = parts[part] ?? {};
    if (partition === null) continue;
    const path = local[part];
    if (path !== null && !(await erase({ part, path, kind: "partition", isEncrypted }))) continue;
    await ifThere(async () =>
      deletePartition(await deps.guard.toPartition(partition.carrier), partition.uuid, all),
    );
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
