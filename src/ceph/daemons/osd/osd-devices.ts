import { readlink } from "node:fs/promises";
import { join } from "node:path";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { OsdId } from "#ids/ids.ts";
import { systemRoots } from "../../disks/inventory.ts";
import { attachLoop } from "../../disks/loop-device.ts";
import { partitionPath, syncKernelPartitions } from "../../disks/partitions.ts";
import { type DaemonDeps, unitName } from "../deps.ts";
import { type EncryptedOsd, extendMapping, isUnlocked, unlock } from "./osd-encryption.ts";
import { readStoreSize } from "./osd-expansion.ts";
import { learnHeaders } from "./osd-headers.ts";
import { movedParts, recordExternalMappings, relink, relinkParts } from "./osd-moved-parts.ts";
import { encryptedDevices, type OsdAux, osdParts } from "./osd-parts.ts";

/**
 * Makes an OSD's devices available, even if their names changed in a reboot. It attaches loop devices, updates
 * the OSD's links to the current paths, and unlocks encrypted devices with the key from the monitors. Throws
 * CEPH_UNREACHABLE if it needs the monitors and they do not answer.
 */
export async function activateDevices(deps: DaemonDeps, osd: OsdId, uuid: string): Promise<void> {
  const isEncrypted = encryptedDevices(uuid, await osdParts(deps, osd)).length > 0;
  await (isEncrypted ? learnHeaders(deps, osd, uuid) : attachLoops(deps, osd));
  // A running OSD has its devices open. A read of a hung disk's label would keep microcephd from exiting.
  const isRunning = (await deps.runner.status(unitName("osd", osd)))?.state === "running";
  if (!isRunning) await relinkParts(deps, osd, await movedParts(deps, osd, uuid));
  await recordExternalMappings(deps, osd, uuid);
  if (!isEncrypted) return;
  const target = { osd, uuid, devices: encryptedDevices(uuid, await osdParts(deps, osd)) };
  await unlockOsd(deps, target);
  await learnHeaders(deps, osd, uuid);
  const keys = deps.keys();
  if (isRunning || keys === null || !(await readStoreSize(deps.paths.dataDir("osd", osd)))?.addedBytes)
    return;
  await extendMapping(deps, keys, target).catch((error: unknown) =>
    deps.log.warn(
      { osd, error: messageOf(error) },
      "an encrypted OSD starts without the space that was added to its disk",
    ),
  );
}

async function attachLoops(deps: DaemonDeps, osd: OsdId): Promise<void> {
  const parts = await osdParts(deps, osd);
  const home = deps.paths.dataDir("osd", osd);
  const tools = { roots: systemRoots, run: deps.run };
  if (parts.backingFile !== null) {
    const path = await readlink(join(home, "block"));
    await relink(join(home, "block"), await attachLoop({ path, file: parts.backingFile }, tools));
  }
  for (const kind of ["wal", "db"] as const) {
    const aux: OsdAux | null = parts[kind];
    if (aux === null || aux.backingFile === null) continue;
    const carrier = aux.partition?.carrier ?? aux.path;
    const device = await attachLoop({ path: carrier, file: aux.backingFile }, tools);
    if (aux.partition === null) {
      await relink(join(home, `block.${kind}`), device);
    } else {
      // The kernel does not scan a loop device for partitions by itself.
      await syncKernelPartitions(device, tools);
      await relink(join(home, `block.${kind}`), await partitionPath(device, aux.partition.uuid, tools));
    }
  }
}

/** Creates the OSD's dm-crypt mappings, which do not survive a reboot. */
async function unlockOsd(deps: DaemonDeps, target: EncryptedOsd): Promise<void> {
  if (await isUnlocked(target)) return;
  const keys = deps.keys();
  if (keys === null) {
    throw new MicrocephError(
      "NOT_INITIALIZED",
      `osd.${target.osd} is locked: this node cannot fetch the OSD's encryption key, because it has no Ceph configuration yet`,
    );
  }
  await unlock(deps, keys, target);
}
