import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { job } from "#api/contract/jobs.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { storeCertificate, unstored } from "#features/access/s3/configure-gateways.ts";
import type { Given } from "#features/access/s3/gateway-specs.ts";
import { begunMemory, defineJob } from "#node/define-job.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { readFrom } from "#node/member-job.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { countedWait, waitForCounted } from "#node/services/counted-services.ts";
import { pollUntil } from "#process/wait-until.ts";
import { formatFor } from "#version/formats.ts";
import { applyGateways, checkGateways } from "./apply-gateways.ts";
import { type PlacementPolicy, type PolicyRequest, placementEndpoints, placementPolicy } from "./contract.ts";
import { gatewayRoles, splitRequest } from "./gateway-roles.ts";
import { placementStatus, planPolicy, policyOf, storePolicy } from "./policy.ts";

const jobKind = "placement.follow";
const askTimeoutMs = 5_000;

/**
 * Checks a request, and stores its certificates in the monitors, so that the job's request has no key. Throws USAGE,
 * PLACEMENT_REFUSED, PLACEMENT_BUSY, MEMBERS_NOT_UPGRADED.
 */
export async function checkPolicy(
  daemon: NodeContext,
  request: PolicyRequest,
  signal: AbortSignal,
): Promise<{ readonly policy: PlacementPolicy; readonly certificates: Record<string, Given> }> {
  const cluster = runtimeOf(daemon);
  const { policy, pairs } = splitRequest(request, daemon.now());
  planPolicy(cluster, policy);
  const roles = gatewayRoles(cluster, policy);
  const certificates = Object.fromEntries(pairs.keys().map((name) => [name, unstored]));
  if (roles.length > 0) {
    requireFormat(formatOf(cluster), formatFor.memberGateways, "an S3 gateway in the placement policy");
    checkGateways(daemon, roles, certificates);
  }
  if (pairs.size > 0) await refuseConcurrentPolicy(cluster, null, signal);
  for (const [name, pair] of pairs) certificates[name] = await storeCertificate(cluster, pair, signal);
  return { policy, certificates };
}

/**
 * Throws PLACEMENT_BUSY if an online member applies another policy. `ownJob` is already visible to the other members,
 * so of two jobs at least one sees the other. If neither has begun, the one with the lower ID waits for the other to
 * yield or to begin.
 */
export async function refuseConcurrentPolicy(
  cluster: MemberContext,
  ownJob: string | null,
  signal: AbortSignal,
): Promise<void> {
  const call = { deadlineMs: askTimeoutMs, signal };
  const busy = (): MicrocephError =>
    new MicrocephError("PLACEMENT_BUSY", "another placement policy is being applied");
  const isAlone = async (): Promise<true | undefined> => {
    const { answered } = await askMembers(
      namedMembers(cluster),
      async ({ id }) => z.array(job).parse(await readFrom(cluster, id, "jobs", call)),
      signal,
    );
    const others = answered
      .flatMap(({ answer }) => answer)
      .filter(({ id, kind, state }) => kind === jobKind && state === "running" && id !== ownJob);
    if (others.some(({ id, progress }) => ownJob === null || progress > 0 || id < ownJob)) throw busy();
    return others.length === 0 || undefined;
  };
  if (!(await pollUntil(isAlone, { deadlineMs: 4 * askTimeoutMs, intervalMs: 200, signal }))) throw busy();
}

const storedCertificate = z.object({ digest: z.string(), renewed: z.array(z.string()) });

export const placementJob = defineJob({
  kind: jobKind,
  topic: null,
  request: z.union([
    z.object({ policy: placementPolicy, certificates: z.record(z.string(), storedCertificate) }),
    // Up to version 0.4.0, the policy was stored before the job began.
    z.object({ waits: z.array(countedWait) }),
  ]),
  result: placementEndpoints.setPlacement.result,
  memory: begunMemory,
  needs: "member",
  run: async (request, work) => {
    const { cluster, signal } = work;
    if ("waits" in request) {
      for (const wait of request.waits) await waitForCounted(wait, work);
      return placementStatus(cluster);
    }
    const { policy, certificates } = request;
    const roles = gatewayRoles(cluster, policy);
    // A resumed job writes nothing, because that could undo what the owner has changed in the meantime.
    if (work.isResumed && (roles.length > 0 || !isDeepStrictEqual(policyOf(cluster), policy)))
      throw new MicrocephError(
        "PLACEMENT_FAILED",
        "this member restarted while it was applying the placement policy",
      );
    work.remember({ begun: true });
    await refuseConcurrentPolicy(cluster, work.id, signal);
    work.report(10, "applying the policy");
    const waits = work.isResumed
      ? planPolicy(cluster, policy).flatMap((plan) => plan.waits)
      : storePolicy(cluster, policy);
    await applyGateways(roles, certificates, work);
    for (const wait of waits) await waitForCounted(wait, work);
    return placementStatus(cluster);
  },
});
