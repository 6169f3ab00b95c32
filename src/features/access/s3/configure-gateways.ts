import type { Shape } from "#api/contract/shape.ts";
import { isUnanswered } from "#ceph/command/arguments.ts";
import { type CertificatePair, givenPair, parseCertificate } from "#control/services/given-certificate.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readCertificate, storeCertificatePair } from "#features/cluster/certificates/gateway-store.ts";
import { createStorage } from "#features/storage/pools/new-storage.ts";
import { hasStorageOptions } from "#features/storage/pools/storage-values.ts";
import type { PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { NodeContext } from "#node/node-context.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import { hostsOf, specOf } from "#node/services/placed-report.ts";
import { putSpec, refuseOwnPorts, targetsOf, zoneOf } from "#node/services/placed-services.ts";
import type { ServiceWait } from "#node/services/service-wait.ts";
import { isPortForbidden } from "#process/free-port.ts";
import { newClusterCertificate } from "./certificate-renewal.ts";
import type { certificateRequest, enableGatewayRequest } from "./contract.ts";
import {
  type GivenCertificate,
  recipients,
  renews,
  unusedDigests,
  withCertificate,
} from "./gateway-certificates.ts";
import { checkGatewayCapacity } from "./gateway-pools.ts";
import { planGatewayStorage } from "./gateway-storage.ts";
import { s3Kind } from "./kind.ts";
import { defaultPort, defaultTlsPort, type GatewaySpec } from "./spec.ts";

const callTimeoutMs = 20_000;

/**
 * Writes the desired state of the S3 gateways. With a certificate they serve HTTPS, and as in MicroCeph they serve HTTP
 * only if the request has a port. Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE, OSD_NEEDED.
 */
export async function configureGateways(
  daemon: NodeContext,
  request: Shape<typeof enableGatewayRequest>,
  signal: AbortSignal,
): Promise<ServiceWait> {
  const cluster = runtimeOf(daemon);
  const targets = (): readonly PeerId[] => {
    const before = specOf(cluster, s3Kind);
    // Turning HTTPS on is not a request for another gateway on this node.
    const keepsPlacement = request.https && request.targets.length === 0 && request.count === undefined;
    if (before !== null && keepsPlacement) return before.targets;
    return targetsOf(cluster, request, before ?? { targets: [], count: 0 });
  };
  // Everything else in the request is checked before a pool is created.
  targets();
  const { pair } = listenersOf(daemon, request);
  if (pair !== null) parseCertificate(pair, daemon.now());

  const call = { deadlineMs: callTimeoutMs, signal };
  const isRequested = hasStorageOptions(request);
  if (isRequested || (specOf(cluster, s3Kind) === null && cluster.deps.cephNode.commands !== null)) {
    try {
      const plan = await planGatewayStorage(cluster, request, call);
      if (plan === null) await checkGatewayCapacity(commandsOf(cluster), call);
      else await createStorage(commandsOf(cluster), plan, call);
    } catch (error) {
      // Without options for the pools, the service can be enabled before Ceph answers.
      if (isRequested || !isUnanswered(error)) throw error;
    }
  }
  return gatewaysOn(daemon, targets(), request, signal);
}

/** The ports and the certificate that the gateways get. Throws USAGE. */
function listenersOf(
  daemon: NodeContext,
  request: Shape<typeof enableGatewayRequest>,
): {
  readonly port: number | null;
  readonly tlsPort: number;
  readonly pair: CertificatePair | null;
  readonly needsClusterCertificate: boolean;
} {
  const before: Pick<GatewaySpec, "port" | "tls"> = specOf(runtimeOf(daemon), s3Kind) ?? {
    port: defaultPort,
  };
  const pair = givenPair(request);
  const tlsPort = request.ssl_port ?? before.tls?.port ?? defaultTlsPort;
  const needsClusterCertificate = request.https === true && pair === null && before.tls === undefined;
  const getsCertificate = pair !== null || needsClusterCertificate;
  // MicroCeph ignores the HTTPS port without a certificate. That is safe only if the request also asks for HTTP.
  const asksOnlyForHttps = request.ssl_port !== undefined && request.port === undefined;
  if (!getsCertificate && before.tls === undefined && asksOnlyForHttps) {
    throw new MicrocephError("USAGE", "--ssl-port requires a certificate, or --https");
  }
  const port = request.port ?? (pair === null ? before.port : null);
  refuseOwnPorts(daemon, port, getsCertificate ? tlsPort : undefined);
  if (port === tlsPort && (getsCertificate || before.tls !== undefined)) {
    throw new MicrocephError("USAGE", `port ${port} cannot be used for both HTTP and HTTPS`);
  }
  return { port, tlsPort, pair, needsClusterCertificate };
}

async function gatewaysOn(
  daemon: NodeContext,
  targets: readonly PeerId[],
  request: Shape<typeof enableGatewayRequest>,
  signal: AbortSignal,
): Promise<ServiceWait> {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, s3Kind) ?? { port: defaultPort, targets: [], count: 0 };
  const { port, tlsPort, pair: supplied, needsClusterCertificate } = listenersOf(daemon, request);
  if (hostsOf(cluster, s3Kind).includes(cluster.self)) {
    await refuseForbiddenPort("--port", request.port);
    await refuseForbiddenPort(
      "--ssl-port",
      supplied || needsClusterCertificate || "tls" in before ? tlsPort : undefined,
    );
  }
  const digest = request.https && supplied === null ? before.tls?.certificate : undefined;
  const call = { deadlineMs: callTimeoutMs, signal };
  const isLost = digest !== undefined && !(await readCertificate(commandsOf(cluster), digest, call));
  const pair =
    needsClusterCertificate || isLost ? await newClusterCertificate({ cluster, daemon }) : supplied;
  const given = pair === null ? undefined : await storeCertificate(daemon, pair, signal);
  const running = hostsOf(cluster, s3Kind);
  const added = targets.filter((peer) => !running.includes(peer));
  const hosts = [...running, ...added];
  const certificate = given ?? (before.tls && { digest: before.tls.certificate, renewed: [] });
  const named = request.targets.map((node) => resolveNode(node, namedMembers(cluster)).id);
  const to = given ? recipients(before, running, [...named, ...added], given.renewed) : added;
  return putSpec(cluster, s3Kind, {
    port,
    targets: [...targets],
    count: request.count ?? before.count,
    ...zoneOf(request.zone, before.zone),
    ...(certificate && withCertificate(before, hosts, { ...certificate, to, port: tlsPort })),
  });
}

/** Throws USAGE. A gateway that cannot open one of its ports does not start, so its other port would close too. */
async function refuseForbiddenPort(option: string, port: number | undefined): Promise<void> {
  if (port === undefined || !(await isPortForbidden(port))) return;
  throw new MicrocephError(
    "USAGE",
    `the S3 gateway cannot listen on port ${port}, because it runs without root's privileges`,
    {
      hint: `Run \`microceph enable rgw\` with ${option} ${8000 + port}. Nothing was changed.`,
    },
  );
}

/** Stores a certificate in the monitors. This precedes the change of the desired state, because the leader reads it there. */
async function storeCertificate(
  daemon: NodeContext,
  given: CertificatePair,
  signal: AbortSignal,
): Promise<Pick<GivenCertificate, "digest" | "renewed">> {
  const cluster = runtimeOf(daemon);
  const [ceph, call] = [commandsOf(cluster), { deadlineMs: callTimeoutMs, signal }];
  const pair = parseCertificate(given, daemon.now());
  const { tls, certificates = {} } = specOf(cluster, s3Kind) ?? {};
  const renewed: string[] = [];
  for (const digest of new Set(tls && [tls.certificate, ...Object.values(certificates)])) {
    const earlier = await readCertificate(ceph, digest, call);
    if (!earlier || renews(pair.certificate, earlier.certificate)) renewed.push(digest);
  }
  return { digest: await storeCertificatePair(ceph, pair, call), renewed };
}

/** Replaces the certificate of one gateway or of all. Throws NOT_FOUND if the service is not enabled, USAGE. */
export async function setCertificate(
  daemon: NodeContext,
  { node, ...pair }: Shape<typeof certificateRequest>,
  signal: AbortSignal,
): Promise<ServiceWait> {
  const cluster = runtimeOf(daemon);
  const current = (): GatewaySpec => {
    const spec = specOf(cluster, s3Kind);
    if (spec === null)
      throw new MicrocephError("NOT_FOUND", "the rgw service is not enabled", {
        hint: "Enable it first with `microceph enable rgw`, which also accepts a certificate.",
      });
    return spec;
  };
  const { port, targets, tls } = current();
  const hosts = hostsOf(cluster, s3Kind);
  const host = node === undefined ? undefined : resolveNode(node, namedMembers(cluster));
  if (host !== undefined && !hosts.includes(host.id)) {
    throw new MicrocephError("NOT_FOUND", `${host.name} has no S3 gateway`, {
      hint: "Run `microceph status` to see the services of each member.",
    });
  }
  // Either all gateways serve HTTPS or none does, so the first certificate goes to all of them.
  if (host === undefined || tls === undefined) {
    return gatewaysOn(daemon, targets, { targets: [], ...(port === null ? {} : { port }), ...pair }, signal);
  }
  const given = { certificate: pair.ssl_certificate, key: pair.ssl_private_key };
  const stored = await storeCertificate(daemon, given, signal);
  const before = current();
  const { certificates: _, ...spec } = before;
  // The other gateways keep their certificates, even one that the new certificate renews.
  const others = hosts.filter((peer) => peer !== host.id);
  const renewed = unusedDigests(before, others, stored.renewed);
  return putSpec(cluster, s3Kind, {
    ...spec,
    ...withCertificate(before, hosts, { ...stored, renewed, to: [host.id], port: tls.port }),
  });
}
