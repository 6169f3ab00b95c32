import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { exists } from "#files/exists.ts";
import { pollUntil } from "#process/wait-until.ts";
import { type BlockDevice, type DiskRoots, isClaimed, listBlockDevices } from "./inventory.ts";
import type { DiskDeps } from "./judgement.ts";
import type { AuxKind, Extent } from "./match/plan.ts";
import type { WritableDevice } from "./writable-device.ts";
import { writeZeros } from "./zeros.ts";

/** Our own GPT partition types, so that no other software mistakes these partitions for its own. */
export const partitionTypes: Readonly<Record<AuxKind, string>> = {
  wal: "a5c3a0b6-1f0e-4a55-9b0c-6d6963726f77",
  db: "a5c3a0b6-1f0e-4a55-9b0c-6d6963726f64",
};

const programMs = 30_000;
/** How long udev, or another device manager, may take to create the device node of a new partition. */
const deviceNodeTimeoutMs = 15_000;
const pollIntervalMs = 50;

/** One entry of a partition table. Offsets and sizes are in bytes. */
export interface TablePartition extends Extent {
  readonly number: number;
  /** The partition type's GUID, or its hexadecimal code in an MBR, in lower case. */
  readonly type: string;
  readonly uuid: string;
  readonly name: string;
}

const dumpSchema = z.object({
  partitiontable: z.object({
    label: z.string().max(16),
    id: z.string().max(64).default(""),
    sectorsize: z.int().min(256).max(65_536).default(512),
    partitions: z
      .array(
        z.object({
          node: z.string().max(4096),
          start: z.int().min(0),
          size: z.int().min(0),
          type: z.string().max(64),
          uuid: z.string().max(64).default(""),
          name: z.string().max(256).default(""),
        }),
      )
      .max(1024)
      .default([]),
  }),
});

export interface PartitionTable {
  /** UUID of the table, lower-case. */
  readonly id: string;
  readonly partitions: readonly TablePartition[];
}

/** The GPT of a disk; undefined when it has none. */
export async function readTable(
  path: string,
  deps: Pick<DiskDeps, "run">,
): Promise<PartitionTable | undefined> {
  const table = await readAnyTable(path, deps);
  return table?.label === "gpt" ? { id: table.id, partitions: table.partitions } : undefined;
}

/** The partition table of a disk in any format, which `label` names; undefined when it has none. */
export async function readAnyTable(
  path: string,
  deps: Pick<DiskDeps, "run">,
): Promise<(PartitionTable & { readonly label: string }) | undefined> {
  // Exit code 1 means that the disk has no partition table.
  const { exitCode, stdout } = await deps.run("sfdisk", ["--json", path], {
    deadlineMs: programMs,
    okCodes: [0, 1],
  });
  if (exitCode !== 0) return undefined;
  const { label, id, sectorsize, partitions } = dumpSchema.parse(JSON.parse(stdout)).partitiontable;
  const inBytes = partitions.map(({ node, start, size, type, uuid, name }) => ({
    number: Number(/([0-9]+)$/.exec(node)?.[1] ?? Number.NaN),
    start: start * sectorsize,
    bytes: size * sectorsize,
    type: type.toLowerCase(),
    uuid: uuid.toLowerCase(),
    name,
  }));
  return { label, id: id.toLowerCase(), partitions: inBytes };
}

/** Whether a table has at least one partition, and all of its partitions are ours. */
export function allOurs({ partitions }: PartitionTable): boolean {
  const types = Object.values(partitionTypes);
  return partitions.length > 0 && partitions.every(({ type }) => types.includes(type));
}

/**
 * Writes a new, empty GPT, which destroys the disk's content. Use this only on an empty disk, or at the user's
 * request.
 */
export async function writeEmptyTable(
  { path }: WritableDevice,
  id: string,
  deps: Pick<DiskDeps, "run">,
): Promise<void> {
  await deps.run("sfdisk", ["--quiet", "--no-reread", "--no-tell-kernel", "--wipe", "always", path], {
    deadlineMs: programMs,
    input: `label: gpt\nlabel-id: ${id}\n`,
  });
}

/**
 * Creates a partition, unless the table already has one with this UUID. Only the new partition is announced to
 * the kernel, so partitions in use are not affected. udev creates the device node.
 */
export async function makePartition(
  { path }: WritableDevice,
  desired: {
    readonly kind: AuxKind;
    readonly uuid: string;
    readonly name: string;
    readonly number: number;
  } & Extent,
  deps: DiskDeps,
): Promise<void> {
  const table = await readTable(path, deps);
  if (!table?.partitions.some(({ uuid }) => uuid === desired.uuid)) {
    const line = [
      `start=${desired.start / 2 ** 20}MiB`,
      `size=${desired.bytes / 2 ** 20}MiB`,
      `type=${partitionTypes[desired.kind]}`,
      `uuid=${desired.uuid}`,
      `name="${desired.name}"`,
    ];
    await deps.run(
      "sfdisk",
      [...["--quiet", "--append", "--no-reread", "--no-tell-kernel"], ...["--wipe", "never", path]],
      { deadlineMs: programMs, input: `${desired.number}: ${line.join(", ")}\n` },
    );
  }
  await syncKernelPartitions(path, deps);
}

/**
 * Deletes one of our partitions, if it exists. Deleting the last partition also erases the partition table, which we
 * created too. The disk is then empty again.
 */
export async function deletePartition(device: WritableDevice, uuid: string, deps: DiskDeps): Promise<void> {
  const { path } = device;
  const table = await readTable(path, deps);
  const found = table?.partitions.find((one) => one.uuid === uuid);
  if (table === undefined || found === undefined) return;
  if (!Object.values(partitionTypes).includes(found.type)) {
    throw new MicrocephError(
      "DISK_IN_USE",
      `the partition ${uuid} of ${path} was not created by MicroCeph Mesh`,
    );
  }
  const node = await nodeOf(path, found.number, deps.roots);
  if (node !== undefined && (node.usedBy.length > 0 || (await isClaimed(node.path)))) {
    throw new MicrocephError("DISK_IN_USE", `${node.path} is in use`, { data: { path: node.path } });
  }
  const number = String(found.number);
  await forgetPartition(path, found.number, deps);
  if (table.partitions.length === 1) return writeZeros(device, tableEnds(device.bytes));
  await deps.run("sfdisk", ["--quiet", "--no-reread", "--no-tell-kernel", "--delete", path, number], {
    deadlineMs: programMs,
  });
}

/** The ranges of a disk that hold the GPT and its backup. */
const tableEnds = (bytes: number) => [0, bytes - 2 ** 20].map((offset) => ({ offset, length: 2 ** 20 }));

/**
 * Updates the kernel's partitions from the table. An outdated partition is replaced, because writes to it would
 * go to the wrong part of the disk.
 */
export async function syncKernelPartitions(path: string, deps: DiskDeps): Promise<void> {
  const known = await kernelPartitions(path, deps.roots);
  for (const { number, start, bytes } of (await readTable(path, deps))?.partitions ?? []) {
    const extent = known.get(number);
    if (extent?.start === start && extent.bytes === bytes) continue;
    if (extent !== undefined) await forgetPartition(path, number, deps);
    // Exit code 1 means that another process has just added the partition.
    await deps.run("partx", ["--add", "--nr", String(number), path], {
      deadlineMs: programMs,
      okCodes: [0, 1],
    });
  }
}

/**
 * Waits for the device node of one of our partitions, and returns its path: the link in /dev/disk/by-partuuid
 * if udev creates it, and otherwise the node. Throws NOT_FOUND if the table has no such partition, and
 * DEADLINE_EXCEEDED if no node appears.
 */
export async function partitionPath(path: string, uuid: string, deps: DiskDeps): Promise<string> {
  const found = (await readTable(path, deps))?.partitions.find((one) => one.uuid === uuid);
  if (found === undefined) {
    throw new MicrocephError("NOT_FOUND", `${path} has no partition ${uuid}`, { data: { path, uuid } });
  }
  const stable = join(deps.roots.dev, "disk/by-partuuid", uuid);
  const udev = await exists("/run/udev/control");
  let node: string | undefined;
  const bestPath = async (): Promise<string | undefined> => {
    if (await exists(stable)) return stable;
    node = (await nodeOf(path, found.number, deps.roots))?.path;
    return udev ? undefined : node;
  };
  const device =
    (await pollUntil(bestPath, { deadlineMs: deviceNodeTimeoutMs, intervalMs: pollIntervalMs })) ?? node;
  if (device !== undefined) return device;
  throw new MicrocephError(
    "DEADLINE_EXCEEDED",
    `the device file for partition ${found.number} of ${path} did not appear in /dev; check that udev is running`,
    { data: { path, number: found.number } },
  );
}

async function nodeOf(path: string, number: number, roots: DiskRoots): Promise<BlockDevice | undefined> {
  const devices = await listBlockDevices(roots);
  const disk = devices.find((one) => one.path === path || one.stablePath === path);
  return devices.find(({ partOf }) => partOf?.disk === disk?.name && partOf?.number === number);
}

/** The ranges of a disk's partitions according to the kernel, by partition number. */
async function kernelPartitions(path: string, roots: DiskRoots): Promise<Map<number, Extent>> {
  const disk = (await listBlockDevices(roots)).find((one) => one.path === path || one.stablePath === path);
  const sectors = async (name: string, attribute: string): Promise<number> =>
    Number(await readFile(join(roots.sys, name, attribute), "utf8"));
  const found = (disk?.partitions ?? []).map(async (name): Promise<[number, Extent]> => {
    const [start, size] = await Promise.all([sectors(name, "start"), sectors(name, "size")]);
    return [Number(/([0-9]+)$/.exec(name)?.[1]), { start: start * 512, bytes: size * 512 }];
  });
  return new Map(await Promise.all(found));
}

/**
 * Removes a partition from the kernel. The kernel refuses while the partition is open, and udev opens it
 * briefly after each change, so this retries. Throws DISK_IN_USE if the partition stays open.
 */
async function forgetPartition(path: string, number: number, deps: DiskDeps): Promise<void> {
  const remove = async (): Promise<true | undefined> => {
    await deps.run("partx", ["--delete", "--nr", String(number), path], {
      deadlineMs: programMs,
      okCodes: [0, 1],
    });
    return !(await kernelPartitions(path, deps.roots)).has(number) || undefined;
  };
  if (await pollUntil(remove, { deadlineMs: deviceNodeTimeoutMs, intervalMs: pollIntervalMs })) return;
  throw new MicrocephError("DISK_IN_USE", `partition ${number} of ${path} is in use by another program`, {
    data: { path, number },
  });
}
