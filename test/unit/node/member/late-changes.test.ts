import { expect, it } from "vitest";
import { kinds, lanes } from "#control/decisions.ts";
import { entryId, peerId } from "#ids/ids.ts";
import { hasLostVoterRole, votersOf } from "#node/member/cluster-facts.ts";
import { lateChanges } from "#node/member/voting/late-changes.ts";
import type { EtcdMember } from "#state/etcd/etcd-api.ts";
import type { Entry } from "#state/journal/types.ts";

const peer = peerId(`12D3KooW${"b".repeat(44)}`);
const body = { peer, handle: "n2" };

function entry(revision: number, kind: string, state: Entry["state"]): Entry {
  const number = { generation: 1, revision };
  return {
    ...{ id: entryId(`${revision}-a`), kind, body, agent: null, state, number, handed: false, result: null },
    ...{ reason: "", openedAt: "", closedAt: null, openedNumber: number },
  };
}

const added = entry(1, kinds.voter, "done");
const withdrawn = [added, entry(2, kinds.voterOut, "abandoned")];
const { signal } = new AbortController();
const inEtcd = (voters: readonly string[], learners: readonly string[] = []): EtcdMember[] =>
  [...voters, ...learners].map((name) => ({
    id: name,
    name,
    peerUrls: [`unix://${name}:0`],
    learner: learners.includes(name),
  }));
const plan = (entries: readonly Entry[], voters: readonly string[], learners: readonly string[] = []) =>
  lateChanges({ entries: () => entries, etcd: async () => inEtcd(voters, learners) })(signal, 1);

it("leaves a voter its role after a withdrawn removal", async () => {
  expect(await plan(withdrawn, ["n1", "n2"])).toEqual([]);
  expect(votersOf(withdrawn)).toEqual([peer]);
  expect(hasLostVoterRole(withdrawn, peer)).toBe(false);
});

it("records a withdrawn removal that etcd has applied, and does so once", async () => {
  expect(await plan(withdrawn, ["n1"])).toMatchObject([{ kind: kinds.voterOut, body, lane: lanes.votes }]);
  expect(await plan([...withdrawn, entry(3, kinds.voterOut, "done")], ["n1"])).toEqual([]);
});

it("records nothing without a withdrawn removal", async () => {
  expect(await plan([added], ["n1"])).toEqual([]);
});

it("does not remove a member that became a voter again while etcd's members were read", async () => {
  const entries = [...withdrawn];
  const etcd = async (): Promise<EtcdMember[]> => {
    entries.push(entry(3, kinds.voter, "done"));
    return inEtcd(["n1"]);
  };
  expect(await lateChanges({ entries: () => entries, etcd })(signal, 1)).toEqual([]);
});

const refused = entry(1, kinds.voter, "abandoned");

it("removes a learner that etcd has added after the addition was withdrawn", async () => {
  expect(await plan([refused], ["n1"], ["n2"])).toMatchObject([{ kind: kinds.voterOut, body }]);
  expect(await plan([refused], ["n1"])).toEqual([]);
});

it("removes neither a voter nor the learner of a later addition", async () => {
  expect(await plan([refused], ["n1", "n2"])).toEqual([]);
  const successor = { peer: peerId(`12D3KooW${"c".repeat(44)}`), handle: "n2" };
  for (const state of ["open", "done"] as const) {
    const later = entry(2, kinds.voter, state);
    expect(await plan([refused, later], ["n1"], ["n2"])).toEqual([]);
    expect(await plan([refused, { ...later, body: successor }], ["n1"], ["n2"])).toEqual([]);
  }
});
