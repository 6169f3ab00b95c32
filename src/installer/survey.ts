import { open } from "node:fs/promises";
import { join } from "node:path";
import { readInTurn } from "#ceph/disks/device-reads.ts";
import {
  attribute,
  type BlockDevice,
  listBlockDevices,
  printable,
  systemRoots,
} from "#ceph/disks/inventory.ts";
import { type DiskDeps, readDevice } from "#ceph/disks/judgement.ts";
import { readPartitionRole } from "#ceph/disks/partition-role.ts";
import { readTable } from "#ceph/disks/partitions.ts";
import { readAt } from "#ceph/disks/pristine.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { runProgram } from "#process/run-program.ts";
import type { Area, DiskFacts } from "./decision.ts";
import { efiPartition, isOwnLayout, markSector } from "./layout.ts";
import { clusterStateIn } from "./old-system.ts";
import { run } from "./system.ts";

const deps: DiskDeps = { roots: systemRoots, run: runProgram };

/** Whole disks by the kernel's name. This leaves out optical drives and the boot areas of an eMMC. */
const diskName = /^(?:[shv]d[a-z]+|xvd[a-z]+|nvme\d+n\d+|mmcblk\d+)$/;

/** Reads the facts of every disk except the stick. Nothing is written. */
export async function survey(stick: string): Promise<DiskFacts[]> {
  // udev opens each new disk, and creates the files of its partitions.
  await run("udevadm", ["settle"]);
  const devices = await listBlockDevices();
  const facts: DiskFacts[] = [];
  for (const disk of devices.filter(({ name }) => diskName.test(name) && name !== stick)) {
    const contents = await readInTurn(disk.path, () => readContents(disk, devices)).catch(
      (error: unknown): Contents => ({
        fault: `cannot be read (${messageOf(error)})`,
        areas: [],
        hasOwnLayout: false,
        installation: null,
      }),
    );
    facts.push({ ...(await readHardware(disk)), ...contents });
  }
  return facts;
}

type Contents = Pick<DiskFacts, "fault" | "areas" | "hasOwnLayout" | "installation">;

async function readHardware(disk: BlockDevice): Promise<Omit<DiskFacts, keyof Contents>> {
  const { name, path, bytes, type, rotational } = disk;
  const read = (file: string): Promise<string> => attribute(join(systemRoots.sys, name), file);
  const isCard = type === "mmc" && (await read("device/type")) !== "MMC";
  return {
    path,
    bytes,
    model: disk.model || printable(await read("device/name")),
    serial: printable(await run("lsblk", ["--nodeps", "--noheadings", "--output", "SERIAL", path])),
    medium: type === "mmc" ? "eMMC" : rotational ? "hard disk" : "SSD",
    isInternal: type !== "usb" && !isCard && (await read("removable")) !== "1",
  };
}

async function readContents(disk: BlockDevice, devices: readonly BlockDevice[]): Promise<Contents> {
  const areas: Area[] = [];
  for (const device of [disk, ...devices.filter(({ partOf }) => partOf?.disk === disk.name)]) {
    const { content } = await readDevice(device, deps);
    // Such a partition holds a boot loader or other partitions, and often data without a signature.
    const isForBooting = (await readPartitionRole(device, devices, deps)).kind === "system";
    const clusterState = isForBooting ? [] : await clusterStateIn(device.path, content);
    areas.push({ path: device.path, number: device.partOf?.number ?? null, content, clusterState });
  }
  const table = await readTable(disk.path, deps);
  const hasOwnLayout = table !== undefined && isOwnLayout(table);
  await using file = await open(disk.path);
  const isMarked = async (offset: number): Promise<boolean> =>
    (await readAt(file, offset)).toString("latin1") === markSector;
  // A RAID member, for example, keeps the first sector of the disk's earlier use.
  const isUnfinished = hasOwnLayout
    ? await isMarked(efiPartition.start)
    : (await isMarked(0)) && areas[0]?.content?.kind !== "volume-member";
  return {
    fault: disk.usedBy.length > 0 ? "is in use" : disk.readOnly || disk.isZoned ? "cannot be written" : null,
    areas,
    hasOwnLayout,
    installation: isUnfinished ? "unfinished" : hasOwnLayout ? "finished" : null,
  };
}
