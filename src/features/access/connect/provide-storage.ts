import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { overcommitWarning } from "#features/storage/capacity/overcommit.ts";
import { createFolder } from "#features/storage/file-systems/create-folder.ts";
import { createFileSystem, fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { isReservedForShares } from "#features/storage/file-systems/reservation.ts";
import { companionOf } from "#features/storage/pools/data-companion.ts";
import { makePools } from "#features/storage/pools/new-pools.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { fileSystemsWithShares } from "#features/storage/share-volumes/subvolumes.ts";
import { say, withCommand } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { Json } from "#ids/json.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { Grants, ImageObjects } from "./capabilities.ts";
import type { ConnectRequest } from "./contract.ts";
import { isolateFolder, namespaceOf } from "./folder-namespace.ts";
import { type ClientRecord, clientRecords } from "./records.ts";
import {
  checkImageOwner,
  dependsOnShares,
  type PlannedStorage,
  pathOf,
  planStorage,
} from "./storage-plan.ts";

/** Images are thinly provisioned, so the size costs nothing until it is used. */
const defaultImageBytes = 10 * 2 ** 30;
const mdsTimeoutMs = 120_000;

const imageInfo = z.object({
  id: z.string(),
  size: z.number(),
  block_name_prefix: z.string(),
  data_pool: z.string().optional(),
  features: z.array(z.string()),
  parent: z.object({ pool: z.string(), id: z.string() }).optional(),
});
type ImageInfo = z.output<typeof imageInfo>;
type Member = KnowsMembers & Pick<MemberContext, "deps" | "document">;
type Call = CallOptions & { readonly signal: AbortSignal };

export interface ProvidedStorage {
  readonly storage: PlannedStorage;
  readonly grants: Grants;
  /** Sentences about what was created. */
  readonly notes: readonly string[];
}

/**
 * Check the request, then create whatever of the client's storage is missing. Every step is idempotent, and nothing that
 * exists is changed. Throws what `planStorage` throws, OSD_NEEDED, MDS_NEEDED, SHARE_EXPOSED, CEPH_REFUSED.
 */
export async function provideStorage(
  cluster: Member,
  request: ConnectRequest,
  record: ClientRecord | undefined,
  call: Call,
  readCapacity: () => Promise<Capacity>,
): Promise<ProvidedStorage> {
  const ceph = commandsOf(cluster);
  const rbd = CephProgram.own(pathsOf(cluster));
  const [fileSystems, pools] = await Promise.all([fileSystemsOf(ceph, call), ceph.pools(call)]);
  const names = fileSystems.map(({ name }) => name);
  const reserved = fileSystems.flatMap((one) => (isReservedForShares(one, pools) ? { fs: one.name } : []));
  const shares = [...sharesOf(cluster.document.view().services), ...reserved];
  const withShares = dependsOnShares(request, record)
    ? await fileSystemsWithShares(ceph, names, shares, call.signal)
    : [];
  const storage = planStorage(request, record, { fileSystems: names, withShares, pools });
  const warnings = checkImageOwner(request, storage, clientRecords(cluster));
  const { fs, pool, image } = storage;
  const existingPool = pools.find(({ name }) => name === pool);
  const spec = `${pool}/${image}`;
  const existingImage = image !== null && existingPool ? await readImage(rbd, [spec], call) : undefined;
  if (image !== null) checkImage(spec, existingImage, request.size, (record ?? request).image != null);

  // The free space is unknown for a while after a pool was created, so it is read first.
  const capacity = image !== null && !existingImage ? await readCapacity() : { pools: [], space: null };
  const notes: string[] = [...warnings];
  const isNewFileSystem = fs !== null && !names.includes(fs);
  // A recorded client must get its script even while the file system is down.
  const mayBeDown = record !== undefined && !dependsOnShares(request, record);
  const owner = record?.confined ? record.name : undefined;
  // The files come first, because a folder can still be refused.
  const files = await provideFiles(cluster, storage, { isNewFileSystem, mayBeDown, owner }, call);
  let blocks: Grants["blocks"] = null;
  if (pool !== null) {
    if (!existingPool?.applications.includes("rbd")) {
      await makePools(cluster, [pool], { size: undefined, application: "rbd" }, call);
    }
    if (existingPool === undefined) notes.push(`Created the pool ${pool}.`);
    if (record === undefined) await rbd.text("rbd", ["pool", "init", pool], call);
    if (image !== null && existingImage === undefined) {
      const bytes = request.size ?? defaultImageBytes;
      const dataPool = companionOf(pools, pool)?.name ?? pool;
      const warning = overcommitWarning({ data_pool: dataPool, bytes, used_bytes: 0 }, capacity);
      await rbd.text("rbd", ["create", spec, "--size", `${bytes}B`], call);
      notes.push(
        `Created the image ${spec} with ${formatBytes(bytes)}. The image uses disk space only for the data that is written to it.`,
        ...(warning === null ? [] : [`Warning: ${warning}`]),
      );
    }
    const info = image === null ? undefined : (existingImage ?? (await readImage(rbd, [spec], call)));
    if (image !== null && info === undefined) throw missingImage(spec);
    blocks = {
      pool,
      dataPool: companionOf(pools, pool)?.name,
      image: image && info ? await objectsOf(rbd, pool, image, info, call) : null,
    };
  }

  if (isNewFileSystem) notes.push(`Created the file system ${fs}.`);
  return { storage, grants: { files, blocks }, notes };
}

async function provideFiles(
  cluster: Member,
  { fs, folder, confined }: PlannedStorage,
  {
    isNewFileSystem,
    mayBeDown,
    owner,
  }: { readonly isNewFileSystem: boolean; readonly mayBeDown: boolean; readonly owner: string | undefined },
  call: Call,
): Promise<Grants["files"]> {
  if (fs === null) return null;
  const ceph = commandsOf(cluster);
  if (isNewFileSystem) await createFileSystem(cluster, { name: fs, confirmed: false }, call.signal);
  const { metadata, active } = await waitUntil(
    `the start of a metadata server for ${fs}`,
    async () =>
      (await fileSystemsOf(ceph, call)).find(
        ({ name, active }) => name === fs && (mayBeDown || active.length > 0),
      ),
    { deadlineMs: mdsTimeoutMs, intervalMs: 500, signal: call.signal },
  );
  if (folder !== null && active.length > 0) {
    await createFolder(ceph, { name: fs, folder }, call.signal);
    if (confined) await isolateFolder(pathsOf(cluster), { fs, folder }, owner, call.signal);
  }
  const metadataPool = (await ceph.pools(call)).find(({ id }) => id === metadata)?.name;
  if (metadataPool === undefined) throw new MicrocephError("NOT_FOUND", `the file system ${fs} was removed`);
  const namespace = confined && folder !== null ? namespaceOf(folder) : undefined;
  return { fs, path: pathOf({ folder }), metadataPool, namespace };
}

async function readImage(
  rbd: CephProgram,
  spec: readonly string[],
  call: Call,
): Promise<ImageInfo | undefined> {
  const answer = await rbd.json("rbd", ["info", ...spec], call).catch(tolerate("ENOENT"));
  return answer === undefined ? undefined : parseAnswer("rbd info", imageInfo, answer as Json);
}

const missingImage = (spec: string): MicrocephError =>
  new MicrocephError("NOT_FOUND", `the image ${spec} does not exist`, {
    hint: "To create the image, add its size, such as `--size 10GiB`.",
  });

function checkImage(
  spec: string,
  info: ImageInfo | undefined,
  size: number | undefined,
  named: boolean,
): void {
  if (info === undefined) {
    if (named && size === undefined) throw missingImage(spec);
  } else if (size !== undefined && size !== info.size) {
    throw new MicrocephError("USAGE", `the image ${spec} already exists with ${info.size} bytes`, {
      hint: say`{omit --size|choose another name}, or enlarge the image${withCommand("open", { words: ["image", "grow"] })}`,
    });
  } else if (info.features.includes("journaling")) {
    throw new MicrocephError(
      "USAGE",
      `Linux cannot map the image ${spec} because the image has RBD journaling enabled; switch its mirroring to --type snapshot, or choose another image`,
    );
  }
}

async function objectsOf(
  rbd: CephProgram,
  pool: string,
  name: string,
  info: ImageInfo,
  call: Call,
): Promise<ImageObjects> {
  const parentPools = new Set<string>();
  for (let { parent } = info; parent !== undefined;) {
    parentPools.add(parent.pool);
    const ancestor = await readImage(rbd, ["--pool", parent.pool, "--image-id", parent.id], call);
    if (ancestor?.data_pool !== undefined) parentPools.add(ancestor.data_pool);
    parent = ancestor?.parent;
  }
  const { id, block_name_prefix: dataPrefix, data_pool: dataPool = pool } = info;
  return { name, id, dataPrefix, dataPool, parentPools: [...parentPools] };
}
