import { describe, expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { type EntryId, entryId, type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { generateClusterKey, generateKeyPair, type KeyPair } from "#mesh/identity/cluster-key.ts";
import { expelKind } from "#node/member/admission/expulsions.ts";
import { keyReplacementOf, successionOf } from "#node/member/cluster-facts.ts";
import { keyReplacementExecutor, keyReplacementPlanner } from "#node/member/voting/key-replacement.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";
import type { Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";

const peer = (letter: string): PeerId => peerId(`12D3KooW${letter.repeat(44)}`);
const [founder, voter, plain] = [peer("a"), peer("b"), peer("c")];
const founding = {
  founder,
  name: "one",
  publicNetwork: "10.0.0.0/24",
  clusterNetwork: null,
  acceptors: [],
};

function entry(
  n: number,
  kind: string,
  body: Json,
  state: Entry["state"] = "done",
  result: Json = null,
): Entry {
  const number = { generation: 1, revision: n };
  return {
    id: entryId(`${n}-${kind}`),
    kind,
    body,
    state,
    result,
    number,
    openedNumber: number,
    agent: null,
    handed: false,
    reason: "",
    openedAt: "",
    closedAt: null,
  };
}

const seated = entry(2, kinds.voter, { peer: voter, handle: "n2" });
const plan = async (entries: Entry[], removed: PeerId[]) => {
  const tombstones = new Map(removed.map((one) => [one, { peer: one, handle: "n" }]));
  const journal = { entries: () => entries, tombstones: () => tombstones };
  const planner = keyReplacementPlanner(partialMember({ journal }));
  return (await planner(new AbortController().signal, 1)).map(({ body }) => body);
};

describe("the cluster's key", () => {
  const base = [entry(1, "cluster.found", founding), seated];
  it.each<[string, Entry[], PeerId[], Json[]]>([
    ["stays while nobody is removed", base, [], []],
    ["stays when one goes that never had a vote", base, [plain], []],
    [
      "is replaced for a revoked member that never had a vote",
      [...base, entry(3, expelKind, { peer: plain, leaving: "dead" })],
      [plain],
      [{ removed: [plain] }],
    ],
    ["is replaced for a voter", base, [voter, plain], [{ removed: [voter] }]],
    [
      "is replaced once for several, the founder among them",
      base,
      [founder, voter],
      [{ removed: [founder, voter] }],
    ],
    ["is replaced once", [...base, entry(3, replaceKeyKind, { removed: [voter] }, "open")], [voter], []],
    [
      "is replaced for the next once that is done",
      [...base, entry(3, replaceKeyKind, { removed: [voter] }, "open")],
      [voter, founder],
      [],
    ],
    [
      "is replaced again for the next",
      [...base, entry(3, replaceKeyKind, { removed: [voter] })],
      [voter, founder],
      [{ removed: [founder] }],
    ],
  ])("%s", async (_what, entries, removed, wanted) => {
    expect(await plan(entries, removed)).toEqual(wanted);
  });

  it("is the same however often its replacement is carried out, and follows the one before", async () => {
    const first = generateClusterKey();
    const kept = new Map<EntryId, KeyPair>();
    let inUse: KeyPair = first;
    const execute = keyReplacementExecutor(
      async (id) => {
        const pair = kept.get(id) ?? generateKeyPair();
        kept.set(id, pair);
        return pair;
      },
      async () => inUse,
    );
    const entries: Entry[] = [];
    for (const n of [3, 4]) {
      const open = entry(n, replaceKeyKind, { removed: [voter] }, "open");
      const before = await execute(open, new AbortController().signal);
      const again = await execute(open, new AbortController().signal);
      expect(again).toEqual(before);
      entries.push(
        entry(n, replaceKeyKind, open.body, "done", "result" in again ? (again.result ?? null) : null),
      );
      inUse = kept.get(open.id) ?? inUse;
      expect(keyReplacementOf(entries)).toEqual({ entry: open.id, publicKey: inUse.publicKey });
    }
    expect(successionOf(entries).map(({ before }) => before)).toEqual([
      first.publicKey,
      [...kept.values()][0]?.publicKey,
    ]);
  });
});
