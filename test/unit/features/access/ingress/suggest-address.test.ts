import { expect, it } from "vitest";
import { suggestAddress } from "#features/access/ingress/suggest-address.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";

function link(cidr: string, more: Partial<InterfaceFact> = {}): InterfaceFact {
  return { name: "eth0", address: cidr.split("/")[0] ?? "", cidr, defaultRoute: false, ...more };
}

function suggest(interfaces: InterfaceFact[], others: string[], used: RegExp = /^$/): Promise<string | null> {
  return suggestAddress({
    interfaces,
    members: [interfaces.map(({ address }) => address), others],
    isInUse: async (address) => used.test(address),
  });
}

const storage = link("198.51.100.1/24");
const lan = link("192.0.2.1/24", { defaultRoute: true });

it("prefers the network with the default route, if another member is in it too", async () => {
  expect(await suggest([storage, lan], ["198.51.100.2", "192.0.2.2"])).toBe("192.0.2.250/24");
  expect(await suggest([storage, lan], ["198.51.100.2"])).toBe("198.51.100.250/24");
});

it("skips addresses that answer, and that of a member that is switched off", async () => {
  expect(await suggest([lan], ["192.0.2.250"], /\.24[2-9]$/)).toBe("192.0.2.241/24");
});

it.each([
  ["all candidates are in use", lan, "192.0.2.2", /./],
  ["the network is too small", link("192.0.2.1/30"), "192.0.2.2", /^$/],
  ["the network is a VPN", link("192.0.2.1/24", { tunnel: true }), "192.0.2.2", /^$/],
  ["the network has only IPv6", link("2001:db8::1/64"), "2001:db8::2", /^$/],
])("suggests nothing if %s", async (_, own, other, used) => {
  expect(await suggest([own], [other], used)).toBeNull();
});
