// Finds the files, images and S3 objects to which unfound objects belong.
import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import { adminConnection } from "#ceph/command/rbd.ts";
import { bucketStats, qualifiedName } from "#features/access/s3/bucket-stats.ts";
import { radosgwAdminOf } from "#features/access/s3/radosgw-admin.ts";
import { type FileSystem, fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { type Loss, wholeSource } from "#features/storage/snapshots/lost-data.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { runProgram } from "#process/run-program.ts";
import type { UnfoundObject } from "./unfound.ts";

/** Reading all directories of a large file system takes long. */
export const searchMs = 6 * 3_600_000;
/** Further placement groups are left for the next round, which limits what one job adds to the document. */
const objectsPerRound = 1000;

interface Contents {
  readonly kind: "file" | "image" | "bucket";
  /** The name of a file system, or the pool and namespace of an image. */
  readonly place: string;
  /** The pools with the directories, headers or indexes that lead to the object. */
  readonly listedIn: readonly number[];
}
type Part = UnfoundObject & Contents;
/** The names that an object has for the owner. */
type Names = (object: UnfoundObject) => Omit<Loss, "objects">[];
type Finder = (cluster: MemberContext, place: string, objects: UnfoundObject[], call: Call) => Promise<Names>;
type Call = Required<Pick<CallOptions, "deadlineMs" | "signal">>;

/** In an image's separate data pool, the names also have the ID of the image's own pool. */
const imageData = /^rbd_data\.(?:(\d+)\.)?([0-9a-f]+)\.[0-9a-f]{16}$/;

/** Null for everything that is not known to be contents, such as directories, journals, headers and indexes. */
export function contentsOf(
  { oid, pool, namespace }: UnfoundObject,
  pools: readonly Pick<Pool, "id" | "name">[],
  fileSystems: readonly Pick<FileSystem, "name" | "data" | "metadata">[],
): Contents | null {
  const nameOf = (id: number): string => pools.find((one) => one.id === id)?.name ?? "";
  const fs = fileSystems.find(({ data }) => data.includes(pool));
  if (fs !== undefined && /^[0-9a-f]+\.[0-9a-f]{8}$/.test(oid))
    return { kind: "file", place: fs.name, listedIn: [fs.metadata] };
  const image = imageData.exec(oid);
  const own = Number(image?.[1] ?? pool);
  if (image !== null)
    return { kind: "image", place: nameOf(own) + (namespace && `/${namespace}`), listedIn: [own] };
  const listedIn = pools.flatMap(({ id, name }) =>
    /\.rgw\.(root|meta|control|buckets\.index)$/.test(name) ? id : [],
  );
  return nameOf(pool).endsWith(".rgw.buckets.data") ? { kind: "bucket", place: "", listedIn } : null;
}

/**
 * Selects the objects that can be given up, and names the pools that have lost more than contents. Ceph gives up whole
 * placement groups, and the search for an object's owner would hang if its directories or indexes were in such a pool.
 */
export async function selectContents(
  ceph: CephCommands,
  all: readonly UnfoundObject[],
  call: Call,
): Promise<{ objects: Part[]; brokenPools: string[] }> {
  const [pools, fileSystems] = await Promise.all([ceph.pools(call), fileSystemsOf(ceph, call)]);
  const sorted = all.map((one) => ({ ...one, ...contentsOf(one, pools, fileSystems) }));
  const broken = new Set(sorted.flatMap(({ kind, pool }) => (kind === undefined ? pool : [])));
  const isUsable = (one: Partial<Part>): one is Part => one.listedIn?.some((id) => broken.has(id)) === false;
  const objects: Part[] = [];
  for (const own of Map.groupBy(sorted, ({ group }) => group).values())
    if (own.every(isUsable) && objects.length < objectsPerRound) objects.push(...own);
  return { objects, brokenPools: pools.flatMap(({ id, name }) => (broken.has(id) ? name : [])) };
}

export const inodeOf = (name: string): string => name.split(".")[0] ?? "";

const findFiles: Finder = async (cluster, fs, objects, call) => {
  const task = {
    name: "ceph.lost_files:find",
    request: { fs, inodes: objects.map(({ oid }) => inodeOf(oid)) },
  };
  const paths = z
    .record(z.string(), z.array(z.string()))
    .parse(await runAsAdmin(pathsOf(cluster), task, call));
  const shares = sharesOf(cluster.document.view().services).filter((share) => share.fs === fs);
  return ({ oid, snapid }) =>
    paths[inodeOf(oid)]?.map((path) => {
      const share = shares.find((one) => path.startsWith(`${one.path}/`));
      const source = share ? { source: `share:${share.name}`, sourceId: share.path } : { source: `fs:${fs}` };
      return { ...source, path: path.slice((share?.path.length ?? 0) + 1), isLive: snapid < 0 };
    }) ?? [{ source: `fs:${fs}`, path: wholeSource, isLive: false }];
};

/** A clone reads its parent's objects wherever it has not written, so it shares the parent's loss. */
const findImages: Finder = async (cluster, place, objects, call) => {
  const idIn = (oid: string): string => imageData.exec(oid)?.[2] ?? "";
  const ids = objects.map(({ oid }) => idIn(oid));
  const task = { name: "ceph.image_links:find_readers", request: { place, ids } };
  const readers = z
    .record(z.string(), z.array(z.object({ name: z.string(), id: z.string(), inTrash: z.boolean() })))
    .parse(await runAsAdmin(pathsOf(cluster), task, call));
  return ({ oid, snapid }) =>
    readers[idIn(oid)]?.map(({ name, id, inTrash }) => {
      const isLive = !inTrash && (snapid < 0 || id !== idIn(oid));
      return { source: `image:${name}`, sourceId: id, path: wholeSource, isLive };
    }) ?? [{ source: `image:${place}/${idIn(oid)}`, path: wholeSource, isLive: false }];
};

/** The first part of an S3 object is `MARKER_KEY`, `MARKER__KEY` if the key begins with `_`, or `MARKER__:VERSION_KEY`. */
export function keyOfHead(rest: string): string | undefined {
  return /^_(?:shadow|multipart)_/.test(rest) ? undefined : rest.replace(/^_(?::[^_]*_)?/, "");
}

const findBuckets: Finder = async (cluster, _, objects, call) => {
  const listed = await radosgwAdminOf({ cluster, ...call })(["bucket", "stats"], call.deadlineMs);
  const names = new Map<string, ReturnType<Names>>();
  for (const stats of z.array(bucketStats).parse(listed)) {
    const [bucket, prefix] = [qualifiedName(stats), `${stats.marker}_`];
    const own = objects.filter(({ oid }) => oid.startsWith(prefix));
    const keys = new Map(own.map(({ oid }) => [oid, keyOfHead(oid.slice(prefix.length))]));
    // Only its first part lists the other parts of an object, and reading an unfound first part would hang.
    const mayList = own.length > 0 && [...keys.values()].every((key) => key === undefined);
    const onLine = (line: string): void => {
      const [oid = "", , key] = line.split("\t");
      if (keys.has(oid)) keys.set(oid, key);
    };
    const args = [
      "bucket",
      "radoslist",
      `--bucket=${bucket}`,
      "--rgw-obj-fs=\t",
      ...adminConnection(pathsOf(cluster)),
    ];
    if (mayList) await runProgram("radosgw-admin", args, { ...call, onLine });
    for (const [oid, key] of keys) {
      const isLive = key !== undefined || !mayList;
      names.set(oid, [
        { source: `bucket:${bucket}`, sourceId: stats.marker, path: key ?? wholeSource, isLive },
      ]);
    }
  }
  return ({ oid }) => names.get(oid) ?? [{ source: "a removed bucket", path: wholeSource, isLive: false }];
};

const finders = { file: findFiles, image: findImages, bucket: findBuckets };

/** What the owner loses with these objects. */
export async function lossesOf(cluster: MemberContext, objects: Part[], call: Call): Promise<Loss[]> {
  const losses = new Map<string, Loss>();
  for (const own of Map.groupBy(objects, ({ kind, place }) => `${kind} ${place}`).values()) {
    const [first] = own;
    if (first === undefined) continue;
    const namesOf = await finders[first.kind](cluster, first.place, own, { ...call, deadlineMs: searchMs });
    for (const object of own) {
      for (const name of namesOf(object)) {
        const key = JSON.stringify(name);
        const earlier = losses.get(key)?.objects ?? [];
        losses.set(key, { ...name, objects: [...earlier, { name: object.oid, group: object.group }] });
      }
    }
  }
  return [...losses.values()];
}
