import { join } from "node:path";
import { backingFile } from "#ceph/daemons/osd/osd.ts";
import type { Content } from "#ceph/disks/signature.ts";
import { exists } from "#files/exists.ts";
import { listIfPresent } from "#files/if-present.ts";
import { mount, run } from "./system.ts";

/** The types, as `blkid` names them, in which no Linux system keeps its state. */
const statelessTypes = ["vfat", "exfat", "ntfs", "BitLocker", "apfs", "hfsplus", "iso9660", "udf", "swap"];

/**
 * Lists what a cluster would lose with the old system on a device. A device that cannot be inspected counts as holding
 * a cluster's state.
 */
export async function clusterStateIn(path: string, content: Content | null): Promise<string[]> {
  if (content?.kind !== "other" && content?.kind !== "unknown") return [];
  try {
    const type = await run("blkid", ["--probe", "--match-tag", "TYPE", "--output", "value", path]);
    if (statelessTypes.includes(type)) return [];
    // A read-only loop device keeps the kernel from writing, whatever state the file system is in. Without
    // `nosymfollow`, an absolute link would lead into the stick's own files, and hide the old system's.
    await using old = await mount(
      path,
      join("/run/old-systems", path),
      "-t",
      "ext4",
      "-o",
      "loop,ro,noload,nosymfollow",
    );
    return await clusterStateUnder(old.path);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return [
      "contents that cannot be inspected, which may include monitors, the keys of disks and OSDs in files",
    ];
  }
}

/** `root` is a mounted file system: a system's root, its /var, or a state directory. I/O errors are thrown. */
export async function clusterStateUnder(root: string): Promise<string[]> {
  const varDirectory = (await exists(join(root, "var"))) ? join(root, "var") : root;
  const states = [root, join(varDirectory, "lib/microceph"), join(varDirectory, "snap/microceph/common")];
  const found: string[] = [];
  for (const data of [...states.map((state) => join(state, "data")), join(varDirectory, "lib/ceph")]) {
    if ((await listIfPresent(join(data, "mon"))).length > 0) {
      found.push("a monitor, which also stores the keys of the cluster's encrypted disks");
    }
    for (const osd of await listIfPresent(join(data, "osd"))) {
      const id = /^ceph-(\d+)$/.exec(osd)?.[1];
      if (id !== undefined && (await exists(join(data, "osd", osd, backingFile)))) {
        found.push(`osd.${id}, whose data is in a file`);
      }
    }
  }
  for (const state of states) {
    if (await exists(join(state, "conf/ceph.conf"))) found.push("the identity of a cluster's member");
  }
  return found;
}
