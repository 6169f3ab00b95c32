import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  addressIn,
  assertOwnAddress,
  interfaceFacts,
  nearestFirst,
  reachableAddresses,
  recentInterfaceFacts,
} from "#node/network/interface-facts.ts";

describe("addressIn", () => {
  it.each([
    [["10.77.0.11", "192.168.5.9"], "192.168.5.0/24", "192.168.5.9"],
    [["10.77.0.11", "fd77::11"], "fd77::/64", "fd77::11"],
    [["10.77.0.11"], "10.0.0.0/24, 10.77.0.0/24", "10.77.0.11"],
    [["10.77.0.11"], "10.78.0.0/24", null],
    [["10.77.0.11"], "nonsense", null],
    [["10.77.0.11%x\n  server evil 10.6.6.6:80"], "10.77.0.0/24", null],
    [["fd77::11%x\n"], "fd77::/64", null],
    [["10.77.0.11"], "10.77.0.0%x\n/24", null],
  ])("%j in %s is %s", (addresses, networks, expected) => {
    expect(addressIn(addresses, networks)).toBe(expected);
  });
});

describe("recentInterfaceFacts", () => {
  it("are read again after a tenth of a second", () => {
    let now = 5;
    let amended = 0;
    const read = recentInterfaceFacts(
      undefined,
      () => now,
      (facts) => {
        amended += 1;
        return facts;
      },
    );
    const first = read();
    now += 99;
    expect(read()).toBe(first);
    now += 1;
    const second = read();
    expect(second).not.toBe(first);
    expect(second).toEqual(first);
    expect(amended).toBe(2);
  });

  it("are kept for five seconds while the addresses are stable, and read again when those change", () => {
    let now = 0;
    const read = recentInterfaceFacts(undefined, () => now);
    read();
    now = 60_000;
    const stable = read();
    now += 4_999;
    expect(read()).toBe(stable);
    now += 1;
    expect(read()).not.toBe(stable);
    const listing = vi.spyOn(os, "networkInterfaces").mockReturnValue({});
    syncBuiltinESMExports();
    onTestFinished(() => {
      listing.mockRestore();
      syncBuiltinESMExports();
    });
    now += 100;
    expect(read()).toEqual([]);
  });

  it("are read again as soon as another address is chosen", () => {
    let chosen: string | undefined;
    const read = recentInterfaceFacts(
      undefined,
      () => 0,
      undefined,
      () => chosen,
    );
    const first = read();
    chosen = "10.77.0.202";
    const second = read();
    expect(second).not.toBe(first);
    expect(read()).toBe(second);
  });
});

describe("reachableAddresses", () => {
  it("leaves link-local addresses out and puts IPv4 first", () => {
    const fact = (address: string) => ({ name: "eth0", address, cidr: `${address}/24`, defaultRoute: false });
    expect(
      reachableAddresses([fact("fe80::1"), fact("fd77::1"), fact("169.254.1.1"), fact("10.0.0.1")]),
    ).toEqual(["10.0.0.1", "fd77::1"]);
  });

  it("puts a privacy address behind the lasting one, though the kernel lists it first", () => {
    const lasting = { name: "eth0", address: "fd77::1", cidr: "fd77::1/64", defaultRoute: true };
    const privacy = { ...lasting, address: "fd77::abc", expiring: true };
    expect(reachableAddresses([privacy, lasting])).toEqual(["fd77::1", "fd77::abc"]);
  });

  it("puts those of bridges inside this host behind all others", () => {
    const fact = (address: string, hostOnly = false) => ({
      ...{ name: "x", address, cidr: `${address}/24`, defaultRoute: false, hostOnly },
    });
    const own = [fact("172.17.0.1", true), fact("fd77::1"), fact("172.18.0.1", true)];
    expect(reachableAddresses(own)).toEqual(["fd77::1", "172.17.0.1", "172.18.0.1"]);
  });
});

describe("nearestFirst", () => {
  it("puts the addresses in the common network before the others", () => {
    const said = ["172.17.0.1", "172.18.0.1", "192.168.1.5", "10.0.0.5"];
    expect(nearestFirst(said, "10.0.0.0/24,192.168.1.0/24")).toEqual([
      ...["192.168.1.5", "10.0.0.5"],
      ...["172.17.0.1", "172.18.0.1"],
    ]);
    expect(nearestFirst(said, null)).toEqual(said);
  });
});

it("an address of this node is known in whatever form it is typed", () => {
  const own = [{ name: "eth0", address: "fd00::1", cidr: "fd00::1/64", defaultRoute: true }];
  expect(() => assertOwnAddress(own, "FD00:0::0001")).not.toThrow();
  expect(() => assertOwnAddress(own, "2001:db8::99")).toThrow(
    "not assigned to any interface of this node (its addresses are: fd00::1)",
  );
});

it("names the interface of an address that --interface excludes", ({ skip }) => {
  const [address = ""] = reachableAddresses(interfaceFacts());
  skip(address === "", "this host has no network");
  expect(() => assertOwnAddress([], address)).toThrow(/is assigned to \S+, .*--interface/);
});
