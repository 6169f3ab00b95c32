import { describe, expect, it } from "vitest";
import { nfsBinds } from "#features/access/nfs/nfs-binds.ts";
import type { PeerId } from "#ids/ids.ts";

const [n1, n2] = ["n1", "n2"] as unknown as [PeerId, PeerId];
const members = [
  { id: n1, name: "n1", addresses: ["10.0.0.1", "fd00::1"] },
  { id: n2, name: "n2", addresses: ["10.0.0.2"] },
];
type Before = Parameters<typeof nfsBinds>[2];
const binds = (asked: string | undefined, of: PeerId[], before: Before) =>
  nfsBinds(asked, of, before, { members, self: n1 });
const both = { bind: null, binds: { n1: "10.0.0.1", n2: "10.0.0.2" } };

describe("the addresses of NFS gateways", () => {
  it("are each one's own", () => {
    expect(binds("10.0.0.1", [], null)).toEqual({ bind: null, binds: { n1: "10.0.0.1" } });
    // As earlier versions stored it.
    const first = { bind: "10.0.0.1" };
    expect(binds(undefined, [n2], first)).toEqual({ bind: null, binds: { n1: "10.0.0.1" } });
    expect(binds("10.0.0.2", [n2], first)).toEqual(both);
    expect(binds(undefined, [], both)).toEqual(both);
    expect(binds("fd00::1", [n1], both)).toEqual({ bind: null, binds: { n1: "fd00::1", n2: "10.0.0.2" } });
    expect(binds("0.0.0.0", [n2], both)).toEqual({ bind: null, binds: { n1: "10.0.0.1" } });
    expect(binds("0.0.0.0", [], both)).toEqual({ bind: null });
  });

  it("that no member has any more stay as they were", () => {
    expect(binds(undefined, [n2], { bind: "10.0.0.9" })).toEqual({ bind: "10.0.0.9" });
  });

  it("are no other's", () => {
    expect(() => binds("10.0.0.2", [], null)).toThrow(
      "10.0.0.2 is an address of n2, not of n1; to run a gateway on that address, run: microceph enable nfs --cluster-id NAME --target n2 --bind-address 10.0.0.2",
    );
    expect(() => binds("10.0.0.2", [n2, n1], null)).toThrow("not of n1");
    expect(() => binds("10.0.0.9", [n2], null)).toThrow("10.0.0.9 is not assigned to any interface of n2");
  });
});
