import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { clusterId } from "#ids/ids.ts";
import { verifyCertificate, verifyTombstone } from "#mesh/identity/certificate.ts";
import { generateClusterKey, verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { foldRecords } from "#state/journal/fold.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { hashOf } from "#state/journal/record.ts";
import { RecordTable } from "#state/journal/record-table.ts";
import type { JournalRecord } from "#state/journal/types.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { key, RecordChain } from "#test/support/journal-records.ts";
import { silent } from "#test/support/simulated-voter.ts";

let directory: string;
let store: LocalStore;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "copy-"));
  store = LocalStore.open(join(directory, "state.db"));
});
afterEach(() => {
  store.close();
  rmSync(directory, { recursive: true, force: true });
});

function opened(options: { cluster?: typeof key.id; witness?: string } = {}): JournalCopy {
  const copy = new JournalCopy(
    { cluster: options.cluster ?? key.id, clusterKey: key.publicKey },
    {
      store,
      verify: verifyWithClusterKey,
      proofs: {
        certificate: (value) => verifyCertificate(value, { cluster: key.id }),
        tombstone: (value) => verifyTombstone(value, { cluster: key.id }),
      },
      trustedSealKey: () => options.witness ?? null,
      log: silent,
    },
  );
  copy.open();
  return copy;
}

function threeRecords(): RecordChain {
  const chain = new RecordChain();
  const entry = chain.open({ body: { n: 1 } });
  chain.add({ event: "restamp", entry });
  chain.add({ event: "done", entry });
  return chain;
}

describe("JournalCopy", () => {
  test("takes records in order, once, and has them after a reopen", () => {
    const { records } = threeRecords();
    const copy = opened();
    const heads: number[] = [];
    copy.on("change", (head) => heads.push(head.revision));
    expect(copy.head()).toBe(null);
    expect(copy.append(records.slice(0, 2))).toBe(2);
    expect(copy.append(records)).toBe(1);
    expect(copy.append(records)).toBe(0);
    expect(heads).toEqual([2, 3]);
    const again = opened();
    expect(again.head()).toEqual({ generation: 1, revision: 3 });
    expect(again.records(1, 10)).toEqual(records.slice(1));
    expect(again.records(0, 1)).toEqual(records.slice(0, 1));
    expect(again.entries().map(({ state, body }) => [state, body])).toEqual([["done", { n: 1 }]]);
    expect(again.openEntries()).toEqual([]);
    expect(again.last()).toEqual(records[2]);
    expect(again.hashAt(3)).toBe(hashOf(records[2] as JournalRecord));
  });

  test("fields that this version does not know are kept, and covered by the signature", () => {
    const chain = new RecordChain();
    chain.add({ event: "open", later: "x" } as unknown as { event: "open" });
    const copy = opened();
    expect(copy.append(chain.records)).toBe(1);
    expect(copy.records(0, 1)).toEqual(chain.records);
    expect(opened().append([{ ...chain.records[0], later: "y" }])).toBe(0);
  });

  const strangeKey = generateClusterKey();
  test.for<{ what: string; spoil: (records: JournalRecord[]) => unknown[]; taken: number; counter: string }>([
    {
      what: "a record that is missing",
      spoil: ([a, , c]) => [a, c],
      taken: 1,
      counter: "outOfOrder",
    },
    {
      what: "a changed body",
      spoil: ([a, b, c]) => [{ ...a, body: { n: 2 } }, b, c],
      taken: 0,
      counter: "badSignature",
    },
    {
      what: "a wrong hash of the one before",
      spoil: ([a, b]) => [a, { ...b, previous: "0".repeat(64) }],
      taken: 1,
      counter: "forked",
    },
    {
      what: "an earlier lease after a later one",
      spoil: ([a]) => {
        const chain = new RecordChain(a ? [a] : []);
        chain.epoch = 9;
        chain.open();
        return chain.records;
      },
      taken: 1,
      counter: "forked",
    },
    {
      what: "another key's signature",
      spoil: ([a]) => [{ ...a, signature: strangeKey.publicKey.repeat(2) }],
      taken: 0,
      counter: "badSignature",
    },
    { what: "no record at all", spoil: ([a]) => [a, "x"], taken: 1, counter: "malformed" },
    {
      what: "JSON that is nested too deep",
      spoil: ([a]) => [{ ...a, body: JSON.parse("[".repeat(20_000) + "]".repeat(20_000)) }],
      taken: 0,
      counter: "malformed",
    },
  ])("refuses $what and what follows", ({ spoil, taken, counter }) => {
    const copy = opened();
    expect(copy.append(spoil(threeRecords().records))).toBe(taken);
    expect(copy.counters()[counter]).toBe(1);
    expect(copy.head()?.revision ?? 0).toBe(taken);
  });

  test("notes a signed rival of the same generation, and takes it only when told to adopt it", () => {
    const { records } = threeRecords();
    const copy = opened();
    copy.append(records);
    const rival = new RecordChain(records.slice(0, 1));
    rival.open({ kind: "test.rival" });
    const forged = rival.records.slice(1).map((record) => ({ ...record, reason: "forged" }));
    expect([copy.append(forged), copy.adopt(forged), copy.isContradicted]).toEqual([0, false, false]);
    expect([copy.append(rival.records), copy.isContradicted]).toEqual([0, true]);
    expect(copy.records(0, 9)).toEqual(records);
    expect(copy.adopt(rival.records.slice(1))).toBe(true);
    rival.generation = 2;
    rival.open();
    expect([copy.append(rival.records), copy.isContradicted]).toEqual([1, false]);
    expect(opened().records(0, 9)).toEqual(rival.records);
  });

  test("another continuation of the same generation is refused, one of a later generation replaces", () => {
    const { records } = threeRecords();
    const copy = opened();
    copy.append(records);
    const rival = new RecordChain(records.slice(0, 1));
    rival.open({ kind: "test.rival" });
    expect(copy.append(rival.records)).toBe(0);
    expect(copy.counters().forked).toBe(1);
    const recovered = new RecordChain(records.slice(0, 1));
    recovered.generation = 2;
    recovered.epoch = 3;
    recovered.open({ kind: "test.recovered" });
    recovered.open({ kind: "test.more" });
    expect(copy.append(recovered.records)).toBe(2);
    for (const each of [copy, opened()]) {
      expect(each.head()).toEqual({ generation: 2, revision: 3 });
      expect(each.openEntries().map(({ id }) => id)).toEqual([
        "1-test.thing",
        "1000000000002-test.recovered",
        "1000000000003-test.more",
      ]);
    }
    // And the lost ones do not come back.
    expect(copy.append(records)).toBe(0);
  });

  describe("once the cluster's key was replaced", () => {
    const fromOther = { fromVoter: false };

    /** Two records by the first key, its replacement, and one that is sealed. */
    function replacedOnce(): RecordChain {
      const chain = threeRecords();
      chain.replaceKey();
      chain.open();
      return chain;
    }

    test("the first key alone continues nothing; the one in use does, through every replacement", () => {
      const chain = replacedOnce();
      const copy = opened();
      expect(copy.take(chain.records, fromOther)).toEqual({ taken: 6, unsealed: false });
      const forged = new RecordChain(chain.records);
      forged.open({ reason: "by the first key" });
      expect(copy.take(forged.records, fromOther)).toEqual({ taken: 0, unsealed: true });
      const former = chain.successor;
      chain.replaceKey();
      chain.open();
      expect(copy.take(chain.records, fromOther)).toEqual({ taken: 3, unsealed: false });
      const late = new RecordChain(chain.records);
      late.successor = former;
      late.open();
      late.replaceKey();
      late.open();
      for (const each of [copy, opened()]) {
        expect(each.take(late.records, fromOther)).toEqual({ taken: 0, unsealed: true });
      }
      expect(copy.counters().unsealed).toBe(2);
    });

    test("a former key undoes nothing under a later generation", () => {
      const chain = replacedOnce();
      const copy = opened();
      copy.append(chain.records);
      for (const from of [1, 3, 5]) {
        const forged = new RecordChain(chain.records.slice(0, from));
        forged.generation = 2;
        forged.open();
        expect(copy.take(forged.records, fromOther).taken, `from ${from}`).toBe(0);
      }
      const recovered = new RecordChain(chain.records.slice(0, 5));
      recovered.generation = 2;
      recovered.successor = chain.successor;
      recovered.open();
      expect(copy.take(recovered.records, fromOther).taken).toBe(1);
    });

    test("what voters of the release before write counts from a voter, or once a sealed record follows", () => {
      const chain = replacedOnce();
      const copy = opened();
      copy.append(chain.records);
      const { successor } = chain;
      chain.successor = null;
      chain.open();
      chain.open();
      expect(copy.take(chain.records, fromOther).taken).toBe(0);
      expect(copy.take(chain.records.slice(0, 7), { fromVoter: true }).taken).toBe(1);
      chain.successor = successor;
      chain.open();
      expect(copy.take(chain.records, fromOther)).toEqual({ taken: 2, unsealed: false });
    });

    test("a new member takes only a journal that goes back from who admitted it", () => {
      const chain = replacedOnce();
      const witness = chain.replaceKey().publicKey;
      chain.open();
      const copy = opened({ witness });
      // By one that was removed, which knows every key but the last.
      const forged = threeRecords();
      forged.replaceKey();
      forged.open();
      for (const lie of [threeRecords(), forged, new RecordChain(chain.records.slice(0, -1))]) {
        expect(copy.take(lie.records, fromOther)).toEqual({ taken: 0, unsealed: true });
      }
      expect(chain.records.map((record) => copy.mayVouch(record)).lastIndexOf(false)).toBe(7);
      expect(copy.take(chain.records, fromOther)).toEqual({ taken: 9, unsealed: false });
    });

    test("a journal in which nobody has sealed yet is taken as before", () => {
      const chain = threeRecords();
      chain.replaceKey();
      chain.successor = null;
      chain.open();
      expect(opened().take(chain.records, fromOther)).toEqual({ taken: 6, unsealed: false });
    });
  });

  test("members are who was admitted and not removed", () => {
    const chain = new RecordChain();
    const [a, b] = [chain.admit(1), chain.admit(2)];
    chain.open({ kind: "member.admit", body: { peer: a, name: "n9", handle: "n9" } });
    const copy = opened();
    copy.append(chain.records);
    expect(
      [...copy.members().values()].map(({ peer, handle, name, entry }) => [peer, handle, name, entry]),
    ).toEqual([
      [a, "n1", "n1", "1-member.admit"],
      [b, "n2", "n2", "3-member.admit"],
    ]);
    expect(copy.members().get(a)?.certificate.peer).toBe(a);
    chain.remove(a, "n1");
    copy.append(chain.records);
    expect([...copy.members().keys()]).toEqual([b]);
    expect(copy.tombstones().get(a)?.handle).toBe("n1");
    expect(copy.tombstones().has(b)).toBe(false);
  });

  test("members are not found anew after a decision about something else", () => {
    const chain = new RecordChain();
    chain.admit(1);
    const copy = opened();
    copy.append(chain.records);
    const before = copy.members();
    chain.add({ event: "done", entry: chain.open() });
    expect(copy.append(chain.records)).toBe(2);
    expect(copy.members()).toBe(before);
  });

  test("damaged rows are dropped with all that follow, and can be had again", () => {
    const { records } = threeRecords();
    opened().append(records);
    store.db.exec("UPDATE journal SET record = replace(record, 'restamp', 'handed') WHERE revision = 2");
    const copy = opened();
    expect(copy.head()?.revision).toBe(1);
    expect(copy.append(records)).toBe(2);
  });

  describe("with a long history", () => {
    const chain = new RecordChain();
    const early = chain.open();
    chain.replaceKey();
    while (chain.records.length < 383)
      chain.add({ event: "done", entry: chain.open({ reason: "old" }), reason: "fine" });
    chain.add({ event: "handed", entry: early });
    const foldOf = (length: number) => [...foldRecords(chain.records.slice(0, length)).entries.values()];
    beforeEach(() => {
      opened().append(chain.records);
      opened();
    });

    test("starts without parsing old records, and still demands seals", () => {
      using readSound = vi.spyOn(RecordTable.prototype, "readSound");
      const copy = opened();
      expect(readSound.mock.calls.map(([after]) => after)).toEqual([384]);
      expect([copy.entries(), copy.last()]).toEqual([foldOf(384), chain.records.at(-1)]);
      const unsealed = new RecordChain(chain.records).add({ event: "open" });
      expect(copy.take([unsealed], { fromVoter: false })).toEqual({ taken: 0, unsealed: true });
    });

    test.for<[string, number]>([
      ["UPDATE journal SET record = replace(record, 'old', 'odd') WHERE revision = 200", 199],
      ["UPDATE journal SET hash = 'a' WHERE revision = 1", 0],
      ["UPDATE journal SET hash = 'a' WHERE revision = 129", 128],
      ["DELETE FROM journal WHERE revision > 300", 300],
      ["UPDATE journal_fold SET segment = replace(segment, 'fine', 'fire')", 384],
    ])("notices %s", ([damage, length]) => {
      store.db.exec(damage);
      const copy = opened();
      expect(copy.entries()).toEqual(foldOf(length));
      expect(copy.append(chain.records)).toBe(384 - length);
      expect([copy.entries(), opened().entries()]).toEqual([foldOf(384), foldOf(384)]);
    });

    test("starts although the cache cannot be written", () => {
      store.db.exec(`DELETE FROM journal_fold;
        CREATE TRIGGER fails BEFORE INSERT ON journal_fold BEGIN SELECT RAISE(ABORT, 'disk I/O error'); END`);
      expect(opened().entries()).toEqual(foldOf(384));
    });

    test("shows no partial history if a read fails after a recovery", () => {
      const copy = opened();
      const recovered = new RecordChain(chain.records.slice(0, 380));
      recovered.generation = 2;
      recovered.open();
      using _read = vi.spyOn(RecordTable.prototype, "readSound").mockImplementation(() => {
        throw new Error("disk I/O error");
      });
      expect(() => copy.append(recovered.records)).toThrow("disk I/O error");
      expect([copy.entries(), copy.last()]).toEqual([foldOf(384), chain.records.at(-1)]);
    });

    test("forgets the entries that a recovery has replaced", () => {
      const recovered = new RecordChain(chain.records.slice(0, 200));
      recovered.generation = 2;
      while (recovered.records.length < 400) recovered.open();
      opened().append(recovered.records);
      expect(opened().entries()).toEqual([...foldRecords(recovered.records).entries.values()]);
    });
  });

  test("refuses a well-linked chain from its first forged signature on", () => {
    const chain = threeRecords();
    for (const _ of [1, 2]) chain.open({ signature: "forged" });
    expect(opened().append(chain.records)).toBe(3);
  });

  test("a copy of another cluster is refused", () => {
    const copy = opened();
    copy.append(threeRecords().records);
    expect(() => opened({ cluster: clusterId("f".repeat(32)) })).toThrow(/belongs to another cluster/);
  });
});
