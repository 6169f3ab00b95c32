import { type AddressedMember, memberAddresses } from "#features/cluster/host-names/hosts.ts";
import { hostPort } from "#ids/host-port.ts";

export interface PageAddress {
  readonly node: string;
  readonly url: string;
}

/** The pages of all members. Members that are online come first. */
export function memberPages(member: AddressedMember, port: number): PageAddress[] {
  return memberAddresses(member)
    .sort((a, b) => Number(b.alive) - Number(a.alive))
    .map(({ name, address }) => ({ node: name, url: `https://${hostPort(address, port)}` }));
}
