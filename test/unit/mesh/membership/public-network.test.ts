import { describe, expect, it } from "vitest";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import {
  checkNetworks,
  choosePublicNetwork,
  networkAlone,
  ownNetworks,
} from "#mesh/membership/public-network.ts";
import { peer } from "./fixtures.ts";

function face(name: string, cidr: string, defaultRoute = false): InterfaceFact {
  return { name, cidr, address: cidr.split("/")[0] ?? "", defaultRoute };
}

/** Bridges of Docker, as every host has them: 172.17.0.1/16 and on. */
function bridges(count: number, hostOnly = true): InterfaceFact[] {
  return Array.from({ length: count }, (_, i) => ({ ...face(`br-${i}`, `172.${17 + i}.0.1/16`), hostOnly }));
}

const [a, b, c] = [peer("a"), peer("b"), peer("c")];

describe("networks that are asked for", () => {
  const own = ["10.0.0.0/24", "fd10::/64"];

  it.each([
    "10.0.0.0/24",
    "10.9.0.0/16,10.0.0.0/24",
    "fd10::/64, fd20::/64",
    "10.0.0.0/16",
    "10.0.0.1/24",
    "FD10::11/64",
  ])("may be %s", (list) => {
    expect(() => checkNetworks(list, own)).not.toThrow();
  });

  it("may be around an address that has no neighbours in its own subnet", () => {
    expect(() => checkNetworks("10.0.0.0/24", ["10.0.0.5/32"])).not.toThrow();
  });

  it.each([
    ["10.9.0.0/24", "this node has no address in 10.9.0.0/24"],
    ["10.0.0.1", "is not a subnet"],
    ["fd10::1%eth0/64", "is not a subnet"],
    ["10.0.0.0/24,nonsense", "is not a subnet"],
    ["10.0.0.0/24,", "is not a subnet"],
    ["10.0.0.0/24,fd10::/64", "all IPv4 or all IPv6"],
  ])("may not be %s", (list, why) => {
    expect(() => checkNetworks(list, own)).toThrow(why);
  });
});

describe("choosePublicNetwork", () => {
  it("takes the subnet that contains the addresses of the others", () => {
    const own = [face("eth0", "192.168.1.5/24", true), face("eth1", "10.0.0.5/24")];
    const nodes = [a, b].map((one, i) => ({ peer: one, address: `10.0.0.${i + 6}`, networks: [] }));
    expect(choosePublicNetwork(own, nodes)).toEqual({ network: "10.0.0.0/24", nodes: [a, b] });
  });

  it("prefers the default route's where several are common", () => {
    const own = [face("eth0", "10.0.0.5/24"), face("eth0", "172.16.0.5/24", true)];
    const networks = ["10.0.0.0/24", "172.16.0.0/24"];
    const nodes = [{ peer: a, address: "10.0.0.6", networks }];
    expect(choosePublicNetwork(own, nodes)?.network).toBe("172.16.0.0/24");
  });

  it("takes the lowest without a default route, IPv4 before IPv6", () => {
    const own = [face("eth0", "fd00::5/64"), face("eth0", "10.0.9.5/24"), face("eth0", "10.0.10.5/24")];
    const networks = ["fd00::/64", "10.0.10.0/24", "10.0.9.0/24"];
    expect(choosePublicNetwork(own, [{ peer: a, address: "fd00::6", networks }])?.network).toBe(
      "10.0.9.0/24",
    );
  });

  it("counts nodes that were reached by a link-local address by their interface", () => {
    const own = [face("eth0", "10.0.0.5/24"), face("eth1", "10.1.0.5/24", true)];
    const nodes = [{ peer: a, address: "fe80::1%eth0", networks: ["10.0.0.0/24"] }];
    expect(choosePublicNetwork(own, nodes)).toEqual({ network: "10.0.0.0/24", nodes: [a] });
  });

  it("takes the subnet of most, and names only those on it", () => {
    const own = [face("eth0", "10.0.0.5/24", true), face("eth1", "10.1.0.5/24")];
    const nodes = [
      { peer: a, address: "10.0.0.6", networks: ["10.0.0.0/24"] },
      { peer: b, address: "10.1.0.7", networks: ["10.1.0.0/24"] },
      { peer: c, address: "10.1.0.8", networks: ["10.1.0.0/24"] },
    ];
    expect(choosePublicNetwork(own, nodes)).toEqual({ network: "10.1.0.0/24", nodes: [b, c] });
  });

  it("finds none where addresses are foreign or only link-local", () => {
    const own = [face("eth0", "10.0.0.5/24"), face("eth0", "fe80::5/64"), face("lo", "127.0.0.1/8")];
    expect(choosePublicNetwork(own, [{ peer: a, address: "10.9.0.1", networks: [] }])).toBeUndefined();
    expect(choosePublicNetwork([face("lo", "127.0.0.1/8")], [])).toBeUndefined();
  });

  it("alone takes the default route's, else the lowest", () => {
    const own = [face("eth0", "10.0.0.5/24"), face("eth1", "192.168.1.5/24", true)];
    expect(choosePublicNetwork(own, [])?.network).toBe("192.168.1.0/24");
    expect(ownNetworks(own)).toEqual(["10.0.0.0/24", "192.168.1.0/24"]);
  });

  it("takes nodes that list as many networks as they can by where they were reached", () => {
    const own = [...bridges(10, false), face("eth0", "192.168.1.5/24")];
    const networks = ownNetworks(own).slice(0, 8);
    expect(networks).not.toContain("192.168.1.0/24");
    const nodes = [a, b].map((one, i) => ({ peer: one, address: `192.168.1.${i + 6}`, networks }));
    expect(choosePublicNetwork(own, nodes)).toEqual({ network: "192.168.1.0/24", nodes: [a, b] });
  });

  it("takes the narrowest of several prefixes on one wire, on whichever host", () => {
    const wide = { peer: a, address: "10.1.2.5", networks: ["10.1.0.0/16"] };
    const narrow = { peer: b, address: "10.1.2.6", networks: ["10.1.2.0/24"] };
    const other = { peer: c, address: "10.1.2.7", networks: ["10.1.2.0/24"] };
    const found = (cidr: string, nodes: Parameters<typeof choosePublicNetwork>[1]) =>
      choosePublicNetwork([face("eth0", cidr)], nodes);
    expect(found("10.1.2.6/24", [wide, other])).toEqual({ network: "10.1.2.0/24", nodes: [a, c] });
    expect(found("10.1.2.5/16", [narrow, other])).toEqual({ network: "10.1.2.0/24", nodes: [b, c] });
    const singles = Array.from({ length: 70 }, (_, n) => `10.9.0.${n}/32`);
    const crowded = { ...narrow, networks: [...narrow.networks, ...singles] };
    expect(found("10.1.2.5/16", [crowded])).toEqual({ network: "10.1.2.0/24", nodes: [b] });
  });

  it("finds no common subnet where one host's prefix does not reach the other", () => {
    const far = { peer: a, address: "10.1.3.5", networks: ["10.1.3.0/24"] };
    expect(choosePublicNetwork([face("eth0", "10.1.2.5/16")], [far])).toBeUndefined();
  });

  it("goes by the narrowest subnet that has an address, as the routes do", () => {
    const own = [...bridges(1), face("eth0", "172.17.5.5/24")];
    const node = { peer: a, address: "172.17.5.6", networks: ["172.17.0.0/16", "172.17.5.0/24"] };
    expect(choosePublicNetwork(own, [node])?.network).toBe("172.17.5.0/24");
  });
});

describe("the network of a node alone", () => {
  const lan = face("eth0", "192.168.1.5/24");

  it("is the one that leads out of it, also without a default route", () => {
    expect(networkAlone([...bridges(4), lan, face("eth0", "fd00::5/64")])).toBe("192.168.1.0/24");
    expect(ownNetworks([...bridges(1), lan])).toEqual(["192.168.1.0/24", "172.17.0.0/16"]);
  });

  it("is the default route's of several", () => {
    expect(networkAlone([face("eth1", "10.0.0.5/24"), { ...lan, defaultRoute: true }])).toBe(
      "192.168.1.0/24",
    );
  });

  it("is neither a service's single address nor a prefix that expires", () => {
    const four = [face("eth0", "192.168.1.5/24", true), face("eth0", "10.1.0.1/32", true)];
    expect([networkAlone(four), ownNetworks(four)[0]]).toEqual(["192.168.1.0/24", "192.168.1.0/24"]);
    const old = { ...face("eth0", "fd00::5/64"), expiring: true };
    const privacy = { ...face("eth0", "fd01::abc/64"), expiring: true };
    expect(networkAlone([old, face("eth0", "fd01::5/64"), privacy])).toBe("fd01::/64");
  });

  it("is asked for where nothing tells which is meant", () => {
    expect(() => networkAlone([lan, face("eth1", "10.0.0.5/24")], true)).toThrow(/with --microceph-ip$/);
    expect(() => networkAlone([lan, face("eth1", "10.0.0.5/24"), ...bridges(1)])).toThrow(
      "in several networks: 10.0.0.0/24 (eth1), 192.168.1.0/24 (eth0); choose the network for Ceph, for example: --public-network 10.0.0.0/24",
    );
  });
});
