import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { etcdConditions, voterChangeConditions } from "#features/monitoring/status/etcd-conditions.ts";
import { stuckVoterChange } from "#node/member/voting/stuck-voter-change.ts";
import type { EtcdFacts } from "#state/document/cluster-document.ts";
import type { Entry } from "#state/journal/types.ts";
import { described } from "#test/support/conditions.ts";
import { testPeer } from "#test/support/etcd-cluster.ts";
import { partialMember } from "#test/support/partial-member.ts";

const damaged = { damaged: ["/microceph/secret/ceph"], keyLost: false };

function conditionsOf(voters: string[], etcd: EtcdFacts) {
  const members = new Map(["n1", "n2"].map((name) => [name, { name, handle: name }]));
  const cluster = partialMember({
    self: "n2",
    voters: () => voters,
    journal: { members: () => members },
    presence: { stateOf: () => "alive" },
    document: { view: () => ({ labels: {}, nodes: { n1: { etcd } } }) },
  });
  return etcdConditions(cluster).map(described);
}

it("names the damaged value, and advises a restore only if no voter has an intact copy", () => {
  const problem = expect.stringContaining("n1 has damaged data (/microceph/secret/ceph)");
  expect(conditionsOf(["n1"], damaged)).toMatchObject([
    { code: "VOTER_DAMAGED", problem, remedy: expect.stringContaining("microceph cluster restore") },
  ]);
  expect(conditionsOf(["n1", "n2"], damaged)).toMatchObject([
    { code: "VOTER_DAMAGED", problem, remedy: expect.stringContaining("all voters are online") },
  ]);
});

it("ignores what a former voter has published", () => {
  expect(conditionsOf(["n2"], damaged)).toEqual([]);
});

it("warns of a lost signing key", () => {
  expect(conditionsOf(["n1"], { damaged: [], keyLost: true })).toMatchObject([{ code: "SIGNING_KEY_LOST" }]);
});

function afterFailing(kind: string, minutes: number, holder = "n1") {
  const entry = { kind, body: { peer: testPeer(2), handle: "n2" } } as Partial<Entry> as Entry;
  const stuck = stuckVoterChange([{ entry, error: "unhealthy cluster", since: 0 }], minutes * 60_000);
  const members = new Map(["n1", "n2"].map((name) => [name, { name, handle: name }]));
  const cluster = partialMember({
    self: "n2",
    journal: { members: () => members },
    presence: { stateOf: () => "alive" },
    document: {
      view: () => ({ labels: { n2: { name: "attic" } }, nodes: { n1: { stuckVoterChange: stuck } } }),
    },
  });
  return voterChangeConditions(cluster, holder).map(described);
}

it.each([
  [kinds.voter, "make attic a voter: unhealthy cluster"],
  [kinds.voterOut, "remove the voter role of attic: unhealthy cluster"],
])("shows on another member why the leader's %s keeps failing", (kind, problem) => {
  expect(afterFailing(kind, 2)).toMatchObject([
    { code: "VOTER_CHANGE_STUCK", problem: expect.stringContaining(problem) },
  ]);
});

it("reports no brief failure, no other decision, and nothing that a former leader has published", () => {
  expect(afterFailing(kinds.voter, 1)).toEqual([]);
  expect(afterFailing(kinds.monitor, 2)).toEqual([]);
  expect(afterFailing(kinds.voter, 2, "n2")).toEqual([]);
});
