import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import type { CephLink } from "#state/document/cluster-document.ts";
import { factLimits } from "#state/document/node-facts.ts";
import { addressIn } from "../../network/interface-facts.ts";

/**
 * The network connections of this host to Ceph's networks that an operator should be warned about. These are the
 * addresses that are currently interrupted, for example by an unplugged cable, and the addresses on Wi-Fi.
 */
export function cephLinks(interfaces: readonly InterfaceFact[], publicNetwork: string | null): CephLink[] {
  const isPublic = (address: string): boolean =>
    publicNetwork !== null && addressIn([address], publicNetwork) !== null;
  return interfaces
    .filter(({ address, outage, wireless, standby }) =>
      outage === undefined ? wireless && isPublic(address) : !standby,
    )
    .slice(0, factLimits.cephLinks)
    .map(({ name, address, outage, wireless }) => ({
      interface: name,
      address,
      ...(outage !== undefined && { outage }),
      ...(wireless && { wireless }),
    }));
}
