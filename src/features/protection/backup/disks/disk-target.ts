import { randomBytes, randomUUID } from "node:crypto";
import { z } from "zod";
import type { ReplyOf } from "#api/contract/endpoint.ts";
import { findDevice } from "#ceph/disks/device-guard.ts";
import { statDisk, wipeDisk } from "#ceph/disks/disks.ts";
import { type BlockDevice, listBlockDevices } from "#ceph/disks/inventory.ts";
import { backupLabel } from "#ceph/disks/signature.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";
import { type CephWork, defineJob, type Remembers } from "#node/define-job.ts";
import { diskGuardOf } from "#node/runtime-of.ts";
import { isInstalled } from "#process/is-installed.ts";
import { readSecrets, removeJobSecrets, storeSecrets } from "../access.ts";
import { type BackupDiskRequest, dataBackupEndpoints } from "../contract.ts";
import { requirePrograms } from "../restic/required-programs.ts";
import { checkEnteredPassphrase, checkNewPassphrase } from "../targets/passphrase.ts";
import { targetNamed } from "../targets/stored-targets.ts";
import { addTarget, sameTarget, targetRow } from "../targets/targets.ts";
import { examineDisk } from "./disk-choice.ts";
import { needsFormatting } from "./disk-consent.ts";
import { contentsOf, type DiskContents, type DiskIdentity, mayErase } from "./disk-contents.ts";
import { mountPointOf, runOnDisk, unmountUnusedDisks, withDiskMounted } from "./disk-mounts.ts";
import { repositoryBelow, repositoryName } from "./disk-repository.ts";

const formatTimeoutMs = 3_600_000;
/** From this size on, one inode for each MiB is enough, because restic stores most data in files of 16 MiB. */
const largeDiskBytes = 64 * 1024 ** 3;

const diskJobRequest = z.object({
  name: z.string(),
  secretsId: z.string(),
  path: z.string(),
  /** The UUID of the existing file system, or of the file system that the job creates. */
  uuid: z.string(),
  /** The disk as it was when its erasure was permitted; null if the job must not erase anything. */
  erase: z
    .object({ id: z.string(), signatures: z.array(z.string()), connection: z.string().nullable() })
    .nullable(),
});

async function readDisk(path: string): Promise<DiskContents> {
  const devices = await listBlockDevices();
  return contentsOf(await findDevice(path, devices), devices);
}

/** Checks everything that could fail later before the job may erase the disk. */
export async function startDiskTarget(
  request: BackupDiskRequest,
  call: Call,
): Promise<ReplyOf<typeof dataBackupEndpoints.addBackupDisk>> {
  const { name, path, passphrase } = request;
  const { cluster, daemon } = call;
  const node = daemon.settings.name;
  checkEnteredPassphrase(passphrase);
  await requirePrograms({ kind: "directory" }, daemon.settings);
  const { disk, row, contents } = await examineDisk(path, call);
  const { fileSystem, id, signatures, connection } = contents;
  const formats = needsFormatting(row, request);
  const uuid = formats || fileSystem === null ? randomUUID() : fileSystem.uuid;
  if (formats) {
    checkNewPassphrase(passphrase);
    sameTarget(cluster, name, { kind: "directory", url: `${mountPointOf(uuid)}/${repositoryName}` });
    if (!isInstalled("mkfs.ext4")) {
      throw new MicrocephError("MISSING_PROGRAM", `mkfs.ext4 is not installed on ${node}`, {
        hint: `On ${node}, run: apt-get install e2fsprogs`,
      });
    }
  }
  const secretsId = `disk-${randomBytes(6).toString("hex")}`;
  await storeSecrets(call, secretsId, { passphrase });
  const erase = formats ? { id, signatures: [...signatures], connection } : null;
  return call.start(diskTargetJob, { name, secretsId, path: disk.stablePath, uuid, erase });
}

/** The job's UUID on the disk proves that the formatting has finished, because mkfs writes the superblock last. */
async function formatOnce(
  { path, uuid }: { readonly path: string; readonly uuid: string },
  permitted: DiskIdentity,
  work: CephWork & Remembers<z.infer<typeof diskStage>>,
): Promise<void> {
  const guard = diskGuardOf(work.cluster);
  const present = await readDisk(path);
  if (present.fileSystem?.uuid === uuid) return;
  if (!mayErase(permitted, present, work.memory === "erasing")) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `${path} was not formatted, because it has changed or was connected again since it was chosen. Add the backup target again`,
    );
  }
  const device = await guard.toWipe(path);
  work.remember("erasing");
  work.report(10, "removing the old signatures of the disk");
  await wipeDisk(device);
  work.report(30, "creating the file system");
  const inodes = device.bytes >= largeDiskBytes ? ["-T", "largefile"] : [];
  const options = ["-q", "-m", "0", "-E", "nodiscard", "-L", backupLabel, "-U", uuid, ...inodes];
  await runOnDisk(["mkfs.ext4", ...options, device.path], formatTimeoutMs);
}

/** The device with the file system; undefined if the disk has got another path, for example in a reboot. */
async function deviceOf(path: string, uuid: string): Promise<BlockDevice | undefined> {
  const fileSystem = (await readDisk(path).catch(() => null))?.fileSystem;
  return fileSystem?.uuid === uuid ? fileSystem.device : undefined;
}

const diskStage = z.enum(["erasing", "formatted", "added"]);

export const diskTargetJob = defineJob({
  kind: "backup.add-disk",
  request: diskJobRequest,
  result: dataBackupEndpoints.addBackupDisk.result,
  memory: diskStage,
  needs: "ceph",
  run: async ({ name, secretsId, path, uuid, erase }, work) => {
    const { cluster, daemon } = work;
    try {
      // The passphrase may have been deleted just before a crash.
      if (work.memory === "added")
        return { ...targetRow(cluster, targetNamed(cluster, name), daemon.now()), created: erase !== null };
      const { passphrase } = await readSecrets(work, secretsId);
      if (erase !== null && work.memory !== "formatted") {
        const turn = `disk ${(await statDisk(path)).disk}`;
        await daemon.diskTurns.run([turn], () => formatOnce({ path, uuid }, erase, work));
        work.remember("formatted");
      }
      work.report(60, "mounting the disk");
      const point = mountPointOf(uuid);
      const disk = { url: point, node: daemon.settings.name, device: await deviceOf(path, uuid) };
      return await withDiskMounted(disk, async () => {
        work.report(70, "opening the repository");
        const added = await addTarget({ name, passphrase, url: await repositoryBelow(point) }, work);
        work.remember("added");
        return { ...added, created: added.created || erase !== null };
      });
    } finally {
      if (!work.signal.aborted) {
        await unmountUnusedDisks(cluster);
        await daemon.disks.refresh();
      }
      await removeJobSecrets(work, secretsId);
    }
  },
});
