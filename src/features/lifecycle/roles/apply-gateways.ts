// Brings the S3 gateways in line with a placement policy. Gateways are removed only when all new ones serve.

import { desiredFingerprint } from "#control/services/own-settings.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { prepareGatewayStorage } from "#features/access/s3/configure-gateways.ts";
import { currentSpec, type Given, specWithMembers } from "#features/access/s3/gateway-specs.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { portsOn } from "#features/access/s3/spec.ts";
import { requestProbe } from "#features/cluster/services/answers.ts";
import { notRunning } from "#features/cluster/services/probes.ts";
import { outdatedReason } from "#health/stored-sentences.ts";
import type { MemberWork } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { awaitedHosts } from "#node/services/awaited-hosts.ts";
import { hostsUnder } from "#node/services/own-settings.ts";
import { placedOn, specOf, waitsForStorage } from "#node/services/placed-report.ts";
import { disablePlaced, putSpec } from "#node/services/placed-services.ts";
import { retryRequester } from "#node/services/retry-request.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import { placementTimeoutMs, waitForService } from "#node/services/service-wait.ts";
import { additionFailure, lastRefusal, type MemberRole, offlineCause } from "./gateway-roles.ts";

/** The stored certificates of a request, by the members' names in the policy. */
type Certificates = Readonly<Record<string, Given>>;

const probeTimeoutMs = 20_000;

function specFor(daemon: NodeContext, additions: readonly MemberRole[], certificates: Certificates) {
  const changes = additions.map(({ id, key, role: { ssl, port, ssl_port: tlsPort } }) => {
    const ports = { port: port ?? undefined, tlsPort: tlsPort ?? undefined };
    return [id, { ssl: ssl === true, ...ports, given: certificates[key] }] as const;
  });
  return specWithMembers(daemon, new Map(changes));
}

/** Whether the policy asks a member to keep a certificate that it does not have. */
function lacksCertificate(
  cluster: MemberContext,
  { id, key, role }: MemberRole,
  certificates: Certificates,
): boolean {
  if (!role.ssl || certificates[key] !== undefined) return false;
  const spec = currentSpec(cluster);
  return !hostsUnder(cluster, s3Kind, spec).includes(id) || portsOn(spec, id).tlsPort === null;
}

/** Throws USAGE or PLACEMENT_REFUSED if the gateways can never be as the policy describes them. */
export function checkGateways(
  daemon: NodeContext,
  roles: readonly MemberRole[],
  certificates: Certificates,
): void {
  const cluster = runtimeOf(daemon);
  const additions = roles.filter((one) => one.role.enabled && !lacksCertificate(cluster, one, certificates));
  const { count, targets } = specFor(daemon, additions, certificates);
  const excluded = roles.find(({ role }) => !role.enabled);
  if (excluded === undefined || count <= targets.length) return;
  throw new MicrocephError(
    "PLACEMENT_REFUSED",
    `the policy cannot keep the S3 gateways off ${excluded.name}, because the cluster chooses their members (--count)`,
    {
      hint: "First give one --target for each member that should have a gateway: `microceph enable rgw --count 2 --target NODE1 --target NODE2`. Then send the policy again.",
    },
  );
}

/** Throws PLACEMENT_FAILED if an addition fails, and DEADLINE_EXCEEDED. */
export async function applyGateways(
  roles: readonly MemberRole[],
  certificates: Certificates,
  work: MemberWork,
): Promise<void> {
  const { cluster, daemon } = work;
  const removals = roles.filter(({ role }) => !role.enabled);
  const additions = roles.filter(({ role }) => role.enabled);
  const failures = await addGateways(additions, certificates, work);
  const running = removals.filter(({ id }) =>
    placedOn(cluster, s3Kind).some(([one, gateway]) => one.id === id && gateway),
  );
  if (failures.length === 0 && additions.length > 0 && running.length > 0 && waitsForStorage(cluster, s3Kind))
    failures.push(...additions.map(({ name }) => additionFailure(name, "no OSD is up")));
  if (failures.length > 0) {
    const held = running.map(({ name }) => `the gateway on ${name} was not removed`);
    throw new MicrocephError("PLACEMENT_FAILED", [...failures, ...held].join("; "));
  }
  if (removals.length === 0) return;
  await waitForService(
    disablePlaced(daemon, s3Kind, { targets: removals.map(({ id }) => id), all: false }),
    work,
  );
}

/** Starts or changes every gateway that it can. @returns a sentence for each of the others */
async function addGateways(
  additions: readonly MemberRole[],
  certificates: Certificates,
  work: MemberWork,
): Promise<string[]> {
  const { cluster, daemon, signal } = work;
  const failures: string[] = [];
  /** Keeps the members for which a step succeeds. */
  const passing = async (members: readonly MemberRole[], step: (member: MemberRole) => Promise<void>) => {
    const results = await Promise.allSettled(members.map(step));
    signal.throwIfAborted();
    return members.filter(({ name }, index) => {
      const result = results[index];
      if (result?.status === "rejected") failures.push(additionFailure(name, messageOf(result.reason)));
      return result?.status === "fulfilled";
    });
  };
  let storage: Promise<void> | undefined;
  const possible = await passing(additions, async (member) => {
    if (!member.alive) throw new MicrocephError("PEER_UNREACHABLE", offlineCause);
    if (lacksCertificate(cluster, member, certificates))
      throw new MicrocephError(
        "NOT_FOUND",
        "the policy has no certificate for the gateway, and it has none to keep",
      );
    await assertPackages(cluster, s3Kind, { targets: [member.id], count: 1 }, signal);
    storage ??= prepareGatewayStorage(cluster, {}, signal);
    await storage;
  });
  if (possible.length === 0) return failures;
  const { after } = putSpec(cluster, s3Kind, specFor(daemon, possible, certificates));
  const requestRetry = retryRequester(cluster);
  work.report(40, `starting S3 gateways on ${possible.map(({ name }) => name).join(", ")}`);
  await passing(possible, (member) => untilServing(member, { after, requestRetry }, work));
  return failures.sort();
}

/** Waits until a member's gateway has its desired settings, and starts it if it was stopped. Throws if it cannot serve. */
async function untilServing(
  { id }: MemberRole,
  { after, requestRetry }: { readonly after: number; readonly requestRetry: () => void },
  { cluster, daemon, signal }: MemberWork,
): Promise<void> {
  const isAwaited = awaitedHosts(cluster);
  const isDeployed = (): boolean => {
    const spec = specOf(cluster, s3Kind);
    const gateway = placedOn(cluster, s3Kind).find(([one]) => one.id === id)?.[1];
    if (spec === null || gateway === undefined || gateway.open) return false;
    return s3Kind.fingerprint(gateway.config) === desiredFingerprint(s3Kind, spec, id);
  };
  const wasDeployed = isDeployed();
  const end = performance.now() + placementTimeoutMs;
  while (!isDeployed()) {
    // An orchestrator sends the policy before it adds the disks. The gateway starts when they exist.
    if (waitsForStorage(cluster, s3Kind)) return;
    if (!isAwaited(id)) throw new MicrocephError("PEER_UNREACHABLE", offlineCause);
    const refusal = lastRefusal(cluster, id, after);
    if (refusal !== undefined && refusal !== outdatedReason)
      throw new MicrocephError("SERVICE_REFUSED", refusal);
    if (performance.now() > end)
      throw new MicrocephError("DEADLINE_EXCEEDED", "the gateway has not started in time");
    requestRetry();
    await daemon.events.next(signal, 500);
  }
  if (!wasDeployed) return;
  const { problem } = await requestProbe(cluster, id, s3Kind.type, { deadlineMs: probeTimeoutMs, signal });
  if (problem !== notRunning) return;
  const restart = requestFor("restartService", { service: "rgw" });
  await runJobOn(cluster, id, restart, { deadlineMs: placementTimeoutMs, signal });
}
