import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { formatBytes } from "../../ids/byte-size.ts";
import type { CallsMembers, HasClocks, KnowsMembers } from "../../node/member/member-roles.ts";
import { findShare, sharesOf } from "../shares/stored-shares.ts";
import { readSubvolume, sharesDirectory } from "../shares/subvolumes.ts";
import { filesOpenForWriting } from "../smb/open-files.ts";
import type { RestoreRequest } from "./contract.ts";
import { runFileTask } from "./file-task.ts";
import { type KnowsHolds, refuseSecondRestore } from "./holds.ts";
import { namePrefixes, restoredImageName, restoredPath } from "./names.ts";
import { refuseMappedImage } from "./restore-image.ts";
import { timeInName } from "./retention.ts";
import { describedEntry, requireSnapshot } from "./snapshots.ts";
import {
  cephOf,
  type FileSource,
  hasImage,
  type ImageSource,
  type ReachesSources,
  resolveSource,
} from "./sources.ts";
import { parseTarget, rbdName, snapshotTarget, targetText } from "./target.ts";

/** A restore with every name decided, so that the job does the same when it runs again. */
export const restorePlan = z.object({
  target: snapshotTarget,
  snapshot: z.string(),
  path: z.string(),
  mode: z.union([z.object({ to: z.string() }), z.object({ safety: z.string() })]),
  /** Roughly how much there is to copy; null if that is not known. */
  bytes: z.number().nullable(),
  /** Milliseconds since the epoch. */
  plannedAt: z.number(),
});
export type RestorePlan = Shape<typeof restorePlan>;

type Planner = ReachesSources & KnowsHolds & HasClocks & KnowsMembers & CallsMembers;
type Details = Pick<RestorePlan, "bytes"> & { readonly to: string };

/** Checks a request before anything is changed. Throws USAGE, NOT_FOUND, NAME_TAKEN, RESTORE_REFUSED. */
export async function planRestore(
  cluster: Planner,
  request: RestoreRequest,
  signal: AbortSignal,
): Promise<RestorePlan> {
  const { snapshot, path, in_place: inPlace } = request;
  if (inPlace && request.to !== undefined)
    throw new MicrocephError("USAGE", "--in-place and --to cannot be used together");
  if (request.to === "") throw new MicrocephError("USAGE", "--to must be a new path or image name");
  const source = await resolveSource(cluster, parseTarget(request.target), signal);
  const names = await requireSnapshot(cluster.deps.cephNode, source, snapshot, signal);
  const { to, bytes } =
    source.kind === "files"
      ? await planFiles(cluster, source, request, signal)
      : await planImage(cluster, source, request, signal);
  if (inPlace) refuseSecondRestore(cluster, source.target);
  // An older snapshot of the same name would not have the data that is about to be replaced.
  let safety = `${namePrefixes.restore}${timeInName(cluster.deps.now())}`;
  while (names.includes(safety)) safety += "_";
  return {
    target: targetText(source.target),
    snapshot,
    path,
    mode: inPlace ? { safety } : { to },
    bytes,
    plannedAt: cluster.deps.now(),
  };
}

async function planImage(
  cluster: Planner,
  source: ImageSource,
  request: RestoreRequest,
  signal: AbortSignal,
): Promise<Details> {
  const node = cluster.deps.cephNode;
  if (request.path !== "")
    throw new MicrocephError("USAGE", "an image can only be restored as a whole, so omit the path");
  const to = request.to ?? restoredImageName(source.name, cluster.deps.now());
  if (!rbdName.safeParse(to).success) {
    throw new MicrocephError(
      "USAGE",
      `--to must be the name of a new image in the pool ${source.pool}; leave out the name of the pool`,
    );
  }
  if (request.in_place) await refuseMappedImage(node, source, signal);
  else if (await hasImage(node, `${source.pool}/${to}`, signal)) {
    throw new MicrocephError("NAME_TAKEN", `the image ${source.pool}/${to} already exists`, {
      hint: "Choose another name with --to.",
    });
  }
  return { to, bytes: null };
}

async function planFiles(
  cluster: Planner,
  source: FileSource,
  request: RestoreRequest,
  signal: AbortSignal,
): Promise<Details> {
  const { snapshot, path, in_place: inPlace } = request;
  const task = { action: "inspect", snapshot, path, to: request.to ?? null } as const;
  const { type, bytes } = describedEntry.parse(
    await runFileTask(cluster.deps.cephNode, source, task, { signal }),
  );
  const to = request.to ?? restoredPath(path, type === "directory", cluster.deps.now());
  if (source.target.kind === "fs") refuseShareFiles(cluster, source, inPlace ? path : to);
  else if (inPlace) await refuseOpenFiles(cluster, source, path, signal);
  else await refuseOverQuota(cluster, source, bytes ?? 0, signal);
  return { to, bytes };
}

/** A copy that runs into the quota would make the clients' writes fail too. */
async function refuseOverQuota(
  cluster: ReachesSources,
  { target }: FileSource,
  bytes: number,
  signal: AbortSignal,
): Promise<void> {
  const share = findShare(cluster.document.view().services, target.name);
  if (!share?.quotaBytes) return;
  const subvolume = await readSubvolume(cephOf(cluster.deps.cephNode), share, { deadlineMs: 30_000, signal });
  const free = Math.max(0, share.quotaBytes - (subvolume?.usedBytes ?? 0));
  if (bytes <= free) return;
  throw new MicrocephError(
    "RESTORE_REFUSED",
    `the copy needs about ${formatBytes(bytes)}, but the quota of ${share.name} leaves only ${formatBytes(free)}`,
    {
      hint: "Raise the quota with `microceph share set NAME --quota SIZE`, restore a smaller part, or use --in-place.",
    },
  );
}

export function contains(directory: string, path: string): boolean {
  return directory === "" || `${path}/`.startsWith(`${directory}/`);
}

/** A restore of a file system would bypass the checks for open files, and overwrite the shares' own metadata. */
function refuseShareFiles(cluster: ReachesSources, { fs }: FileSource, written: string): void {
  const shares = sharesDirectory.slice(1);
  const hasShares = sharesOf(cluster.document.view().services).some((share) => share.fs === fs);
  if (!contains(shares, written) && !(hasShares && contains(written, shares))) return;
  throw new MicrocephError(
    "RESTORE_REFUSED",
    `the restore would write to ${sharesDirectory}, which holds the shares of ${fs}`,
    {
      hint: `Restore from a snapshot of the share itself, or choose a path outside ${sharesDirectory} with --to.`,
    },
  );
}

/** The files of a share that SMB clients have open for writing. */
export async function openFilesOf(
  cluster: KnowsMembers & CallsMembers,
  { target }: FileSource,
  signal: AbortSignal,
): Promise<string[]> {
  const share =
    target.kind === "share" ? findShare(cluster.document.view().services, target.name) : undefined;
  return share?.smb ? filesOpenForWriting(cluster, share.path, signal) : [];
}

/** A client that has a replaced file open would go on writing to the old file, and lose its work. Throws RESTORE_REFUSED. */
export async function refuseOpenFiles(
  cluster: KnowsMembers & CallsMembers,
  source: FileSource,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  const open = (await openFilesOf(cluster, source, signal)).filter((file) => contains(path, file));
  if (open.length === 0) return;
  const more = open.length > 3 ? ` and ${open.length - 3} more` : "";
  throw new MicrocephError(
    "RESTORE_REFUSED",
    `SMB clients have these files open for writing: ${open.slice(0, 3).join(", ")}${more}`,
    { hint: "Close the files and try again, or restore to a new name by leaving out --in-place." },
  );
}
