import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import { runConfirmed } from "#ceph/command/confirmed.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import {
  type MaySkip,
  type ReadsImages,
  refuseDependentImages,
} from "#features/storage/pools/dependent-images.ts";
import { createStorage, type DesiredPool, planStorage } from "#features/storage/pools/new-storage.ts";
import {
  checkSize,
  deleteCreatedPools,
  deletePools,
  deletionMemory,
  uncheckedPools,
  usageOf,
} from "#features/storage/pools/pools.ts";
import type { StorageLayout } from "#features/storage/pools/storage-layout.ts";
import { mayRun, say, toSee } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import { defineJob } from "#node/define-job.ts";
import { expectedRoles } from "#node/member/expected-roles.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { restartBlockedManager } from "./blocked-manager.ts";
import {
  type CreatedFileSystem,
  type FileSystemRow,
  fileSystemEndpoints,
  type fileSystemRequest,
} from "./contract.ts";
import { attachErasurePool, awaitsErasurePool, erasurePoolOf } from "./erasure-data.ts";

const callMs = 30_000;
/** In an erasure-coded file system, the first data pool holds only a small object for each file. */
const firstDataPoolGroups = 8;

/** `gid` changes when a server restarts. */
const serverSchema = z.object({ gid: z.int(), name: z.string(), rank: z.int(), state: z.string() });

/** `ceph fs dump`, as far as it is used. */
const dumpSchema = z.object({
  standbys: z.array(z.object({ name: z.string() })),
  filesystems: z.array(
    z.object({
      id: z.int(),
      mdsmap: z.object({
        fs_name: z.string(),
        metadata_pool: z.int(),
        data_pools: z.array(z.int()).min(1),
        in: z.array(z.int()).default([]),
        damaged: z.array(z.int()).default([]),
        info: z.record(z.string(), serverSchema),
      }),
    }),
  ),
});

export interface FileSystem {
  readonly id: number;
  readonly name: string;
  readonly metadata: number;
  readonly data: readonly number[];
  readonly active: readonly string[];
  /** A rank is the part of the metadata that one server serves. */
  readonly ranks: readonly number[];
  readonly damagedRanks: readonly number[];
  /** The metadata servers that hold or follow a rank, in the order of their ranks. */
  readonly servers: readonly z.infer<typeof serverSchema>[];
}

interface FileSystems {
  readonly all: readonly FileSystem[];
  readonly standby: number;
}

/** What `ceph fs dump` answered. */
export function readFileSystems(answer: unknown): FileSystems {
  const { standbys, filesystems } = parseAnswer("fs dump", dumpSchema, answer);
  const all = filesystems.map(({ id, mdsmap }): FileSystem => {
    const { fs_name: name, metadata_pool: metadata, data_pools: data, in: ranks, damaged, info } = mdsmap;
    const servers = Object.values(info).sort((a, b) => a.rank - b.rank);
    const active = servers.flatMap((one) => (one.state === "up:active" ? [one.name] : []));
    return { id, name, metadata, data, active: active.sort(), ranks, damagedRanks: damaged, servers };
  });
  return { all: all.sort((a, b) => (a.name < b.name ? -1 : 1)), standby: standbys.length };
}

const present = async (ceph: Pick<CephCommands, "run">, call: CallOptions): Promise<FileSystems> =>
  readFileSystems(await ceph.run(["fs", "dump"], call));

/** All of them, in the order of their names. */
export async function fileSystemsOf(
  ceph: Pick<CephCommands, "run">,
  call: CallOptions,
): Promise<readonly FileSystem[]> {
  return (await present(ceph, call)).all;
}

/** File systems as Ceph has them now, in the order of their names. */
export async function listFileSystems(
  cluster: RunsCephCommands,
  signal: AbortSignal,
): Promise<FileSystemRow[]> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const [{ all, standby }, pools, usage] = await Promise.all([
    present(ceph, call),
    ceph.pools(call),
    usageOf(ceph, call),
  ]);
  const nameOf = (id: number): string => pools.find((pool) => pool.id === id)?.name ?? String(id);
  return all.map(({ name, metadata, data, active }) => ({
    ...{ name, metadata_pool: nameOf(metadata), data_pools: data.map(nameOf), active: [...active], standby },
    bytes: usage === null ? null : data.reduce((sum, id) => sum + (usage.get(nameOf(id)) ?? 0), 0),
  }));
}

/** Names of its pools, as Ceph's own `fs volume create` chooses them: metadata first. */
const poolsFor = (name: string): readonly [string, string] => [`cephfs.${name}.meta`, `cephfs.${name}.data`];

function wantedPools(name: string, { data, metadata }: StorageLayout): DesiredPool[] {
  const [metadataPool, dataPool] = poolsFor(name);
  const application = "cephfs";
  if (data.profile === undefined) {
    return [
      { name: metadataPool, target: metadata, application },
      { name: dataPool, target: data, application },
    ];
  }
  return [
    { name: metadataPool, target: metadata, application },
    { name: dataPool, target: metadata, application, groups: firstDataPoolGroups },
    { name: erasurePoolOf(name), target: data, application },
  ];
}

/**
 * Creates the pools and the file system on them. If it is interrupted, the same request completes it. Throws
 * NAME_TAKEN, MDS_NEEDED, DATA_LOSS_UNCONFIRMED, OSD_NEEDED, CLASS_NEEDED, CEPH_REFUSED.
 */
export async function createFileSystem(
  cluster: KnowsMembers & Pick<MemberContext, "deps">,
  request: Shape<typeof fileSystemRequest>,
  signal: AbortSignal,
): Promise<CreatedFileSystem> {
  const { name, size, confirmed } = request;
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const { all, standby } = await present(ceph, call);
  const pools = await ceph.pools(call);
  const exists = all.some((one) => one.name === name);
  if (exists && !(request.erasure !== undefined && awaitsErasurePool(name, pools))) {
    throw new MicrocephError("NAME_TAKEN", `file system ${name} already exists`, { data: { name } });
  }
  // The leader starts another metadata server on any member that has none, unless an operator has disabled it there.
  const hosts =
    expectedRoles(cluster, 0)?.before.metadataServers.hosts.length ?? cluster.journal.members().size;
  if (!exists && standby === 0 && all.length >= hosts) {
    const names = all.map((one) => one.name).join(", ");
    throw new MicrocephError(
      "MDS_NEEDED",
      `${name} would stay offline: all metadata servers are in use by ${names}`,
    );
  }
  checkSize(size, confirmed, `the file system ${name} would have`);
  const [metadata, data] = poolsFor(name);
  const names = [metadata, data, ...(request.erasure === undefined ? [] : [erasurePoolOf(name)])];
  const others = all.filter((one) => one.name !== name);
  for (const there of pools.filter((one) => names.includes(one.name))) checkUnused(there, others);
  const plan = await planStorage(
    cluster,
    { ...request, hasMetadata: true, hasSizeOption: true, pools: (layout) => wantedPools(name, layout) },
    call,
  );
  // The pools of an existing file system may hold files already, so they are not touched again.
  if (!exists) {
    const made = await createStorage(ceph, plan, call);
    await ceph.run(["fs", "new", name, metadata, data], call).catch(async (error: unknown) => {
      if (isMicrocephError(error)) await deleteCreatedPools(ceph, made);
      throw error;
    });
  }
  if (plan.layout.data.profile !== undefined) await attachErasurePool(ceph, pathsOf(cluster), name, call);
  const row = (await listFileSystems(cluster, signal)).find((one) => one.name === name);
  if (row === undefined)
    throw new MicrocephError("NOT_FOUND", `file system ${name} was removed while it was being created`);
  return { ...row, ...(plan.summary && { storage: plan.summary }) };
}

/** What an earlier try has left may be used; that it is empty is for Ceph to see. Throws NAME_TAKEN. */
function checkUnused({ id, name, applications }: Pool, all: readonly FileSystem[]): void {
  const user = all.find(({ metadata, data }) => metadata === id || data.includes(id))?.name;
  if (user === undefined && applications.every((application) => application === "cephfs")) return;
  throw new MicrocephError("NAME_TAKEN", `the pool ${name} is used by ${user ?? applications.join(", ")}`, {
    data: { pool: name },
  });
}

/** What is to be removed, by the numbers by which the ones that are meant are known. */
const doomedFileSystem = z.object({
  name: z.string(),
  id: z.int(),
  pools: z.array(z.object({ pool: z.string(), id: z.int() })),
  unchecked: uncheckedPools,
});
type DoomedFileSystem = Shape<typeof doomedFileSystem>;

/** Throws NOT_FOUND, POOL_NEEDED, DATA_LOSS_UNCONFIRMED: what keeps a file system from being removed. */
export async function checkFileSystemRemoval(
  cluster: RunsCephCommands & ReadsImages,
  name: string,
  confirmed: boolean,
  signal: AbortSignal,
  maySkip: MaySkip = () => false,
): Promise<DoomedFileSystem> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const [{ all }, pools] = await Promise.all([present(ceph, call), ceph.pools(call)]);
  const one = all.find((each) => each.name === name);
  if (one === undefined) {
    throw new MicrocephError("NOT_FOUND", `there is no file system ${name}`, {
      hint: toSee("the file systems", "listFileSystems"),
      data: { name },
    });
  }
  const own = pools.filter(({ id }) => id === one.metadata || one.data.includes(id));
  refuseSharedPools(name, own);
  const deletion = { subject: `the file system ${name}`, doomed: own, pools, maySkip };
  const { unchecked } = await refuseDependentImages(cluster, deletion, signal);
  if (!confirmed) {
    const bytes = (await listFileSystems(cluster, signal)).find((row) => row.name === name)?.bytes ?? null;
    const held = bytes === null ? "all its files" : `its files (${bytes} bytes)`;
    throw new MicrocephError("DATA_LOSS_UNCONFIRMED", `removing file system ${name} would delete ${held}`, {
      data: { name, bytes },
    });
  }
  return { name, id: one.id, pools: own.map((pool) => ({ pool: pool.name, id: pool.id })), unchecked };
}

/** A pool that was added to a file system by hand may also hold images or buckets. Throws POOL_NEEDED. */
function refuseSharedPools(fileSystem: string, pools: readonly Pool[]): void {
  for (const { name, applications } of pools) {
    const other = applications.find((application) => application !== "cephfs");
    if (other === undefined) continue;
    throw new MicrocephError(
      "POOL_NEEDED",
      `removing the file system ${fileSystem} would delete the pool ${name}, which is also used by ${other}`,
      {
        hint: say`if the pool holds no ${other} data that you need, ${mayRun("ceph", { calls: [`osd pool application disable ${shellWord(name)} ${shellWord(other)} --yes-i-really-mean-it`] })}, and then try again`,
      },
    );
  }
}

/** The job of `fs remove`: the file system first, then its pools. Run again it does what is left. */
export const removeFileSystemJob = defineJob({
  kind: "fs.remove",
  request: doomedFileSystem,
  result: fileSystemEndpoints.removeFileSystem.result,
  memory: deletionMemory,
  needs: "ceph",
  run: async ({ name, id, pools, unchecked }, work) => {
    const { ceph, report, signal } = work;
    const call = { deadlineMs: callMs, signal };
    // Another one of this name may have been made since this was asked for.
    if ((await present(ceph, call)).all.some((one) => one.id === id && one.name === name)) {
      // After a crash, images may have begun to use the file system's pools since the request.
      await checkFileSystemRemoval(work.cluster, name, true, signal, (pool) => unchecked.includes(pool));
      report(20, `taking ${name} offline`);
      await runConfirmed(ceph, ["fs", "fail", name], call);
      await ceph.run(["fs", "rm", name, "--yes-i-really-mean-it"], call);
    }
    if (!(await present(ceph, call)).all.some((one) => one.name === name))
      work.daemon.notifyStorageRemoved({ kind: "fs", name, poolIds: pools.map((pool) => pool.id) });
    report(50, "removing the file system's pools");
    await deletePools(ceph, pools, work);
    await restartBlockedManager(ceph, call, () => report(90, "restarting Ceph's manager, which is blocked"));
    return { name, ...(unchecked.length > 0 && { unchecked }) };
  },
});
