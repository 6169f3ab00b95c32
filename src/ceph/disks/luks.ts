import { hash } from "node:crypto";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { exists } from "#files/exists.ts";
import type { runProgram } from "#process/run-program.ts";
import { ignoreAbsent } from "./inventory.ts";
import { identifyStore, type OwnStore } from "./store-identity.ts";
import type { WritableDevice } from "./writable-device.ts";
import { endOfDevice, startOfDevice, writeZeros } from "./zeros.ts";

export interface LuksDeps {
  readonly run: typeof runProgram;
}

/** The roles of an OSD's devices. They are part of the mappings' names, as in MicroCeph. */
export const luksRoles = ["osd", "osd.wal", "osd.db"] as const;
export type LuksRole = (typeof luksRoles)[number];

export type EncryptionSupport =
  { readonly supported: true } | { readonly supported: false; readonly reason: string };

const programDeadlineMs = 60_000;
/** Bytes of randomness in a key. */
const keyBytes = 96;
const keyText = /^[A-Za-z0-9+/]{128}$/;
/** The exit code of cryptsetup(8) if the passphrase opens no key slot. */
const wrongKey = 2;
/**
 * The cheapest key derivation is used. The key is random and long enough for the cipher, so key stretching adds no
 * security. The default, argon2, would take memory from the OSDs for each device at each boot.
 */
const keyDerivation = ["--pbkdf", "pbkdf2", "--pbkdf-force-iterations", "1000"];

/** The size of the two copies of the LUKS2 header, which the key slots follow (LUKS2 specification, 2.1). */
const headerBytes = 32 * 1024;

/** A new key: 96 random bytes as 128 characters. */
export function makeLuksKey(random: (bytes: number) => Buffer): string {
  return random(keyBytes).toString("base64");
}

export function isLuksKey(text: string): boolean {
  return keyText.test(text);
}

/** The name of an encrypted device's mapping in /dev/mapper. */
export function mappingName(role: LuksRole, osd: number): string {
  return `luks${role}-${osd}`;
}

export function mappingPath(name: string): string {
  return `/dev/mapper/${name}`;
}

/**
 * Whether this node can encrypt devices. The result is not cached, because a missing module or package can be
 * added at any time.
 */
export async function encryptionSupport({ run }: LuksDeps): Promise<EncryptionSupport> {
  const no = (reason: string): EncryptionSupport => ({ supported: false, reason });
  try {
    await run("cryptsetup", ["--version"], { deadlineMs: programDeadlineMs });
  } catch (error) {
    if (!isMicrocephError(error, "MISSING_PROGRAM")) throw error;
    return no("cryptsetup is not installed; install the package cryptsetup-bin");
  }
  // Try to load the kernel modules. If that fails, the next check reports what is missing.
  await run("modprobe", ["--quiet", "--all", "dm_mod", "dm_crypt"], {
    deadlineMs: programDeadlineMs,
    okCodes: [0, 1],
  }).catch(() => undefined);
  let targets: string;
  try {
    targets = (await run("dmsetup", ["targets"], { deadlineMs: programDeadlineMs })).stdout;
  } catch (error) {
    if (isMicrocephError(error, "MISSING_PROGRAM")) {
      return no("dmsetup is not installed; install the package dmsetup");
    }
    return no(
      "the kernel has no device mapper, or this node is not allowed to use it; load the kernel modules with: modprobe -a dm_mod dm_crypt",
    );
  }
  return /^crypt\s/m.test(targets)
    ? { supported: true }
    : no(
        "the kernel's device mapper has no encryption support (dm-crypt); load the kernel module with: modprobe dm_crypt",
      );
}

/**
 * The UUID for the LUKS header of an OSD's device. It is derived from the OSD's UUID, so the device's owner can
 * be identified without the key and under any path. Devices that earlier versions formatted have a random UUID.
 */
export function luksUuidOf(osdUuid: string, role: LuksRole): string {
  const hex = hash("sha256", `microceph ${role} ${osdUuid}`);
  // This is a version 8 UUID (RFC 9562), whose bits are application-defined.
  const variant = ((Number.parseInt(hex.slice(16, 17), 16) & 3) | 8).toString(16);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/**
 * The UUIDs that identify the devices of a new OSD: the OSD's UUID, and the LUKS header UUID of every role, whether or
 * not that role's device is encrypted.
 */
export function markOf(osdUuid: string): OwnStore {
  return { uuid: osdUuid, luks: luksRoles.map((role) => luksUuidOf(osdUuid, role)) };
}

/** Write a new header that this key opens. Destroys what is on the device. */
export async function luksFormat(
  { run }: LuksDeps,
  { path }: WritableDevice,
  key: string,
  uuid: string,
): Promise<void> {
  const format = ["luksFormat", "--batch-mode", "--type", "luks2", "--uuid", uuid, ...keyDerivation];
  await run("cryptsetup", [...format, "--key-file", "-", path], withKey(key));
}

/** Whether the device has a LUKS header that this key opens. */
export async function luksOpensWith({ run }: LuksDeps, device: string, key: string): Promise<boolean> {
  if (!(await isLuks({ run }, device))) return false;
  const { exitCode } = await run("cryptsetup", ["open", "--test-passphrase", "--key-file", "-", device], {
    ...withKey(key),
    okCodes: [0, wrongKey],
  });
  return exitCode === 0;
}

export async function isLuks({ run }: LuksDeps, device: string): Promise<boolean> {
  const { exitCode } = await run("cryptsetup", ["isLuks", device], {
    deadlineMs: programDeadlineMs,
    okCodes: [0, 1],
  });
  return exitCode === 0;
}

/**
 * Whether a mapping of this name exists and its underlying device is still present. A disk that drops off its
 * bus leaves the mapping behind, and comes back as a different device.
 */
export async function isMapped(name: string): Promise<boolean> {
  const node = await stat(mappingPath(name)).catch(ignoreAbsent);
  if (!node?.isBlockDevice()) return false;
  const beneath = `/sys/dev/block/${major(node.rdev)}:${minor(node.rdev)}/slaves`;
  const devices = (await readdir(beneath).catch(ignoreAbsent)) ?? [];
  const there = await Promise.all(devices.map((device) => exists(join(beneath, device))));
  return there.length > 0 && there.every(Boolean);
}

// Decodes a device number from stat(2).
const major = (device: number): number => (device >>> 8) & 0xfff;
const minor = (device: number): number => (device & 0xff) | ((device >>> 12) & 0xfff00);

/**
 * The UUID of the LUKS header from which a mapping was opened, according to the kernel; null if there is no
 * such mapping.
 */
export async function mappedHeader({ run }: LuksDeps, name: string): Promise<string | null> {
  const ask = ["info", "--columns", "--noheadings", "--options", "uuid", name];
  const { stdout } = await run("dmsetup", ask, { deadlineMs: programDeadlineMs, okCodes: [0, 1] });
  // cryptsetup gives a mapping the device-mapper UUID CRYPT-LUKS2-<header UUID without hyphens>-<name>.
  const hex = /^\s*CRYPT-LUKS[12]-([0-9a-f]{32})-/.exec(stdout)?.[1];
  return hex?.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5") ?? null;
}

/**
 * Opens the device under this name, unless it is already open under that name. Throws ENCRYPTION_KEY_WRONG.
 * Throws DISK_IN_USE if the name maps to another device, because writes to the mapping would destroy that
 * device's content.
 */
export async function luksOpen({ run }: LuksDeps, device: string, name: string, key: string): Promise<void> {
  const open = await mappedHeader({ run }, name);
  if (open !== null) {
    if (open === (await identifyStore(device)).luks) return;
    throw new MicrocephError(
      "DISK_IN_USE",
      `${mappingPath(name)} is mapped to a disk other than ${device}; when that mapping is no longer in use, run: cryptsetup close ${name}`,
      { data: { path: device, name, header: open } },
    );
  }
  const { exitCode } = await run(
    "cryptsetup",
    // As with ceph-volume, discards are passed through to the disk.
    ["open", "--type", "luks", "--allow-discards", "--key-file", "-", device, name],
    { ...withKey(key), okCodes: [0, wrongKey] },
  );
  if (exitCode === 0) return;
  throw new MicrocephError(
    "ENCRYPTION_KEY_WRONG",
    `the encryption key stored on the monitors does not unlock ${device}`,
    {
      data: { path: device },
    },
  );
}

/** Extends an open mapping to the end of its device. Idempotent. */
export async function luksResize({ run }: LuksDeps, name: string, key: string): Promise<void> {
  await run("cryptsetup", ["resize", "--key-file", "-", name], withKey(key));
}

/** Closes a mapping. Idempotent. */
export async function luksClose({ run }: LuksDeps, name: string): Promise<void> {
  if ((await mappedHeader({ run }, name)) === null) return;
  await run("cryptsetup", ["close", name], { deadlineMs: programDeadlineMs });
}

/** Adds a second key to the device. Idempotent. */
export async function luksAddKey(
  deps: LuksDeps,
  device: string,
  key: string,
  another: string,
): Promise<void> {
  if (await luksOpensWith(deps, device, another)) return;
  checkKey(another);
  await deps.run(
    "cryptsetup",
    ["luksAddKey", "--batch-mode", "--force-password", ...keyDerivation, device],
    // Without a terminal, cryptsetup reads one key from each line of its input, so no key appears in a file or
    // an argument.
    { ...withKey(key), input: `${key}\n${another}\n${another}\n`, secrets: [key, another] },
  );
}

/** Removes a key from the device. Idempotent. */
export async function luksRemoveKey(deps: LuksDeps, device: string, key: string): Promise<void> {
  if (!(await luksOpensWith(deps, device, key))) return;
  const remove = ["luksRemoveKey", "--batch-mode", "--key-file", "-", device];
  await deps.run("cryptsetup", remove, withKey(key));
}

/**
 * Makes the device's data permanently unreadable, even with the key, by erasing all key slots and the header. The disk
 * then appears empty. The header is erased last, so that the device can still be identified after an interruption, and
 * the erasure can be repeated. `mark` replaces the header.
 */
export async function luksErase(deps: LuksDeps, device: WritableDevice, mark = ""): Promise<void> {
  const { path, bytes } = device;
  if (!(await isLuks(deps, path))) return;
  await deps.run("cryptsetup", ["luksErase", "--batch-mode", path], { deadlineMs: programDeadlineMs });
  await writeZeros(device, [
    endOfDevice(bytes),
    { offset: headerBytes, length: startOfDevice.length - headerBytes },
  ]);
  await writeZeros(device, [{ offset: 0, length: headerBytes, begins: mark }]);
}

function withKey(key: string): { input: string; secrets: string[]; deadlineMs: number } {
  checkKey(key);
  return { input: key, secrets: [key], deadlineMs: programDeadlineMs };
}

function checkKey(key: string): void {
  if (!isLuksKey(key)) throw new MicrocephError("STATE_CORRUPT", "the key of an encrypted OSD is damaged");
}

/** The error for a node that cannot create or open encrypted devices. */
export function notSupported(reason: string): MicrocephError {
  return new MicrocephError("ENCRYPTION_UNSUPPORTED", `Encryption is not supported on this node: ${reason}`);
}
