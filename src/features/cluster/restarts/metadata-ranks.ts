import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";

/** CEPH_MDSMAP_ALLOW_STANDBY_REPLAY; Ceph 16 does not tell its flags by name. */
const allowStandbyReplay = 1 << 5;

const fsDump = z.object({
  filesystems: z
    .array(
      z.object({
        mdsmap: z.object({
          fs_name: z.string().max(256),
          max_mds: z.int().default(1),
          flags: z.int().default(0),
        }),
      }),
    )
    .max(1000)
    .default([]),
});

/**
 * Why metadata servers cannot go over to another release now; null when they can. Those of two releases do not
 * understand each other: Ceph's upgrade notes ask for one active server for each file system, and none that follows its
 * journal.
 */
export async function severalRanks(ceph: CephCommands, call: CallOptions): Promise<string | null> {
  const { filesystems } = fsDump.parse(await ceph.run(["fs", "dump"], call));
  const settings = filesystems.flatMap(({ mdsmap }) => [
    ...(mdsmap.max_mds > 1 ? [`ceph fs set ${mdsmap.fs_name} max_mds 1`] : []),
    ...((mdsmap.flags & allowStandbyReplay) !== 0
      ? [`ceph fs set ${mdsmap.fs_name} allow_standby_replay false`]
      : []),
  ]);
  if (settings.length === 0) return null;
  return `Metadata servers of different releases cannot work together. Run these commands first, and revert them after the upgrade: ${settings.join("; ")}`;
}
