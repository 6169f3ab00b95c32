// Which OSDs of a host fail together, because they use the same disk.
import { readFile, realpath } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { mountOf } from "#ceph/disks/mounts.ts";
import { disksBeneath } from "#ceph/disks/physical-disks.ts";
import type { OsdDisks } from "#ceph/placement/snapshot.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";
import type { MemberContext } from "./member-context.ts";
import type { ReadsDocument } from "./member-roles.ts";
import type { Reconciler } from "./reconciler.ts";

const mostDisks = 32;
/** Stands for the disk beneath a host's files, if the kernel names none or the host has not published it. */
const unknownDisk = "files";

/** The kernel's names of the disks beneath the node's OSDs in files. */
export const fileDisksFact: FactKind<string[]> = {
  key: "fileDisks",
  schema: z.array(z.string().max(128)).max(mostDisks),
};

const isFile = (path: string): boolean => path.includes("/") && !path.startsWith("/dev/");

/** The disks of each OSD's data, DB and WAL, as the members have published them. All files of a host share a disk. */
export function osdDisks({ document }: ReadsDocument): OsdDisks {
  return new Map(
    Object.values(document.view().nodes).flatMap((facts) => {
      const ofFiles = readFact(fileDisksFact, facts) ?? [unknownDisk];
      return facts.osds.map(({ osd, path, devices = [] }) => {
        const names = devices.length > 0 ? devices.map(({ name }) => name) : [path];
        return [osd, [...new Set(names.flatMap((name) => (isFile(name) ? ofFiles : name)))]] as const;
      });
    }),
  );
}

/** The disks of an OSD that is about to be created on a device, or as a file in a directory, of this host. */
export async function disksOfNewOsd(path: string): Promise<string[]> {
  return isFile(path)
    ? [...(await disksOfFile(path)), unknownDisk]
    : disksBeneath({ device: "none", source: path });
}

export function publishFileDisks(member: MemberContext): Reconciler {
  let published: readonly string[] | undefined;
  return {
    triggers: [],
    failureMessage: "could not find the disks beneath this node's loop files",
    level: "debug",
    run: async () => {
      const osds = member.document.view().nodes[member.self]?.osds ?? [];
      const found = await Promise.all(osds.flatMap(({ path }) => (isFile(path) ? disksOfFile(path) : [])));
      const disks = [...new Set(found.flat())].sort().slice(0, mostDisks);
      if (isDeepStrictEqual(disks, published)) return;
      member.reconcilers.report(fileDisksFact, disks);
      published = disks;
    },
  };
}

async function disksOfFile(path: string): Promise<string[]> {
  const mount = mountOf(
    await readFile("/proc/self/mountinfo", "utf8"),
    await realpath(path).catch(() => path),
  );
  return mount === undefined ? [] : disksBeneath(mount);
}
