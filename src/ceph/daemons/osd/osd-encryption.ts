import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { WriteGuard } from "../../disks/device-guard.ts";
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
  luksResize,
  mappingName,
  mappingPath,
} from "../../disks/luks.ts";
import type { OwnStore } from "../../disks/store-identity.ts";

/** The monitors' key store. `CephCommands` implements it. */
export interface KeyStore {
  secret(key: string): Promise<string | undefined>;
  setSecret(key: string, value: string): Promise<void>;
  removeSecret(key: string): Promise<void>;
}

/** A device of an encrypted OSD. */
export interface EncryptedDevice {
  readonly role: LuksRole;
  readonly path: string;
  /** The UUID of the device's LUKS header. This UUID, and not the path, identifies the device as the OSD's. */
  readonly header: string;
}

export interface EncryptedOsd {
  readonly osd: number;
  readonly uuid: string;
  /** The main device first, then the WAL and DB devices. One key opens all of them, as with ceph-volume. */
  readonly devices: readonly EncryptedDevice[];
}

/**
 * The path of an OSD's encryption key in the monitors' key store. Ceph uses the same path, so `osd purge` and `osd
 * destroy` delete the key, which makes the OSD's data unreadable. Those commands delete only the first entry below
 * `dm-crypt/osd/UUID/`, and leave any other entry there (KVMonitor::do_osd_destroy).
 */
export function keyPath(uuid: string): string {
  return `dm-crypt/osd/${uuid}/luks`;
}

/** Whether a path in the monitors' key store belongs to an encrypted OSD. */
export function isDiskKeyPath(path: string): boolean {
  return path.startsWith("dm-crypt/osd/");
}

/** The UUIDs of the OSDs whose keys are among these paths of the key store. */
export function osdsWithKeys(paths: readonly string[]): string[] {
  return [...new Set(paths.filter(isDiskKeyPath).flatMap((path) => path.split("/")[2] ?? []))];
}

/** The path of the new key during a rotation. */
function nextKeyPath(uuid: string): string {
  return `dm-crypt/osd/${uuid}/luks.next`;
}

/** The path of a key that was replaced and may still open devices. */
function previousKeyPath(uuid: string): string {
  return `dm-crypt/osd/${uuid}/luks.previous`;
}

/**
 * The key store paths of the keys that an interrupted rotation leaves behind. These keys open the disk too, but Ceph
 * does not delete them when it removes the OSD.
 */
export function rotationKeyPaths(uuid: string): string[] {
  return [nextKeyPath(uuid), previousKeyPath(uuid)];
}

/**
 * Returns an OSD's key, and creates it if necessary. The key is stored in the monitors before anything is
 * encrypted with it.
 */
export async function ensureKey(store: KeyStore, uuid: string, makeKey: () => string): Promise<string> {
  const stored = await store.secret(keyPath(uuid));
  // If the stored key is an empty string, it can safely be replaced. No device can have been encrypted yet, because
  // encryption begins only after a complete key has been read back from the monitors.
  if (stored !== undefined && stored !== "") return checked(stored);
  await store.setSecret(keyPath(uuid), makeKey());
  // The key is read back, so that the key in use is certainly the key that the monitors have stored.
  return checked((await store.secret(keyPath(uuid))) ?? "");
}

/**
 * Encrypts an empty device, opens it, and returns the path of the mapping. A device that the key already opens,
 * as after a crash, is not formatted again. Throws DISK_IN_USE if the device holds anything else.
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

/** Opens an OSD's devices with the key that the monitors store. Throws ENCRYPTION_KEY_WRONG, NOT_FOUND. */
export async function unlock(deps: LuksDeps, store: KeyStore, target: EncryptedOsd): Promise<void> {
  if (await isUnlocked(target)) return;
  const keys = await keysOf(store, target.uuid);
  if (keys.length === 0) {
    throw new MicrocephError("NOT_FOUND", `the monitors have no encryption key for osd.${target.osd}`, {
      data: { osd: target.osd },
    });
  }
  for (const { role, path } of target.devices) {
    // A stale mapping whose device has disappeared must be closed first, or it would be mistaken for a working
    // mapping.
    if (!(await isMapped(mappingName(role, target.osd))))
      await luksClose(deps, mappingName(role, target.osd));
    // If no key opens the device, the first key is used anyway, so that `luksOpen` throws the error.
    const key = (await fitting(deps, path, keys)) ?? keys[0] ?? "";
    await luksOpen(deps, path, mappingName(role, target.osd), key);
  }
}

/**
 * Extends the mapping of an OSD's main device after the disk was enlarged. The mapping stays open, because it is the
 * only access to the data if the monitors have lost the key. Throws ENCRYPTION_KEY_WRONG.
 */
export async function extendMapping(
  deps: LuksDeps,
  store: KeyStore,
  { osd, uuid, devices }: EncryptedOsd,
): Promise<void> {
  const main = devices.find(({ role }) => role === "osd");
  if (main === undefined) return;
  const key = await fitting(deps, main.path, await keysOf(store, uuid));
  if (key === undefined)
    throw new MicrocephError("ENCRYPTION_KEY_WRONG", `the monitors have no key that unlocks ${main.path}`);
  await luksResize(deps, mappingName(main.role, osd), key);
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

/**
 * Stores an encryption key that opens the OSD's disk but that the monitors have lost. If the monitors have an outdated
 * key instead, that key is kept as the previous key, because it still opens an older snapshot of the disk.
 */
export async function restoreKey(store: KeyStore, uuid: string, key: string): Promise<void> {
  const outdated = await store.secret(keyPath(uuid));
  if (outdated !== undefined && isLuksKey(outdated)) await store.setSecret(previousKeyPath(uuid), outdated);
  await store.setSecret(keyPath(uuid), key);
}

/** Closes an OSD's dm-crypt mappings. The OSD must be stopped. Idempotent. */
export async function lock(deps: LuksDeps, { osd, devices }: EncryptedOsd): Promise<void> {
  for (const { role } of devices) await luksClose(deps, mappingName(role, osd));
}

/**
 * Rotates an OSD's key, even while the OSD runs. At every moment each device opens with a key that the monitors
 * store, so a crash loses nothing, and calling this again completes the rotation.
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
  // An earlier rotation may have crashed after it replaced the stored key. `old` then equals `next`, and the only
  // remaining work is to remove the previous key from the devices' key slots.
  for (const { path } of devices) await luksAddKey(deps, path, old, next);
  if (old !== next) await store.setSecret(previousKeyPath(uuid), old);
  await store.setSecret(keyPath(uuid), next);
  const previous = await store.secret(previousKeyPath(uuid));
  if (previous !== undefined && previous !== next) {
    for (const { path } of devices) await luksRemoveKey(deps, path, checked(previous));
  }
  // The previous key is deleted from the key store before the entry for the next key. If microcephd crashes between the
  // two deletions, the repeated rotation finds that the new key is already in use and that no previous key exists. That
  // rotation then leaves the devices unchanged.
  await store.removeSecret(previousKeyPath(uuid));
  await store.removeSecret(nextKeyPath(uuid));
}

/** All keys that may open the devices of an OSD. Throws STATE_CORRUPT. */
export async function keysOf(store: KeyStore, uuid: string): Promise<string[]> {
  const keys: string[] = [];
  // During a rotation, a device may open with any of these keys.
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
