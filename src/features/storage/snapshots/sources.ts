import { basename, dirname } from "node:path/posix";
import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CephFsDirectory } from "#ceph/command/cephfs-mount.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type FileNaming, fileNamingOf } from "#features/storage/share-volumes/file-naming.ts";
import { hasOneOwner } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { fileOwnerId, idOfShare, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { say, toSee } from "#health/text.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { shareTarget } from "./share-targets.ts";
import { poolOf, type Target, targetTitle } from "./target.ts";

/** The user as whom SMB clients store files. */
export interface FileOwner {
  readonly id: number;
  /** False if NFS clients store files under their own user IDs. */
  readonly ownsAll: boolean;
}

/** A share or a file system. */
export interface FileSource {
  readonly kind: "files";
  readonly target: Target;
  readonly fs: string;
  /** The directory that has the snapshots. For a share, it is the parent of the directory that clients see. */
  readonly root: string;
  /** The directory of the files, relative to `root`. */
  readonly live: string;
  readonly naming: FileNaming;
  /** Only a share has an owner. */
  readonly owner?: FileOwner;
  /** A shorter time for a share's recycle bin that awaits its confirmation. */
  readonly pendingBinSeconds?: number;
}

export interface ImageSource {
  readonly kind: "image";
  readonly target: Target;
  readonly pool: string;
  readonly name: string;
}

/** A target that exists, with its location in Ceph. */
export type Source = FileSource | ImageSource;

/** What snapshots need of this node's Ceph. */
export interface SnapshotNode {
  readonly commands: Pick<CephCommands, "run" | "authGetOrCreate"> | null;
  readonly deps: { readonly paths: Pick<CephPaths, "cephConf" | "adminKeyring" | "run"> };
}

export interface ReachesSources extends ReadsDocument {
  readonly deps: { readonly cephNode: SnapshotNode };
}

/** Throws NOT_INITIALIZED. */
export function cephOf({ commands }: SnapshotNode): Pick<CephCommands, "run"> {
  if (commands === null)
    throw new MicrocephError("NOT_INITIALIZED", "this node has not received Ceph's configuration yet");
  return commands;
}

export function shareSource(share: Omit<Share, "createdAt">): FileSource {
  const { fs, path } = share;
  return {
    kind: "files",
    target: shareTarget(share),
    fs,
    root: dirname(path),
    live: basename(path),
    naming: fileNamingOf(share),
    owner: { id: fileOwnerId, ownsAll: hasOneOwner(share) },
    ...(share.pendingRecycle && { pendingBinSeconds: share.pendingRecycle.rule }),
  };
}

export function fileSystemSource(name: string): FileSource {
  return { kind: "files", target: { kind: "fs", name }, fs: name, root: "/", live: ".", naming: "exact" };
}

/** 9999-12-31, after which a time has no form in RFC 3339. Clients can set any time. */
const latestSeconds = 253_402_214_400;

/** A file's time in RFC 3339. */
export function clientTime(seconds: number): string {
  return new Date(Math.min(Math.max(seconds, 0), latestSeconds) * 1000).toISOString();
}

/** Throws NOT_FOUND. */
export async function resolveSource(
  cluster: ReachesSources,
  target: Target,
  signal: AbortSignal,
): Promise<Source> {
  const node = cluster.deps.cephNode;
  const { name } = target;
  if (target.kind === "share") {
    const share = shareWithId(cluster.document.view().services, idOfShare(target));
    if (share !== undefined) return shareSource(share);
    const hint = say`${toSee("the shares", "open", { words: ["share", "list"] })}{. Write a file system as fs:NAME, and an image as image:POOL/NAME|}`;
    throw new MicrocephError("NOT_FOUND", `there is no share ${name}`, { hint });
  }
  if (target.kind === "fs") {
    if (await hasFileSystem(node, name, signal)) return fileSystemSource(name);
    const hint = toSee("the file systems", "listFileSystems");
    throw new MicrocephError("NOT_FOUND", `there is no file system ${name}`, { hint });
  }
  const { pool } = target;
  if (await hasImage(node, `${pool}/${name}`, signal)) return { kind: "image", target, pool, name };
  const hint = toSee("the images", "open", { words: ["image", "list"] });
  throw new MicrocephError("NOT_FOUND", `there is no image ${pool}/${name}`, { hint });
}

export async function hasFileSystem(node: SnapshotNode, name: string, signal: AbortSignal): Promise<boolean> {
  return (await cephOf(node).run(["fs", "get", name], { signal }).catch(tolerate("ENOENT"))) !== undefined;
}

/** @param spec POOL/NAME */
export async function hasImage(node: SnapshotNode, spec: string, signal: AbortSignal): Promise<boolean> {
  const info = CephProgram.own(node.deps.paths).text("rbd", ["info", spec], { signal });
  return (await info.catch(tolerate("ENOENT"))) !== undefined;
}

const imageInfo = z.object({ block_name_prefix: z.string(), data_pool: z.string().optional() });

/** An ID that no later image of the same name has, and the name of the pool that stores the image's data. */
export async function describeImage(
  node: SnapshotNode,
  { pool, name }: ImageSource,
  signal: AbortSignal,
): Promise<{ id: string; dataPool: string }> {
  const answer = await CephProgram.own(node.deps.paths).json("rbd", ["info", `${pool}/${name}`], { signal });
  const info = parseAnswer("rbd info", imageInfo, answer);
  return { id: info.block_name_prefix, dataPool: info.data_pool ?? poolOf({ pool }) };
}

const mirroringInfo = z.object({ mirroring: z.object({ primary: z.boolean().optional() }).optional() });

/** Ceph refuses every change of a mirrored image that is not primary, including changes of its snapshots. */
export function readOnlyCopyError({ target }: Pick<ImageSource, "target">): MicrocephError {
  return new MicrocephError(
    "REPLICATION_CONFLICT",
    `${targetTitle(target)} is a read-only copy of another site's image, so only that site can take, restore and remove its snapshots`,
    { hint: "Run the command at the primary site. Mirroring copies the image's snapshots to this site." },
  );
}

/** Throws REPLICATION_CONFLICT. */
export async function refuseReadOnlyCopy(
  node: SnapshotNode,
  image: ImageSource,
  signal: AbortSignal,
): Promise<void> {
  const spec = `${image.pool}/${image.name}`;
  const answer = await CephProgram.own(node.deps.paths).json("rbd", ["info", spec], { signal });
  if (parseAnswer("rbd info", mirroringInfo, answer).mirroring?.primary === false)
    throw readOnlyCopyError(image);
}

/** The files of a share or file system in a snapshot, or the current ones if `snapshot` is null. */
export function filesIn({ fs, root, live }: FileSource, snapshot: string | null): CephFsDirectory {
  return { fs, root, directory: snapshot === null ? live : `.snap/${snapshot}/${live}` };
}
