import { mkdir, readFile, realpath, rmdir } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { isOnRbd } from "#ceph/disks/device-kinds.ts";
import { deviceAt, relativesOf } from "#ceph/disks/device-owners.ts";
import { diskTimeoutMs, readInTurn } from "#ceph/disks/device-reads.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import { type BlockDevice, isClaimed, listBlockDevices } from "#ceph/disks/inventory.ts";
import { mountsIn } from "#ceph/disks/mounts.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { exists } from "#files/exists.ts";
import { ifPresent } from "#files/if-present.ts";
import { say, withCommand } from "#health/text.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { runProgram } from "#process/run-program.ts";
import { retryWhile } from "#process/wait-until.ts";
import { disksIn } from "../targets/stored-targets.ts";
import { watched } from "../watched.ts";
import { tagsOf, uuidPattern } from "./disk-contents.ts";

// The daemon mounts a backup disk at /mnt/microceph/UUID. A target's URL therefore names its file system, and nothing else
// has to be stored. The host's configuration is not changed, so a missing disk cannot delay the boot.

const mountRoot = "/mnt/microceph";
const udevLinks = "/dev/disk/by-uuid";
const managedUrl = new RegExp(`^${mountRoot}/(${uuidPattern})(?:/|$)`);

/** Both are keyed by UUID. They are global, because the whole process shares the host's mounts. */
const turns = new Exclusive();
const users = new Map<string, number>();

export function mountPointOf(uuid: string): string {
  return `${mountRoot}/${uuid}`;
}

/** The UUID of the file system that the daemon mounts for a URL; null for any other location. */
export function fileSystemIn(url: string): string | null {
  return managedUrl.exec(url)?.[1] ?? null;
}

/** The mounted backup disks by UUID, each with the number of its device. The number is null if the disk was unplugged. */
export async function mountedDisks(): Promise<Map<string, string | null>> {
  const root = await ifPresent(realpath(mountRoot));
  const mounted = new Map<string, string | null>();
  if (root === undefined) return mounted;
  for (const { point, source } of mountsIn(await readFile("/proc/self/mountinfo", "utf8"))) {
    const uuid = dirname(point) === root ? fileSystemIn(mountPointOf(basename(point))) : null;
    if (uuid !== null) mounted.set(uuid, await deviceAt(source));
  }
  return mounted;
}

/** Runs a program that opens a disk exclusively. A scan of the disks does the same for a moment, so this retries. */
export async function runOnDisk(argv: readonly string[], deadlineMs: number = diskTimeoutMs): Promise<void> {
  await retryWhile(
    (error) => /busy|apparently in use/.test(messageOf(error)),
    () => runProgram("setpriv", ["--pdeathsig", "KILL", ...argv], { deadlineMs, env: { LC_ALL: "C" } }),
    { deadlineMs: 5_000, intervalMs: 250 },
  );
}

/** With udev, no other disk is read, because it may be asleep or hung. */
async function deviceWith(uuid: string, devices: readonly BlockDevice[]): Promise<BlockDevice | undefined> {
  const linked = (await exists(udevLinks)) ? await deviceAt(`${udevLinks}/${uuid}`) : undefined;
  for (const device of devices) {
    const isCandidate = linked === undefined ? device.usedBy.length === 0 : device.device === linked;
    if (isCandidate && !isOnRbd(device, devices) && (await tagsOf(device)).UUID === uuid) return device;
  }
  return undefined;
}

async function unmount(uuid: string, ...options: readonly string[]): Promise<void> {
  await runOnDisk(["umount", ...options, mountPointOf(uuid)]);
  await rmdir(mountPointOf(uuid)).catch(() => undefined);
}

/** The device with a file system. Throws a plain Error if it is not connected, or if anything uses it or its disk. */
export async function unusedDeviceWith(uuid: string, known: BlockDevice | undefined): Promise<BlockDevice> {
  const devices = await listBlockDevices();
  const device = known ?? (await deviceWith(uuid, devices));
  if (device === undefined) throw new Error("the disk is not connected, or is in use");
  const [use] = [device, ...relativesOf(device, devices).beneath].flatMap(({ usedBy }) => usedBy);
  if (use !== undefined) throw new Error(`${device.path} is in use (${use})`);
  if (await readInTurn(device.path, () => isClaimed(device.path)))
    throw new Error(`${device.path} is in use by another program`);
  return device;
}

async function attach(uuid: string, known: BlockDevice | undefined): Promise<void> {
  const device = await unusedDeviceWith(uuid, known);
  await mkdir(mountPointOf(uuid), { recursive: true, mode: 0o700 });
  await runOnDisk(["mount", "-o", "nosuid,nodev,noexec,noatime", device.path, mountPointOf(uuid)]);
}

const hostMounts = { list: mountedDisks, attach, unmount };
const unplugged = "the disk was disconnected while it was in use";

async function mount(uuid: string, known: BlockDevice | undefined, host = hostMounts): Promise<void> {
  const mounted = (await host.list()).get(uuid);
  if (typeof mounted === "string") {
    if (known === undefined || known.device === mounted) return;
    throw new Error(
      `another disk with the same UUID as ${known.path} is mounted there, so one disk is a copy of the other; disconnect the other disk`,
    );
  }
  // The kernel keeps the mount of an unplugged disk, and gives the disk another name when it returns.
  if (mounted === null) {
    // Without the dead mount, a running restic would create its directories again, on the system disk.
    if (users.has(uuid)) throw new Error(unplugged);
    await host.unmount(uuid, "--lazy");
  }
  await host.attach(uuid, known);
}

interface DiskPlace {
  readonly url: string;
  readonly node: string;
  /** The device with the file system, if the user has named it, or if udev may not have noticed it yet. */
  readonly device?: BlockDevice | undefined;
}

function unreachable(uuid: string, node: string, reason: string): MicrocephError {
  return new MicrocephError(
    "BACKUP_TARGET_UNREACHABLE",
    `cannot use the backup disk at ${mountPointOf(uuid)} on ${node}: ${reason}`,
    {
      hint: say`connect the disk to ${node}. To use another disk, add it to the target${withCommand("open", { words: ["backup", "target", "add", "NAME", "DEVICE"] })}`,
    },
  );
}

/** Throws BACKUP_TARGET_UNREACHABLE if the URL is on a disk that the daemon has mounted, and that disk is gone. */
export async function requireConnected({ url, node }: DiskPlace, host = hostMounts): Promise<void> {
  const uuid = fileSystemIn(url);
  if (uuid !== null && typeof (await host.list()).get(uuid) !== "string")
    throw unreachable(uuid, node, unplugged);
}

/**
 * Runs `work` with the backup disk mounted, and aborts `work` if the disk is unplugged. For any URL that is not on a disk
 * that the daemon mounts, it only runs `work`. Throws BACKUP_TARGET_UNREACHABLE.
 */
export async function withDiskMounted<T>(
  { signal = new AbortController().signal, ...place }: DiskPlace & { readonly signal?: AbortSignal },
  work: (signal: AbortSignal) => Promise<T>,
  host = hostMounts,
): Promise<T> {
  const uuid = fileSystemIn(place.url);
  if (uuid === null) return work(signal);
  await turns.run([uuid], async () => {
    await mount(uuid, place.device, host).catch((error: unknown) => {
      throw unreachable(uuid, place.node, messageOf(error));
    });
    users.set(uuid, (users.get(uuid) ?? 0) + 1);
  });
  try {
    return await watched({ signal }, () => requireConnected(place, host), work);
  } finally {
    const left = (users.get(uuid) ?? 1) - 1;
    if (left === 0) users.delete(uuid);
    else users.set(uuid, left);
  }
}

type Member = Pick<KnowsMembers, "self" | "document">;

function ownDisks(member: Member): string[] {
  return disksIn(member).flatMap(({ runner, url }) => (runner === member.self && fileSystemIn(url)) || []);
}

/** Unmounts the disks that no target and no operation uses, so that they can be unplugged or erased. */
export async function unmountUnusedDisks(member: Member): Promise<void> {
  const isUsed = (uuid: string): boolean => users.has(uuid) || ownDisks(member).includes(uuid);
  for (const uuid of (await mountedDisks()).keys()) {
    if (isUsed(uuid)) continue;
    await turns.run([uuid], async () => {
      const device = (await mountedDisks()).get(uuid);
      if (device === undefined || isUsed(uuid)) return;
      // A disk that another program uses stays mounted until a later attempt.
      await unmount(uuid, ...(device === null ? ["--lazy"] : [])).catch(() => undefined);
    });
  }
}

/** A mounted disk is safe from `disk add --wipe`, so a disk is also mounted while its target has no schedule. */
export const reconcileDiskMounts: ReconcilerFactory = (member) => [
  {
    triggers: [],
    failureMessage: "could not check the mounts of the backup disks",
    run: async () => {
      await unmountUnusedDisks(member);
      // The probe or the next operation reports why a disk cannot be mounted.
      for (const uuid of ownDisks(member))
        await turns.run([uuid], () => mount(uuid, undefined)).catch(() => undefined);
    },
  },
];
