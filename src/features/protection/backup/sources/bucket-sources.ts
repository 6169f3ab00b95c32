import { z } from "zod";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { defaultGatewayCount, startBucketGateways } from "#features/access/s3/bucket-gateways.ts";
import { type BucketStats, bucketDetails, bucketStats } from "#features/access/s3/bucket-stats.ts";
import { configureBucket } from "#features/access/s3/configure-bucket.ts";
import { enableGatewayRequest } from "#features/access/s3/contract.ts";
import { createBucket } from "#features/access/s3/create-bucket.ts";
import { existingBucket, findBucket } from "#features/access/s3/find-bucket.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { adminTimeoutMs, isAdminBlocked, radosgwAdminOf } from "#features/access/s3/radosgw-admin.ts";
import { endpoints, s3UsersOf } from "#features/access/s3/s3-users.ts";
import { keyOf } from "#features/access/s3/signed-put.ts";
import type { Json } from "#ids/json.ts";
import type { CephWork } from "#node/define-job.ts";
import { specOf } from "#node/services/placed-report.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { DefinitionOf, S3UserRecord } from "../catalog.ts";
import type { Layout } from "../contract.ts";
import { recordedId, recordingLoss, storedRequest } from "../restoring/restore-damage.ts";
import { createOwner, hasS3User, restoreS3User } from "../restoring/restore-users.ts";
import { bucketPolicyText } from "../restoring/restored-access.ts";
import { candidateNames, type Outcome, type Restoring } from "../restoring/restoring.ts";
import type { BackupSource } from "../saving/make-backup.ts";
import { bucketSaver } from "../saving/save-bucket.ts";
import { keyIn, s3UserRecords } from "./s3-user-records.ts";

type Bucket = DefinitionOf<"bucket">;
type S3Work = Pick<CephWork, "cluster" | "ceph" | "signal">;

const gatewayTimeoutMs = 180_000;
/** Ceph creates its system users, such as the dashboard's, by itself. */
const systemUser = z.object({ data: z.object({ system: z.union([z.literal(true), z.literal("true")]) }) });

/**
 * A bucket's owner cannot read an object that another user has uploaded, but a system user can. The first backup that is
 * denied an object creates this user.
 */
const readerName = "microceph-backup";

const qualified = (tenant: string, name: string): string => (tenant === "" ? name : `${tenant}/${name}`);

/**
 * While a restore fills a bucket, the monitors' key store holds the restic snapshot under this key. Ceph never gives a
 * later bucket the same marker.
 */
function restoreKey({ marker }: Pick<BucketStats, "marker">): string {
  return `microceph/backup/restoring/${marker}`;
}

const importTask = ({ entry }: Restoring): string =>
  entry.layout === "parts" ? "backup.bucket_parts:restore_bucket" : "backup.bucket:import_bucket";

/** The offset in the archive, or the number of parts, from which an unfinished restore continues. */
const offsetKey = (key: string): string => `${key}/offset`;

/** Set if the bucket existed before its unfinished restore began. */
const existedKey = (key: string): string => `${key}/existed`;

/** The prefix keeps the monitors' client from reading an ID of digits as a number. */
const restoreMark = (snapshot: string): string => `snapshot ${snapshot}`;

/** How the helper reaches a bucket: through the gateways, with its owner's key. */
async function accessTo(work: S3Work, bucket: string, owner: string): Promise<Record<string, Json>> {
  const user = await s3UsersOf(work).get(owner);
  return { bucket, endpoints: [...user.endpoints], ...keyOf(owner, user) };
}

/**
 * Lists the S3 users and buckets. If `layout` is null, it lists only the users.
 *
 * Nothing can be listed while the cluster is full. A call with a layout then throws BACKUP_INCOMPLETE. A call without
 * one returns null, and the backup reuses its previous list of users.
 */
export async function s3Inventory(
  work: S3Work,
  layout: Layout | null,
  previousUsers: readonly S3UserRecord[],
): Promise<{ users: S3UserRecord[]; sources: BackupSource[] } | null> {
  const isFull = isAdminBlocked(await work.ceph.pools({ signal: work.signal }));
  if (isFull && layout === null) return null;
  if (isFull)
    throw new MicrocephError(
      "BACKUP_INCOMPLETE",
      "buckets cannot be listed while the cluster is full; their earlier backups are kept",
    );
  const run = radosgwAdminOf(work);
  const users = await s3UserRecords(work, previousUsers);
  const ordinary = users.filter(({ metadata }) => !systemUser.safeParse(metadata).success);
  if (layout === null) return { users: ordinary, sources: [] };
  const reader = users.find(({ name }) => name === readerName);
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
      return bucketBackup(work, definition, stats, layout, reader);
    });
  return { users: ordinary, sources };
}

/** Ceph has no snapshots of buckets, so each object is stored as it is when its turn comes. */
function bucketBackup(
  work: S3Work,
  definition: Bucket,
  stats: BucketStats,
  layout: Layout,
  reader: S3UserRecord | undefined,
): BackupSource {
  const { tenant, name, owner } = definition;
  const timeout = { timeout_seconds: policyDelayMs("unreadableSource") / 1000 };
  const [ownerKey, readerKey] = [keyIn(owner), keyIn(reader)];
  const listedAccess = (): Record<string, Json> => {
    const common = { endpoints: endpoints(work.cluster), ...timeout };
    const bucket = tenant === "" ? name : `${tenant}:${name}`;
    return { ...common, bucket: name, ...ownerKey, ...(readerKey && { reader: { bucket, ...readerKey } }) };
  };
  const save = bucketSaver({
    layout,
    hasReader: reader !== undefined,
    ...(ownerKey && (readerKey || !reader) && { listedAccess }),
    access: async (withReader) => ({
      ...(await accessTo(work, definition.name, definition.owner.name)),
      ...timeout,
      ...(withReader && { reader: await readerAccess(work, definition) }),
    }),
  });
  return {
    source: `bucket:${qualified(definition.tenant, definition.name)}`,
    sourceId: stats.marker,
    definition,
    ...(layout === "parts" && { layout }),
    bytes: bucketDetails(stats).bytes,
    save: async (saving) => {
      // Reading a secret would start a program, and the mark is not secret.
      const marks = await work.ceph.run(["config-key", "dump", restoreKey(stats)], { signal: work.signal });
      if (restoreKey(stats) in parseAnswer("config-key dump", z.looseObject({}), marks))
        throw new MicrocephError(
          "BACKUP_INCOMPLETE",
          "a restore of the bucket is unfinished; repeat the restore, or remove the bucket",
        );
      return save(saving);
    },
  };
}

async function readerAccess(work: S3Work, { tenant, name }: Bucket): Promise<Record<string, Json>> {
  if (!(await s3UsersOf(work).list()).some((one) => one.name === readerName)) {
    const user = [`--uid=${readerName}`, "--display-name=Reads objects for backups", "--system"];
    await radosgwAdminOf(work)(["user", "create", ...user], adminTimeoutMs);
  }
  return accessTo(work, tenant === "" ? name : `${tenant}:${name}`, readerName);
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
  const { cluster, signal } = work;
  if (specOf(cluster, s3Kind) === null) {
    const request = enableGatewayRequest.parse({});
    await assertPackages(cluster, s3Kind, request, signal);
    await startBucketGateways({ targets: [], count: defaultGatewayCount }, work);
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
  const { work, entry, resumed, remember } = restoring;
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
    if (mark !== undefined && ![entry.snapshot, recordedId(restoring)].map(restoreMark).includes(mark))
      throw new MicrocephError(
        "NAME_TAKEN",
        `the bucket ${name} holds an unfinished restore of another backup; remove that bucket first`,
      );
    // A crash may have come between the creation of the bucket and its mark.
    const isUnused = existing?.owner === bucket.owner.name && bucketDetails(existing).objects === 0;
    if (existing !== undefined && mark === undefined && !isUnused) continue;
    await createWithOwner(bucket, name, restoring, lostUsers);
    const key = restoreKey(existing ?? (await existingBucket(tools.run, fullName)));
    // The user may have emptied the bucket since the restore was interrupted.
    if (isUnused || mark !== restoreMark(recordedId(restoring)))
      await ceph.removeSecret(offsetKey(key), call);
    if (existing !== undefined && mark === undefined) await ceph.setSecret(existedKey(key), "existed", call);
    await ceph.setSecret(key, restoreMark(recordedId(restoring)), call);
    const access = await accessTo(work, name, bucket.owner.name);
    await importObjects(access, offsetKey(key), restoring);
    // An empty bucket that the user created keeps its own settings.
    const isNew = (await ceph.secret(existedKey(key), call)) === undefined;
    if (isNew)
      await configureBucket(tools, fullName, {
        quota_bytes: bucket.quotaBytes,
        quota_objects: bucket.quotaObjects,
        ...(bucket.versioning && { versioning: true }),
      });
    await restoreRules(bucket, access, { name, isNew }, restoring);
    await ceph.removeSecret(offsetKey(key), call);
    remember({ name: fullName });
    await ceph.removeSecret(key, call);
    await ceph.removeSecret(existedKey(key), call);
    return { to: `bucket:${fullName}` };
  }
  return { skipped: `the bucket ${names.at(-1)} already exists`, exists: true };
}

async function createWithOwner(
  { owner }: Bucket,
  name: string,
  { work, announce }: Restoring,
  lostUsers: readonly S3UserRecord[],
): Promise<void> {
  if (!(await hasS3User(owner.name, work))) {
    const lost = lostUsers.find((one) => one.name === owner.name);
    await (lost ? restoreS3User(lost, work, announce) : createOwner(owner.name, work, announce));
  }
  await createBucket(s3UsersOf(work), { name, owner: owner.name }, work.signal);
}

/** The offset is stored in the monitors' key store under `key`, so that a later job on any member can continue. */
async function importObjects(access: Record<string, Json>, key: string, restoring: Restoring): Promise<void> {
  const { ceph, signal } = restoring.work;
  const call = { deadlineMs: 30_000, signal };
  const offset = Number(/\d+$/.exec((await ceph.secret(key, call)) ?? "")?.[0] ?? 0);
  const onMessage = recordingLoss(restoring);
  let storing: Promise<unknown> = Promise.resolve();
  await restoring.repository
    .run(
      { name: importTask(restoring), request: { ...storedRequest(restoring), ...access, offset, key: null } },
      {
        onMessage: (message) => {
          if (message.message_type !== "checkpoint") return onMessage(message);
          // A lost checkpoint only makes the next run repeat some objects.
          storing = storing.then(() => ceph.setSecret(key, `offset ${message.offset}`, call)).catch(() => {});
        },
      },
    )
    .finally(() => storing);
}

/** A policy names its bucket, so the policy of a copy has to name the copy. */
function policyFor(name: string, original: string, policy: string): string {
  const resource = /("arn:aws:s3:[^:"]*:[^:"]*:)([^"/\\]+)/g;
  return policy.replace(resource, (all, prefix: string, bucket: string) =>
    bucket === original ? prefix + name : all,
  );
}

/** @param isNew false for an empty bucket that the user has created, which keeps its own settings */
export async function restoreRules(
  bucket: Pick<Bucket, "name" | "tenant">,
  access: Record<string, Json>,
  { name, isNew }: { readonly name: string; readonly isNew: boolean },
  {
    repository,
    entry,
    remember,
    announce,
  }: Pick<Restoring, "remember" | "announce"> & {
    readonly repository: Pick<Restoring["repository"], "run">;
    readonly entry: Pick<Restoring["entry"], "bucketRules" | "settings">;
  },
): Promise<void> {
  const saved = entry.bucketRules;
  const rules = { ...(isNew && saved) };
  const settings = { ...(isNew && entry.settings) };
  const notes: string[] = [];
  if (rules.policy !== undefined) rules.policy = policyFor(name, bucket.name, rules.policy);
  if (/ExistingObjectTag/i.test(rules.policy ?? "")) {
    notes.push(
      `the policy was not restored, because it could admit more users while the objects lack their tags. Set the tags with your S3 client, and then this policy: ${rules.policy}`,
    );
    delete rules.policy;
  }
  if (rules.policy !== undefined) {
    announce(`bucket:${qualified(bucket.tenant, name)}`, bucketPolicyText(rules.policy));
  }
  if (saved === undefined)
    notes.push("this backup does not contain the bucket's policy, CORS and lifecycle rules");
  else if (!isNew && Object.keys({ ...saved, ...entry.settings }).length > 0)
    notes.push(
      "the bucket existed, so its block of public access, tags, policy, CORS and lifecycle rules were not restored",
    );
  await repository.run(
    { name: "backup.bucket_rules:restore_rules", request: { ...access, rules, settings } },
    {
      onMessage: (message) => void notes.push(String(message.text)),
    },
  );
  remember({ notes });
}

/**
 * Restores one object beside its original, as `DIRECTORY/restored-DATE-TIME/NAME`, so that a policy for the directory
 * still applies. A missing bucket gets a new name, because the object would keep a later restore from filling it.
 */
export async function restoreObject(
  bucket: Bucket,
  key: string,
  restoring: Restoring,
  lostUsers: readonly S3UserRecord[],
): Promise<Outcome> {
  const { work, repository, newName, copyName } = restoring;
  await ensureGateway(work);
  const original = await findBucket(radosgwAdminOf(work), qualified(bucket.tenant, bucket.name));
  const isBeside = newName === undefined && original?.owner === bucket.owner.name;
  const name = isBeside ? bucket.name : (candidateNames(bucket.name, restoring).at(-1) ?? bucket.name);
  await createWithOwner(bucket, name, restoring, lostUsers);
  const newKey = key.replace(/[^/]*$/, (last) => `${copyName}/${last}`);
  const access = await accessTo(work, name, bucket.owner.name);
  const request = { ...storedRequest(restoring), ...access, key, new_key: newKey };
  await repository.run(
    { name: importTask(restoring), request },
    {
      onMessage: recordingLoss(restoring),
    },
  );
  return { to: `bucket:${qualified(bucket.tenant, name)}/${newKey}` };
}
