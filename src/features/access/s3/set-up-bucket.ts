import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { checkVirtualIp, provideVirtualIp } from "#features/access/ingress/first-gateway.ts";
import { createFirstStorage } from "#features/storage/pools/first-disks.ts";
import { say, withCommand } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import { defineJob, type MemberWork, type Remembers } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { hostsOf, specOf } from "#node/services/placed-report.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import { waitForService } from "#node/services/service-wait.ts";
import { retryWhile } from "#process/wait-until.ts";
import { defaultGatewayCount, startBucketGateways } from "./bucket-gateways.ts";
import { type CreatedBucket, createdBucket, enableGatewayRequest } from "./contract.ts";
import { bucketTaken, createBucket } from "./create-bucket.ts";
import { findBucket } from "./find-bucket.ts";
import { s3Kind } from "./kind.ts";
import { hasGateway, radosgwAdminOf } from "./radosgw-admin.ts";
import { type S3Users, s3UsersOf } from "./s3-users.ts";

const gatewayStartTimeoutMs = 120_000;
const viewTimeoutMs = 5_000;

const bucketSetup = z.object({ name: z.string(), owner: z.string(), vip: z.string().optional() });
type BucketSetup = Shape<typeof bucketSetup>;
const setupMemory = z.object({ isNewOwner: z.boolean() });

/** Refuses a request before its job changes anything. Throws NAME_TAKEN, OSD_NEEDED, MISSING_PROGRAM. */
export async function checkBucketSetup(
  request: BucketSetup,
  call: Pick<Call, "cluster" | "daemon" | "signal">,
): Promise<void> {
  const { cluster, signal } = call;
  await checkVirtualIp(request.vip, call);
  if (hasGateway(cluster)) return refuseForeignBucket(request, call);
  if (lacksDisks(cluster))
    await createFirstStorage(commandsOf(cluster), {}, () => requireDisks(cluster), signal);
  if (!isPlaced(cluster)) await assertPackages(cluster, s3Kind, gatewayRequest(cluster), signal);
}

/** A gateway would wait for ever on pools that accept no data. A disk that is only down does not prevent writes. */
function lacksDisks({ cephView: { answers, storageReady, health } }: MemberContext): boolean {
  return answers && !storageReady && health !== null && health.osds.up === health.osds.total;
}

/** Throws OSD_NEEDED. The cached view may be older than the newest disk. */
async function requireDisks(cluster: MemberContext): Promise<void> {
  await cluster.cephView.renewed(viewTimeoutMs);
  if (!lacksDisks(cluster)) return;
  throw new MicrocephError("OSD_NEEDED", "the cluster has too few disks to store all copies of a bucket", {
    hint: say`add more disks${withCommand("addDisk", {})}, then create the bucket again`,
  });
}

/** Every step does nothing if its result exists, so the job can run again from the start. Its result has no key. */
export const setUpBucketJob = defineJob({
  kind: "s3.bucket.create",
  request: bucketSetup,
  result: createdBucket,
  memory: setupMemory,
  needs: "ceph",
  run: async (request, work) => {
    await provideVirtualIp(request.vip, [], { ...work, report: (_, step) => work.report(5, step) });
    if (!hasGateway(work.cluster)) {
      await startGateways(work);
      // The pools of an earlier gateway may contain buckets.
      await refuseForeignBucket(request, work);
    }
    work.report(70, `creating the bucket ${request.name}`);
    return createWithOwner(s3UsersOf(work), request, work);
  },
});

/** If the bucket is refused, an owner who was just created for it is removed again. */
export async function createWithOwner(
  users: Pick<S3Users, "list" | "create" | "remove" | "get" | "buckets">,
  request: BucketSetup,
  { memory, remember, signal }: Pick<MemberWork, "signal"> & Remembers<z.infer<typeof setupMemory>>,
): Promise<CreatedBucket> {
  const { owner } = request;
  const isMissing = !(await users.list()).some(({ name }) => name === owner);
  let isNewOwner = memory?.isNewOwner ?? isMissing;
  remember({ isNewOwner });
  try {
    if (isMissing) await users.create(owner, owner, false);
  } catch (error) {
    // Another request has created the owner meanwhile.
    if (!isMicrocephError(error, "NAME_TAKEN")) throw error;
    isNewOwner = false;
  }
  try {
    // A job that resumes after a reboot can run before the gateway listens.
    const { unchanged, ...bucket } = await retryWhile(
      (error) => memory !== null && isMicrocephError(error, "SERVICE_REFUSED"),
      () => createBucket(users, request, signal),
      { deadlineMs: gatewayStartTimeoutMs, intervalMs: 2_000, signal },
    );
    // A job that resumes may find the bucket that it has created itself.
    return { ...bucket, ...(unchanged && memory === null && { unchanged }) };
  } catch (error) {
    // Ceph refuses to remove an owner who has a bucket after all.
    if (isNewOwner && !signal.aborted)
      await users.remove(owner, false, () => undefined).catch(() => undefined);
    throw error;
  }
}

async function startGateways(work: MemberWork): Promise<void> {
  const { cluster, report } = work;
  report(10, "starting the S3 service");
  const starting: MemberWork = {
    ...work,
    report: (_, step) => report(30, `starting the S3 service: ${step}`),
  };
  if (!isPlaced(cluster)) return startBucketGateways(gatewayRequest(cluster), starting);
  await waitForService({ service: s3Kind.type, after: cluster.journal.head()?.revision ?? 0 }, starting);
}

/** True if the gateways are enabled and have hosts, so that their placement must be kept. */
function isPlaced(cluster: MemberContext): boolean {
  return specOf(cluster, s3Kind) !== null && hostsOf(cluster, s3Kind).length > 0;
}

function gatewayRequest(cluster: MemberContext): Shape<typeof enableGatewayRequest> {
  const count = specOf(cluster, s3Kind)?.count || defaultGatewayCount;
  return enableGatewayRequest.parse({ count });
}

/** Throws NAME_TAKEN. */
async function refuseForeignBucket(
  { name, owner }: BucketSetup,
  call: Pick<Call, "cluster" | "signal">,
): Promise<void> {
  // The owner `TENANT$USER` creates buckets in that tenant's own namespace.
  const tenant = /^(.+)\$/.exec(owner)?.[1];
  const bucket = await findBucket(radosgwAdminOf(call), tenant === undefined ? name : `${tenant}/${name}`);
  if (bucket !== undefined && bucket.owner !== owner) throw bucketTaken(name);
}
