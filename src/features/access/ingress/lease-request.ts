// `enable ingress --vip dhcp` and `--vip auto`. A DHCP server takes seconds to answer, so a job asks it.

import { placedReport } from "#api/contract/services.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { refuseIfHostLocal } from "#node/network/host-local.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { specOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { foreignDeviceAt } from "#node/services/reach.ts";
import { waitForService } from "#node/services/service-wait.ts";
import { formatFor } from "#version/formats.ts";
import { checkIngress, type IngressRequest, suggestFixedAddress } from "./configure-ingress.ts";
import { enableIngressRequest } from "./contract.ts";
import { ingressKind } from "./kind.ts";
import { isLeaseOffered, leaseAddress } from "./member-lease.ts";
import type { IngressSpec } from "./spec.ts";

export function isLeaseRequest(vip: string | undefined): vip is "dhcp" | "auto" {
  return vip === "dhcp" || vip === "auto";
}

/** Throws MEMBERS_NOT_UPGRADED, and if the cluster is confined to one host. */
export function checkLeaseRequest(cluster: MemberContext, vip: "dhcp" | "auto"): void {
  refuseIfHostLocal(cluster, "it cannot have a virtual IP");
  if (vip === "dhcp") requireFormat(formatOf(cluster), formatFor.leasedVirtualIp, "a leased virtual IP");
}

export const leaseJob = defineJob({
  kind: "ingress.lease",
  request: enableIngressRequest,
  result: placedReport,
  needs: "member",
  run: async (request, work) => {
    const wait = putSpec(work.cluster, ingressKind, await resolveIngress(request, work));
    return waitForService(wait, work);
  },
});

/** Like `checkIngress`, but first obtains an address for `dhcp` or `auto`. Also throws NO_DHCP_LEASE. */
export async function resolveIngress(request: IngressRequest, work: MemberWork): Promise<IngressSpec> {
  const { cluster, daemon, signal } = work;
  if (!isLeaseRequest(request.vip)) return checkIngress(daemon, request, signal);
  if (formatOf(cluster) >= formatFor.leasedVirtualIp) {
    work.report(5, "asking the router for an address");
    const leased = await leaseAddress(cluster, signal).catch((error: unknown) => {
      if (request.vip === "dhcp" || !isMicrocephError(error, "NO_DHCP_LEASE")) throw error;
    });
    if (leased !== undefined)
      return checkIngress(
        daemon,
        { ...request, vip: `${leased.vip}/${leased.prefix}` },
        signal,
        leased.lease,
      );
  }
  if (hasUsableAddress(cluster)) return checkIngress(daemon, { ...request, vip: undefined }, signal);
  const vip = await suggestFixedAddress(cluster, signal);
  if (vip !== null) return checkIngress(daemon, { ...request, vip }, signal);
  throw new MicrocephError("NO_DHCP_LEASE", "no DHCP server answers, and no unused address was found");
}

function hasUsableAddress(cluster: MemberContext): boolean {
  const spec = specOf(cluster, ingressKind);
  if (spec === null || foreignDeviceAt(cluster, spec.vip) !== undefined) return false;
  const addresses = namedMembers(cluster).flatMap(({ id, alive }) => (alive ? cluster.addressesOf(id) : []));
  return addressIn(addresses, `${spec.vip}/${spec.prefix}`) !== null;
}

/** The configured virtual IP, or else how the cluster could get one. */
export async function suggestVirtualIp(
  cluster: MemberContext,
  signal: AbortSignal,
): Promise<{ dhcp?: boolean; current: string | null; suggestion: string | null }> {
  const current = specOf(cluster, ingressKind)?.vip ?? null;
  if (current !== null) return { current, suggestion: null };
  const [dhcp, suggestion] = await Promise.all([
    isLeaseOffered(cluster),
    suggestFixedAddress(cluster, signal),
  ]);
  return { ...(dhcp && { dhcp }), current, suggestion };
}
