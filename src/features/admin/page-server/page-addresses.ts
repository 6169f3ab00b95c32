import { canonicalAddress } from "../../../ids/address.ts";
import { hostPort } from "../../../ids/host-port.ts";
import type { PeerId } from "../../../ids/ids.ts";
import { type NamedMember, namedMembers } from "../../../node/member/cluster-report.ts";
import type { KnowsAddresses, KnowsMembers, KnowsServices } from "../../../node/member/member-roles.ts";
import { virtualIpOf } from "../../../node/services/placed-report.ts";
import { lanHostName, lanNameOf } from "../../cluster/host-names/spec.ts";

export interface PageAddress {
  readonly node: string;
  readonly url: string;
}

/** The names and the virtual IP of the cluster. Any member may answer at them. */
export function sharedHostsOf(member: KnowsMembers & KnowsServices): string[] {
  const virtualIp = virtualIpOf(member)?.address;
  const hosts = [lanHostName(member), lanNameOf(member).domain, virtualIp && canonicalAddress(virtualIp)];
  return hosts.flatMap((host) => (host ? [host.toLowerCase()] : []));
}

type Member = KnowsMembers & Pick<KnowsAddresses, "publicAddress">;

/** The members that have an address in the public network. */
export function memberAddresses(member: Member): (NamedMember & { readonly address: string })[] {
  return namedMembers(member).flatMap((one) => {
    const address = member.publicAddress(one.id);
    return address === null ? [] : [{ ...one, address }];
  });
}

/** The pages of the members that `accepts` chooses. Members that are online come first. */
export function memberPages(member: Member, port: number, accepts: (peer: PeerId) => boolean): PageAddress[] {
  return memberAddresses(member)
    .filter(({ id }) => accepts(id))
    .sort((a, b) => Number(b.alive) - Number(a.alive))
    .map(({ name, address }) => ({ node: name, url: `https://${hostPort(address, port)}` }));
}
