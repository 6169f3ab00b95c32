import type { Shape } from "#api/contract/shape.ts";
import { isUnanswered } from "#ceph/command/arguments.ts";
import { type CertificatePair, givenPair, parseCertificate } from "#control/services/given-certificate.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readCertificate, storeCertificatePair } from "#features/cluster/certificates/gateway-store.ts";
import { createStorage } from "#features/storage/pools/new-storage.ts";
import { hasStorageOptions } from "#features/storage/pools/storage-values.ts";
import { checkOverview, say } from "#health/text.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import { hostsUnder } from "#node/services/own-settings.ts";
import { hostsOf, specOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import type { ServiceWait } from "#node/services/service-wait.ts";
import { isPortForbidden } from "#process/free-port.ts";
import { newClusterCertificate } from "./certificate-renewal.ts";
import type { certificateRequest } from "./contract.ts";
import { renews } from "./gateway-certificates.ts";
import { checkGatewayCapacity } from "./gateway-pools.ts";
import {
  currentSpec,
  type EnableRequest,
  type Given,
  specAfterEnabling,
  specWithCertificate,
} from "./gateway-specs.ts";
import { planGatewayStorage } from "./gateway-storage.ts";
import { s3Kind } from "./kind.ts";
import { commonCertificate, digestsOf, type GatewaySpec, portsOn } from "./spec.ts";

const callTimeoutMs = 20_000;

/** Stands in for a certificate while a request is checked, before the certificate is stored. */
export const unstored: Given = { digest: "unstored", renewed: ["unstored"] };

/**
 * Writes the desired state of the S3 gateways. With a certificate they serve HTTPS, and as in MicroCeph they serve HTTP
 * only if the request has a port. Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE, MEMBERS_NOT_UPGRADED, OSD_NEEDED.
 */
export async function configureGateways(
  daemon: NodeContext,
  request: EnableRequest,
  signal: AbortSignal,
): Promise<ServiceWait> {
  const cluster = runtimeOf(daemon);
  const supplied = givenPair(request);
  const pair = supplied && parseCertificate(supplied, daemon.now());
  const common = commonCertificate(currentSpec(cluster));
  const usesCommon = request.https === true && pair === null;
  // The whole request is checked before a pool, an authority or a certificate is created.
  const planned = specAfterEnabling(daemon, request, {
    given: pair === null ? undefined : unstored,
    issued: usesCommon ? (common ?? unstored.digest) : undefined,
  });
  await refuseForbiddenPorts(cluster, planned);
  await prepareGatewayStorage(cluster, request, signal);

  const call = { deadlineMs: callTimeoutMs, signal };
  const needsNew =
    usesCommon &&
    commonCertificate(planned) !== undefined &&
    (common === undefined || !(await readCertificate(commandsOf(cluster), common, call)));
  const issued = needsNew
    ? await storeCertificatePair(commandsOf(cluster), await newClusterCertificate({ cluster, daemon }), call)
    : undefined;
  const given = pair === null ? undefined : await storeCertificate(cluster, pair, signal);
  return putSpec(cluster, s3Kind, specAfterEnabling(daemon, request, { given, issued }));
}

/** Creates the pools of the first gateway, or those that a request describes. Throws USAGE, OSD_NEEDED. */
export async function prepareGatewayStorage(
  cluster: MemberContext,
  request: Pick<EnableRequest, "class" | "erasure">,
  signal: AbortSignal,
): Promise<void> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const isRequested = hasStorageOptions(request);
  if (!isRequested && (specOf(cluster, s3Kind) !== null || cluster.deps.cephNode.commands === null)) return;
  try {
    const plan = await planGatewayStorage(cluster, request, call);
    if (plan === null) await checkGatewayCapacity(commandsOf(cluster), call);
    else await createStorage(commandsOf(cluster), plan, call);
  } catch (error) {
    // Without options for the pools, the service can be enabled before Ceph answers.
    if (isRequested || !isUnanswered(error)) throw error;
  }
}

/** Throws USAGE. A gateway that cannot open one of its ports does not start, so its other port would close too. */
async function refuseForbiddenPorts(cluster: MemberContext, planned: GatewaySpec): Promise<void> {
  if (!hostsUnder(cluster, s3Kind, currentSpec(cluster)).includes(cluster.self)) return;
  const { port, tlsPort } = portsOn(planned, cluster.self);
  for (const [option, one] of [
    ["--port", port],
    ["--ssl-port", tlsPort],
  ] as const) {
    if (one === null || !(await isPortForbidden(one))) continue;
    throw new MicrocephError(
      "USAGE",
      `the S3 gateway cannot listen on port ${one}, because it runs without root's privileges`,
      // No button: the page cannot choose a port.
      { hint: `Run \`microceph enable rgw\` with ${option} ${8000 + one}. Nothing was changed.` },
    );
  }
}

/**
 * Stores a parsed certificate in the monitors. This precedes the change of the desired state, because the leader reads
 * it there.
 */
export async function storeCertificate(
  cluster: MemberContext,
  pair: CertificatePair,
  signal: AbortSignal,
): Promise<Given> {
  const [ceph, call] = [commandsOf(cluster), { deadlineMs: callTimeoutMs, signal }];
  const renewed: string[] = [];
  for (const digest of digestsOf(currentSpec(cluster))) {
    const earlier = await readCertificate(ceph, digest, call);
    if (!earlier || renews(pair.certificate, earlier.certificate)) renewed.push(digest);
  }
  return { digest: await storeCertificatePair(ceph, pair, call), renewed };
}

/** Replaces a gateway's own certificate, or the common one. Throws NOT_FOUND, USAGE, MEMBERS_NOT_UPGRADED. */
export async function setCertificate(
  daemon: NodeContext,
  { node, ssl_certificate: certificate, ssl_private_key: key }: Shape<typeof certificateRequest>,
  signal: AbortSignal,
): Promise<ServiceWait> {
  const cluster = runtimeOf(daemon);
  const specWith = (given: Given): GatewaySpec => {
    if (specOf(cluster, s3Kind) === null)
      throw new MicrocephError("NOT_FOUND", "the rgw service is not enabled", {
        // No button: only a command sets a certificate.
        hint: "Enable it first with `microceph enable rgw`, which also accepts a certificate.",
      });
    const host = node === undefined ? undefined : resolveNode(node, namedMembers(cluster));
    if (host !== undefined && !hostsOf(cluster, s3Kind).includes(host.id)) {
      throw new MicrocephError("NOT_FOUND", `${host.name} has no S3 gateway`, {
        hint: say`${checkOverview} to see the services of each member`,
      });
    }
    return specWithCertificate(daemon, host?.id, given);
  };
  await refuseForbiddenPorts(cluster, specWith(unstored));
  const pair = parseCertificate({ certificate, key }, daemon.now());
  return putSpec(cluster, s3Kind, specWith(await storeCertificate(cluster, pair, signal)));
}
