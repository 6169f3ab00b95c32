// The gateways that the cluster starts by itself, because a bucket is created or restored.

import type { PlacementRequest } from "#api/contract/services.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { dryRunRequester } from "#features/cluster/services/planners.ts";
import type { MemberWork } from "#node/define-job.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { specOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { waitForService } from "#node/services/service-wait.ts";
import { configureGateways } from "./configure-gateways.ts";
import { enableGatewayRequest } from "./contract.ts";
import { s3Kind } from "./kind.ts";
import { defaultPort, defaultTlsPort, sparePort, spareTlsPort } from "./spec.ts";

/** A second gateway keeps the buckets available when a host fails. With one member, it starts when another joins. */
export const defaultGatewayCount = 2;

/** Starts gateways that serve both HTTPS and HTTP, and waits for them. Configured ports are kept. Idempotent. */
export async function startBucketGateways(placement: PlacementRequest, work: MemberWork): Promise<void> {
  const { cluster, daemon, signal } = work;
  const [port, tlsPort] = await Promise.all([
    usablePort(cluster, defaultPort, sparePort, signal),
    usablePort(cluster, defaultTlsPort, spareTlsPort, signal),
  ]);
  // haproxy opens its HTTPS port as soon as a gateway serves HTTPS, and fails as a whole if that port is taken.
  const ingress = specOf(cluster, ingressKind);
  const isBlocked = tlsPort !== defaultTlsPort && (ingress?.tlsPort ?? defaultTlsPort) === defaultTlsPort;
  if (ingress !== null && isBlocked)
    await waitForService(putSpec(cluster, ingressKind, { ...ingress, tlsPort }), work);
  const before = specOf(cluster, s3Kind);
  const request = enableGatewayRequest.parse({
    ...placement,
    https: true,
    ...(before === null && { port }),
    ...(before?.tls === undefined && { ssl_port: tlsPort }),
  });
  await waitForService(await configureGateways(daemon, request, signal), work);
}

/**
 * The standard port, unless a member cannot open it, for example because a web server runs there. All online members
 * are asked, because a gateway and the virtual IP can move to any of them.
 */
async function usablePort(
  cluster: MemberContext,
  standard: number,
  spare: number,
  signal: AbortSignal,
): Promise<number> {
  const dryRunOn = dryRunRequester(cluster);
  const online = namedMembers(cluster).filter(({ alive }) => alive);
  const refusals = async (port: number): Promise<number> => {
    const answers = await Promise.all(
      online.map(({ id, handle }) => dryRunOn(id, { type: s3Kind.type, handle, port }, signal)),
    );
    return answers.filter((answer) => typeof answer === "string").length;
  };
  const refusing = await refusals(standard);
  return refusing > 0 && (await refusals(spare)) < refusing ? spare : standard;
}
