import { placedDaemons } from "#control/services/placed-daemons.ts";
import { lanHostName } from "#features/cluster/host-names/spec.ts";
import { canonicalAddress } from "#ids/address.ts";
import { hostLocalAddress } from "#mesh/membership/cidr.ts";
import { type NamedMember, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import { isMaintained } from "#node/member/maintained.ts";
import { type KnowsGateways, virtualIpState } from "#node/services/reach.ts";
import { type Host, type NamePlan, planName } from "./plan.ts";

export type MemberPlan = NamePlan<Host & NamedMember>;

/** The plan according to this member's knowledge. A suspected member still counts, so that one late packet moves nothing. */
export function memberPlan(member: KnowsGateways, pagePort: number | null): MemberPlan | null {
  const { services, nodes } = member.document.view();
  const hosts = namedMembers(member).flatMap((one) => {
    const address = member.publicAddress(one.id);
    if (
      address === null ||
      address === hostLocalAddress ||
      ["failed", "left"].includes(presenceOf(member, one.id))
    )
      return [];
    return { ...one, address, inMaintenance: isMaintained(member, one.handle), facts: nodes[one.id] ?? {} };
  });
  const daemons = placedDaemons(member.journal.entries());
  const virtualIp = virtualIpState(member);
  const bypass = virtualIp?.fault ? { standIn: virtualIp.standIn?.address } : undefined;
  return planName({ hosts, kinds: member.deps.cephNode.kinds, services, daemons, pagePort, bypass });
}

/** Returns a function that gives the cluster's name, such as `microceph.local`, for the address to which it resolves. */
export function hostNames(
  member: Parameters<typeof memberPlan>[0],
): (address: string | null) => string | null {
  const name = lanHostName(member);
  const announced = name === null ? undefined : memberPlan(member, null)?.address;
  return (address) => (address !== null && announced === canonicalAddress(address) ? name : null);
}
