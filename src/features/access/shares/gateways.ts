import { listens } from "#ceph/daemons/listens.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkIngress } from "#features/access/ingress/configure-ingress.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import type { IngressSpec } from "#features/access/ingress/spec.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { configureNfsGateways } from "#features/access/nfs/nfs.ts";
import { isBehindVirtualIp } from "#features/access/nfs/spec.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { defaultPort } from "#features/access/s3/spec.ts";
import { configureSmbGateway } from "#features/access/smb/configure.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { canonicalAddress } from "#ids/address.ts";
import type { Call } from "#node/call.ts";
import type { CephWork } from "#node/define-job.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsAddresses, KnowsMembers } from "#node/member/member-roles.ts";
import { specOf, virtualIpHolders, virtualIpOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import { waitForService } from "#node/services/service-wait.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { Enabled } from "./checks.ts";

/** The name of the NFS cluster, if a share has to create one. */
const nfsClusterName = "shares";
/** The port of a gateway behind an ingress that forwards NFS. */
const proxiedNfsPort = 12_049;
const virtualIpTimeoutMs = 60_000;

/**
 * The ingress that gives the cluster this virtual IP; null if the cluster has it already. It changes nothing. Throws
 * USAGE, ADDRESS_IN_USE, MISSING_PROGRAM.
 */
export async function checkVirtualIp(
  vip: string,
  { cluster, daemon, signal }: Pick<Call, "cluster" | "daemon" | "signal">,
): Promise<IngressSpec | null> {
  const current = specOf(cluster, ingressKind)?.vip;
  if (current === undefined) {
    await assertPackages(cluster, ingressKind, { targets: [] }, signal);
    // If a web server uses the S3 port, haproxy could not start. Shares do not need S3, so the ingress then omits it.
    const services = (await hasWebServer(cluster)) ? (["dashboard"] as const) : undefined;
    return checkIngress(daemon, { vip, targets: [], services }, signal);
  }
  if (canonicalAddress(current) === canonicalAddress(vip.split("/")[0] ?? "")) return null;
  throw new MicrocephError("USAGE", `the cluster already has the virtual IP ${current}`, {
    hint: "Omit --vip. To change the address for all services, run `microceph enable ingress --vip ADDRESS`.",
  });
}

async function hasWebServer(cluster: KnowsMembers & KnowsAddresses): Promise<boolean> {
  if (specOf(cluster, s3Kind) !== null) return false;
  const hosts = namedMembers(cluster).flatMap(({ id }) => cluster.publicAddress(id) ?? []);
  return (await Promise.all(hosts.map((host) => listens({ host, port: defaultPort })))).includes(true);
}

/** Enables the ingress, and waits until a member holds the virtual IP, so that the gateways start there. Idempotent. */
export async function enableVirtualIp(vip: string, work: CephWork): Promise<void> {
  const { cluster, signal } = work;
  const after = cluster.journal.head()?.revision ?? 0;
  const spec = await checkVirtualIp(vip, work);
  if (spec !== null) putSpec(cluster, ingressKind, spec);
  await waitForService({ service: ingressKind.type, after }, atProgress(11, work));
  await waitUntil("a member to hold the virtual IP", async () => virtualIpHolders(cluster)[0], {
    deadlineMs: virtualIpTimeoutMs,
    intervalMs: 200,
    signal,
  });
}

/** Enables the gateways that are missing, and waits until they serve. Gateways that exist keep their settings. */
export async function enableGateways(enabled: Enabled, work: CephWork): Promise<void> {
  const { cluster, daemon } = work;
  const after = cluster.journal.head()?.revision ?? 0;
  if (enabled.smb && specOf(cluster, smbKind) === null) configureSmbGateway(cluster, {});
  if (enabled.nfs && specOf(cluster, nfsKind) === null) {
    const isProxied = isBehindVirtualIp(virtualIpOf(cluster));
    const placement = isProxied ? { count: 1, bind_port: proxiedNfsPort } : { follow_vip: true };
    configureNfsGateways(daemon, { cluster_id: nfsClusterName, targets: [], ...placement });
  }
  if (enabled.smb) await waitForService({ service: smbKind.type, after }, atProgress(50, work));
  if (enabled.nfs) await waitForService({ service: nfsKind.type, after }, atProgress(75, work));
}

/** Reports the steps of a part of a job at this point of the whole job. */
function atProgress(progress: number, work: CephWork): CephWork {
  return { ...work, report: (_, step) => work.report(progress, step) };
}
