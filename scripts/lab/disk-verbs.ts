// The lab's commands that need `up --faulty-disks`.
import { closeSync, constants, openSync, writeFileSync } from "node:fs";
import { waitUntil } from "#process/wait-until.ts";
import { type DiskFault, failDisks, setFault } from "./disk-faults.ts";
import { killHolders } from "./holder.ts";
import { LabError } from "./lab-error.ts";
import type { LabHosts, RunningNode } from "./lab-hosts.ts";
import { diskPath, loopDevices } from "./node-disks.ts";
import { stateImage } from "./node-space.ts";
import { run } from "./run.ts";

const releaseTimeoutMs = 60_000;

function refuseSoundDisks(lab: LabHosts): void {
  if (lab.record().faultyDisks === true) return;
  throw new LabError("USAGE", "this lab's disks cannot fail; create the lab with: up --faulty-disks");
}

/** Sets the fault of one disk, which is `system` or a path such as /dev/loop3. Throws USAGE. */
export async function setDiskFault(
  lab: LabHosts,
  name: string,
  disk: string,
  fault: DiskFault,
): Promise<void> {
  refuseSoundDisks(lab);
  const { files, record } = lab.node(name);
  const image =
    disk === "system" ? stateImage(files) : record.disks.find((one) => diskPath(one) === disk)?.file;
  if (image === undefined) {
    const known = ["system", ...record.disks.map(diskPath)].join(", ");
    throw new LabError("USAGE", `${name} has no disk ${disk}; its disks are: ${known}`);
  }
  setFault(image, fault);
  if (fault !== "hard-disk") return;
  // Ceph chooses the device class and its tuning by this flag.
  for (const { loop } of await loopDevices(image))
    writeFileSync(`/sys/block/loop${loop}/queue/rotational`, "1");
}

/** Cuts the power of these hosts together. Whatever they had not written to their disks is lost. `start` boots a host. */
export function cutPower(lab: LabHosts, names: readonly string[]): Promise<void> {
  refuseSoundDisks(lab);
  return lab.locked(async () => {
    const nodes = names.map((name) => lab.node(name));
    // A host without power does not close its connections, which would tell its peers at once.
    await Promise.all(names.map((name) => lab.switch().cut(name)));
    for (const { files } of nodes) failDisks(files.dir);
    await Promise.all(nodes.map((node) => discardHost(lab, node)));
  });
}

/** Ends the host's namespaces while its disks are dead, so that the kernel cannot write its page cache back. */
async function discardHost(lab: LabHosts, { files, record }: RunningNode): Promise<void> {
  await killHolders(files.dir);
  await lab.switch().unplug(record.name);
  for (const { loop, file } of await loopDevices(files.dir)) {
    const device = `/dev/loop${loop}`;
    await waitUntil(`${device} to be released`, async () => isReleased(device) || undefined, {
      deadlineMs: releaseTimeoutMs,
    });
    await run("blockdev", ["--flushbufs", device]);
    setFault(file, "none");
  }
}

/** A block device cannot be opened exclusively while it is mounted. */
function isReleased(device: string): boolean {
  try {
    closeSync(openSync(device, constants.O_RDONLY | constants.O_EXCL));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EBUSY") return false;
    throw error;
  }
}
