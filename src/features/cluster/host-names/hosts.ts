import { canonicalAddress } from "#ids/address.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsAddresses, KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { virtualIpOf } from "#node/services/placed-report.ts";
import { lanHostName, lanNameOf } from "./spec.ts";

/** The names and the virtual IP of the cluster. Any member may answer at them. */
export function sharedHostsOf(member: KnowsMembers & KnowsServices): string[] {
  const virtualIp = virtualIpOf(member)?.address;
  const hosts = [lanHostName(member), lanNameOf(member).domain, virtualIp && canonicalAddress(virtualIp)];
  return hosts.flatMap((host) => (host ? [host.toLowerCase()] : []));
}

export type AddressedMember = KnowsMembers & Pick<KnowsAddresses, "publicAddress">;

/** The members that have an address in the public network. */
export function memberAddresses(member: AddressedMember): (NamedMember & { readonly address: string })[] {
  return namedMembers(member).flatMap((one) => {
    const address = member.publicAddress(one.id);
    return address === null ? [] : [{ ...one, address }];
  });
}

/** Every name and address at which a client can reach the cluster. */
export function allHostsOf(member: AddressedMember & KnowsServices): string[] {
  return [...sharedHostsOf(member), ...memberAddresses(member).map(({ address }) => address)];
}

/** The DNS names at which clients may reach the members. */
export function memberHostNames(member: KnowsMembers): string[] {
  const { nodes } = member.document.view();
  return hostNamesOf(namedMembers(member).flatMap(({ id, name }) => [name, nodes[id]?.name ?? name]));
}

/** Each host's name in full, without its domain, and in `.local`. */
export function hostNamesOf(hosts: readonly string[]): string[] {
  const names = hosts.flatMap((name) => {
    const short = name.toLowerCase().replace(/\..*/, "");
    return [name.toLowerCase(), short, `${short}.local`];
  });
  return [...new Set(names)].sort();
}
