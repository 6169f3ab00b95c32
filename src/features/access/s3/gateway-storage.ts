import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { ruleNamed } from "#ceph/placement/changes.ts";
import { classOfRule } from "#ceph/placement/crush-tree.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { automaticProfile } from "#ceph/plan/erasure.ts";
import { defaultClassOf, inClass } from "#ceph/plan/rule-names.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { disksPerHost, placedDisks } from "#features/storage/pools/default-class.ts";
import {
  type DesiredPool,
  planStorage,
  type StorageCluster,
  type StoragePlan,
} from "#features/storage/pools/new-storage.ts";
import type { StorageFields } from "#features/storage/pools/storage-contract.ts";
import { hasStorageOptions } from "#features/storage/pools/storage-values.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { biasAutoscaler, dataPool, gatewayPools, rootPool } from "./gateway-pools.ts";

/**
 * Plans the gateways' pools if the request or the mix of disks calls for classes or erasure coding. Null means that the
 * pools exist, or that the leader creates the usual ones. The member that gets the request creates these pools itself.
 * It changes nothing. Throws USAGE, and as `planStorage`.
 */
export async function planGatewayStorage(
  cluster: StorageCluster,
  request: StorageFields,
  call: CallOptions,
): Promise<StoragePlan | null> {
  const ceph = commandsOf(cluster);
  const isRequested = hasStorageOptions(request);
  const existing = (await ceph.pools(call)).filter(({ name }) =>
    gatewayPools.some((pool) => pool.name === name),
  );
  // The root pool is created and tagged last. If it alone lacks the tag, an earlier request was interrupted there.
  const untagged = existing.filter(({ applications }) => applications.length === 0).map(({ name }) => name);
  const isInterrupted = existing.length === gatewayPools.length && untagged.join() === rootPool;
  if (existing.some(({ name }) => name === rootPool) && !isInterrupted) {
    if (isRequested)
      checkUnchanged(await cluster.deps.cephNode.placement.read({ ...call, withoutUsage: true }), request);
    return null;
  }
  if (!isRequested) {
    const classes = new Set((await ceph.osdTree(call)).osds.flatMap(({ deviceClass }) => deviceClass ?? []));
    if (existing.length > 0 || classes.size < 2) return null;
  }
  const planned = planStorage(
    cluster,
    {
      class: request.class,
      erasure: request.erasure,
      hasMetadata: true,
      hasSizeOption: false,
      isShared: true,
      pools: ({ data, metadata }) =>
        gatewayPools.map(
          ({ name, pgNum, keys }): DesiredPool => ({
            name,
            target: name === dataPool ? data : metadata,
            application: "rgw",
            groups: pgNum,
            ...(keys && { configure: (options) => biasAutoscaler(ceph, name, options) }),
          }),
        ),
    },
    call,
  );
  // Without options, the service may be enabled before the cluster has enough disks.
  return planned.catch(async (error: unknown) => {
    if (isRequested || !isMicrocephError(error, "OSD_NEEDED")) throw error;
    // With a default class, the leader's pools would meet the same obstacle.
    if (defaultClassOf(await ceph.crushRules(call)) !== null) throw error;
    return null;
  });
}

/** What the operator must know if a request for erasure coding finds the pools, and leaves them as they are. */
export async function existingStorageNotes(
  ceph: Pick<CephCommands, "pools">,
  { erasure }: StorageFields,
  call: CallOptions,
): Promise<string[]> {
  if (erasure === undefined) return [];
  const isReplicated = (await ceph.pools(call)).some((pool) => pool.name === dataPool && !pool.erasure);
  return isReplicated ? ["The S3 pools already exist, and their data stays replicated."] : [];
}

/** The same command may be repeated, but existing pools never change as a side effect. Throws USAGE. */
function checkUnchanged(snapshot: PlacementSnapshot, request: StorageFields): void {
  const pool = snapshot.pools.find(({ name }) => name === dataPool);
  const profile = pool?.erasure ? `${pool.dataShards}+${pool.size - pool.dataShards}` : null;
  const deviceClass = pool && classOfRule(ruleNamed(snapshot, pool.rule));
  // `auto` keeps replicas where no profile fits the disks.
  const fitsAuto =
    profile !== null || automaticProfile(disksPerHost(inClass(placedDisks(snapshot), deviceClass))) === null;
  if (request.erasure === "auto" ? !fitsAuto : request.erasure !== undefined && request.erasure !== profile) {
    const kind = profile === null ? "not erasure-coded" : `erasure-coded ${profile}`;
    throw new MicrocephError(
      "USAGE",
      `the S3 pools already exist, and their data is ${kind}; the redundancy type of an existing pool cannot be changed`,
      {
        hint: "Run the command without --erasure.",
      },
    );
  }
  if (request.class !== undefined && deviceClass !== request.class) {
    throw new MicrocephError(
      "USAGE",
      `the S3 pools already exist, and their data is not on the ${request.class} disks`,
      {
        // No button: only the command has --class.
        hint: `Run the command without --class. To move the data, run \`microceph pool set-class ${dataPool} --class ${request.class}\`.`,
      },
    );
  }
}
