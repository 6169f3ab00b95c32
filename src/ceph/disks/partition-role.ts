import { join } from "node:path";
import { diskTimeoutMs } from "./device-reads.ts";
import { attribute, type BlockDevice } from "./inventory.ts";
import type { DiskDeps } from "./judgement.ts";
import { readAnyTable } from "./partitions.ts";

/**
 * What the partition table says that a partition is for. Only a `plain` partition is offered. An `other` partition is
 * used if the user names it, and a `system` partition is never used.
 */
export type PartitionRole =
  { readonly kind: "plain" | "other" } | { readonly kind: "system"; readonly reason: string };

/** The type "Linux filesystem" in a GPT and in an MBR, which partitioning programs assign by default. */
const plainTypes = ["0fc63daf-8483-4772-8e79-3d69d8477de4", "83"];

/** A host needs these partitions although they are not mounted, and may contain no signature or only zeros. */
const systemTypes: readonly (readonly [string, readonly string[]])[] = [
  ["a BIOS boot partition, which holds a boot loader", ["21686148-6449-6e6f-744e-656564454649"]],
  ["an EFI system partition, which holds boot loaders", ["c12a7328-f81f-11d2-ba4b-00a0c93ec93b", "ef"]],
  ["a Microsoft reserved partition, which Windows needs", ["e3c9e316-0b5c-4db8-817d-f92df00215ae"]],
  ["an extended partition, which contains other partitions", ["5", "f", "85"]],
];

/** Reads the role of a partition from its disk. */
export async function readPartitionRole(
  { name, bytes, partOf }: BlockDevice,
  devices: readonly BlockDevice[],
  deps: DiskDeps,
): Promise<PartitionRole> {
  const disk = devices.find((one) => one.name === partOf?.disk);
  if (disk === undefined) return { kind: "other" };
  const table = await readAnyTable(disk.path, deps);
  const entry = table?.partitions.find(({ number }) => number === partOf?.number);
  if (entry === undefined) return { kind: "other" };
  const system = systemTypes.find(([, types]) => types.includes(entry.type));
  if (system !== undefined) return { kind: "system", reason: `is ${system[0]}` };
  // After a change of the table, the kernel's outdated partition can overlap other partitions until the next boot.
  const start = Number(await attribute(join(deps.roots.sys, name), "start")) * 512;
  const isCurrent = entry.start === start && entry.bytes === bytes;
  const isPlain = plainTypes.includes(entry.type) && isCurrent && !(await hasOwnSignature(disk, deps));
  return { kind: isPlain ? "plain" : "other" };
}

/** A member of a stopped RAID array, for example, shows the array's partitions as if they were its own. */
async function hasOwnSignature({ path }: BlockDevice, deps: DiskDeps): Promise<boolean> {
  const { exitCode, stdout } = await deps.run("blkid", ["--probe", "--output", "export", path], {
    deadlineMs: diskTimeoutMs,
    okCodes: [0, 2, 8],
  });
  return exitCode !== 0 || /^TYPE=/m.test(stdout);
}
