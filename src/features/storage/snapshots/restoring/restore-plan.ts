import { z } from "zod";
import { notStarted } from "#api/contract/outcome.ts";
import { type OpenFile, openFiles } from "#api/contract/services.ts";
import type { Shape } from "#api/contract/shape.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { appearanceOf } from "#features/storage/share-volumes/file-naming.ts";
import { idOfShare, sharesOf, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import type { JobRecord } from "#node/jobs.ts";
import type { CallsMembers, HasClocks, KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { askMember } from "#node/member-job.ts";
import { placedOn } from "#node/services/placed-report.ts";
import { localTimeText } from "#process/time-zone.ts";
import type { RestoreRequest } from "../contract.ts";
import { runFileTask } from "../file-task.ts";
import { holdsOn, type KnowsHolds, refuseSecondRestore } from "../holds.ts";
import { namePrefixes, restoredImageName, restoredPath, timedSnapshotName } from "../names.ts";
import { isSameTarget, targetNamed } from "../scheduling/stored-policies.ts";
import { recordOf, storedTarget } from "../share-targets.ts";
import { describedEntry, requireSnapshot } from "../snapshots.ts";
import {
  type FileSource,
  hasImage,
  type ImageSource,
  type ReachesSources,
  refuseReadOnlyCopy,
  resolveSource,
  type Source,
} from "../sources.ts";
import { snapshotStore } from "../store.ts";
import { rbdName, snapshotTarget, type Target, targetTitle } from "../target.ts";
import { type EarlierRestore, refuseRepetition } from "./repeated-restore.ts";
import { inPlaceMethod, refuseMappedImage } from "./restore-image.ts";
import { measuredSpace, refuseShortage, type WritableBytes } from "./restore-space.ts";

const requestTimeoutMs = 25_000;

/** The files below a share's directory that clients have open for writing. Throws if a gateway cannot be asked. */
async function filesOpenForWriting(
  cluster: KnowsMembers & KnowsServices & CallsMembers,
  directory: string,
  signal: AbortSignal,
): Promise<OpenFile[]> {
  const files: OpenFile[] = [];
  for (const kind of cluster.deps.cephNode.kinds.services) {
    if (kind.openFilesRoute === undefined) continue;
    const [host] = placedOn(cluster, kind).find(([, deployed]) => deployed !== undefined) ?? [];
    if (host === undefined) continue;
    const request = { method: "GET", path: kind.openFilesRoute.path, body: null } as const;
    const reply = await askMember(cluster, host.id, request, { deadlineMs: requestTimeoutMs, signal }).catch(
      (cause: unknown) => {
        if (!isMicrocephError(cause, "PEER_UNREACHABLE")) throw cause;
        const message = `cannot check which of the share's files are open, because ${host.name}, which serves the share, cannot be reached`;
        const hint = `Switch ${host.name} on and try again, or restore a copy instead of replacing the files.`;
        throw new MicrocephError("PEER_UNREACHABLE", message, { data: notStarted, hint, cause });
      },
    );
    files.push(...openFiles.parse(reply).filter((open) => open.directory === directory));
  }
  return files;
}

/** A restore with every name decided, so that the job does the same when it runs again. */
export const restorePlan = z.object({
  target: snapshotTarget,
  shareId: z.string().optional(),
  snapshot: z.string(),
  path: z.string(),
  mode: z.union([z.object({ to: z.string() }), z.object({ safety: z.string() })]),
  /** Whether a restore in place deletes the files that the snapshot lacks. */
  deletes: z.boolean().optional(),
  /** Whether the request has agreed to repeat a restore in place. */
  repeats: z.boolean().optional(),
  /** The folders whose changed files may be deleted, if the restore does not fit otherwise. */
  discard: z
    .object({ folders: z.array(z.string()), isConfirmed: z.boolean(), until: z.number().optional() })
    .optional(),
  /** True if the restore is known to fit. Otherwise the job measures it before it changes anything. */
  isMeasured: z.boolean().optional(),
  /** Roughly how much there is to copy; null if that is not known. */
  bytes: z.number().nullable(),
  /** Milliseconds since the epoch. */
  plannedAt: z.number(),
});
export type RestorePlan = Shape<typeof restorePlan>;

type Planner = KnowsServices & ReachesSources & KnowsHolds & HasClocks & KnowsMembers & CallsMembers;
type Details = Pick<RestorePlan, "path" | "bytes" | "isMeasured"> & { readonly to: string };

const inspection = describedEntry.extend({
  path: z.string(),
  presentPath: z.string(),
  to: z.string().nullable(),
  space: measuredSpace.nullable(),
});

type RestoreJob = Pick<JobRecord, "request" | "state">;

/**
 * Checks a request before anything is changed. `jobs` are this member's earlier restores. Throws USAGE, NOT_FOUND,
 * NAME_TAKEN, RESTORE_REFUSED, CONSENT_NEEDED.
 */
export async function planRestore(
  cluster: Planner,
  request: RestoreRequest,
  jobs: readonly RestoreJob[],
  writable: WritableBytes,
  signal: AbortSignal,
): Promise<RestorePlan> {
  const { snapshot, in_place: inPlace, delete: deletes = false } = request;
  if (deletes && !inPlace) throw new MicrocephError("USAGE", "--delete works only with --in-place");
  if (request.discard !== undefined && !deletes)
    throw new MicrocephError("USAGE", "--discard works only with --in-place and --delete");
  if (inPlace && request.to !== undefined)
    throw new MicrocephError("USAGE", "--in-place and --to cannot be used together");
  if (request.to === "") throw new MicrocephError("USAGE", "--to must be a new path or image name");
  const source = await resolveSource(
    cluster,
    targetNamed(cluster.document.view().services, request.target),
    signal,
  );
  const names = await requireSnapshot(cluster.deps.cephNode, source, snapshot, signal);
  if (inPlace) refuseSecondRestore(cluster, source.target);
  const { to, ...details } =
    source.kind === "files"
      ? await planFiles(cluster, source, request, writable, signal)
      : await planImage(cluster, source, request, signal);
  if (inPlace && !request.repeat) {
    await refuseRepetition(
      { snapshot, path: details.path, title: targetTitle(source.target) },
      earlierRestores(cluster, source.target, jobs),
      { names, list: () => snapshotStore(cluster.deps.cephNode, source).list(signal) },
    );
  }
  // An older snapshot of the same name would not have the data that is about to be replaced.
  let safety = timedSnapshotName(namePrefixes.restore, localTimeText(cluster.deps.now()));
  while (names.includes(safety)) safety += "_";
  return {
    ...recordOf(source.target),
    snapshot,
    ...details,
    mode: inPlace ? { safety } : { to },
    deletes,
    ...(request.repeat && { repeats: true }),
    ...(request.discard && {
      discard: {
        folders: request.discard,
        isConfirmed: request.confirmed === true,
        ...(request.until && { until: Date.parse(request.until) }),
      },
    }),
    plannedAt: cluster.deps.now(),
  };
}

/** No restore in place of the target is running, so each such hold belongs to an interrupted restore. */
function earlierRestores(cluster: Planner, target: Target, jobs: readonly RestoreJob[]): EarlierRestore[] {
  const { services } = cluster.document.view();
  const ended = jobs.flatMap(({ request, state }): EarlierRestore[] => {
    const plan = restorePlan.safeParse(request).data;
    if (!plan || !("safety" in plan.mode) || !isSameTarget(storedTarget(services, plan), target)) return [];
    return [{ ...plan, ...plan.mode, state: state === "success" ? "complete" : "failed" }];
  });
  const interrupted = holdsOn(cluster, target).flatMap(
    ({ inPlace, path, snapshots: [snapshot = "", safety = ""] }): EarlierRestore[] =>
      inPlace ? [{ snapshot, path, safety, state: "interrupted" }] : [],
  );
  return [...ended, ...interrupted];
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
  if (request.delete)
    throw new MicrocephError("USAGE", "an image is always restored as a whole, so omit --delete");
  const to = request.to ?? restoredImageName(source.name, localTimeText(cluster.deps.now()));
  if (!rbdName.safeParse(to).success) {
    throw new MicrocephError(
      "USAGE",
      `--to must be the name of a new image in the pool ${source.pool}; leave out the name of the pool`,
    );
  }
  if (request.in_place) await refuseReadOnlyCopy(node, source, signal);
  const method = request.in_place ? await inPlaceMethod(source, { node, signal }) : null;
  if (request.in_place) await refuseMappedImage(node, source, signal);
  else if (await hasImage(node, `${source.pool}/${to}`, signal)) {
    throw new MicrocephError("NAME_TAKEN", `the image ${source.pool}/${to} already exists`, {
      hint: "Choose another name with --to.",
    });
  }
  // A rollback shares its blocks with the snapshot.
  return { path: "", to, bytes: null, isMeasured: method === "rollback" };
}

async function planFiles(
  cluster: Planner,
  source: FileSource,
  request: RestoreRequest,
  writable: WritableBytes,
  signal: AbortSignal,
): Promise<Details> {
  const { snapshot, in_place: inPlace, delete: deletes = false } = request;
  const typed = { path: request.path, to: request.to ?? null };
  const task = { action: "inspect", snapshot, ...typed, inPlace, deletes, writable } as const;
  const { type, bytes, path, space, ...found } = inspection.parse(
    await runFileTask(cluster.deps.cephNode, source, task, { signal }),
  );
  const to =
    found.to ?? restoredPath(found.presentPath, type === "directory", localTimeText(cluster.deps.now()));
  if (source.target.kind === "fs") refuseShareFiles(cluster, source, inPlace ? path : to);
  else if (inPlace) await refuseOpenFiles(cluster, source, path, signal);
  // The job waits for an unknown figure, and can make room.
  const limit = space?.shortage?.limit;
  const isMeasured = space !== null && limit !== "unknown" && !(limit === "pool" && deletes);
  if (isMeasured) refuseShortage(space, source.target, inPlace, source.pendingBinSeconds);
  return { path, to, bytes, isMeasured };
}

function contains(directory: string, path: string): boolean {
  return directory === "" || `${path}/`.startsWith(`${directory}/`);
}

/** Whether a restore of `restored` includes `path`. On an SMB share, the two may be spelled differently. */
export function covers(source: Source, restored: string, path: string): boolean {
  const hasSmb = source.kind === "files" && source.naming !== "exact";
  return hasSmb ? contains(appearanceOf(restored), appearanceOf(path)) : contains(restored, path);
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

/** The files of a share that SMB clients have open for writing. An open stream or resource fork counts as its file. */
export async function openFilesOf(
  cluster: KnowsMembers & KnowsServices & CallsMembers,
  { target }: FileSource,
  signal: AbortSignal,
): Promise<OpenFile[]> {
  const share =
    target.kind === "share" ? shareWithId(cluster.document.view().services, idOfShare(target)) : undefined;
  const open = share?.smb ? await filesOpenForWriting(cluster, share.path, signal) : [];
  return open.flatMap((one) => {
    // Samba lists a stream as FILE:STREAM:$DATA.
    const name = one.file.replace(/:[^/]*$/, "");
    return [...new Set([name, name.replace(/(?<=^|\/)\._(?=[^/]+$)/, "")])].map((file) => ({ ...one, file }));
  });
}

/** A client that has a replaced file open would go on writing to the old file, and lose its work. Throws RESTORE_REFUSED. */
export async function refuseOpenFiles(
  cluster: KnowsMembers & KnowsServices & CallsMembers,
  source: FileSource,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  const files = new Set((await openFilesOf(cluster, source, signal)).map(({ file }) => file));
  const open = [...files].filter((file) => covers(source, path, file));
  if (open.length === 0) return;
  const more = open.length > 3 ? ` and ${open.length - 3} more` : "";
  throw new MicrocephError(
    "RESTORE_REFUSED",
    `SMB clients have these files open for writing: ${open.slice(0, 3).join(", ")}${more}`,
    { hint: "Close the files and try again, or restore to a new name by leaving out --in-place." },
  );
}
