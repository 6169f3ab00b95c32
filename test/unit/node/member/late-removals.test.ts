import { expect, it } from "vitest";
import { kinds, lanes } from "../../../../src/control/decisions.ts";
import { entryId, peerId } from "../../../../src/ids/ids.ts";
import { hasLostVoterRole, votersOf } from "../../../../src/node/member/cluster-facts.ts";
import { lateRemovals } from "../../../../src/node/member/late-removals.ts";
import type { Entry } from "../../../../src/state/journal/types.ts";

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
const plan = (entries: readonly Entry[], listed: readonly string[]) =>
  lateRemovals({ entries: () => entries, etcd: async () => listed })(signal, 1);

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
  const etcd = async (): Promise<string[]> => {
    entries.push(entry(3, kinds.voter, "done"));
    return ["n1"];
  };
  expect(await lateRemovals({ entries: () => entries, etcd })(signal, 1)).toEqual([]);
});
