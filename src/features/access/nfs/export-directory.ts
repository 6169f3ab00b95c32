// The checks of the directory that an export serves.

import { constants } from "node:os";
import { z } from "zod";
import type { AdminPaths } from "#ceph/command/admin-task.ts";
import { isRefusal } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { sharesDirectory, subvolumeNames } from "#features/storage/share-volumes/subvolumes.ts";
import { checkOverview, mention, say, withCommand, worded } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import { pollUntil } from "#process/wait-until.ts";
import type { NfsExport } from "./ganesha-config.ts";
import { requiredDirectories } from "./nested-exports.ts";
import { type ExportedDirectory, isAboveShares, isAmongShares, overlapsShare } from "./share-overlap.ts";
import { findShareRemains, type ShareRemains } from "./share-remains.ts";

type Ceph = Pick<CephCommands, "run">;

const replySchema = z.object({ return_code: z.int() });
const callTimeoutMs = 10_000;
const lookupErrors = ["ENOENT", "ENOTDIR"] as const;

/**
 * The error with which a metadata server fails to resolve a path; undefined if the path exists or the server does not
 * answer. For `flush_path`, the server first resolves the path. It follows no symbolic link, as for a gateway's mount.
 */
function lookupError(
  ceph: Ceph,
  server: string,
  path: string,
  signal: AbortSignal,
): Promise<(typeof lookupErrors)[number] | undefined> {
  return ceph.run(["tell", `mds.${server}`, "flush_path", path], { deadlineMs: callTimeoutMs, signal }).then(
    (reply) =>
      lookupErrors.find((name) => replySchema.safeParse(reply).data?.return_code === -constants.errno[name]),
    // Ceph 20 fails the command instead. Every release also fails with ENOENT if the metadata server itself is gone.
    (error: unknown) =>
      lookupErrors.find((name) => isRefusal(error, name) && !error.message.includes("command descriptions")),
  );
}

/** What a path is. Only the metadata server that manages the path answers; undefined if no server does. */
async function pathKind(
  ceph: Ceph,
  servers: readonly string[],
  path: string,
  signal: AbortSignal,
): Promise<"directory" | "missing" | "other" | undefined> {
  if (path === "/") return "directory";
  for (const server of servers) {
    // Only a lookup below the path reveals that its last component is a file or a symbolic link.
    const [own, below] = await Promise.all([
      lookupError(ceph, server, path, signal),
      lookupError(ceph, server, `${path}/.microceph-absent`, signal),
    ]);
    if (own === "ENOENT") return "missing";
    if (below !== undefined) return below === "ENOTDIR" ? "other" : "directory";
  }
  return undefined;
}

/**
 * Whether the directories that each candidate needs exist, by the export's ID. The result omits an export about which
 * no metadata server has answered.
 */
export async function checkExports(
  ceph: Ceph,
  candidates: readonly NfsExport[],
  all: readonly NfsExport[],
  signal: AbortSignal,
): Promise<Map<number, boolean>> {
  const fileSystems = await fileSystemsOf(ceph, { deadlineMs: callTimeoutMs, signal });
  const serversOf = (fs: string): readonly string[] =>
    fileSystems.find(({ name }) => name === fs)?.active ?? [];
  const isUsable = new Map<number, boolean>();
  for (const one of candidates) {
    const kinds = await Promise.all(
      requiredDirectories(one, all).map(({ fs, path }) => pathKind(ceph, serversOf(fs), path, signal)),
    );
    if (kinds.includes("missing") || kinds.includes("other")) isUsable.set(one.id, false);
    else if (!kinds.includes(undefined)) isUsable.set(one.id, true);
  }
  return isUsable;
}

/**
 * Throws NOT_FOUND if the path is not a directory, because the gateways would skip its export, or crash on it. The check passes if
 * no metadata server answers.
 */
export async function checkDirectory(
  ceph: Ceph,
  { name, active }: { readonly name: string; readonly active: readonly string[] },
  path: string,
  signal: AbortSignal,
): Promise<void> {
  const kind = await pathKind(ceph, active, path, signal);
  if (kind === "missing") {
    throw new MicrocephError("NOT_FOUND", `the file system ${name} has no directory ${path}`, {
      hint: `Mount ${name} and create the directory, then run the command again.`,
      data: { name, path },
    });
  }
  if (kind !== "other") return;
  throw new MicrocephError(
    "NOT_FOUND",
    `${path} in the file system ${name} is not a directory, or leads through a symbolic link`,
    { hint: "Specify the real path of a directory with --path.", data: { name, path } },
  );
}

export interface ShareFiles extends ShareRemains {
  /** The IDs of the shares that have a directory, including removed shares. If there are any, no remains are reported. */
  readonly directories: readonly string[];
}

/** Where a file system holds files of shares. Throws NOT_READY, PROGRAM_FAILED, DEADLINE_EXCEEDED. */
export async function shareFilesIn(
  ceph: Ceph,
  paths: AdminPaths,
  fs: string,
  signal: AbortSignal,
): Promise<ShareFiles> {
  const none: ShareFiles = { directories: [], inTrash: false, inSnapshots: false };
  const servedOrNew = async () => {
    const all = await fileSystemsOf(ceph, { deadlineMs: callTimeoutMs, signal });
    const { active = [], ranks = [], servers = [] } = all.find(({ name }) => name === fs) ?? {};
    const isNew = ranks.length === 0 || servers[0]?.state === "up:creating";
    return isNew || active.length > 0 ? { server: active[0] } : undefined;
  };
  const state = await pollUntil(servedOrNew, { deadlineMs: callTimeoutMs, intervalMs: 500, signal });
  if (state === undefined) {
    throw new MicrocephError(
      "NOT_READY",
      `no metadata server is serving ${fs}, so the cluster cannot check whether ${fs} holds files of shares`,
      {
        hint: worded(
          say`run the command again when ${mention("listFileSystems")} shows an active metadata server`,
          say`${checkOverview} for a problem, and then try again`,
        ),
      },
    );
  }
  // The manager has to mount the file system to list its shares, so it is asked only if a share has ever existed there.
  const { server } = state;
  if (server === undefined || (await lookupError(ceph, server, sharesDirectory, signal)) === "ENOENT")
    return none;
  // A deletion moves a share's directory to the trash, so the trash is read last.
  const directories = await subvolumeNames(ceph, fs, signal);
  return {
    ...none,
    directories,
    ...(directories.length === 0 && (await findShareRemains(paths, fs, signal))),
  };
}

function exposure({ fs, path }: ExportedDirectory, files: string): MicrocephError {
  return new MicrocephError(
    "SHARE_EXPOSED",
    `an export of ${path} in the file system ${fs} would expose ${files}`,
    {
      hint: say`export another directory{ with --path|}, or another file system. To offer a share by NFS, change its settings${withCommand("open", { words: ["share", "set", "NAME", "--nfs", "true", "--nfs-client", "ADDRESS"] })}. Nothing was changed`,
      data: { fs, path },
    },
  );
}

/** Throws SHARE_EXPOSED if an export would reach a share, or the directory that is reserved for shares. */
export function refuseExportOfShares(services: DesiredServices, directory: ExportedDirectory): void {
  const names = sharesOf(services).flatMap((share) => (overlapsShare(directory, share) ? share.name : []));
  if (names.length > 0) throw exposure(directory, `the files of these shares: ${shortList(names, 5)}`);
  if (isAmongShares(directory.path)) throw exposure(directory, "the files of removed or future shares");
}

/** Throws SHARE_EXPOSED if an export would contain the files of a share that is removed, deleted or being restored, NOT_READY. */
export async function refuseExportOfKeptFiles(
  ceph: Ceph,
  paths: AdminPaths,
  directory: ExportedDirectory,
  signal: AbortSignal,
): Promise<void> {
  if (!isAboveShares(directory.path)) return;
  const { directories, inTrash, inSnapshots } = await shareFilesIn(ceph, paths, directory.fs, signal);
  if (directories.length > 0)
    throw exposure(directory, `the kept files of these former shares: ${shortList(directories, 5)}`);
  if (inSnapshots)
    throw exposure(directory, "the files of deleted shares, which a snapshot of the file system contains");
  if (inTrash)
    throw exposure(directory, "deleted files that Ceph has not purged yet, which may come from a share");
}
