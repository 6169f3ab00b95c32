import { mkdir, readFile, realpath, rmdir } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { isOnRbd } from "../../../ceph/disks/device-kinds.ts";
import { deviceAt, relativesOf } from "../../../ceph/disks/device-owners.ts";
import { diskTimeoutMs } from "../../../ceph/disks/device-reads.ts";
import { Exclusive } from "../../../ceph/disks/exclusive.ts";
import { type BlockDevice, isClaimed, listBlockDevices } from "../../../ceph/disks/inventory.ts";
import { MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { exists } from "../../../files/exists.ts";
import type { KnowsMembers } from "../../../node/member/member-roles.ts";
import type { ReconcilerFactory } from "../../../node/member/reconciler.ts";
import { runProgram } from "../../../process/run-program.ts";
import { retryWhile } from "../../../process/wait-until.ts";
import { mountsIn } from "./backup-disk.ts";
import { tagsOf, uuidPattern } from "./disk-contents.ts";
import { targetsIn } from "./stored-targets.ts";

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
  const root = await realpath(mountRoot).catch(() => null);
  const mounted = new Map<string, string | null>();
  if (root === null) return mounted;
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

async function mount(uuid: string, known: BlockDevice | undefined): Promise<void> {
  const mounted = (await mountedDisks()).get(uuid);
  if (typeof mounted === "string") return;
  // The kernel keeps the mount of an unplugged disk, and gives the disk another name when it returns.
  if (mounted === null) await unmount(uuid, "--lazy");
  const devices = await listBlockDevices();
  const device = known ?? (await deviceWith(uuid, devices));
  if (device === undefined) throw new Error("the disk is not connected, or is in use");
  const [use] = [device, ...relativesOf(device, devices).beneath].flatMap(({ usedBy }) => usedBy);
  if (use !== undefined) throw new Error(`${device.path} is in use (${use})`);
  if (await isClaimed(device.path)) throw new Error(`${device.path} is in use by another program`);
  await mkdir(mountPointOf(uuid), { recursive: true, mode: 0o700 });
  await runOnDisk(["mount", "-o", "nosuid,nodev,noexec,noatime", device.path, mountPointOf(uuid)]);
}

/**
 * If the URL is on a disk that the daemon mounts, keeps that disk mounted during `work`. Throws BACKUP_TARGET_UNREACHABLE.
 * @param device the device with the file system, if udev may not have noticed that file system yet
 */
export async function withDiskMounted<T>(
  {
    url,
    node,
    device,
  }: { readonly url: string; readonly node: string; readonly device?: BlockDevice | undefined },
  work: () => Promise<T>,
): Promise<T> {
  const uuid = fileSystemIn(url);
  if (uuid === null) return work();
  users.set(uuid, (users.get(uuid) ?? 0) + 1);
  try {
    await turns
      .run([uuid], () => mount(uuid, device))
      .catch((error: unknown) => {
        throw new MicrocephError(
          "BACKUP_TARGET_UNREACHABLE",
          `cannot mount the backup disk at ${mountPointOf(uuid)} on ${node}: ${messageOf(error)}`,
          {
            hint: `Connect the disk to ${node}. To use another disk, run \`microceph backup target add NAME DEVICE\`.`,
          },
        );
      });
    return await work();
  } finally {
    const left = (users.get(uuid) ?? 1) - 1;
    if (left === 0) users.delete(uuid);
    else users.set(uuid, left);
  }
}

type Member = Pick<KnowsMembers, "self" | "document">;

function ownDisks(member: Member): string[] {
  return targetsIn(member).flatMap(({ runner, url }) => (runner === member.self && fileSystemIn(url)) || []);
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
