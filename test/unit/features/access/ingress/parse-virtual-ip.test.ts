import { describe, expect, it } from "vitest";
import { parseVirtualIp } from "#features/access/ingress/parse-virtual-ip.ts";

const networks = ["192.0.2.1/26", "fd00::1/48", "10.0.0.0/16,198.51.100.0/25"];

describe("the virtual IP", () => {
  it.each([
    ["with its bits", "203.0.113.9/29", 29],
    ["as before", "192.0.2.10", 24],
    ["beside an own address", "192.0.2.11", 26],
    ["of IPv6", "fd00::10", 48],
    ["in Ceph's networks", "198.51.100.7", 25],
    ["of two", "192.0.2.10/31", 31],
    ["the last of two", "192.0.2.11/31", 31],
    ["in the middle of a wide one", "10.0.0.255", 16],
    ["of one", "192.0.2.10/32", 32],
  ])("has the bits of its network: %s", (_what, text, prefix) => {
    const before = { vip: "192.0.2.10", prefix: 24 };
    expect(parseVirtualIp(text, before, networks)).toEqual({ vip: text.split("/")[0], prefix });
  });

  it("is written as the system does it, and is the same one as before in whatever form", () => {
    const before = { vip: "FD00:0::10", prefix: 64 };
    expect(parseVirtualIp("fd00:0:0::0010", before, networks)).toEqual({ vip: "fd00::10", prefix: 64 });
    expect(parseVirtualIp("FD00::11/48", before, networks)).toEqual({ vip: "fd00::11", prefix: 48 });
    expect(() => parseVirtualIp("FD00:0::/64", null, networks)).toThrow("is a network");
  });

  it.each([
    ["198.51.101.7", "add the prefix length, for example 198.51.101.7/24"],
    ["fd01::7", "for example fd01::7/64"],
    ["192.0.2.0/24", "is a network address: choose an unused host address"],
    ["192.0.2.0", "is a network"],
    ["192.0.2.63", "is the broadcast address of 192.0.2.0/26"],
    ["192.0.2.255/24", "is the broadcast address"],
    ["192.0.2.10/0", "is a network"],
  ])("is not %s", (text, says) => {
    expect(() => parseVirtualIp(text, null, networks)).toThrow(says);
  });
});
