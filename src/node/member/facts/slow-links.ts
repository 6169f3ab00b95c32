import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import type { SlowLink } from "#state/document/cluster-document.ts";
import { factLimits } from "#state/document/node-facts.ts";
import { addressIn } from "../../network/interface-facts.ts";
import { negotiatedLink } from "../../network/link-state.ts";

const slowMegabits = 100;

/** The network cards that carry Ceph's networks (comma-separated CIDRs) and have negotiated 100 Mbit/s or less. */
export function slowLinks(
  interfaces: readonly InterfaceFact[],
  networks: string,
  directory?: string,
): SlowLink[] {
  const links = interfaces
    .filter(({ address, standby }) => !standby && addressIn([address], networks) !== null)
    .flatMap(({ name }) => negotiatedLink(name, directory) ?? [])
    .filter(({ megabits }) => megabits <= slowMegabits);
  return [...new Map(links.map((link) => [link.interface, link])).values()].slice(0, factLimits.cephLinks);
}
