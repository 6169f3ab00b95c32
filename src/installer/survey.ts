import { open, readdir } from "node:fs/promises";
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
import { readAnyTable } from "#ceph/disks/partitions.ts";
import { readAt } from "#ceph/disks/pristine.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { runProgram } from "#process/run-program.ts";
import type { Area, DiskFacts } from "./decision.ts";
import { efiPartition, isOwnLayout, markSector } from "./layout.ts";
import { clusterStateIn } from "./old-system.ts";
import { run, settleDevices } from "./system.ts";

const deps: DiskDeps = { roots: systemRoots, run: runProgram };

/** Whole disks by the kernel's name. This leaves out optical drives and the boot areas of an eMMC. */
const diskName = /^(?:[shv]d[a-z]+|xvd[a-z]+|nvme\d+n\d+|mmcblk\d+)$/;

/** Reads the facts of every disk except the stick. Nothing is written. */
export async function survey(stick: string): Promise<DiskFacts[]> {
  await settleDevices();
  const devices = await listBlockDevices();
  const facts: DiskFacts[] = [];
  for (const name of (await readdir(systemRoots.sys))
    .filter((one) => diskName.test(one) && one !== stick)
    .sort()) {
    const disk = devices.find((one) => one.name === name);
    const hardware = await readHardware(name, disk);
    if (disk !== undefined) {
      const contents = await readInTurn(disk.path, () => readContents(disk, devices)).catch(
        (error: unknown) => unreadable(messageOf(error)),
      );
      facts.push({ ...hardware, ...contents });
    } else if (hardware.isInternal) {
      // An external device without a size is left out, because it is usually an empty card reader.
      facts.push({ ...hardware, ...unreadable("it reports no size") });
    }
  }
  return facts;
}

type Contents = Pick<DiskFacts, "fault" | "areas" | "hasHiddenPartitions" | "hasOwnLayout" | "installation">;

function unreadable(reason: string): Contents {
  const fault = `cannot be read (${reason})`;
  return { fault, areas: [], hasHiddenPartitions: false, hasOwnLayout: false, installation: null };
}

/** `disk` is undefined if the disk has no size. */
async function readHardware(
  name: string,
  disk: BlockDevice | undefined,
): Promise<Omit<DiskFacts, keyof Contents>> {
  const { path = `/dev/${name}`, bytes = 0, type, rotational, model } = disk ?? {};
  const read = (file: string): Promise<string> => attribute(join(systemRoots.sys, name), file);
  const isCard = type === "mmc" && (await read("device/type")) !== "MMC";
  return {
    path,
    bytes,
    model: model || printable(await read(type === "mmc" ? "device/name" : "device/model")),
    serial: printable(await run("lsblk", ["--all", "--nodeps", "--noheadings", "--output", "SERIAL", path])),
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
  const table = await readAnyTable(disk.path, deps);
  const starts = await Promise.all(
    disk.partitions.map((name) => attribute(join(systemRoots.sys, name), "start")),
  );
  const hasOwnLayout = table !== undefined && isOwnLayout(table);
  await using file = await open(disk.path);
  const isMarked = async (offset: number): Promise<boolean> =>
    (await readAt(file, offset)).toString("latin1") === markSector;
  const isUnfinished = await isMarked(hasOwnLayout ? efiPartition.start : 0);
  return {
    fault: disk.usedBy.length > 0 ? "is in use" : disk.readOnly || disk.isZoned ? "cannot be written" : null,
    areas,
    hasHiddenPartitions:
      table?.partitions.some(({ start }) => !starts.includes(`${start / 512}`)) ??
      // Our mark replaces the first sector of a table, and leaves the others for a moment.
      (areas[0]?.content?.kind === "partition-table" && !isUnfinished),
    hasOwnLayout,
    installation: isUnfinished ? "unfinished" : hasOwnLayout ? "finished" : null,
  };
}
