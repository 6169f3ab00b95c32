import { canCarryCluster, type InterfaceFact, type Subnet, subnetOf } from "#mesh/membership/cidr.ts";
import { addressIn } from "#node/network/interface-facts.ts";

/** Routers and switches often have the last addresses of a network, and DHCP ranges often end below these. */
const skippedAtEnd = 4;
const mostCandidates = 24;
/** The number of addresses that are probed at the same time. A probe of a free address takes a second. */
const batchSize = 6;

export interface SuggestionFacts {
  readonly interfaces: readonly InterfaceFact[];
  /** The addresses of each member, online or not. */
  readonly members: readonly (readonly string[])[];
  readonly isInUse: (address: string) => Promise<boolean>;
}

/** An IPv4 address with its prefix length at which no host answers; null if none was found. */
export async function suggestAddress(facts: SuggestionFacts): Promise<string | null> {
  const subnet = clientNetwork(facts);
  if (subnet === undefined) return null;
  const candidates = lastAddresses(subnet).filter((address) => !facts.members.flat().includes(address));
  for (let first = 0; first < candidates.length; first += batchSize) {
    const batch = candidates.slice(first, first + batchSize);
    const free = batch[(await Promise.all(batch.map(facts.isInUse))).indexOf(false)];
    if (free !== undefined) return `${free}/${subnet.prefix}`;
  }
  return null;
}

/** The network in which clients probably are: one that two members share, preferably with the default route. */
function clientNetwork({ interfaces, members }: SuggestionFacts): Subnet | undefined {
  const isShared = ({ text }: Subnet): boolean =>
    members.filter((addresses) => addressIn(addresses, text) !== null).length >= Math.min(2, members.length);
  return interfaces
    .filter(({ hostOnly, tunnel, loopback }) => !hostOnly && !tunnel && !loopback)
    .toSorted((a, b) => Number(b.defaultRoute) - Number(a.defaultRoute))
    .flatMap(({ cidr }) => subnetOf(cidr) ?? [])
    .find((subnet) => subnet.family === 4 && canCarryCluster(subnet) && isShared(subnet));
}

/** Host addresses near the end of a network, in descending order. */
function lastAddresses({ bytes, prefix }: Subnet): string[] {
  const network = Buffer.from(bytes).readUInt32BE();
  const last = 2 ** (32 - prefix) - 2 - skippedAtEnd;
  return Array.from({ length: Math.max(0, Math.min(mostCandidates, last)) }, (_, index) => {
    const address = Buffer.alloc(4);
    address.writeUInt32BE(network + last - index);
    return address.join(".");
  });
}
