import { describe, expect, test, vi } from "vitest";
import type { ErrorCode } from "#errors/codes.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { clusterId } from "#ids/ids.ts";
import { signWithClusterKey, verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import type { Transaction } from "#state/etcd/etcd-api.ts";
import { Decider } from "#state/journal/decider.ts";
import { headKey, recordPrefix } from "#state/journal/keys.ts";
import { hashOf, recordDomain, signedText, withoutSeal } from "#state/journal/record.ts";
import { restoreEtcd } from "#state/journal/restore-etcd.ts";
import { agentPeer, key } from "#test/support/journal-records.ts";
import { MemoryCopy } from "#test/support/memory-copy.ts";
import { noFaults } from "#test/support/simulated-etcd.ts";
import {
  type SimulatedVoter,
  SimulatedVoters,
  silent,
  simulatedCluster,
} from "#test/support/simulated-voter.ts";

const draft = { kind: "ceph.mon", body: { handle: "n4" }, agent: agentPeer, reason: "third monitor" };
const other = { ...draft, body: { handle: "n5" } };
const writes = (transaction: { success: readonly { do: string; key: string }[] }) =>
  transaction.success.some((operation) => operation.do === "put" && operation.key.startsWith(recordPrefix));

class Deciding {
  readonly voters = new SimulatedVoters();

  /** A decider on a node of its own; with the lease when it is the first. */
  decider(name: string, options: { generation?: number; cluster?: string } = {}) {
    const voter = this.voters.voter(name);
    const copy = new MemoryCopy();
    const decider = new Decider(
      { cluster: clusterId(options.cluster ?? simulatedCluster), generation: options.generation ?? 1 },
      {
        etcd: voter.etcd,
        lease: voter.lease,
        clusterKey: () => key,
        sign: signWithClusterKey,
        copy,
        now: () => 1_700_000_000_000 + this.voters.time.now(),
        log: silent,
      },
    );
    return { voter, copy, decider };
  }

  async ready(name: string, options: { generation?: number } = {}) {
    const made = this.decider(name, options);
    made.voter.lease.start();
    await this.voters.pass(200);
    await this.settle(made.decider.restampOpen());
    return made;
  }

  settle<T>(work: Promise<T>): Promise<T> {
    return this.voters.settle(work);
  }

  async codeOf(work: Promise<unknown>): Promise<ErrorCode | "done"> {
    return this.settle(
      work.then(
        () => "done" as const,
        (error: unknown) => {
          if (isMicrocephError(error)) return error.code;
          throw error;
        },
      ),
    );
  }

  /** The lease goes from one voter to another. */
  async handOver(from: SimulatedVoter, to: SimulatedVoter): Promise<void> {
    await this.settle(from.lease.stop());
    to.lease.start();
    await this.voters.pass(300);
  }
}

describe("Decider on an etcd that was rolled back", () => {
  /** The copy has two decisions, of which the first is done. etcd has `rivals` other decisions instead. */
  async function rolledBack(rivals: number) {
    const before = new Deciding();
    const original = await before.ready("n1");
    const { id } = await before.settle(original.decider.open(draft));
    await before.settle(original.decider.close(id, "done", { reason: "" }));
    await before.settle(original.decider.open(other));
    const world = new Deciding();
    const first = await world.ready("n1");
    for (let count = 0; count < rivals; count += 1) {
      await world.settle(first.decider.open({ ...draft, kind: "test.rival" }));
    }
    await world.settle(first.voter.lease.stop());
    return { world, records: original.copy.records, entries: original.copy.entries() };
  }

  test.each([0, 1, 3, 5])("decides nothing, after %i decisions of its own", async (rivals) => {
    const { world, records } = await rolledBack(rivals);
    const { voter, decider, copy } = world.decider("n2");
    copy.append(records);
    voter.lease.start();
    await world.voters.pass(200);
    const decided = decider.restampOpen().then(() => decider.open(draft));
    await expect(world.settle(decided)).rejects.toThrow(
      /etcd has lost recent cluster decisions|forks the journal/,
    );
    expect((await world.settle(voter.etcd.range(recordPrefix, { prefix: true }))).kvs).toHaveLength(rivals);
  });

  test.each([0, 1, 3, 5])(
    "continues the copy once etcd is restored, after %i decisions of its own",
    async (rivals) => {
      const { world, records, entries } = await rolledBack(rivals);
      const { voter, decider, copy } = world.decider("n2", { generation: 2 });
      const restore = (): Promise<void> =>
        world.settle(
          restoreEtcd(voter.etcd, records, { cluster: clusterId(simulatedCluster), generation: 2 }),
        );
      await restore();
      await restore();
      voter.lease.start();
      await world.voters.pass(200);
      const open = await world.settle(decider.restampOpen());
      expect(open).toEqual([{ ...entries[1], number: { generation: 2, revision: 4 } }]);
      // A repetition after a crash must not undo the new generation's records.
      await restore();
      await world.settle(decider.open(draft));
      expect(copy.records.slice(0, 3)).toEqual(records);
      expect(copy.entries().map(({ state }) => state)).toEqual(["done", "open", "open"]);
      expect((await world.settle(voter.etcd.range(recordPrefix, { prefix: true }))).kvs).toHaveLength(5);
    },
  );
});

describe("Decider", () => {
  test("numbers records without gap, chains and signs them", async () => {
    const world = new Deciding();
    const { decider, copy, voter } = await world.ready("n1");
    const entry = await world.settle(decider.open(draft));
    expect(entry).toMatchObject({ id: "1-ceph.mon", state: "open", number: { generation: 1, revision: 1 } });
    expect(await world.settle(decider.handed(entry.id))).toMatchObject({
      handed: true,
      number: { revision: 1 },
    });
    expect(await world.settle(decider.restamp(entry.id))).toMatchObject({ number: { revision: 3 } });
    await world.settle(decider.close(entry.id, "done", { result: { epoch: 4 }, reason: "in quorum" }));
    expect(copy.records.map(({ revision, event }) => [revision, event])).toEqual([
      [1, "open"],
      [2, "handed"],
      [3, "restamp"],
      [4, "done"],
    ]);
    for (const [index, record] of copy.records.entries()) {
      const before = copy.records[index - 1];
      expect(record.previous).toBe(before ? hashOf(before) : "");
      expect(record.by).toBe(voter.peer);
      expect(verifyWithClusterKey(key.publicKey, recordDomain, signedText(record), record.signature)).toBe(
        true,
      );
    }
  });

  test("refuses without the lease, and before it has re-stamped", async () => {
    const world = new Deciding();
    const { decider, voter } = world.decider("n1");
    expect(await world.codeOf(decider.open(draft))).toBe("LEASE_LOST");
    voter.lease.start();
    await world.voters.pass(200);
    expect(await world.codeOf(decider.open(draft))).toBe("NOT_READY");
    await world.settle(decider.restampOpen());
    expect(await world.codeOf(decider.open(draft))).toBe("done");
    expect(await world.codeOf(decider.open(other, { epoch: 1 }))).toBe("LEASE_LOST");
  });

  test("a new holder gives every open entry a new number, once, before anything else", async () => {
    const world = new Deciding();
    const first = await world.ready("n1");
    const [a, b, c] = [
      await world.settle(first.decider.open(draft)),
      await world.settle(first.decider.open(other)),
      await world.settle(first.decider.open({ ...draft, kind: "ceph.daemon" })),
    ];
    await world.settle(first.decider.close(b.id, "abandoned", { reason: "no" }));
    const second = world.decider("n2");
    await world.handOver(first.voter, second.voter);
    expect(await world.codeOf(second.decider.handed(a.id))).toBe("NOT_READY");
    const stamped = await world.settle(second.decider.restampOpen());
    expect(stamped.map(({ id, number }) => [id, number.revision])).toEqual([
      [a.id, 5],
      [c.id, 6],
    ]);
    expect((await world.settle(second.decider.restampOpen())).map(({ number }) => number.revision)).toEqual([
      5, 6,
    ]);
    expect(await world.settle(second.decider.confirm(a.id, a.number))).toBe(false);
    expect(await world.settle(second.decider.confirm(a.id, { generation: 1, revision: 5 }))).toBe(true);
    expect(second.copy.records.length).toBe(6);
    // The old holder's own belief does not count.
    expect(await world.codeOf(first.decider.open(draft))).toBe("LEASE_LOST");
  });

  test("a holder that does not know yet that it was deposed writes nothing", async () => {
    const world = new Deciding();
    const first = await world.ready("n1");
    const second = world.decider("n2");
    let deposed = false;
    first.voter.beforeTxn = async (transaction) => {
      if (deposed || !writes(transaction)) return;
      deposed = true;
      world.voters.time.pause(first.voter.process);
      await second.voter.lease.revokeHolder(first.voter.peer);
      second.voter.lease.start();
      await world.voters.time.sleep(500, null);
      await second.decider.restampOpen();
      world.voters.time.resume(first.voter.process);
    };
    expect(await world.codeOf(first.decider.open(draft))).toBe("LEASE_LOST");
    expect(world.voters.etcd.peek(headKey)).toBe(undefined);
  });

  test("ends an entry once, and one in its agent's hands only with the agent's promise", async () => {
    const world = new Deciding();
    const { decider, copy } = await world.ready("n1");
    const entry = await world.settle(decider.open(draft));
    await world.settle(decider.handed(entry.id));
    await world.settle(decider.handed(entry.id));
    expect(await world.codeOf(decider.close(entry.id, "abandoned", { reason: "no" }))).toBe(
      "CANCEL_NOT_ACKNOWLEDGED",
    );
    const ending = { reason: "no", cancelAcknowledged: true };
    const ended = await world.settle(decider.close(entry.id, "abandoned", ending));
    expect(await world.settle(decider.close(entry.id, "abandoned", ending))).toEqual(ended);
    expect(await world.codeOf(decider.close(entry.id, "done", { reason: "" }))).toBe("STALE_DECISION");
    expect(await world.codeOf(decider.restamp(entry.id))).toBe("STALE_DECISION");
    expect(await world.settle(decider.confirm(entry.id, entry.number))).toBe(false);
    expect(copy.records.map(({ event }) => event)).toEqual(["open", "handed", "abandoned"]);
    const bereft = await world.settle(decider.open(draft));
    await world.settle(decider.handed(bereft.id));
    const gone = { reason: "its node is dead", agentGone: true };
    expect(await world.settle(decider.close(bereft.id, "abandoned", gone))).toMatchObject({
      state: "abandoned",
      result: { cancelAcknowledged: false, agentGone: true },
    });
    expect(copy.entries().find(({ id }) => id === bereft.id)?.state).toBe("abandoned");
    const own = await world.settle(decider.open({ ...draft, agent: null }));
    await world.settle(decider.handed(own.id));
    expect(await world.codeOf(decider.close(own.id, "abandoned", { reason: "no" }))).toBe("done");
  });

  describe("with the outcome unknown", () => {
    test("an answer that was lost is looked up: written once", async () => {
      const world = new Deciding();
      const { decider, copy, voter } = await world.ready("n1");
      voter.txnFaults = (transaction) => (writes(transaction) ? { ...noFaults, answerLost: 1 } : undefined);
      const entry = await world.settle(decider.open(draft));
      expect(entry.number.revision).toBe(1);
      expect(copy.records.length).toBe(1);
    });

    test("a request that was lost is sent again, the same bytes", async () => {
      const world = new Deciding();
      const { decider, copy, voter } = await world.ready("n1");
      let lost = 0;
      voter.txnFaults = (transaction) => {
        if (!writes(transaction) || lost > 0) return undefined;
        lost += 1;
        return { ...noFaults, requestLost: 1 };
      };
      const entry = await world.settle(decider.open(draft));
      expect([lost, entry.number.revision, copy.records.length]).toEqual([1, 1, 1]);
    });

    test.for([
      { again: draft, what: "the same draft is the same entry", code: "done" },
      { again: other, what: "another draft was planned without knowing", code: "STALE_DECISION" },
    ])("applied after the caller was told nothing: $what", async ({ again, code }) => {
      const world = new Deciding();
      const { decider, copy, voter } = await world.ready("n1");
      let tries = 0;
      voter.txnFaults = (transaction) => {
        if (!writes(transaction)) return undefined;
        tries += 1;
        return tries === 1 ? { ...noFaults, requestLost: 1 } : { ...noFaults, appliedLate: 1 };
      };
      expect(await world.codeOf(decider.open(draft))).toMatch(/DEADLINE_EXCEEDED|NO_QUORUM/);
      voter.txnFaults = () => undefined;
      await world.voters.pass(20_000);
      expect(copy.records).toEqual([]);
      expect(await world.codeOf(decider.open(again))).toBe(code);
      expect(copy.openEntries().map(({ body }) => body)).toEqual([draft.body]);
      // From then on everything is known again.
      expect(await world.codeOf(decider.open(other))).toBe("done");
      expect(copy.records.length).toBe(2);
    });

    test("applied just before the head is read for another draft: that draft is refused", async () => {
      const world = new Deciding();
      const { decider, copy, voter } = await world.ready("n1");
      const delayed: Transaction[] = [];
      voter.txnFaults = (transaction) => {
        if (!writes(transaction)) return undefined;
        delayed.push(transaction);
        return { ...noFaults, requestLost: 1 };
      };
      expect(await world.codeOf(decider.open(draft))).toMatch(/DEADLINE_EXCEEDED|NO_QUORUM/);
      voter.txnFaults = () => undefined;
      voter.beforeTxn = async () => {
        for (const transaction of delayed.splice(0)) await voter.etcd.txn(transaction);
      };
      expect(await world.codeOf(decider.open(other))).toBe("STALE_DECISION");
      expect(copy.openEntries().map(({ body }) => body)).toEqual([draft.body]);
    });

    test("applied late, and found by another call: a draft that waited behind that call is refused", async () => {
      const world = new Deciding();
      const { decider, copy, voter } = await world.ready("n1");
      const earlier = await world.settle(decider.open({ ...draft, kind: "ceph.mgr" }));
      voter.txnFaults = (transaction) => (writes(transaction) ? { ...noFaults, appliedLate: 1 } : undefined);
      const givenUp = decider.open(draft).catch(() => "unknown");
      expect(await world.settle(givenUp)).toBe("unknown");
      voter.txnFaults = () => undefined;
      await world.voters.pass(20_000);
      const closing = decider.close(earlier.id, "done", { reason: "carried out" });
      expect(await world.codeOf(decider.open(other))).toBe("STALE_DECISION");
      expect((await closing).state).toBe("done");
      expect(copy.openEntries().map(({ body }) => body)).toEqual([draft.body]);
    });

    test("given up, and never applied: the next decision takes its number", async () => {
      const world = new Deciding();
      const { decider, copy, voter } = await world.ready("n1");
      voter.txnFaults = (transaction) => (writes(transaction) ? { ...noFaults, requestLost: 1 } : undefined);
      expect(await world.codeOf(decider.open(draft))).toMatch(/DEADLINE_EXCEEDED|NO_QUORUM/);
      voter.txnFaults = () => undefined;
      expect(await world.codeOf(decider.open(other))).toBe("done");
      expect(copy.records.map(({ revision, body }) => [revision, body])).toEqual([[1, other.body]]);
    });

    test("without a majority nothing is decided and nothing confirmed", async () => {
      const world = new Deciding();
      const { decider, copy } = await world.ready("n1");
      const entry = await world.settle(decider.open(draft));
      world.voters.etcd.cut("n2");
      world.voters.etcd.cut("n3");
      expect(await world.codeOf(decider.open(other))).toMatch(/DEADLINE_EXCEEDED|NO_QUORUM/);
      expect(await world.codeOf(decider.confirm(entry.id, entry.number))).toMatch(
        /DEADLINE_EXCEEDED|NO_QUORUM/,
      );
      expect(copy.records.length).toBe(1);
    });
  });

  test("refuses a draft that was planned while the copy lacked the last decision", async () => {
    const world = new Deciding();
    const { decider, copy } = await world.ready("n1");
    vi.spyOn(copy, "append").mockImplementationOnce(() => {
      throw new Error("disk full");
    });
    await world.settle(decider.open(draft));
    expect(await world.codeOf(decider.open(other))).toBe("STALE_DECISION");
    expect(copy.openEntries().map(({ body }) => body)).toEqual([draft.body]);
  });

  test("a later generation counts on, and is never left again", async () => {
    const world = new Deciding();
    const first = await world.ready("n1");
    await world.settle(first.decider.open(draft));
    const recovered = world.decider("n2", { generation: 3 });
    await world.handOver(first.voter, recovered.voter);
    const [stamped] = await world.settle(recovered.decider.restampOpen());
    expect(stamped?.number).toEqual({ generation: 3, revision: 2 });
    expect((await world.settle(recovered.decider.open(other))).id).toBe("2000000000003-ceph.mon");
    const behind = world.decider("n3", { generation: 1 });
    await world.handOver(recovered.voter, behind.voter);
    const [again] = await world.settle(behind.decider.restampOpen());
    expect(again?.number).toEqual({ generation: 3, revision: 4 });
  });

  test("each record is sealed by the key that is in use when it is written", async () => {
    const world = new Deciding();
    const first = await world.ready("n1");
    let inUse: string | null = null;
    const sealing = new Decider(
      { cluster: simulatedCluster, generation: 1 },
      {
        etcd: first.voter.etcd,
        lease: first.voter.lease,
        clusterKey: () => key,
        sign: signWithClusterKey,
        seal: async (text) => inUse && `${inUse} over ${text.length}`,
        copy: first.copy,
        now: () => 0,
        log: silent,
      },
    );
    await world.settle(sealing.restampOpen());
    await world.settle(sealing.open(draft));
    inUse = "k1";
    await world.settle(sealing.open(other));
    const [plain, sealed] = first.copy.records;
    if (plain === undefined || sealed === undefined) throw new Error("not written");
    expect(plain).not.toHaveProperty("seal");
    expect(sealed.seal).toBe(`k1 over ${withoutSeal(sealed).length}`);
    // Members of the release before go by the first key alone: it signs the seal, too.
    const { signature } = sealed;
    expect(verifyWithClusterKey(key.publicKey, recordDomain, signedText(sealed), signature)).toBe(true);
  });

  test("refuses the journal of another cluster", async () => {
    const world = new Deciding();
    const first = await world.ready("n1");
    await world.settle(first.decider.open(draft));
    const stranger = world.decider("n2", { cluster: "f".repeat(32) });
    await world.handOver(first.voter, stranger.voter);
    expect(await world.codeOf(stranger.decider.restampOpen())).toBe("STATE_CORRUPT");
  });

  test("secrets are fenced like decisions, and made once", async () => {
    const world = new Deciding();
    const first = await world.ready("n1");
    let made = 0;
    const make = () => `key ${++made}`;
    expect(await world.settle(first.decider.ensureSecret("ceph", make))).toBe("key 1");
    expect(await world.settle(first.decider.ensureSecret("ceph", make))).toBe("key 1");
    await world.settle(first.decider.putSecret("cluster-key", { seed: "x" }));
    const second = world.decider("n2");
    expect(await world.settle(second.decider.getSecret("cluster-key"))).toEqual({ seed: "x" });
    expect(await world.settle(second.decider.getSecret("none"))).toBe(undefined);
    expect(await world.codeOf(second.decider.putSecret("cluster-key", 1))).toBe("LEASE_LOST");
    // Deposed without knowing: what it believes is of no use.
    const lease = first.voter.lease.held();
    await world.handOver(first.voter, second.voter);
    const deposed = new Decider(
      { cluster: simulatedCluster, generation: 1 },
      {
        etcd: first.voter.etcd,
        lease: { held: () => lease },
        clusterKey: () => key,
        sign: signWithClusterKey,
        copy: first.copy,
        now: () => 0,
        log: silent,
      },
    );
    expect(await world.codeOf(deposed.putSecret("cluster-key", 1))).toBe("LEASE_LOST");
    expect(await world.codeOf(deposed.ensureSecret("new", make))).toBe("LEASE_LOST");
    expect(await world.settle(second.decider.ensureSecret("ceph", make))).toBe("key 1");
  });
});

test("a new leader writes no record for an open permit, and only the new leader can grant it", async () => {
  const world = new Deciding();
  const first = await world.ready("n1");
  const { id } = await world.settle(first.decider.open({ ...draft, kind: "cluster.permit", agent: null }));
  const second = world.decider("n2");
  await world.handOver(first.voter, second.voter);
  await world.settle(second.decider.restampOpen());
  expect(await world.codeOf(first.decider.handed(id))).toBe("LEASE_LOST");
  await world.settle(second.decider.handed(id));
  await world.settle(second.decider.close(id, "done", { reason: "released" }));
  expect(second.copy.records.map(({ event }) => event)).toEqual(["open", "handed", "done"]);
});
