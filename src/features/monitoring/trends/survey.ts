import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { bucketDetails, bucketStats } from "#features/access/s3/bucket-stats.ts";
import { rootPool } from "#features/access/s3/gateway-pools.ts";
import type { RadosgwAdmin } from "#features/access/s3/radosgw-admin.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { fewShares, type ReadingNode } from "#features/storage/share-volumes/readings.ts";
import { readSharesIfChanged } from "#features/storage/share-volumes/reused-readings.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";

const shareTimeoutMs = 5_000;
const bulkTimeoutMs = 60_000;

/** The size of a share or a bucket. */
export interface Measured {
  readonly name: string;
  readonly bytes: number;
  readonly quotaBytes: number | null;
  /** The names of the pools that may hold its data. */
  readonly pools: readonly string[];
}

/** A list is null if Ceph did not report it. */
export interface Survey {
  readonly share: readonly Measured[] | null;
  readonly bucket: readonly Measured[] | null;
}

export interface SurveyDeps {
  readonly ceph: CephCommands;
  readonly node: ReadingNode;
  readonly radosgwAdmin: RadosgwAdmin;
  readonly shares: readonly Share[];
  readonly pools: readonly { readonly id: number; readonly name: string }[];
  /** False while a request for stored data could hang, and hold up this member's other Ceph commands. */
  readonly isDataAvailable: boolean;
}

/** Measures all shares and buckets. Never rejects. */
export async function takeSurvey(deps: SurveyDeps, signal: AbortSignal): Promise<Survey> {
  const [share, bucket] = await Promise.all([
    measureShares(deps, signal).catch(() => null),
    measureBuckets(deps).catch((error: unknown) => (isMicrocephError(error, "GATEWAY_NEEDED") ? [] : null)),
  ]);
  return { share, bucket };
}

async function measureShares(
  { ceph, node, shares, pools, isDataAvailable }: SurveyDeps,
  signal: AbortSignal,
): Promise<Measured[] | null> {
  if (shares.length === 0) return [];
  if (!isDataAvailable) return null;
  const call = { deadlineMs: shareTimeoutMs, signal };
  const { unserved } = await ceph.mdsStat(call);
  if (shares.some(({ fs }) => unserved.includes(fs))) return null;
  const fileSystems = await fileSystemsOf(ceph, call);
  const measured: Measured[] = [];
  const { readings } = await readSharesIfChanged(node, shares, {
    deadlineMs: shares.length > fewShares ? bulkTimeoutMs : shareTimeoutMs,
    signal,
  });
  if (readings.includes(undefined)) return null;
  for (const [at, share] of shares.entries()) {
    const bytes = readings[at]?.usedBytes ?? null;
    if (bytes === null) continue;
    const dataPools = fileSystems.find(({ name }) => name === share.fs)?.data ?? [];
    measured.push({
      name: share.name,
      bytes,
      quotaBytes: share.quotaBytes,
      pools: pools.flatMap(({ id, name }) => (dataPools.includes(id) ? [name] : [])),
    });
  }
  return measured;
}

async function measureBuckets({
  radosgwAdmin,
  pools,
  isDataAvailable,
}: SurveyDeps): Promise<Measured[] | null> {
  const names = pools.map(({ name }) => name);
  if (!names.includes(rootPool)) return [];
  if (!isDataAvailable) return null;
  const stats = z.array(bucketStats).parse(await radosgwAdmin(["bucket", "stats"], bulkTimeoutMs));
  return stats.map(bucketDetails).map(({ name, tenant, bytes, quota_bytes: quotaBytes }) => ({
    name: tenant === undefined ? name : `${tenant}/${name}`,
    bytes,
    quotaBytes,
    pools: names.filter((pool) => pool.includes(".buckets.")),
  }));
}
