// A share's directory has its own layout, which names the data pool of its new files. A file never changes its pool.

import { profileText } from "#ceph/plan/erasure.ts";
import { ruleShape } from "#ceph/plan/rule-names.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { directNewFiles, erasurePoolOf } from "#features/storage/file-systems/erasure-data.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import {
  createStorage,
  forecastsOf,
  planStorage,
  type StoragePlan,
} from "#features/storage/pools/new-storage.ts";
import { deviceClass } from "#features/storage/pools/storage-contract.ts";
import type { StorageLayout } from "#features/storage/pools/storage-layout.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import type { CephWork } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";

const callTimeoutMs = 30_000;

type Member = KnowsMembers & Pick<MemberContext, "deps">;

export interface ShareErasurePlan {
  readonly pool: string;
  /** True if the file system already has the pool, which may hold files. */
  readonly isAttached: boolean;
  readonly storage: StoragePlan;
  /** What the owner has to accept. */
  readonly consequence: string;
}

/**
 * Chooses the erasure-coded pool for a share's new files, on the device class of the file system's other files. `auto`
 * prefers a pool that the file system has. It changes nothing. Throws OSD_NEEDED, CLASS_NEEDED.
 */
export async function planShareErasure(
  cluster: Member,
  fs: string,
  erasure: string,
  signal: AbortSignal,
): Promise<ShareErasurePlan> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const { pools } = await cluster.deps.cephNode.placement.read({ ...call, withoutUsage: true });
  const ids = (await fileSystemsOf(commandsOf(cluster), call)).find(({ name }) => name === fs)?.data ?? [];
  const attached = ids.flatMap((id) => pools.filter((pool) => pool.id === id));
  const coded = attached
    .filter((pool) => pool.erasure && pool.name.startsWith(erasurePoolOf(fs)))
    .map((pool) => ({
      ...pool,
      profile: profileText({ k: pool.dataShards, m: pool.size - pool.dataShards }),
    }));
  const existing = coded.find(({ profile }) => erasure === "auto" || erasure === profile);
  const nameFor = ({ data: { profile } }: StorageLayout): string => {
    if (profile !== undefined) return existing?.name ?? `${erasurePoolOf(fs)}-${profile.k}-${profile.m}`;
    throw new MicrocephError(
      "OSD_NEEDED",
      "erasure coding needs disks on four hosts, or two disks on each of three hosts",
      {
        hint: "Add disks first, or omit --erasure. Nothing was changed.",
      },
    );
  };
  const storage = await planStorage(
    cluster,
    {
      class: deviceClass.safeParse(ruleShape((existing ?? coded[0] ?? attached[0])?.rule ?? "")?.deviceClass)
        .data,
      erasure: existing?.profile ?? erasure,
      ...{ hasMetadata: false, hasSizeOption: false, isShared: true },
      pools: (layout) => [{ name: nameFor(layout), target: layout.data, application: "cephfs" }],
    },
    call,
  );
  const pool = nameFor(storage.layout);
  return { pool, isAttached: existing !== undefined, storage, consequence: consequenceOf(storage) };
}

function consequenceOf({ forecast, pools, layout }: StoragePlan): string {
  const sentences = forecastsOf(forecast, pools).flatMap(
    ({ size, dataShards, rule, failureDomain, candidates }) => {
      const pairs = ruleShape(rule)?.pairs;
      const needed = pairs ?? size;
      const domain = failureDomain === "osd" ? "disk" : failureDomain;
      return [
        `Erasure coding ${dataShards}+${size - dataShards} permanently needs ${needed} ${domain}s${pairs ? " with two disks each" : ""}.`,
        ...(candidates.domains > needed
          ? []
          : [
              `There is no spare ${domain}, so none can be removed, and the files cannot heal by themselves until a failed ${domain} is repaired or replaced.`,
            ]),
      ];
    },
  );
  return [...sentences, ...layout.notes, "Existing files are not converted."].join(" ");
}

/** Makes the share's new files erasure-coded. Idempotent. Throws like `planShareErasure`, and MDS_NEEDED. */
export async function applyShareErasure(
  { fs, path }: Pick<Share, "fs" | "path">,
  erasure: string,
  { cluster, ceph, report, signal }: CephWork,
): Promise<void> {
  report(18, "preparing the erasure-coded pool");
  const call = { deadlineMs: callTimeoutMs, signal };
  const { pool, isAttached, storage } = await planShareErasure(cluster, fs, erasure, signal);
  if (!isAttached) await createStorage(ceph, storage, call);
  await directNewFiles(ceph, pathsOf(cluster), { fs, root: path, pool }, call);
  await cluster.cephView.renewed(callTimeoutMs);
}
