import type { Pool } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type ClientRecord, clientRecords } from "#features/access/connect/records.ts";
import { memberWatchOf } from "#features/storage/capacity/capacity-watch.ts";
import { overcommitWarning } from "#features/storage/capacity/overcommit.ts";
import { mayHoldImages } from "#features/storage/pools/dependent-images.ts";
import { holdsOn, isRunning, type KnowsHolds } from "#features/storage/snapshots/holds.ts";
import { poolOf, type Target } from "#features/storage/snapshots/target.ts";
import { run, say } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { Handler } from "#node/feature.ts";
import { pathsOf } from "#node/runtime-of.ts";
import type { ImageRow } from "./contract.ts";
import { changeImage, type MeasuredImage, measureImage, measureImages } from "./image-tasks.ts";

const byName = new Intl.Collator("en", { numeric: true });
const mebibyte = 2 ** 20;
/** RBD waits for the image's client, and rewrites the object map. */
const growTimeoutMs = 240_000;

/** @param name POOL/NAME or POOL/NAMESPACE/NAME */
export function targetOf(name: string): Extract<Target, { kind: "image" }> {
  const at = name.lastIndexOf("/");
  return { kind: "image", pool: name.slice(0, at), name: name.slice(at + 1) };
}

export function imageRow(
  { name, id, inTrash, bytes, usedBytes, dataPoolId }: MeasuredImage,
  pools: readonly Pick<Pool, "id" | "name">[],
  clients: readonly ClientRecord[],
): ImageRow {
  const target = targetOf(name);
  const pool = poolOf(target);
  const reaches = (client: ClientRecord): boolean =>
    client.image === null
      ? client.pool === pool
      : !inTrash && client.pool === target.pool && client.image === target.name;
  return {
    name,
    id,
    data_pool: pools.find((one) => one.id === dataPoolId)?.name ?? pool,
    bytes,
    used_bytes: usedBytes,
    in_trash: inTrash,
    clients: clients.filter(reaches).map((client) => client.name),
  };
}

export function isBeingRestored(cluster: KnowsHolds, { name, inTrash }: MeasuredImage): boolean {
  return !inTrash && holdsOn(cluster, targetOf(name)).some((hold) => isRunning(cluster, hold));
}

/** Ceph would block the change until the pool accepts writes again. Throws POOL_FULL. */
export function refuseFullPool(
  image: Pick<ImageRow, "name" | "data_pool">,
  pools: readonly Pick<Pool, "name" | "isFull">[],
): void {
  const used = [poolOf(targetOf(image.name)), image.data_pool];
  const full = pools.find(({ name, isFull }) => isFull && used.includes(name));
  if (full === undefined) return;
  throw new MicrocephError(
    "POOL_FULL",
    `the image ${image.name} cannot be changed or deleted while the pool ${full.name} is full`,
    {
      hint: say`if the pool's quota is used up, raise the quota. To delete data although a disk is full, first ${run("useReserve")}`,
    },
  );
}

export const listImages: Handler<"images"> = async (_, { cluster, ceph, signal }) => {
  const pools = await ceph.pools({ signal });
  const scanned = pools.filter(mayHoldImages).map(({ name }) => name);
  if (scanned.length === 0) return { images: [], unreadable: [] };
  const { images, unreadable } = await measureImages(pathsOf(cluster), scanned, signal);
  const clients = clientRecords(cluster);
  const rows = images.map((image) => imageRow(image, pools, clients));
  return { images: rows.sort((a, b) => byName.compare(a.name, b.name)), unreadable };
};

export const growImage: Handler<"growImage"> = async (request, { daemon, cluster, ceph, signal }) => {
  const [pools, image] = await Promise.all([
    ceph.pools({ signal }),
    measureImage(pathsOf(cluster), request, signal),
  ]);
  const { name, id, bytes: previous } = image;
  if (image.inTrash || previous === null)
    throw new MicrocephError("NOT_FOUND", `the image ${name} is in Ceph's trash, or is being deleted`);
  if (request.size < previous) {
    throw new MicrocephError(
      "USAGE",
      `the image ${name} already has ${formatBytes(previous)}, and the smaller size of ${formatBytes(request.size)} would destroy its data`,
      { field: "size" },
    );
  }
  if (request.size === previous) return { name, bytes: previous, previous_bytes: previous, warnings: [] };
  if (isBeingRestored(cluster, image))
    throw new MicrocephError("IMAGE_IN_USE", `the image ${name} is being restored from a snapshot`);
  const row = imageRow(image, pools, []);
  refuseFullPool(row, pools);
  const bytes = Math.ceil(request.size / mebibyte) * mebibyte;
  const { report } = await memberWatchOf(daemon).cached();
  await changeImage(pathsOf(cluster), "grow", { name, id, bytes }, { deadlineMs: growTimeoutMs, signal });
  const warning = overcommitWarning({ ...row, bytes }, report);
  return { name, bytes, previous_bytes: previous, warnings: warning === null ? [] : [warning] };
};
