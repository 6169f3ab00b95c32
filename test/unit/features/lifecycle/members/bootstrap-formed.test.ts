import { describe, expect, it } from "vitest";
import { foundKind } from "#control/monitors/origin.ts";
import { standbyAddresses } from "#control/monitors/standby-monitors.ts";
import {
  checkEmpty,
  checkNeverBootstrapped,
  monitorAddressAfter,
} from "#features/lifecycle/members/bootstrap-formed.ts";
import { lateBootstrapKind } from "#features/lifecycle/members/formed-cluster.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { peer } from "../../../mesh/membership/fixtures.ts";

const online = "Database is online";

describe("a bootstrap on a member", () => {
  function check({ acceptors = [peer("b")], accepted = "", osds = 0, unfinished = "" }): void {
    const founding = { founder: peer("a"), name: "microceph", publicNetwork: "192.0.2.0/24", acceptors };
    const decision = { kind: lateBootstrapKind, state: "done", body: { request: accepted } };
    const member = partialMember({
      journal: {
        entries: () => [{ kind: foundKind, state: "done", body: founding }, ...(accepted ? [decision] : [])],
      },
      document: { view: () => ({ nodes: { [peer("b")]: { osds: Array(osds).fill({ osd: 1 }) } } }) },
    });
    checkNeverBootstrapped(member, unfinished);
  }

  it.each([
    ["the cluster formed by itself", {}],
    ["this node's own bootstrap has not finished", { accepted: "a", unfinished: "a" }],
  ])("continues if %s", (_, facts) => {
    expect(() => check(facts)).not.toThrow();
  });

  it.each([
    ["an operator created the cluster", { acceptors: [] }],
    ["a bootstrap was accepted before", { accepted: "a" }],
    ["a concurrent bootstrap came first", { accepted: "a", unfinished: "b" }],
    ["a member has an OSD", { osds: 1 }],
  ])("is refused if %s", (_, facts) => {
    expect(() => check(facts)).toThrow(online);
  });

  it.each(["osd ls", "osd pool ls"])("is refused if `ceph %s` lists anything", async (command) => {
    const run = async (words: readonly string[]) => (words.join(" ") === command ? [1] : []);
    await expect(checkEmpty({ run }, new AbortController().signal)).rejects.toThrow(online);
  });

  it("does not take an unreadable answer for an empty cluster", async () => {
    await expect(checkEmpty({ run: async () => null }, new AbortController().signal)).rejects.toThrow();
  });
});

it.each([
  [["n1"], ["192.0.2.2", "192.0.2.3"]],
  [["n2", "n4"], ["192.0.2.1"]],
  [["n4", "n5", "n6"], []],
])("fills mon host up to three hosts after the monitors %s", (monitors, addresses) => {
  const stored = [1, 2, 3].map((n) => ({ name: `n${n}`, address: `192.0.2.${n}` }));
  expect(
    standbyAddresses(
      stored,
      monitors.map((name) => ({ name })),
    ),
  ).toEqual(addresses);
});

it.each([
  ["192.0.2.1", ["192.0.2.1"], "192.0.2.1"],
  ["198.51.100.1", ["198.51.100.1", "192.0.2.2"], "192.0.2.2"],
  ["192.0.2.1", ["192.0.2.2", "192.0.2.1"], null],
  [null, ["192.0.2.1"], null],
])(
  "promises only an address that the monitor at %s will have on a host with %s",
  (current, addresses, after) => {
    expect(monitorAddressAfter(current, addresses, "192.0.2.0/24")).toBe(after);
  },
);
