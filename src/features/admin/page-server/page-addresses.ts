import { type AddressedMember, memberAddresses } from "#features/cluster/host-names/hosts.ts";
import { hostPort } from "#ids/host-port.ts";
import type { PeerId } from "#ids/ids.ts";

export interface PageAddress {
  readonly node: string;
  readonly url: string;
}

/** The pages of the members that `accepts` chooses. Members that are online come first. */
export function memberPages(
  member: AddressedMember,
  port: number,
  accepts: (peer: PeerId) => boolean,
): PageAddress[] {
  return memberAddresses(member)
    .filter(({ id }) => accepts(id))
    .sort((a, b) => Number(b.alive) - Number(a.alive))
    .map(({ name, address }) => ({ node: name, url: `https://${hostPort(address, port)}` }));
}
