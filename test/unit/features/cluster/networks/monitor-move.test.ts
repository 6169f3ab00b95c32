import { beforeEach, expect, it } from "vitest";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { kinds } from "#control/decisions.ts";
import { planMonitorMove } from "#features/cluster/networks/monitor-move.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { CephLink } from "#state/document/cluster-document.ts";
import { partialMember } from "#test/support/partial-member.ts";

interface Host {
  readonly peer: PeerId;
  readonly handle: string;
  addresses: string[];
  state: "alive" | "failed";
  cephLinks: CephLink[];
}

let hosts: [Host, Host, Host];
let hasQuorum: boolean;

const host = (number: number): Host => ({
  peer: peerId(`12D3KooW${"abc".charAt(number - 1).repeat(44)}`),
  handle: `n${number}`,
  addresses: [`10.0.0.${number}`, `10.9.0.${number}`],
  state: "alive",
  cephLinks: [],
});

beforeEach(() => {
  hosts = [host(1), host(2), host(3)];
  hasQuorum = true;
});

function plan(): ReturnType<typeof planMonitorMove> {
  const nodes = Object.fromEntries(hosts.map((one) => [one.peer, one]));
  const entries = hosts.map(({ handle }, index) => ({
    kind: kinds.monitor,
    state: "done",
    body: { handle, address: `10.0.0.${index + 1}` },
  }));
  const members = new Map(hosts.map(({ peer, handle }) => [peer, { handle, certificate: { decision: 1 } }]));
  const cluster = partialMember({
    self: hosts[0].peer,
    journal: { entries: () => entries, members: () => members, tombstones: () => new Map() },
    document: { view: () => ({ nodes, labels: {}, settings: {}, services: {} }) },
    presence: { view: () => new Map(hosts.map((one) => [one.peer, one])) },
    losses: { isLost: () => false, isSteady: () => true },
    cephView: { answers: hasQuorum },
    publicAddress: () => null,
    addressesOf: (peer: PeerId) => nodes[peer]?.addresses,
  });
  return planMonitorMove(cluster, "10.9.0.0/24");
}

it("moves every monitor to its host's address in the new network", () => {
  expect(plan()).toEqual({
    monitors: hosts.map(({ handle, peer }, index) => ({
      name: handle,
      peer,
      addresses: monitorAddresses(`10.9.0.${index + 1}`),
    })),
  });
});

it.each<[string, Partial<Host>]>([
  ["n3 is offline", { state: "failed" }],
  ["n3 runs a monitor but has no working address", { addresses: ["10.0.0.3"] }],
  [
    "has no working address",
    { cephLinks: [{ interface: "eth1", address: "10.9.0.3", outage: "no-carrier" }] },
  ],
  ["both have the address 10.9.0.1", { addresses: ["10.9.0.1"] }],
])("refuses: %s", (refusal, change) => {
  Object.assign(hosts[2], change);
  expect(plan()).toEqual({ refusal: expect.stringContaining(refusal) });
});

it("without a quorum needs only a majority of the monitor hosts", () => {
  hasQuorum = false;
  hosts[2].state = "failed";
  expect(plan()).toMatchObject({
    monitors: [{}, {}, { peer: null, addresses: monitorAddresses("10.0.0.3") }],
  });
  hosts[1].state = "failed";
  expect(plan()).toHaveProperty("refusal");
});
