import { describe, expect, it } from "vitest";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import { type AddressHistory, newSubnets, reviseAddresses } from "#node/network/address-history.ts";
import { addressIn, reachableAddresses } from "#node/network/interface-facts.ts";
import type { LinkState } from "#node/network/link-state.ts";

const card = (name: string, cidr: string, more: Partial<InterfaceFact> = {}): InterfaceFact => ({
  name,
  cidr,
  address: cidr.split("/")[0] ?? "",
  defaultRoute: false,
  ...more,
});
const storage = card("eth0", "10.0.0.1/24");
const management = card("eth1", "192.168.1.5/24", { defaultRoute: true });
const wifi = card("wlan0", "10.0.0.50/24", { wireless: true });

type Moment = [live: InterfaceFact[], states?: Record<string, LinkState>];

/** The host's addresses after these moments. */
function addressesAfter(
  moments: Moment[],
  publicNetwork = "10.0.0.0/24",
  clusterNetwork: string | null = null,
) {
  let history: AddressHistory | null = null;
  let interfaces: InterfaceFact[] = [];
  for (const [live, states = {}] of moments) {
    const linkState = (name: string): LinkState => states[name] ?? "up";
    ({ history, interfaces } = reviseAddresses(history, { live, publicNetwork, clusterNetwork, linkState }));
  }
  return interfaces;
}

describe("the address that Ceph uses", () => {
  const dark = { eth0: "no-carrier" } as const;
  const off = { eth0: "off" } as const;

  it.each<[string, Moment[], string | null]>([
    ["is kept without carrier", [[[storage, management]], [[management], dark]], "10.0.0.1"],
    [
      "is kept until DHCP answers again",
      [[[storage]], [[], dark], [[card("eth0", "fe80::1/64")]]],
      "10.0.0.1",
    ],
    ["is kept through a boot without carrier", [[[storage]], [[], off], [[management], dark]], "10.0.0.1"],
    ["is not given up for Wi-Fi", [[[wifi, storage]], [[wifi], dark]], "10.0.0.1"],
    ["is not given up for Wi-Fi that is switched on later", [[[storage]], [[wifi], dark]], "10.0.0.1"],
    ["changes with the interface's address", [[[storage]], [[card("eth0", "10.0.0.9/24")]]], "10.0.0.9"],
    ["follows a cable to another card", [[[storage]], [[card("eth2", "10.0.0.9/24")], dark]], "10.0.0.9"],
    ["is given up when its interface is switched off", [[[storage, management]], [[management], off]], null],
    ["does not return once it is replaced", [[[storage, wifi]], [[wifi], off], [[wifi], dark]], "10.0.0.50"],
    ["leaves Wi-Fi for a cable", [[[wifi, storage]], [[storage], { wlan0: "no-carrier" }]], "10.0.0.1"],
  ])("%s", (_name, moments, address) => {
    expect(addressIn(reachableAddresses(addressesAfter(moments)), "10.0.0.0/24")).toBe(address);
  });

  it("is also kept in the cluster network, but in no other network", () => {
    const back = card("eth2", "10.9.0.1/24");
    const moments: Moment[] = [
      [[storage, management, back]],
      [[storage], { eth1: "no-carrier", eth2: "no-carrier" }],
    ];
    expect(
      addressesAfter(moments, "10.0.0.0/24", "10.9.0.0/24").map(({ name, outage }) => [name, outage]),
    ).toEqual([
      ["eth2", "no-carrier"],
      ["eth0", undefined],
    ]);
  });
});

describe("the subnets to which Ceph may move without a request", () => {
  const afterLoss = (...live: InterfaceFact[]): string[] =>
    newSubnets(addressesAfter([[[storage, management]], [[storage]], [live, { eth0: "off" }]]));

  it("include a renumbered LAN", () => {
    expect(afterLoss(management, card("eth0", "10.5.0.1/24"))).toEqual(["10.5.0.0/24"]);
    expect(afterLoss(card("eth0", "203.0.113.7/32", { defaultRoute: true }))).toEqual(["203.0.113.7/32"]);
  });

  it.each([
    ["a subnet that the host had before", management],
    ["a bridge for containers", card("docker0", "172.17.0.1/16", { hostOnly: true })],
    ["a single address", card("vpn0", "100.64.0.1/32")],
    ["a tunnel", card("wg0", "10.8.0.1/24", { tunnel: true })],
    ["the loopback interface", card("lo", "10.15.15.1/24", { loopback: true })],
    ["the other IP version", card("eth0", "2001:db8::1/64")],
    ["a link-local address", card("eth0", "169.254.3.4/16")],
  ])("exclude %s", (_name, fact) => {
    expect(afterLoss(fact)).toEqual([]);
  });

  it("are none on a host that was never seen in the public network", () => {
    expect(newSubnets(addressesAfter([[[management]]]))).toEqual([]);
  });

  it("include an IPv6 prefix that replaces a deprecated one", () => {
    const old = card("eth0", "fd10::1/64");
    const next = card("eth0", "fd20::1/64");
    const moments: Moment[] = [[[old]], [[{ ...old, expiring: true }, next]], [[next]]];
    expect(newSubnets(addressesAfter(moments, "fd10::/64"))).toEqual(["fd20::/64"]);
  });
});
