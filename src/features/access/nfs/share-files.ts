import { isDeepStrictEqual } from "node:util";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { formatFor } from "#version/formats.ts";
import { shareFilesIn } from "./export-directory.ts";
import { fileSystemsWithShareFiles, isAboveShares, isOpenToAll, shareFilesEntry } from "./share-overlap.ts";
import { exportsOf } from "./stored-exports.ts";

/** A snapshot can keep the files of a deleted share for months, and each check mounts the file system. */
const remainsIntervalMs = 30_000;

/**
 * The leader records which open exports lie above files of shares. It records existing shares too, so that the removal
 * of the last share does not resume the export for a moment.
 */
export function recordShareFiles(member: MemberContext): Reconciler {
  const { document } = member;
  /** No share can be created under an export, so Ceph is asked only once about these file systems. */
  let withoutShares = new Set<string>();
  const nextCheckAt = new Map<string, number>();

  const record = (fileSystems: readonly string[]): void => {
    const sorted = [...new Set(fileSystems)].sort();
    if (isDeepStrictEqual(sorted, fileSystemsWithShareFiles(document.view().services))) return;
    shareFilesEntry.put(document, sorted.length === 0 ? null : { fileSystems: sorted });
  };
  const recorded = (): readonly string[] => fileSystemsWithShareFiles(document.view().services);
  const hasShare = (fs: string): boolean => sharesOf(document.view().services).some((one) => one.fs === fs);

  return {
    triggers: ["document"],
    failureMessage: "could not check whether an NFS export contains the files of removed shares",
    run: async (signal) => {
      const isLeader = member.quorum.report().holder === member.self;
      if (!isLeader || document.refetching || formatOf(member) < formatFor.suspendedExports) return;
      const open = exportsOf(document.view().services).filter(
        (one) => isOpenToAll(one) && isAboveShares(one.path),
      );
      const exported = new Set(open.map(({ fs }) => fs));
      record([...exported].filter((fs) => hasShare(fs) || recorded().includes(fs)));
      withoutShares = withoutShares.intersection(exported).difference(new Set(recorded()));
      if (!member.cephView.answers) return;
      const check = async (fs: string): Promise<void> => {
        if (recorded().includes(fs) && member.deps.steadyNow() < (nextCheckAt.get(fs) ?? 0)) return;
        const found = await shareFilesIn(commandsOf(member), pathsOf(member), fs, signal);
        // Other subvolumes pass through the trash too, so the trash prolongs a suspension but starts none.
        const hasRemains = found.inSnapshots || (found.inTrash && recorded().includes(fs));
        if (hasRemains) nextCheckAt.set(fs, member.deps.steadyNow() + remainsIntervalMs);
        const hasFiles = hasRemains || found.directories.length > 0 || hasShare(fs);
        if (!hasFiles) withoutShares.add(fs);
        record([...recorded().filter((one) => one !== fs), ...(hasFiles ? [fs] : [])]);
      };
      const unknown = [...exported.difference(withoutShares)].filter((fs) => !hasShare(fs));
      const results = await Promise.allSettled(unknown.map(check));
      for (const result of results) if (result.status === "rejected") throw result.reason;
    },
  };
}
