import { expect, it } from "vitest";
import { contactsOf } from "#node/member/admission/lobby-answers.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { peer } from "../../mesh/membership/fixtures.ts";

it("contacts are named by their address in the common network, whatever bridges they have", () => {
  const bridges = ["172.17.0.1", "172.18.0.1", "172.19.0.1", "172.20.0.1"];
  const runtime = partialMember({
    self: peer("a"),
    mesh: { port: 7444, connected: () => [peer("b")] },
    document: { view: () => ({ nodes: { [peer("b")]: { meshPort: 7445 } } }) },
    publicNetwork: () => "192.168.1.0/24",
    addressesOf: (one: string) => [...bridges, one === peer("a") ? "192.168.1.5" : "192.168.1.6"],
  });
  expect(contactsOf(runtime)).toEqual([
    { peer: peer("a"), addresses: ["192.168.1.5", ...bridges.slice(0, 3)], port: 7444 },
    { peer: peer("b"), addresses: ["192.168.1.6", ...bridges.slice(0, 3)], port: 7445 },
  ]);
});
