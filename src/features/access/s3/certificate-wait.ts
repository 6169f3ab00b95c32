import { settingsOwner } from "#control/services/own-settings.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { awaitedHosts, type IsAwaited } from "#node/services/awaited-hosts.ts";
import { placedOn, specOf, waitsForStorage } from "#node/services/placed-report.ts";
import { type RestartCause, untilRestarted, type WaitTools } from "#node/services/restart-wait.ts";
import { CertificateRenewal } from "./certificate-renewal.ts";
import { s3Kind } from "./kind.ts";

/**
 * Waits until the online gateways serve a certificate that fits the cluster's authority, names and addresses. Throws
 * DEADLINE_EXCEEDED.
 */
export async function awaitCertificate(
  cause: RestartCause,
  node: NodeContext,
  tools: WaitTools,
): Promise<void> {
  const cluster = runtimeOf(node);
  if (!affectsCertificate(cause, cluster)) return;
  const renewal = node.resident(CertificateRenewal);
  const isAwaited = awaitedHosts(cluster);
  await untilRestarted(s3Kind.type, tools, async () => {
    await renewal.follow();
    const state = renewal.stateOf(cluster);
    if (state === "unmanaged" || waitsForStorage(cluster, s3Kind)) return null;
    if (state === "unknown") return "the monitors to return the certificate of the S3 gateways";
    if (state === "outdated") return "the leader to renew the certificate of the S3 gateways";
    const hosts = restartingHosts(cluster, isAwaited);
    if (hosts.length > 0) return `the S3 gateway on ${hosts.join(", ")} to start with the new certificate`;
    // A released leader omits names when it renews the certificate, and clients may already use those names.
    const wasRestarted = placedOn(cluster, s3Kind).some(
      ([, one]) => one && one.number.revision > cause.after,
    );
    if (state === "current" || !(cause.service === s3Kind.type || wasRestarted)) return null;
    await renewal.complete(cluster);
    return "a certificate with all names of the S3 gateways";
  });
}

function affectsCertificate({ service, off }: RestartCause, cluster: MemberContext): boolean {
  if (off !== undefined) return false;
  if (service === null || service === s3Kind.type) return true;
  const kind = cluster.deps.cephNode.kinds.service(service);
  return kind.virtualIp !== undefined && specOf(cluster, kind) !== null;
}

function restartingHosts(cluster: MemberContext, isAwaited: IsAwaited): string[] {
  const spec = specOf(cluster, s3Kind);
  return placedOn(cluster, s3Kind).flatMap(([{ id, name }, gateway]) => {
    if (spec === null || !isAwaited(id) || gateway === undefined) return [];
    const desired = s3Kind.configFor(spec, id, settingsOwner(s3Kind, spec, id, gateway.body)).tls
      ?.certificate;
    return gateway.open || gateway.config.tls?.certificate !== desired ? name : [];
  });
}
