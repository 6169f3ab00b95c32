import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import type { WriteGuard } from "../disks/device-guard.ts";
import {
  isLuks,
  isLuksKey,
  isMapped,
  type LuksDeps,
  type LuksRole,
  luksAddKey,
  luksClose,
  luksFormat,
  luksOpen,
  luksOpensWith,
  luksRemoveKey,
  mappingName,
  mappingPath,
} from "../disks/luks.ts";
import type { OwnStore } from "../disks/store-identity.ts";

/** The monitors' key store; `CephCommands` has it. */
export interface KeyStore {
  secret(key: string): Promise<string | undefined>;
  setSecret(key: string, value: string): Promise<void>;
  removeSecret(key: string): Promise<void>;
}

/** A device of an encrypted OSD. */
export interface EncryptedDevice {
  readonly role: LuksRole;
  readonly path: string;
  /** UUID of its LUKS header: by it, and not by its name, it is known for the OSD's. */
  readonly header: string;
}

export interface EncryptedOsd {
  readonly osd: number;
  readonly uuid: string;
  /** Its block device first, then those of WAL and DB. One key opens all, as with ceph-volume. */
  readonly devices: readonly EncryptedDevice[];
}

/**
 * Where the monitors keep the key of an OSD. Ceph's own place: `osd purge` and `osd destroy` remove the first
 * key below `dm-crypt/osd/UUID/` (KVMonitor::do_osd_destroy), and with the last copy of the key the data.
 */
export function keyPath(uuid: string): string {
  return `dm-crypt/osd/${uuid}/luks`;
}

/** A key that is about to replace the other one. */
function nextKeyPath(uuid: string): string {
  return `dm-crypt/osd/${uuid}/luks.next`;
}

/** A key that was replaced and may still open devices. */
function previousKeyPath(uuid: string): string {
  return `dm-crypt/osd/${uuid}/luks.previous`;
}

/** What an interrupted rotation leaves: these open the disk, too, and Ceph does not remove them with the OSD. */
export function rotationKeyPaths(uuid: string): string[] {
  return [nextKeyPath(uuid), previousKeyPath(uuid)];
}

/** The key of an OSD, made and stored before anything is encrypted with it: no data without a key in the store. */
export async function ensureKey(store: KeyStore, uuid: string, makeKey: () => string): Promise<string> {
  const stored = await store.secret(keyPath(uuid));
  // An empty one was never a key: nothing is encrypted before the monitors have shown a whole one.
  if (stored !== undefined && stored !== "") return checked(stored);
  await store.setSecret(keyPath(uuid), makeKey());
  // What the monitors say afterwards counts, not what was sent.
  return checked((await store.secret(keyPath(uuid))) ?? "");
}

/**
 * Encrypt a device that holds nothing, and map it; the path to use in its place. Run again after a crash, what
 * opens with our key is taken as it is. Throws DISK_IN_USE when it holds anything else.
 */
export async function makeEncrypted(
  deps: LuksDeps & { readonly guard: Pick<WriteGuard, "toFill"> },
  osd: number,
  { role, path, header }: EncryptedDevice,
  key: string,
  own: OwnStore,
): Promise<string> {
  const name = mappingName(role, osd);
  if (!(await luksOpensWith(deps, path, key))) {
    await luksFormat(deps, await deps.guard.toFill(path, own), key, header);
  }
  await luksOpen(deps, path, name, key);
  return mappingPath(name);
}

/** Whether all devices of an OSD are mapped, so that it can be started without its key. */
export async function isUnlocked({ osd, devices }: EncryptedOsd): Promise<boolean> {
  const mapped = await Promise.all(devices.map(({ role }) => isMapped(mappingName(role, osd))));
  return mapped.every(Boolean);
}

/** Map the devices of an OSD with the key that the monitors keep. Throws ENCRYPTION_KEY_WRONG, NOT_FOUND. */
export async function unlock(deps: LuksDeps, store: KeyStore, target: EncryptedOsd): Promise<void> {
  if (await isUnlocked(target)) return;
  const keys = await keysOf(store, target.uuid);
  if (keys.length === 0) {
    throw new MicrocephError("NOT_FOUND", `the monitors have no encryption key for osd.${target.osd}`, {
      data: { osd: target.osd },
    });
  }
  for (const { role, path } of target.devices) {
    // One whose device is gone would be taken for the one that is there.
    if (!(await isMapped(mappingName(role, target.osd))))
      await luksClose(deps, mappingName(role, target.osd));
    // If no key fits, the first one produces the error.
    const key = (await fitting(deps, path, keys)) ?? keys[0] ?? "";
    await luksOpen(deps, path, mappingName(role, target.osd), key);
  }
}

/** Whether `unlock` would succeed after a reboot. It changes nothing. Throws NOT_FOUND if a device has no LUKS header. */
export async function canUnlock(deps: LuksDeps, store: KeyStore, target: EncryptedOsd): Promise<boolean> {
  const keys = await keysOf(store, target.uuid).catch((error: unknown) => {
    if (isMicrocephError(error, "STATE_CORRUPT")) return [];
    throw error;
  });
  return keys.length > 0 && opensAllDevices(deps, target, keys);
}

/** Whether this key opens every device of the OSD. Throws NOT_FOUND if a device has no LUKS header. */
export async function isKeyOf(deps: LuksDeps, target: EncryptedOsd, key: string): Promise<boolean> {
  return isLuksKey(key) && opensAllDevices(deps, target, [key]);
}

async function opensAllDevices(
  deps: LuksDeps,
  { devices }: EncryptedOsd,
  keys: readonly string[],
): Promise<boolean> {
  for (const { path } of devices) if ((await fitting(deps, path, keys)) === undefined) return false;
  return true;
}

/** Stores a working key that the monitors have lost. The outdated key is kept, because it opens a snapshot of the disk. */
export async function restoreKey(store: KeyStore, uuid: string, key: string): Promise<void> {
  const outdated = await store.secret(keyPath(uuid));
  if (outdated !== undefined && isLuksKey(outdated)) await store.setSecret(previousKeyPath(uuid), outdated);
  await store.setSecret(keyPath(uuid), key);
}

/** Take the mappings away; the OSD must be stopped. Idempotent. */
export async function lock(deps: LuksDeps, { osd, devices }: EncryptedOsd): Promise<void> {
  for (const { role } of devices) await luksClose(deps, mappingName(role, osd));
}

/**
 * Give an OSD another key while it runs. At each moment every device opens with a key that the monitors keep, so
 * a crash at any step loses nothing, and running it again completes it.
 */
export async function rotateKey(
  deps: LuksDeps,
  store: KeyStore,
  { osd, uuid, devices }: EncryptedOsd,
  makeKey: () => string,
): Promise<void> {
  const current = await store.secret(keyPath(uuid));
  if (current === undefined) {
    throw new MicrocephError("NOT_FOUND", `the monitors have no encryption key for osd.${osd}`, {
      data: { osd },
    });
  }
  const begun = await store.secret(nextKeyPath(uuid));
  if (begun === undefined) await store.setSecret(nextKeyPath(uuid), makeKey());
  const next = checked(begun ?? (await store.secret(nextKeyPath(uuid))) ?? "");
  const old = checked(current);
  // Taken up after the monitors' key was changed, only the old key's slots may be left: `old` is `next` then.
  for (const { path } of devices) await luksAddKey(deps, path, old, next);
  if (old !== next) await store.setSecret(previousKeyPath(uuid), old);
  await store.setSecret(keyPath(uuid), next);
  const previous = await store.secret(previousKeyPath(uuid));
  if (previous !== undefined && previous !== next) {
    for (const { path } of devices) await luksRemoveKey(deps, path, checked(previous));
  }
  // In this order: a run that finds the next key in place, and no previous one, has nothing left to change.
  await store.removeSecret(previousKeyPath(uuid));
  await store.removeSecret(nextKeyPath(uuid));
}

async function keysOf(store: KeyStore, uuid: string): Promise<string[]> {
  const keys: string[] = [];
  // During a change of keys a device may open with either.
  for (const path of [keyPath(uuid), nextKeyPath(uuid), previousKeyPath(uuid)]) {
    const key = await store.secret(path);
    if (key !== undefined) keys.push(checked(key));
  }
  return keys;
}

/** The key that opens this device; undefined if none does. */
async function fitting(deps: LuksDeps, path: string, keys: readonly string[]): Promise<string | undefined> {
  if (!(await isLuks(deps, path))) {
    throw new MicrocephError("NOT_FOUND", `${path} holds no encrypted data`, { data: { path } });
  }
  for (const key of keys) if (await luksOpensWith(deps, path, key)) return key;
  return undefined;
}

function checked(key: string): string {
  if (isLuksKey(key)) return key;
  throw new MicrocephError("STATE_CORRUPT", "the OSD encryption key stored on the monitors is damaged");
}
