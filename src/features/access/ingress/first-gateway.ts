// The virtual IP that comes with a cluster's first share or bucket.

import { z } from "zod";
import { listens } from "#ceph/daemons/listens.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { defaultPort } from "#features/access/s3/spec.ts";
import { canonicalAddress } from "#ids/address.ts";
import type { Call } from "#node/call.ts";
import type { MemberWork } from "#node/define-job.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { specOf, virtualIpHolders } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { assertInstalled, assertPackages, missingOn } from "#node/services/service-packages.ts";
import { waitForService } from "#node/services/service-wait.ts";
import { waitUntil } from "#process/wait-until.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { wholeValue } from "#state/document/merge-rule.ts";
import { formatFor } from "#version/formats.ts";
import { checkIngress, type IngressRequest } from "./configure-ingress.ts";
import { ingressKind } from "./kind.ts";
import { checkLeaseRequest, isLeaseRequest, resolveIngress } from "./lease-request.ts";
import { isLeaseOffered } from "./member-lease.ts";

const virtualIpTimeoutMs = 60_000;

export const declinedEntry = new EntryKind<true>({
  key: "no-virtual-ip",
  schema: z.literal(true),
  merge: wholeValue(),
  title: () => "the choice to have no virtual IP",
});

/** Records that the owner wants no virtual IP, unless the cluster has one. */
export function declineVirtualIp(cluster: MemberContext): void {
  if (specOf(cluster, ingressKind) === null && formatOf(cluster) >= formatFor.leasedVirtualIp)
    declinedEntry.put(cluster.document, true);
}

/**
 * Refuses a choice of virtual IP that cannot be honoured. Without a choice, it starts to look for a DHCP server, so that
 * the job need not wait for that. Throws USAGE, ADDRESS_IN_USE, MISSING_PROGRAM, MEMBERS_NOT_UPGRADED.
 */
export async function checkVirtualIp(
  vip: string | undefined,
  { cluster, daemon, signal }: Pick<Call, "cluster" | "daemon" | "signal">,
): Promise<void> {
  if (vip === undefined && mayLease(cluster)) void isLeaseOffered(cluster);
  if (vip === undefined || vip === "none" || hasVirtualIp(cluster, vip)) return;
  await assertPackages(cluster, ingressKind, { targets: [] }, signal);
  if (isLeaseRequest(vip)) checkLeaseRequest(cluster, vip);
  else await checkIngress(daemon, await requestFor(cluster, vip), signal);
}

/**
 * Gives the cluster the chosen virtual IP, and waits until a member holds it, so that the gateways start there. Without
 * a choice, a cluster that has no gateway leases an address if it can. Idempotent.
 * @param followers the gateways that will run wherever the address is
 */
export async function provideVirtualIp(
  vip: string | undefined,
  followers: readonly ServiceKind[],
  work: MemberWork,
): Promise<void> {
  const { cluster, signal } = work;
  if (vip === "none") return declineVirtualIp(cluster);
  if (vip !== undefined) return enableVirtualIp(vip, work);
  if (!mayLease(cluster) || !(await isLeaseOffered(cluster)) || !mayLease(cluster)) return;
  try {
    const members = namedMembers(cluster).filter(({ alive }) => alive);
    for (const kind of [ingressKind, ...followers])
      await assertInstalled(kind, { members, ask: ({ id }) => missingOn(cluster, id, signal) });
    await enableVirtualIp("dhcp", work);
  } catch (error) {
    if (signal.aborted || !isMicrocephError(error)) throw error;
    // The owner asked for a share or a bucket, which also works at its gateway's own address.
    cluster.deps.log.warn({ error: error.message }, "could not give the cluster a virtual IP");
    if (error.code === "SERVICE_REFUSED" && virtualIpHolders(cluster).length === 0)
      putSpec(cluster, ingressKind, null);
  }
}

/** A virtual IP would change the address of a gateway that exists already. */
function mayLease(cluster: MemberContext): boolean {
  const { services } = cluster.document.view();
  const gateways = cluster.deps.cephNode.kinds.services.filter(({ listensAt }) => listensAt !== undefined);
  return declinedEntry.get(services) === undefined && gateways.every(({ type }) => services[type] == null);
}

async function enableVirtualIp(vip: string, work: MemberWork): Promise<void> {
  const { cluster, signal } = work;
  const after = cluster.journal.head()?.revision ?? 0;
  const spec = hasVirtualIp(cluster, vip) ? null : await resolveIngress(await requestFor(cluster, vip), work);
  // Another request may have enabled the ingress while the router was asked.
  if (spec !== null && !hasVirtualIp(cluster, vip)) putSpec(cluster, ingressKind, spec);
  await waitForService({ service: ingressKind.type, after }, work);
  await waitUntil("a member to hold the virtual IP", async () => virtualIpHolders(cluster)[0], {
    deadlineMs: virtualIpTimeoutMs,
    intervalMs: 200,
    signal,
  });
}

/** Throws USAGE if the cluster has a different virtual IP. */
function hasVirtualIp(cluster: MemberContext, vip: string): boolean {
  const spec = specOf(cluster, ingressKind);
  if (spec === null) return false;
  const isSame = isLeaseRequest(vip)
    ? vip === "auto" || spec.lease !== undefined
    : canonicalAddress(spec.vip) === canonicalAddress(vip.split("/")[0] ?? "");
  if (isSame) return true;
  throw new MicrocephError("USAGE", `the cluster already has the virtual IP ${spec.vip}`, {
    // No button: the page offers an address only while the cluster has none.
    hint: `Omit --vip. To change the address for all services, run \`microceph enable ingress --vip ${vip}\`.`,
  });
}

/** If a web server uses the S3 port, haproxy could not start. Shares do not need S3, so the ingress then omits it. */
async function requestFor(cluster: MemberContext, vip: string): Promise<IngressRequest> {
  const members = specOf(cluster, s3Kind) === null ? namedMembers(cluster) : [];
  const hosts = members.flatMap(({ id }) => cluster.publicAddress(id) ?? []);
  const listening = await Promise.all(hosts.map((host) => listens({ host, port: defaultPort })));
  return { vip, targets: [], services: listening.includes(true) ? ["dashboard"] : undefined };
}
