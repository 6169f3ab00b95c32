import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { Json } from "../../../ids/json.ts";
import type { CephWork } from "../../../node/define-job.ts";
import { specOf } from "../../../node/services/placed-report.ts";
import { assertPackages } from "../../../node/services/service-packages.ts";
import { waitForService } from "../../../node/services/service-wait.ts";
import { waitUntil } from "../../../process/wait-until.ts";
import { type BucketStats, bucketDetails, bucketStats } from "../../access/s3/bucket-stats.ts";
import { configureBucket } from "../../access/s3/configure-bucket.ts";
import { configureGateways } from "../../access/s3/configure-gateways.ts";
import { enableGatewayRequest } from "../../access/s3/contract.ts";
import { createBucket } from "../../access/s3/create-bucket.ts";
import { existingBucket, findBucket } from "../../access/s3/find-bucket.ts";
import { s3Kind } from "../../access/s3/kind.ts";
import { adminTimeoutMs, isAdminBlocked, radosgwAdminOf } from "../../access/s3/radosgw-admin.ts";
import { endpoints, s3UsersOf } from "../../access/s3/s3-users.ts";
import { keyOf } from "../../access/s3/signed-put.ts";
import { type DefinitionOf, type S3UserRecord, sample } from "./catalog.ts";
import { helperCommand } from "./helper.ts";
import type { BackupSource } from "./make-backup.ts";
import { createOwner, hasS3User, restoreS3User } from "./restore-users.ts";
import { candidateNames, type Outcome, type Restoring } from "./restoring.ts";

type Bucket = DefinitionOf<"bucket">;
type S3Work = Pick<CephWork, "cluster" | "ceph" | "signal">;

const archiveFile = "objects.tar";
const gatewayTimeoutMs = 180_000;
/** Ceph creates its system users, such as the dashboard's, by itself. */
const systemUser = z.object({ data: z.object({ system: z.union([z.literal(true), z.literal("true")]) }) });

const qualified = (tenant: string, name: string): string => (tenant === "" ? name : `${tenant}/${name}`);

/**
 * While a restore fills a bucket, the monitors' key store holds the restic snapshot under this key. Ceph never gives a
 * later bucket the same marker.
 */
function restoreKey({ marker }: Pick<BucketStats, "marker">): string {
  return `microceph/backup/restoring/${marker}`;
}

/** The prefix keeps the monitors' client from reading an ID of digits as a number. */
const restoreMark = (snapshot: string): string => `snapshot ${snapshot}`;

/** How the helper reaches a bucket: through the gateways, with its owner's key. */
async function accessTo(work: S3Work, bucket: string, owner: string): Promise<Record<string, Json>> {
  const user = await s3UsersOf(work).get(owner);
  return { bucket, endpoints: [...user.endpoints], ...keyOf(owner, user) };
}

export async function s3Inventory(work: S3Work): Promise<{ users: S3UserRecord[]; sources: BackupSource[] }> {
  if (isAdminBlocked(await work.ceph.pools({ signal: work.signal })))
    throw new MicrocephError(
      "BACKUP_INCOMPLETE",
      "buckets cannot be listed while the cluster is full; their earlier backups are kept",
    );
  const run = radosgwAdminOf(work);
  const users: S3UserRecord[] = [];
  for (const { name } of await s3UsersOf(work).list())
    users.push({
      name,
      metadata: z.json().parse(await run(["metadata", "get", `user:${name}`], adminTimeoutMs)),
    });
  const sources = z
    .array(bucketStats)
    .parse(await run(["bucket", "stats"], adminTimeoutMs))
    .map((stats): BackupSource => {
      const details = bucketDetails(stats);
      const definition: Bucket = {
        kind: "bucket",
        name: stats.bucket,
        tenant: stats.tenant,
        owner: users.find(({ name }) => name === stats.owner) ?? { name: stats.owner, metadata: null },
        versioning: details.versioning === "enabled",
        quotaBytes: details.quota_bytes,
        quotaObjects: details.quota_objects,
      };
      return bucketBackup(work, definition, stats);
    });
  return { users: users.filter(({ metadata }) => !systemUser.safeParse(metadata).success), sources };
}

/** Ceph has no snapshots of buckets, so each object is stored as it is when its turn comes. */
function bucketBackup(work: S3Work, definition: Bucket, stats: BucketStats): BackupSource {
  const path = `/${archiveFile}`;
  return {
    source: `bucket:${qualified(definition.tenant, definition.name)}`,
    definition,
    bytes: bucketDetails(stats).bytes,
    save: async ({ repository, restic, onMessage }) => {
      if ((await work.ceph.secret(restoreKey(stats), { signal: work.signal })) !== undefined)
        throw new MicrocephError(
          "BACKUP_INCOMPLETE",
          "a restore of the bucket is unfinished; repeat the restore, or remove the bucket",
        );
      const sampleFile = join(repository.workDirectory, "sample.json");
      const access = await accessTo(work, definition.name, definition.owner.name);
      const read = helperCommand("export-bucket", { ...access, path, sample_file: sampleFile });
      const argv = [...restic, `--stdin-filename=${archiveFile}`, "--stdin-from-command", "--", ...read.argv];
      await repository.run({ argv, env: read.env }, { onMessage });
      return { path, samples: [sample.parse(JSON.parse(await readFile(sampleFile, "utf8")))] };
    },
  };
}

/** A gateway is placed only once its pools can be written. Throws DEADLINE_EXCEEDED. */
export async function untilGatewayServes({ cluster, signal }: S3Work): Promise<void> {
  await waitUntil("an S3 gateway to start", async () => endpoints(cluster)[0], {
    deadlineMs: gatewayTimeoutMs,
    intervalMs: 500,
    signal,
  });
}

/** Enables S3 if it is disabled, and waits for a gateway. */
export async function ensureGateway(work: CephWork): Promise<void> {
  const { cluster, daemon, signal } = work;
  if (specOf(cluster, s3Kind) === null) {
    const request = enableGatewayRequest.parse({});
    await assertPackages(cluster, s3Kind, request, signal);
    await waitForService(await configureGateways(daemon, request, signal), work);
  }
  await untilGatewayServes(work);
}

/**
 * Creates the bucket, or continues to fill the one that an interrupted restore of the same backup has left.
 * @param lostUsers the users that were lost with their cluster. Any other missing owner was removed on purpose, and so
 * does not get its keys back.
 */
export async function restoreBucket(
  bucket: Bucket,
  restoring: Restoring,
  lostUsers: readonly S3UserRecord[],
): Promise<Outcome> {
  const { work, repository, entry, resumed, remember, announce, onMessage } = restoring;
  const { ceph, signal } = work;
  const call = { deadlineMs: 30_000, signal };
  const tools = { run: radosgwAdminOf(work), users: s3UsersOf(work), signal };
  await ensureGateway(work);
  const finished = resumed.name === undefined ? undefined : await findBucket(tools.run, resumed.name);
  if (finished !== undefined) {
    await ceph.removeSecret(restoreKey(finished), call);
    return { to: `bucket:${resumed.name}` };
  }
  const names = candidateNames(bucket.name, restoring);
  for (const name of names) {
    const fullName = qualified(bucket.tenant, name);
    const existing = await findBucket(tools.run, fullName);
    const mark = existing && (await ceph.secret(restoreKey(existing), call));
    if (mark !== undefined && mark !== restoreMark(entry.snapshot))
      throw new MicrocephError(
        "NAME_TAKEN",
        `the bucket ${name} holds an unfinished restore of another backup; remove that bucket first`,
      );
    // A crash may have come between the creation of the bucket and its mark.
    const isUnused = existing?.owner === bucket.owner.name && bucketDetails(existing).objects === 0;
    if (existing !== undefined && mark === undefined && !isUnused) continue;
    if (!(await hasS3User(bucket.owner.name, work))) {
      const lost = lostUsers.find((one) => one.name === bucket.owner.name);
      await (lost ? restoreS3User(lost, work, announce) : createOwner(bucket.owner.name, work, announce));
    }
    await createBucket(tools.users, { name, owner: bucket.owner.name }, signal);
    const key = restoreKey(existing ?? (await existingBucket(tools.run, fullName)));
    await ceph.setSecret(key, restoreMark(entry.snapshot), call);
    const from = repository.restic("--no-lock", "dump", entry.snapshot, entry.path);
    const access = await accessTo(work, name, bucket.owner.name);
    await repository.run(helperCommand("import-bucket", { ...access, from }), { onMessage });
    // An empty bucket that the user created keeps its own settings.
    if (existing === undefined || mark !== undefined)
      await configureBucket(tools, fullName, {
        quota_bytes: bucket.quotaBytes,
        quota_objects: bucket.quotaObjects,
        ...(bucket.versioning && { versioning: true }),
      });
    remember({ name: fullName });
    await ceph.removeSecret(key, call);
    return { to: `bucket:${fullName}` };
  }
  return { skipped: `the bucket ${names.at(-1)} already exists`, exists: true };
}
