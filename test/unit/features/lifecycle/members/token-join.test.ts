import { beforeEach, describe, expect, it } from "vitest";
import { ConfInputs } from "#control/conf-inputs.ts";
import { standbyAddresses, standbyKey } from "#control/monitors/standby-monitors.ts";
import { writeToken } from "#features/lifecycle/members/join-tokens.ts";
import { checkTokenJoin, tokenJoinJob } from "#features/lifecycle/members/token-join.ts";
import type { Json } from "#ids/json.ts";
import { generateClusterKey } from "#mesh/identity/cluster-key.ts";
import type { Daemon } from "#node/daemon.ts";
import type { JobTools } from "#node/jobs.ts";
import type { StaticPeer } from "#node/network/static-peers.ts";
import { cluster } from "../../../state/document/fixture.ts";

const member = { address: "10.77.0.11", port: 7000 };
const another = { address: "10.77.0.12", port: 7000 };
const at = [member, another].map(({ address, port }) => `${address}:${port}`);
const secret = Buffer.alloc(32, 7).toString("base64url");
const token = writeToken({ v: 1, cluster, name: "n3", secret, at });

let peers: StaticPeer[];
let spec: string | null;
let state: string;
let answer: () => "honoured" | "refused" | "closed" | "unreachable";
let now: number;
let memory: Json;
const stored = new Map<string, Json>();

const daemon = (): Daemon =>
  ({
    settled: async () => undefined,
    settings: { lobbyPort: 7443, stateDir: "/nonexistent" },
    store: { put: stored.set.bind(stored), delete: stored.delete.bind(stored) },
    staticPeers: {
      list: () => peers,
      add: (peer: StaticPeer) => void peers.push(peer),
      remove: ({ address }: StaticPeer) => {
        peers = peers.filter((peer) => peer.address !== address);
      },
    },
    duplicates: { scan: async () => undefined, isReplacingKey: false },
    membership: {
      get lifecycle() {
        return { state };
      },
      refreshStaticPeers: () => undefined,
      join: (id: string) => {
        spec = id;
      },
      joinAny: () => {
        spec = null;
      },
      presentToken: async () => {
        const outcome = answer();
        if (outcome === "honoured") state = "member";
        return outcome;
      },
    },
    cluster: {
      self: "me",
      deps: { cephNode: { rewriteConf: async () => undefined, access: null } },
      reconcilers: { settleFacts: async () => undefined },
      options: { cluster: { id: cluster } },
      journal: { entries: () => [], members: () => new Map([["me", { handle: "n3", name: "n3" }]]) },
      document: { view: () => ({ nodes: {}, labels: {}, tokens: {} }) },
    },
    now: () => now,
    steadyNow: () => now,
    events: {
      next: async () => {
        now += 1_000;
      },
    },
  }) as unknown as Daemon;

function tools(): JobTools {
  return {
    id: "job",
    signal: new AbortController().signal,
    memory,
    remember: (kept) => {
      memory = kept;
    },
    report: () => undefined,
  };
}

beforeEach(() => {
  peers = [another];
  spec = null;
  state = "fresh";
  answer = () => "honoured";
  now = 0;
  memory = null;
  stored.clear();
});

describe("a node that joins by a token", () => {
  it("looks for the members that the token names until it is one, and keeps what an operator has added", async () => {
    let looked: StaticPeer[] = [];
    answer = () => {
      looked = [...peers];
      return "honoured";
    };
    expect(await tokenJoinJob.run(daemon(), { token }, tools())).toEqual({ cluster, name: "n3" });
    expect(looked).toEqual([another, member]);
    expect([peers, spec]).toEqual([[another], cluster]);
  });

  it.each([
    ["waits for the second member's address", 2_000, ["10.77.0.12", "10.77.0.13"]],
    ["omits an address that never arrives", Number.POSITIVE_INFINITY, ["10.77.0.13"]],
  ])("writes mon host before the join returns, and %s", async (_what, arrivesAt, expected) => {
    const monitors = [{ name: "n1" }];
    const addressesOf = (peer: string): string[] =>
      peer === "n2" && now < arrivesAt ? [] : [`10.77.0.1${peer[1]}`];
    let written: string[] = [];
    const store = {
      get: stored.get.bind(stored),
      put: stored.set.bind(stored),
      delete: stored.delete.bind(stored),
    };
    const cephNode = {
      access: { monitors },
      deps: { memory: store },
      confInputs: new ConfInputs(store, async () => {
        written = standbyAddresses(stored.get(standbyKey), monitors);
      }),
    };
    const members = new Map(["n1", "n2", "n3"].map((name) => [name, { handle: name, name }]));
    const joining = daemon();
    Object.assign(joining.cluster ?? {}, {
      self: "n3",
      deps: { cephNode },
      journal: { entries: () => [], members: () => members },
      addressesOf,
      publicAddress: (peer: string) => addressesOf(peer)[0] ?? null,
    });
    await tokenJoinJob.run(joining, { token }, tools());
    expect(written).toEqual(expected);
  });

  it("is as before when its token is refused", async () => {
    answer = () => "refused";
    await expect(tokenJoinJob.run(daemon(), { token }, tools())).rejects.toMatchObject({
      code: "TOKEN_REFUSED",
    });
    expect([peers, spec]).toEqual([[another], null]);
  });

  it.each([
    ["honoured", ["fd00::3"]],
    ["refused", []],
  ] as const)("keeps the address that was chosen only if it joins: %s", async (outcome, kept) => {
    answer = () => outcome;
    await Promise.allSettled([tokenJoinJob.run(daemon(), { token, microcephIp: "FD00:0::3" }, tools())]);
    expect([...stored.values()]).toEqual(kept);
  });

  it("is told at once that the cluster takes nobody in, and is as before", async () => {
    answer = () => "closed";
    await expect(tokenJoinJob.run(daemon(), { token }, tools())).rejects.toThrow(
      "admission to the cluster is closed",
    );
    expect([now, peers, spec]).toEqual([0, [another], null]);
  });

  it("is told that all is done when it is in under that name, and refused under another", async () => {
    state = "member";
    expect(() => checkTokenJoin(daemon(), { token })).not.toThrow();
    expect(await tokenJoinJob.run(daemon(), { token }, tools())).toEqual({ cluster, name: "n3" });
    const other = writeToken({ v: 1, cluster, name: "n4", secret, at });
    expect(() => checkTokenJoin(daemon(), { token: other })).toThrow(/Database is online/);
  });

  it("chooses its cluster when a line is pasted on a member, and refuses the line of another cluster", async () => {
    state = "member";
    const content = { v: 1, cluster, name: "line-1", keepsName: true, secret, at } as const;
    const request = { token: writeToken(content) };
    checkTokenJoin(daemon(), request);
    expect([await tokenJoinJob.run(daemon(), request, tools()), spec]).toEqual([
      { cluster, name: "n3" },
      cluster,
    ]);
    const foreign = writeToken({ ...content, cluster: generateClusterKey().id });
    expect(() => checkTokenJoin(daemon(), { token: foreign })).toThrow("a member of another cluster");
  });

  it("keeps its address as a member if the token is refused", async () => {
    state = "member";
    const other = writeToken({ v: 1, cluster, name: "n4", secret, at });
    await expect(
      tokenJoinJob.run(daemon(), { token: other, microcephIp: "fd00::3" }, tools()),
    ).rejects.toMatchObject({ code: "TOKEN_REFUSED" });
    expect([...stored.values()]).toEqual([]);
  });

  it("has the address that it is said to have", () => {
    expect(() => checkTokenJoin(daemon(), { token, microcephIp: "192.0.2.99" })).toThrow(
      /192\.0\.2\.99 is not assigned to any interface of this node/,
    );
  });

  it("takes away after a crash what it had added before", async () => {
    peers = [another, member];
    memory = { added: [member] };
    await tokenJoinJob.run(daemon(), { token }, tools());
    expect(peers).toEqual([another]);
  });
});
