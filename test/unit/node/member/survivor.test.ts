import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { KindRegistry } from "#control/services/registry.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { entryId, handle, type PeerId } from "#ids/ids.ts";
import type { TunnelOpener } from "#mesh/host/tunnel.ts";
import { goneMs, Survivor, type SurvivorDeps } from "#node/member/recovery/survivor.ts";
import type { OwnEtcd } from "#node/member/recovery/survivor-plan.ts";
import { Voter } from "#node/member/voting/voter.ts";
import { clientSocketName } from "#state/etcd/etcd-arguments.ts";
import { EtcdClient } from "#state/etcd/etcd-client.ts";
import { EtcdDirectory } from "#state/etcd/etcd-directory.ts";
import { addLearner, promoteLearner, removeMember } from "#state/etcd/voters.ts";
import type { Entry } from "#state/journal/types.ts";
import { LocalStore } from "#state/store/local-store.ts";
import {
  EtcdCluster,
  type EtcdHost,
  quiet,
  testCluster,
  testPeer,
  until,
} from "#test/support/etcd-cluster.ts";
import { partialMember } from "#test/support/partial-member.ts";

const [self, other, third, fourth] = [1, 2, 3, 4].map(testPeer) as [PeerId, PeerId, PeerId, PeerId];

let now: number;
let etcd: OwnEtcd;
let gone: Set<PeerId>;
let agreeing: Set<PeerId>;
let quorum: boolean;
let alone: { generation: number; lost: PeerId | null; agreed: number }[];

function survivor(change: Partial<SurvivorDeps> = {}): Survivor {
  return new Survivor({
    self,
    etcd: async () => etcd,
    hasQuorum: () => quorum,
    members: () => [self, other, third, fourth],
    isGone: (peer) => gone.has(peer),
    leavingPartner: () => null,
    generation: () => 4,
    ask: async (peer) => {
      if (!agreeing.has(peer)) throw new MicrocephError("NOT_FOUND", "an earlier version");
      return { agrees: true };
    },
    continueAlone: async ({ generation, lost, agreed }) => void alone.push({ generation, lost, agreed }),
    now: () => now,
    log: quiet,
    ...change,
  });
}

beforeEach(() => {
  now = 0;
  etcd = { voters: [self, other], term: 2, leads: true };
  gone = new Set();
  agreeing = new Set([third, fourth]);
  quorum = true;
  alone = [];
});

describe("the one that is left of two voters", () => {
  /** It loses the other one, and looks until that has lasted. */
  async function loses(one: Survivor): Promise<void> {
    await one.pollNow();
    etcd = { ...etcd, leads: false };
    quorum = false;
    gone.add(other);
    await one.pollNow();
    now += goneMs;
    await one.pollNow();
  }

  it("goes on alone where it led and most members agree", async () => {
    const one = survivor();
    await loses(one);
    expect(alone).toEqual([{ generation: 5, lost: other, agreed: 3 }]);
  });

  it("waits first: the other one may be back", async () => {
    const one = survivor();
    await one.pollNow();
    Object.assign(etcd, { leads: false });
    quorum = false;
    for (const back of [false, true, false]) {
      gone = new Set(back ? [] : [other]);
      await one.pollNow();
      now += goneMs - 1;
    }
    expect(alone).toEqual([]);
  });

  it.each<[string, () => void]>([
    ["most members are elsewhere", () => agreeing.delete(third)],
    ["there are three voters", () => Object.assign(etcd, { voters: [self, other, third] })],
    [
      "it did not lead: a decision may have been made that it does not know of",
      () => Object.assign(etcd, { leads: false }),
    ],
  ])("does not where %s", async (_why, change) => {
    change();
    await loses(survivor());
    expect(alone).toEqual([]);
  });

  it("does not where another term has begun since it led", async () => {
    const one = survivor();
    await one.pollNow();
    etcd = { ...etcd, leads: false, term: 3 };
    await loses(one);
    expect(alone).toEqual([]);
  });
});

describe("the voter whose etcd has forgotten the removal of the other voter", () => {
  async function waits(): Promise<void> {
    const one = survivor({ leavingPartner: () => other });
    await one.pollNow();
    expect(alone).toEqual([]);
    now += goneMs;
    await one.pollNow();
  }

  beforeEach(() => {
    etcd = { ...etcd, leads: false };
    quorum = false;
    agreeing = new Set([other]);
  });

  it("continues alone if the other voter has given up its etcd, and does not declare it lost", async () => {
    await waits();
    expect(alone).toEqual([{ generation: 5, lost: null, agreed: 2 }]);
  });

  it.each<[string, () => unknown]>([
    ["only other members agree", () => (agreeing = new Set([third, fourth]))],
    ["the other voter is offline", () => gone.add(other)],
    ["there is a quorum", () => (quorum = true)],
  ])("does not if %s", async (_why, change) => {
    change();
    await waits();
    expect(alone).toEqual([]);
  });
});

describe("the voter whose removal is still open", () => {
  const record = { mode: "existing", members: [] };

  it.each<[string, Record<string, unknown>, boolean]>([
    ["has deleted its etcd", {}, true],
    [
      "set its etcd aside before it learned of the decision",
      { "voter-seat": record, "voter-seat-lost": "removed" },
      true,
    ],
    ["has not started its etcd yet", { "voter-seat": record }, false],
  ])("knows whether it has given up if it %s", (_what, stored, hasGivenUp) => {
    const number = { generation: 1, revision: 1 };
    const removal = {
      kind: kinds.voterOut,
      body: { peer: other },
      state: "open",
      number,
    } as unknown as Entry;
    const runtime = partialMember({
      self: other,
      voters: () => [self, other],
      journal: { entries: () => [removal] },
      deps: { store: { get: (key: string) => stored[key] } as unknown as LocalStore },
    });
    expect(new Voter(runtime).hasGivenUp).toBe(hasGivenUp);
  });
});

describe("with real etcd", () => {
  const offered = new Map<string, TunnelOpener>();
  const change = { deadlineMs: 20_000 };
  let cluster: EtcdCluster;
  let folder: string;
  let store: LocalStore;
  let seat: Voter;
  let n2: EtcdHost;
  afterEach(async () => {
    await seat.stop();
    await cluster.stop();
    store.close();
    rmSync(folder, { recursive: true });
  });

  /** Starts n1 as a `Voter`, and adds n2 to its etcd. */
  async function twoVoters(): Promise<EtcdClient> {
    cluster = new EtcdCluster();
    folder = mkdtempSync(join(tmpdir(), "microceph-survivor-"));
    store = LocalStore.open(join(folder, "state.db"));
    const names = [self, other].map((peer, index) => ({ peer, handle: handle(`n${index + 1}`) }));
    const number = { generation: 1, revision: 1 };
    const entry = {
      id: entryId("1-a"),
      kind: kinds.voter,
      body: { peer: other },
      agent: other,
      number,
      state: "open",
      handed: true,
      result: null,
      reason: "",
      openedAt: "",
      closedAt: null,
      openedNumber: number,
    } as unknown as Entry;
    n2 = cluster.host(2);
    // To n2 this is the host n1: its tunnel ends at the seat.
    const connectOwn = async (from: PeerId) => {
      const open = offered.get("etcd-peer");
      if (open === undefined) throw new MicrocephError("PEER_UNREACHABLE", "nobody is there");
      return open(from);
    };
    Object.assign(cluster.host(1), { sockets: { connectOwn, stop: async () => undefined } });
    const runtime = partialMember({
      self,
      handle: handle("n1"),
      voters: () => [self],
      publishVoteLoss: () => undefined,
      options: {
        settings: { stateDir: cluster.root, leaseTtlSeconds: 2 },
        cluster: { id: testCluster, name: "c", publicKey: "" },
        founded: null,
      },
      deps: {
        cephNode: { kinds: new KindRegistry([]) },
        decisions: [],
        store,
        log: quiet,
        now: Date.now,
        steadyNow: () => performance.now(),
        events: { emit: () => undefined },
      },
      mesh: {
        offerTunnel: (service: string, open: TunnelOpener) => {
          offered.set(service, open);
          return () => offered.delete(service);
        },
        openTunnel: () => n2.sockets.connectOwn(self),
      },
      journal: {
        on: () => () => undefined,
        entries: () => [entry],
        openEntries: () => [],
        entry: () => undefined,
        members: () => new Map(names.map((one) => [one.peer, one])),
        head: () => null,
        append: () => 0,
      },
      quorum: { refresh: () => undefined },
    });
    seat = new Voter(runtime);
    store.put("voter-seat", { mode: "new", members: [{ handle: "n1", peer: self }] });
    await seat.start();
    const client = new EtcdClient({ socketPath: join(cluster.root, "etcd", clientSocketName) });
    await addLearner(client, n2.handle, change);
    await n2.start("existing", names);
    await promoteLearner(client, n2.handle, change);
    return client;
  }

  it("decisions can be made after a kill right after the removal", { timeout: 90_000 }, async () => {
    const client = await twoVoters();
    await removeMember(client, n2.handle, change);
    expect(await new EtcdDirectory(join(cluster.root, "etcd")).killProcess()).toBe(true);
    await n2.kill();
    quorum = false;
    agreeing = new Set([other]);
    const one = survivor({
      etcd: () => seat.etcd(),
      leavingPartner: () => other,
      continueAlone: ({ generation, isStill }) =>
        seat.recover(generation, { isStill, remember: () => undefined }),
    });
    await one.pollNow();
    now += goneMs;
    await one.pollNow();
    expect(seat.generation).toBe(5);
    await client.txn({ compare: [], success: [{ do: "put", key: "/x", value: "1" }], failure: [] });
    expect((await client.range("/x")).kvs).toHaveLength(1);
    expect((await client.memberList(change)).map(({ name }) => name)).toEqual(["n1"]);
  });

  it("the lost voter is no member any more, and decisions can be made", { timeout: 60_000 }, async () => {
    const client = await twoVoters();
    const remembered: string[] = [];
    const one = survivor({
      etcd: () => seat.etcd(),
      continueAlone: ({ generation, isStill }) =>
        seat.recover(generation, { isStill, remember: () => void remembered.push("wish") }),
    });
    await until("n1 leads", async () => (await seat.etcd())?.leads === true);
    await one.pollNow();
    expect(new Set((await seat.etcd())?.voters)).toEqual(new Set([self, other]));
    await n2.kill();
    quorum = false;
    gone.add(other);
    await until("n1 knows that it is alone", async () => (await seat.etcd())?.leads === false, 20_000);
    await one.pollNow();
    now += goneMs;
    await one.pollNow();
    expect(remembered).toEqual(["wish"]);
    expect(seat.generation).toBe(5);
    expect((await client.memberList(change)).map(({ name }) => name)).toEqual(["n1"]);
    await client.txn({ compare: [], success: [{ do: "put", key: "/x", value: "1" }], failure: [] });
  });
});
