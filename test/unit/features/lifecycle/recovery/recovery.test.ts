import { expect, it } from "vitest";
import { planRecovery, recover } from "#features/lifecycle/recovery/recovery.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import { testPeer } from "#test/support/etcd-cluster.ts";
import { partialMember } from "#test/support/partial-member.ts";

/** `damaged` reports a loss but still votes. `silent` does not answer, but does not count as offline yet. `flaky` reports a loss, and fails the request for its news. */
type Voter = "intact" | "emptied" | "damaged" | "silent" | "flaky" | "offline";

/** The call of a handler on n1, which has no quorum. The other voters have a newer copy of the journal if `isBehind`. */
function callOn(states: readonly Voter[], isBehind = false): Parameters<typeof recover>[1] {
  const peers = states.map((_, at) => testPeer(at + 1));
  const stateOf = (peer: string): Voter | undefined => states[peers.map(String).indexOf(peer)];
  const cluster = partialMember({
    self: peers[0],
    voters: () => peers,
    lostVoters: new Set(
      peers.filter((peer) => ["emptied", "damaged", "flaky"].includes(stateOf(peer) ?? "")),
    ),
    voter: { votes: states[0] !== "emptied" },
    quorum: { report: () => ({ ok: false }) },
    cephView: { silent: false },
    presence: { stateOf: (peer) => (stateOf(peer) === "offline" ? "failed" : "alive") },
    document: { view: () => ({ nodes: {}, labels: {} }) },
    deps: { cephNode: { access: null } },
    journal: {
      head: () => ({ generation: 1, revision: 7 }),
      entries: () => [],
      members: () => new Map(peers.map((peer, at) => [peer, { handle: `n${at + 1}`, name: `n${at + 1}` }])),
    },
    mesh: {
      request: async (peer, method) => {
        if (stateOf(peer) === "silent") throw new Error("no answer");
        if (method === methods.news && stateOf(peer) === "flaky") throw new Error("no answer");
        if (method === methods.news) return { votes: stateOf(peer) !== "emptied" };
        return { head: { generation: 1, revision: isBehind ? 8 : 7 } };
      },
    },
  });
  const call = { cluster, daemon: { settings: { name: "n1" } }, start: () => "started" };
  return call as unknown as Parameters<typeof recover>[1];
}

it("discards the newer decisions of a voter without etcd data only after a confirmation", async () => {
  for (const [third, lost] of [
    ["emptied", []],
    ["offline", ["n3"]],
  ] as const) {
    const call = callOn(["intact", "emptied", third], true);
    await expect(recover({ lost: [...lost] }, call)).rejects.toThrow(
      /^n2 .* 1\.8, .* 1\.7;.* --yes-i-really-mean-it$/,
    );
    expect(await recover({ lost: [...lost], discard_newer: true }, call)).toBe("started");
  }
});

it("needs no lost voter if three of five voters have lost their etcd data, and the other two answer", async () => {
  const emptied = ["emptied", "emptied", "emptied"] as const;
  expect(await recover({ lost: [] }, callOn(["intact", "intact", ...emptied]))).toBe("started");
  await expect(recover({ lost: [] }, callOn(["intact", "silent", ...emptied]))).rejects.toThrow("n2");
});

it("does not count a voter without etcd data", async () => {
  const call = callOn(["intact", "emptied", "offline"]);
  expect(await planRecovery({}, call)).toMatchObject({ refused: null, lost: ["n3"] });
  expect(await recover({ lost: ["n3"] }, call)).toBe("started");
});

it.each(["intact", "damaged", "flaky"] as const)(
  "counts a voter that still votes and is %s",
  async (state) => {
    await expect(recover({ lost: ["n3"] }, callOn(["intact", state, "offline"]))).rejects.toThrow(
      "a majority of the voters is reachable (n1, n2)",
    );
  },
);

it("sends the operator from a voter without etcd data to the voter that has the data", async () => {
  await expect(recover({ lost: ["n3"] }, callOn(["emptied", "intact", "offline"]))).rejects.toThrow(
    /has lost its etcd data.* run the command on n2$/,
  );
});

it("needs no lost voter if both other voters report the loss of their etcd data", async () => {
  expect(await recover({ lost: [] }, callOn(["intact", "emptied", "emptied"]))).toBe("started");
  for (const third of ["silent", "offline"] as const)
    await expect(recover({ lost: [] }, callOn(["intact", "emptied", third]))).rejects.toThrow("n3");
});

it("refuses on a node whose identity is not a member, although its etcd runs", async () => {
  const call = callOn(["offline", "offline", "offline"]);
  Object.assign(call.cluster, { self: testPeer(4) });
  const refusal = /does not list this node as a member/;
  expect((await planRecovery({}, call)).refused).toMatch(refusal);
  await expect(recover({ lost: ["n1", "n2", "n3"] }, call)).rejects.toThrow(refusal);
});
