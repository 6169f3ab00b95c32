import { randomUUID } from "node:crypto";
import { z } from "zod";
import { isRefusal, tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { whileLoading, whileRefused } from "#ceph/command/while-refused.ts";
import { hasOneOwner } from "./rights.ts";
import type { ShareRef, ShareSettings } from "./share-schema.ts";
import { fileOwnerId, idOfShare } from "./stored-shares.ts";

// Each share is a CephFS subvolume. The manager then provides quotas, usage, snapshots and deletion in the background,
// and no host has to mount anything.

const group = "microceph-shares";
/** The directory that contains all shares of a file system. */
export const sharesDirectory = `/volumes/${group}`;

/** The subvolume of a share. It contains the directory that clients see, and has the share's snapshots. */
export function subvolumeDirectory(share: ShareRef): string {
  return `${sharesDirectory}/${idOfShare(share)}`;
}

/** The manager mounts the file system first, and may have to wait for a metadata server. */
export const changeTimeoutMs = 120_000;

type Ceph = Pick<CephCommands, "run">;
export type Located = Pick<ShareSettings, "name" | "id" | "fs">;

const infoSchema = z.object({
  path: z.string(),
  bytes_used: z.number(),
  uid: z.number().optional(),
  mode: z.number().optional(),
  data_pool: z.string().optional(),
});

export interface Subvolume {
  readonly path: string;
  /** Null for a copy from another site that no share has used yet. */
  readonly usedBytes: number | null;
  /** The owner and mode of the top directory. They are unknown for such a copy. */
  readonly uid?: number | undefined;
  readonly mode?: number | undefined;
  /** The data pool of new files. */
  readonly pool?: string | undefined;
}

function words(verb: string, share: Located, ...more: string[]): string[] {
  return ["fs", "subvolume", verb, share.fs, idOfShare(share), ...more, `--group_name=${group}`];
}

/** Null if the share has no subvolume. */
export async function readSubvolume(
  ceph: Ceph,
  share: Located,
  call: CallOptions,
): Promise<Subvolume | null> {
  try {
    const answer = await ceph.run(words("info", share), call);
    const {
      bytes_used: usedBytes,
      data_pool: pool,
      ...rest
    } = parseAnswer("fs subvolume info", infoSchema, answer);
    return { ...rest, usedBytes, pool };
  } catch (error) {
    if (isRefusal(error, "ENOENT")) return null;
    // `info` needs the directory's layout, which mirroring does not copy. `ensureSubvolume` sets the layout.
    if (!isRefusal(error, "ENODATA")) throw error;
    const answer = await ceph.run(words("getpath", share), call);
    return { path: parseAnswer("fs subvolume getpath", z.string(), answer), usedBytes: null };
  }
}

const totalSchema = z.object({ bytes_used: z.number(), mtime: z.string() });

/** The size of all subvolumes in a file system, and the time at which one was last created or deleted. */
export async function readSharesTotal(
  ceph: Ceph,
  fs: string,
  call: CallOptions,
): Promise<z.output<typeof totalSchema>> {
  const answer = await ceph.run(["fs", "subvolumegroup", "info", fs, group], call);
  return parseAnswer("fs subvolumegroup info", totalSchema, answer);
}

const namesSchema = z.array(z.object({ name: z.string() }));

/** The IDs of the shares that have a directory in a file system, even an empty one that is not a subvolume yet. */
export async function subvolumeNames(ceph: Ceph, fs: string, signal: AbortSignal): Promise<string[]> {
  const args = ["fs", "subvolume", "ls", fs, `--group_name=${group}`];
  const list = () => ceph.run(args, { deadlineMs: changeTimeoutMs, signal });
  const answer = await whileLoading(list, signal).catch(tolerate("ENOENT"));
  return parseAnswer("fs subvolume ls", namesSchema, answer ?? []).map(({ name }) => name);
}

/** The file systems that hold the files of a share, even of one that was removed. Each needs a metadata server. */
export async function fileSystemsWithShares(
  ceph: Ceph,
  names: readonly string[],
  shares: readonly Pick<ShareSettings, "fs">[],
  signal: AbortSignal,
): Promise<string[]> {
  const holdsShares = async (fs: string): Promise<boolean> =>
    shares.some((share) => share.fs === fs) || (await subvolumeNames(ceph, fs, signal)).length > 0;
  const answers = await Promise.all(names.map(holdsShares));
  return names.filter((_, at) => answers[at]);
}

/** A key in a subvolume's metadata. It gets a new random value whenever a share is created on the subvolume. */
const generationKey = "microceph-generation";
/**
 * The share's name in hexadecimal, because Ceph accepts only ASCII. It stays with the files when the share is removed,
 * and reaches a mirror site with them. Without it, the name is the one from which the ID follows.
 */
export const nameKey = "microceph-name";
const metadataSchema = z.object({ [generationKey]: z.string().default(""), [nameKey]: z.hex().optional() });
/** Early releases of Ceph 16 and 17 have no commands for metadata. */
const tolerateNoMetadata = tolerate("EINVAL");

function metadataWords(verb: string, share: Located, ...more: string[]): string[] {
  return words(verb, share, ...more).toSpliced(2, 0, "metadata");
}

async function readMetadata(
  ceph: Ceph,
  share: Located,
  call: CallOptions,
): Promise<z.output<typeof metadataSchema>> {
  const answer = await ceph.run(metadataWords("ls", share), call).catch(tolerateNoMetadata);
  return parseAnswer("fs subvolume metadata ls", metadataSchema, answer ?? {});
}

/** Idempotent. */
export async function recordName(ceph: Ceph, share: Located, call: CallOptions): Promise<void> {
  await ceph.run(metadataWords("set", share, nameKey, Buffer.from(share.name).toString("hex")), call);
}

export async function recordedName(
  ceph: Ceph,
  share: Located,
  call: CallOptions,
): Promise<string | undefined> {
  const hex = (await readMetadata(ceph, share, call))[nameKey];
  return hex && Buffer.from(hex, "hex").toString();
}

/**
 * A value that changes when the subvolume is replaced (its path contains a UUID), is taken over by a new share, or its
 * share is renamed. Null if the share has no subvolume. The function writes nothing, so that a share can be deleted from
 * a full cluster.
 */
export async function subvolumeIdentity(
  ceph: Ceph,
  share: Located,
  call: CallOptions,
): Promise<string | null> {
  const subvolume = await readSubvolume(ceph, share, call);
  if (subvolume === null) return null;
  const { [generationKey]: generation, [nameKey]: name } = await readMetadata(ceph, share, call);
  return [subvolume.path, generation, name ?? []].flat().join("#");
}

/** Whether the top directory has a custom owner or mode to keep. A share with one owner keeps no foreign owner. */
function hasOwnPermissions({ uid, mode = 0 }: Subvolume, share: ShareSettings): boolean {
  return uid === fileOwnerId ? ![0o755, 0o777].includes(mode & 0o7777) : !hasOneOwner(share);
}

/**
 * Creates the subvolume of a share, or takes over the one that a removed share has left. Idempotent.
 * @param isRestored whether the top directory has its owner and mode from a backup of this share
 */
export async function ensureSubvolume(
  ceph: Ceph,
  share: ShareSettings,
  signal: AbortSignal,
  isRestored = false,
): Promise<string> {
  const call = { deadlineMs: changeTimeoutMs, signal };
  await whileLoading(() => ceph.run(["fs", "subvolumegroup", "create", share.fs, group], call), signal);
  // NFS clients write under their own numbers, which nobody here knows.
  const mode = hasOneOwner(share) ? "755" : "777";
  const owner = [`--uid=${fileOwnerId}`, `--gid=${fileOwnerId}`, `--mode=${mode}`];
  // Ceph also applies the owner and the mode to a subvolume that exists.
  const existing = await readSubvolume(ceph, share, call);
  const isKept = existing?.uid !== undefined && (isRestored || hasOwnPermissions(existing, share));
  if (!isKept) await ceph.run(words("create", share, ...owner), call);
  if (share.id !== undefined) await recordName(ceph, share, call);
  await ceph.run(metadataWords("set", share, generationKey, randomUUID()), call).catch(tolerateNoMetadata);
  await setQuota(ceph, share, signal);
  return parseAnswer("fs subvolume info", infoSchema, await ceph.run(words("info", share), call)).path;
}

export async function setQuota(ceph: Ceph, share: ShareSettings, signal: AbortSignal): Promise<void> {
  const size = String(share.quotaBytes ?? "infinite");
  await ceph.run(words("resize", share, size), { deadlineMs: changeTimeoutMs, signal });
}

function snapshotWords(verb: string, share: Located, ...more: string[]): string[] {
  return words(verb, share, ...more).toSpliced(2, 0, "snapshot");
}

/** The names of a share's own snapshots. */
export async function subvolumeSnapshots(ceph: Ceph, share: Located, signal: AbortSignal): Promise<string[]> {
  const answer = await ceph.run(snapshotWords("ls", share), { deadlineMs: changeTimeoutMs, signal });
  return parseAnswer("fs subvolume snapshot ls", namesSchema, answer).map(({ name }) => name);
}

/** Idempotent. */
export async function createSubvolumeSnapshot(
  ceph: Ceph,
  share: Located,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  await ceph.run(snapshotWords("create", share, name), { deadlineMs: changeTimeoutMs, signal });
}

/** Idempotent. With `--force`, Ceph also removes the snapshot when the cluster is too full to update its metadata. */
export async function removeSubvolumeSnapshot(
  ceph: Ceph,
  share: Located,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  await ceph.run(snapshotWords("rm", share, name, "--force"), { deadlineMs: changeTimeoutMs, signal });
}

/**
 * Deletes all files and snapshots of a share. Ceph frees their space in the background. Idempotent.
 * @param confirm runs before each deletion, and throws if a new share has taken the subvolume over meanwhile
 */
export async function deleteSubvolume(
  ceph: Ceph,
  share: Located,
  confirm: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const remove = async (): Promise<void> => {
    for (const name of await subvolumeSnapshots(ceph, share, signal)) {
      await confirm();
      await removeSubvolumeSnapshot(ceph, share, name, signal);
    }
    await confirm();
    await ceph.run(words("rm", share), { deadlineMs: changeTimeoutMs, signal });
  };
  // A schedule may take one more snapshot before it is stopped.
  const wait = { deadlineMs: changeTimeoutMs, intervalMs: 1_000, signal };
  await whileRefused(["ENOTEMPTY"], remove, wait).catch(tolerate("ENOENT"));
}
