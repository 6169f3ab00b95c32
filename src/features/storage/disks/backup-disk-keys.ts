import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import type { FoundOsd } from "#ceph/daemons/osd/osd-adopt.ts";
import { activateDevices } from "#ceph/daemons/osd/osd-devices.ts";
import { type KeyStore, osdsWithKeys } from "#ceph/daemons/osd/osd-encryption.ts";
import { encryptedDevices, osdParts } from "#ceph/daemons/osd/osd-parts.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";
import { identifyStore } from "#ceph/disks/store-identity.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { DiskKeys } from "#node/member/recovery/restored-disk-keys.ts";

/** The keys of a restored backup take the place of the monitors' key store while no monitor runs. */
export function withBackupKeys(deps: DaemonDeps, keys: DiskKeys): DaemonDeps {
  const refuse = async (): Promise<never> => {
    throw new MicrocephError("INTERNAL", "the disk keys of a backup cannot be changed");
  };
  const store: KeyStore = { secret: async (path) => keys[path], setSecret: refuse, removeSecret: refuse };
  return { ...deps, keys: () => store };
}

/**
 * Unlocks all encrypted OSDs of this node, so that the monitors can be rebuilt from them. That includes OSDs that the
 * node had before, which a reboot has locked. Returns a warning for each OSD that stays locked. Idempotent.
 */
export async function unlockLocalOsds(deps: DaemonDeps): Promise<string[]> {
  const warnings: string[] = [];
  for (const { osd, uuid, unreadable } of await listLocalOsds(deps)) {
    if (unreadable !== undefined) {
      warnings.push(`osd.${osd} was skipped, because ${unreadable}.`);
      continue;
    }
    if (encryptedDevices(uuid, await osdParts(deps, osd)).length === 0) continue;
    await activateDevices(deps, osd, uuid).catch((error: unknown) => {
      warnings.push(
        `osd.${osd} could not be unlocked with the keys of a restored backup: ${messageOf(error)}.`,
      );
    });
  }
  return warnings;
}

/** A warning for each unused encrypted device that belongs to none of the OSDs that were found. */
export async function lockedDeviceWarnings(
  devices: readonly BlockDevice[],
  found: readonly FoundOsd[],
  keys: DiskKeys,
): Promise<string[]> {
  const opened = found.flatMap(({ main, wal, db }) => [main, wal, db].flatMap((part) => part?.device ?? []));
  const reason =
    osdsWithKeys(Object.keys(keys)).length === 0
      ? "no reachable member has disk keys from a restored backup. If the device holds an OSD, check that the node on which you ran `microceph cluster restore` is online, and run this command again"
      : "no key in the restored backup opens an OSD on it. If the device holds an OSD, the OSD was created or its key was replaced after the backup";
  const warnings: string[] = [];
  for (const device of devices) {
    if (device.usedBy.length > 0 || opened.includes(device)) continue;
    if ((await identifyStore(device.path)).luks !== null)
      warnings.push(`The encrypted device ${device.stablePath} was left out, because ${reason}.`);
  }
  return warnings;
}
