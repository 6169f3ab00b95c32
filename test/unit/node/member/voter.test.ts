import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { kinds } from "#control/decisions.ts";
import { KindRegistry } from "#control/services/registry.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { entryId, handle } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { TunnelOpener } from "#mesh/host/tunnel.ts";
import {
  certificateLifetimeMs,
  type MemberCertificate,
  signCertificate,
  signerOf,
  verifyCertificate,
} from "#mesh/identity/certificate.ts";
import { generateClusterKey, generateKeyPair } from "#mesh/identity/cluster-key.ts";
import { signKeyStep } from "#mesh/identity/succession.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { Voter } from "#node/member/voting/voter.ts";
import { EtcdClient } from "#state/etcd/etcd-client.ts";
import { EtcdProcess } from "#state/etcd/etcd-process.ts";
import { secretKey } from "#state/journal/keys.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";
import type { DecisionNumber, Entry } from "#state/journal/types.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { quiet, testCluster, testPeer } from "#test/support/etcd-cluster.ts";
import { partialMember } from "#test/support/partial-member.ts";

const self = testPeer(1);
const own = { handle: handle("n1"), peer: self };
const number = { generation: 1, revision: 1 };

let folder: string;
let store: LocalStore;
let seat: Voter;
let offered: Map<string, TunnelOpener>;
let entries: Entry[];
let members: Map<string, { handle: string; certificate?: MemberCertificate }>;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "seat-"));
  store = LocalStore.open(join(folder, "state.db"));
  offered = new Map();
  entries = [];
  members = new Map([[self, { handle: "n1" }]]);
  seat = new Voter(runtime());
  skipWaitAfterEtcdCrash();
  killEtcdOnStop();
});
afterEach(async () => {
  await seat.stop();
  vi.restoreAllMocks();
  store.close();
  rmSync(folder, { recursive: true, force: true });
});

/**
 * An etcd that is ordered to join has no cluster to join here, so it exits, and `start` retries it for 10 seconds.
 * The clock skips those seconds when etcd has exited.
 */
function skipWaitAfterEtcdCrash(): void {
  const now = performance.now.bind(performance);
  const { start } = EtcdProcess.prototype;
  let skippedMs = 0;
  vi.spyOn(performance, "now").mockImplementation(() => now() + skippedMs);
  vi.spyOn(EtcdProcess.prototype, "start").mockImplementation(function (this: EtcdProcess) {
    const unsubscribe = this.onExit(() => {
      skippedMs += 10_000;
    });
    return start.call(this).finally(unsubscribe);
  });
}

/** An etcd that is stopped right after its start may not exit until `stop` kills it, 5 seconds later. */
function killEtcdOnStop(): void {
  const { stop } = EtcdProcess.prototype;
  vi.spyOn(EtcdProcess.prototype, "stop").mockImplementation(function (this: EtcdProcess) {
    const stopped = stop.call(this);
    if (this.pid !== null) process.kill(this.pid, "SIGKILL");
    return stopped;
  });
}

/** Of a member's parts those that its seat uses before it leads. */
function runtime(): MemberContext {
  return partialMember({
    self,
    handle: own.handle,
    options: {
      settings: { stateDir: folder, leaseTtlSeconds: 10 },
      cluster: { id: testCluster, name: "c", publicKey: "" },
      founded: null,
    },
    deps: {
      cephNode: { kinds: new KindRegistry([]) },
      decisions: [],
      store,
      log: quiet,
      now: () => 0,
      steadyNow: () => 0,
      events: { emit: () => undefined },
    },
    mesh: {
      // As the real one: a service is offered once.
      offerTunnel: (service: string, open: TunnelOpener) => {
        if (offered.has(service)) throw new TypeError(`${service} is offered already`);
        offered.set(service, open);
        return () => offered.delete(service);
      },
      openTunnel: () => Promise.reject(new MicrocephError("PEER_UNREACHABLE", "nobody is there")),
    },
    journal: {
      on: () => () => undefined,
      entries: () => entries,
      openEntries: () => [],
      entry: () => undefined,
      members: () => members,
      head: () => null,
      isSealedBy: () => false,
      append: () => 0,
    },
    quorum: { refresh: () => undefined },
    voters: () => [],
    reconcilers: { publishFacts: () => undefined },
    publishVoteLoss: () => undefined,
  });
}

function keep(): void {
  store.put("voter-seat", { mode: "new", members: [own] });
}

/** Decisions about the votes of n2, which has one, n3, which is being given one, and n4, which got none. */
function seatOthers(): void {
  entries = ["done", "open", "abandoned"].map((state, n) => ({
    id: entryId(`${n}-a`),
    kind: kinds.voter,
    body: { peer: testPeer(n + 2) },
    agent: testPeer(n + 2),
    number,
    state: state as Entry["state"],
    handed: true,
    result: null,
    reason: "",
    openedAt: "",
    closedAt: null,
    openedNumber: number,
  }));
  for (const n of [2, 3, 4]) members.set(testPeer(n), { handle: `n${n}` });
}

/** The order to sit, as the lease holder gives it. */
function ordered(
  confirm: () => Promise<void> = async () => undefined,
  by: DecisionNumber = number,
  entry = "1-a",
): Promise<Json> {
  const step = seat.steps()[kinds.voter];
  if (!step) throw new Error("no step");
  const payload = { members: [own] };
  const order = { entry: entryId(entry), kind: kinds.voter, number: by, body: null, payload };
  return step(order, { confirm, signal: new AbortController().signal, log: quiet });
}

describe("a voter's seat", () => {
  it("is not taken by a member that was given none", async () => {
    await seat.start();
    expect(seat.votes).toBe(false);
    await expect(seat.confirm({ entry: "1-a", number })).rejects.toMatchObject({ code: "NO_QUORUM" });
  });

  it("is taken from local disk, and left in order", async () => {
    keep();
    await seat.start();
    expect(seat.votes).toBe(true);
    expect(await seat.confirm({ entry: "1-a", number })).toBe(false);
    await seat.stop();
    expect(seat.votes).toBe(false);
    expect(offered.size).toBe(0);
  });

  it("is given up, with all it left, when the vote is taken away while it is being taken", async () => {
    keep();
    const started = seat.start();
    const base = { id: entryId("9-a"), agent: null, number, handed: false, result: null, reason: "" };
    entries = [
      {
        ...base,
        kind: kinds.voterOut,
        body: { peer: self, handle: "n1" },
        state: "done",
        openedAt: "",
        closedAt: "",
        openedNumber: number,
      },
    ];
    seat.applyJournal();
    await started;
    await expect.poll(() => existsSync(join(folder, "etcd")), { timeout: 20_000 }).toBe(false);
    await expect.poll(() => seat.votes).toBe(false);
    expect(store.get("voter-seat")).toBeUndefined();
    // It sits on nothing of the earlier seat when it is given another.
    entries = [];
    expect(await ordered()).toBeNull();
    expect(seat.votes).toBe(true);
  });

  it("is one, also when the order to take it comes while it is being taken", async () => {
    keep();
    const started = seat.start();
    expect(await ordered()).toBeNull();
    await started;
    expect(seat.votes).toBe(true);
    expect(offered.size).toBe(1);
  });

  it("signs certificates of members by the key in use, read from etcd, and of nobody else", async () => {
    const key = generateClusterKey();
    const successor = generateKeyPair();
    const member = { ...own, generation: 1, decision: 3 };
    members.set(self, { ...own, certificate: signCertificate(member, key) });
    keep();
    await seat.start();
    const client = new EtcdClient({ socketPath: join(folder, "etcd", "client:1") });
    const { id, publicKey, privateKey } = key;
    const secrets = {
      "cluster-key": { id, publicKey, privateKey },
      "cluster-key-after-7-cluster.key": successor,
    };
    for (const [name, value] of Object.entries(secrets)) {
      const put = { do: "put" as const, key: secretKey(name), value: JSON.stringify(value) };
      await client.txn({ compare: [], success: [put], failure: [] });
    }
    const { signal } = new AbortController();
    expect(signerOf(await seat.certify(self, signal))).toBe(publicKey);
    const result = { step: signKeyStep(key, successor.publicKey) };
    entries = [
      {
        id: entryId("7-cluster.key"),
        kind: replaceKeyKind,
        body: { removed: [] },
        agent: null,
        number,
        state: "done",
        handed: false,
        result,
        reason: "",
        openedAt: "",
        closedAt: "",
        openedNumber: number,
      },
    ];
    const certificate = await seat.certify(self, signal);
    expect(
      verifyCertificate(certificate, { cluster: id, peer: self, at: certificateLifetimeMs - 1 }),
    ).toBeDefined();
    expect([signerOf(certificate), certificate.decision]).toEqual([successor.publicKey, 3]);
    await expect(seat.certify(testPeer(2), signal)).rejects.toMatchObject({ code: "NOT_FOUND" });
  });

  it("is taken anew after a recovery, which left its etcd behind, and once", async () => {
    keep();
    await seat.start();
    const former = join(folder, "etcd", "former");
    writeFileSync(former, "");
    expect(await ordered()).toBeNull();
    expect(existsSync(former)).toBe(true);
    const later = { generation: 2, revision: 9 };
    await ordered(undefined, later);
    expect([existsSync(former), seat.votes, seat.generation]).toEqual([false, true, 2]);
    writeFileSync(former, "");
    await ordered(undefined, later);
    expect(existsSync(former)).toBe(true);
  });

  it("is taken anew by another decision: the others took its etcd out while it was away", async () => {
    await ordered();
    const former = join(folder, "etcd", "former");
    writeFileSync(former, "");
    await ordered();
    expect(existsSync(former)).toBe(true);
    await ordered(undefined, { generation: 1, revision: 12 }, "12-a");
    expect([existsSync(former), seat.votes]).toEqual([false, true]);
  });

  it("keeps the data of the same decision after the loss of state.db, and sets other data aside", async () => {
    const forget = async (): Promise<void> => {
      await seat.stop();
      store.delete("voter-seat");
      seat = new Voter(runtime());
    };
    await ordered();
    const former = join(folder, "etcd", "data", "former");
    mkdirSync(dirname(former), { recursive: true });
    writeFileSync(former, "");
    await forget();
    await ordered();
    expect(existsSync(former)).toBe(true);
    await forget();
    await ordered(undefined, { generation: 1, revision: 12 }, "12-a");
    expect([existsSync(former), seat.votes]).toEqual([false, true]);
  });

  it("is not taken, nor remembered, when the decision is no longer open", async () => {
    const closed = async (): Promise<void> => {
      throw new MicrocephError("STALE_DECISION", "no longer open");
    };
    await expect(ordered(closed)).rejects.toMatchObject({ code: "STALE_DECISION" });
    expect(seat.votes).toBe(false);
    expect(store.get("voter-seat")).toBeUndefined();
  });

  it("has ways to those who were seated since, before its etcd looks for them", async () => {
    keep();
    seatOthers();
    await seat.start();
    const sockets = readdirSync(join(folder, "etcd"))
      .filter((name) => /^n\d/.test(name))
      .sort();
    expect(sockets).toEqual(["n1:0", "n2:0", "n3:0"]);
  });

  it("lets nobody to its etcd but members that the journal gives a seat", async () => {
    keep();
    seatOthers();
    members.set(testPeer(5), { handle: "n5" });
    await seat.start();
    const open = offered.get("etcd-peer");
    if (open === undefined) throw new Error("no tunnel is offered");
    for (const n of [2, 3]) (await open(testPeer(n))).destroy();
    for (const n of [4, 5, 6])
      await expect(open(testPeer(n)), `n${n}`).rejects.toMatchObject({ code: "USAGE" });
    // One that was removed keeps what the journal once said of its vote.
    members.delete(testPeer(2));
    await expect(open(testPeer(2))).rejects.toMatchObject({ code: "USAGE" });
  });
});
