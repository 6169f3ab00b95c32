import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { z } from "zod";
import { EntryKind } from "#state/document/entry-kind.ts";
import { byProperty } from "#state/document/merge-rule.ts";
import { maxRemovals } from "#state/document/observations.ts";
import { maxChanges } from "#state/document/replica.ts";
import { putDocument } from "#state/document/saved-document.ts";
import { longTest } from "#test/support/exhaustive.ts";
import { cluster, convert, facts, peer, synchronise, type TestNode, TestNodes } from "./fixture.ts";

const run = new EntryKind({ key: "run.", schema: z.number(), merge: "observed" });
const pair = new EntryKind({
  key: "pair",
  schema: z.object({ a: z.number(), b: z.number() }),
  merge: byProperty<{ a: number; b: number }>(),
});

let nodes: TestNodes;
let clock: number;
beforeEach(() => {
  nodes = new TestNodes();
  clock = Date.parse("2026-01-01T00:00:00Z");
});
afterEach(() => nodes.remove());

function add(options: { refetch?: boolean } = {}): TestNode {
  const node = nodes.add({ entries: [run, pair], now: () => (clock += 1000), ...options });
  node.store.db.exec("PRAGMA synchronous = OFF");
  return node;
}

async function converted(): Promise<[TestNode, TestNode]> {
  const [a, b] = [add(), add()];
  await convert(a);
  await synchronise(a, b);
  return [a, b];
}

const settingsOf = ({ document }: TestNode) => document.view().settings;
const lostOn = ({ document }: TestNode) => document.lostEdits().map(({ text }) => text);

describe("observations", () => {
  test("reach and leave a member with a full disk, and are stored once it has space", async () => {
    const [full, other] = await converted();
    const large = { disks: "x".repeat(30_000) };
    const limitTo = (pages: unknown) => full.store.db.exec(`PRAGMA max_page_count = ${pages}`);
    full.store.db.exec("VACUUM");
    limitTo(full.store.db.prepare("PRAGMA page_count").get()?.page_count);
    full.document.setFacts(facts("full", large));
    other.document.setFacts(facts("other", large));
    // A hold on a restore is an observation too, and its writer relies on it being on disk.
    expect(() => run.put(full.document, 1, "hold")).toThrow(expect.objectContaining({ code: "DISK_FULL" }));
    await synchronise(full, other);
    const names = ({ document }: TestNode) => Object.values(document.view().nodes).map(({ name }) => name);
    expect([names(full).sort(), names(other).sort()]).toEqual(Array(2).fill(["full", "other"]));

    limitTo(1_000_000);
    run.put(full.document, 1, "hold");
    full.restart();
    expect(names(full).sort()).toEqual(["full", "other"]);
  });

  test("leave no history, and are durable and replicated", async () => {
    const [a, b] = await converted();
    const { changes } = a.document.size();
    for (let n = 0; n < 50; n += 1) {
      a.document.setFacts(facts("a", { version: `${n}` }));
      run.put(a.document, n, "backup");
    }
    await synchronise(a, b);
    b.restart();
    expect(b.document.view().nodes[a.self]?.version).toBe("49");
    expect(run.get(b.document.view().services, "backup")).toBe(49);
    for (const node of [a, b]) expect(node.document.size().changes).toBe(changes);
  });

  test("that were removed do not return with a member that was offline", async () => {
    const [a, b] = await converted();
    run.put(a.document, 1, "hold");
    await synchronise(a, b);
    run.remove(a.document, "hold");
    await synchronise(b, a);
    expect(b.document.view().services).toEqual({});
  });

  test("are replaced by a later write whose clock is behind", async () => {
    const [a, b] = await converted();
    run.put(a.document, 1, "x");
    await synchronise(a, b);
    clock -= 86_400_000;
    run.put(b.document, 2, "x");
    await synchronise(a, b);
    expect(run.get(a.document.view().services, "x")).toBe(2);
  });

  test("that exceed one message all arrive, in both directions", async () => {
    const [a, b] = await converted();
    const many = (name: string) =>
      Array.from({ length: 100 }, (_, n) => ({
        key: `other/${name}${n}`,
        stamp: 1,
        text: "x".repeat(30_000),
      }));
    a.document.replica.observe(many("a"));
    b.document.replica.observe(many("b"));
    await synchronise(a, b);
    for (const node of [a, b]) expect(node.document.replica.observations.keys()).toHaveLength(200);
  });

  test("remember only the newest removals, and still become equal", async () => {
    const [a, b] = await converted();
    const removals = (from: number) =>
      Array.from({ length: maxRemovals }, (_, n) => ({
        key: `other/${from + n}`,
        stamp: from + n,
        text: null,
      }));
    a.document.replica.observe(removals(0));
    b.document.replica.observe(removals(100));
    await synchronise(a, b);
    expect(Math.min(...a.document.replica.observations.list().map(({ stamp }) => stamp))).toBe(100);
  });

  test("that are damaged on disk are left out and fetched again", async () => {
    const [a, b] = await converted();
    run.put(a.document, 1, "x");
    await synchronise(a, b);
    a.store.db.exec("UPDATE observation SET text = '3'");
    a.restart();
    expect([a.document.view().services, a.document.refetching]).toEqual([{}, true]);
    await synchronise(a, b);
    expect(a.document.view().services).toEqual({ "run.x": 1 });
  });
});

describe("the conversion of the first epoch", () => {
  test("keeps every entry, and discards the history", async () => {
    const a = add();
    for (let n = 0; n < 300; n += 1) a.document.setFacts(facts("a", { version: `${n}` }));
    a.document.setSettings({ kept: "1", removed: "1" });
    a.document.setSetting("removed", null);
    a.document.setLabels(peer(3), { zone: "attic" });
    a.document.setAdmission("closed", null);
    a.document.deny(peer(4));
    a.document.setService("of-a-later-version", { x: 1 });
    run.put(a.document, 1, "x");
    const before = a.document.view();
    await convert(a);
    a.restart();
    expect(a.document.view()).toEqual(before);
    expect([a.document.epoch, a.document.size().changes]).toEqual([2, 2]);
  });

  test("keeps what earlier merges have put into effect, and reports no old conflict", async () => {
    const [a, b, away] = [add(), add(), add()];
    a.document.setSettings({ revived: "1", contested: "1" });
    await synchronise(a, b);
    a.document.setSettings({ revived: null, contested: "a" });
    b.document.setSettings({ revived: "2", contested: "b" });
    await synchronise(a, b);
    await synchronise(a, away);
    const before = settingsOf(a);
    await convert(a);
    expect([settingsOf(a), lostOn(a)]).toEqual([before, []]);
    expect(before.revived).toBe("2");
    a.document.setSetting("revived", null);
    await synchronise(a, away);
    expect([settingsOf(away), lostOn(away)]).toEqual([{ contested: before.contested }, []]);
  });

  test("does not revive an earlier entry of the same name", async () => {
    const [a, b, away] = [add(), add(), add()];
    pair.put(b.document, { a: 1, b: 1 });
    await synchronise(a, b);
    await synchronise(a, away);
    pair.remove(a.document);
    pair.put(a.document, { a: 2, b: 2 });
    await convert(a);
    await synchronise(a, away);
    expect([away.document.view().services, lostOn(away)]).toEqual([{ pair: { a: 2, b: 2 } }, []]);
  });

  test("does not take the repetition of a value that has won a conflict for a removal", async () => {
    const [a, away] = [add(), add()];
    a.document.setSetting("x", "first");
    await synchronise(a, away);
    a.document.setSetting("x", "a");
    away.document.setSetting("x", "b");
    await synchronise(a, away);
    const before = settingsOf(away);
    away.document.setSetting("x", before.x ?? "");
    await convert(a);
    await synchronise(a, away);
    expect([settingsOf(a), lostOn(a)]).toEqual([before, []]);
  });

  test("keeps an entry that was created again after another member had removed it", async () => {
    const [a, away] = [add(), add()];
    away.document.setSetting("x", "first");
    await synchronise(a, away);
    a.document.setSetting("x", null);
    await synchronise(a, away);
    away.document.setSetting("x", "second");
    await convert(a);
    await synchronise(a, away);
    expect([settingsOf(a), lostOn(a)]).toEqual([{ x: "second" }, []]);
  });

  test.each([null, "third"])(
    "lets an offline member write %s over an entry that a merge had revived",
    async (value) => {
      const [a, away] = [add(), add()];
      a.document.setSetting("x", "first");
      await synchronise(a, away);
      a.document.setSetting("x", null);
      away.document.setSetting("x", "second");
      await synchronise(a, away);
      away.document.setSetting("x", value);
      await convert(a);
      await synchronise(a, away);
      expect([settingsOf(a).x ?? null, lostOn(a)]).toEqual([value, []]);
    },
  );

  test("of any history keeps the view, and then takes the next edit of a member that was offline", async () => {
    const step = fc.tuple(fc.nat(2), fc.oneof(fc.constantFrom("1", "2", "3", null), fc.nat(2)));
    const property = fc.asyncProperty(
      fc.array(step, { maxLength: 25, size: "max" }),
      step,
      async (steps, [, last]) => {
        const members = [add(), add(), add()] as const;
        const [a, b, c] = members;
        for (const [who, what] of steps) {
          const member = members[who] as TestNode;
          if (typeof what !== "number") member.document.setSetting("x", what);
          else if (what !== who) await synchronise(member, members[what] as TestNode);
        }
        for (const other of [b, c, b]) await synchronise(a, other);
        const before = settingsOf(a);
        if (typeof last !== "number") c.document.setSetting("x", last);
        const after = settingsOf(c);
        await convert(a);
        expect([settingsOf(a), lostOn(a)]).toEqual([before, []]);
        for (const other of [b, c]) await synchronise(a, other);
        expect([settingsOf(a), lostOn(a)]).toEqual([after, []]);
      },
    );
    const { DOCUMENT_SEED = 75, DOCUMENT_RUNS = 20 } = process.env;
    await fc.assert(property, { seed: Number(DOCUMENT_SEED), numRuns: Number(DOCUMENT_RUNS) });
  }, 600_000);

  test("changes nothing on a full disk, and succeeds later", async () => {
    const a = add();
    for (let n = 0; n < 20; n += 1) a.document.setService(`run.${n}`, "x".repeat(10_000));
    const before = a.document.view();
    const pages = a.store.db.prepare("PRAGMA page_count").get()?.page_count;
    a.store.db.exec(`PRAGMA max_page_count = ${pages}`);
    await expect(convert(a)).rejects.toMatchObject({ code: "DISK_FULL" });
    expect([a.document.epoch, a.document.view()]).toEqual([1, before]);
    a.store.db.exec("PRAGMA max_page_count = 1000000");
    a.document.setSetting("later", "1");
    await convert(a);
    a.restart();
    expect(a.document.view()).toEqual({ ...before, settings: { later: "1" } });
  });
});

describe("compaction", () => {
  test("happens by itself, and keeps the edits of a member that has missed several epochs", async () => {
    const [a, away] = [add(), add()];
    pair.put(a.document, { a: 0, b: 0 });
    a.document.setSetting("dropped", "1");
    await synchronise(a, away);
    pair.put(away.document, { a: 0, b: 1 });
    away.document.setSettings({ dropped: null, added: "1" });
    await convert(a);
    for (let n = 1; n <= maxChanges + 10; n += 1) pair.put(a.document, { a: n, b: 0 });
    expect(a.document.epoch).toBe(3);
    expect(a.document.size().changes).toBeLessThan(20);
    await synchronise(a, away);
    for (const node of [a, away]) {
      expect(node.document.view()).toMatchObject({ services: { pair: { a: maxChanges + 10, b: 1 } } });
      expect([settingsOf(node), lostOn(node)]).toEqual([{ added: "1" }, []]);
    }
  });

  test("applies an edit once, even if two members carry it over at different times", async () => {
    const [a, b] = await converted();
    const c = add();
    b.document.setSetting("x", "old");
    await synchronise(b, c);
    a.document.replica.compact();
    await synchronise(a, b);
    a.document.setSetting("x", null);
    a.document.replica.compact();
    await synchronise(a, c);
    expect([settingsOf(c), lostOn(c)]).toEqual([{}, []]);
  });

  longTest("forgets the oldest removals only when every member has them", async () => {
    const [a, b] = await converted();
    a.document.setSetting("oldest", "1");
    a.document.setSetting("oldest", null);
    const names = Array.from({ length: maxRemovals }, (_, n) => `s${n}`);
    for (const value of ["1", null])
      a.document.setSettings(Object.fromEntries(names.map((name) => [name, value])));
    const remembers = ({ document }: TestNode) =>
      document.replica.automerge.keys().includes("setting/oldest");
    a.document.replica.compact();
    await synchronise(a, b);
    expect(remembers(b)).toBe(true);
    a.isEverywhere = true;
    a.document.replica.compact();
    await synchronise(a, b);
    expect([remembers(a), remembers(b)]).toEqual([false, false]);
    expect(b.document.replica.automerge.keys()).toContain("setting/s0");
  });

  test.each([
    ["a torn snapshot", "UPDATE document SET snapshot = substr(snapshot, 1, 30)"],
    ["an epoch that has become the first", "UPDATE document SET epoch = 1"],
    ["an epoch that has become a later one", "UPDATE document SET epoch = 66"],
  ])("%s is found, and the copy is fetched again", async (_, sql) => {
    const [a, b] = await converted();
    a.document.setSetting("x", "1");
    await synchronise(a, b);
    a.store.db.exec(sql);
    a.restart();
    expect([a.document.refetching, settingsOf(a)]).toEqual([true, {}]);
    await synchronise(a, b);
    expect([settingsOf(a), b.document.epoch]).toEqual([{ x: "1" }, 2]);
  });
});

describe("a backup", () => {
  test.each([1, 2])(
    "of epoch %i restores, and merges with a member that has compacted since",
    async (epoch) => {
      const [a, restored] = [add(), add()];
      if (epoch > 1) await convert(a);
      a.document.setSettings({ x: "1", y: "1" });
      a.document.setFacts(facts("a"));
      run.put(a.document, 1, "hold");
      putDocument(restored.store, cluster, a.document.save());
      restored.restart();
      expect([restored.document.view(), restored.document.epoch]).toEqual([a.document.view(), epoch]);
      await convert(a);
      a.document.setSetting("y", null);
      a.document.replica.compact();
      await synchronise(a, restored);
      expect(settingsOf(restored)).toEqual({ x: "1" });
    },
  );
});

describe("an edit that has lost", () => {
  test("is shown on every member from when it arrives, until the entry is written again", async () => {
    const [a, b] = await converted();
    a.document.setLabels(b.self, { name: "n2" });
    b.document.setSetting("x", "early");
    clock += 400 * 86_400_000;
    a.document.setSetting("x", "late");
    await synchronise(a, b);
    const [lost] = a.document.lostEdits();
    expect(lost?.text).toMatch(
      /^a change of the setting x, made on n2 at 2026-01-01 .* value: "late" instead of "early"/,
    );
    expect(lost?.noticedAt).toBe(clock);
    a.restart();
    expect(a.document.lostEdits()).toEqual([lost]);
    expect(lostOn(b)).toEqual([lost?.text]);
    const newcomer = add({ refetch: true });
    await synchronise(a, newcomer);
    newcomer.document.endRefetch();
    expect(newcomer.document.lostEdits()[0]?.noticedAt).toBeLessThan(Date.parse("2026-01-02"));
    b.document.setSetting("x", "late");
    await synchronise(a, b);
    expect(lostOn(a)).toEqual([]);
  });
});

test("an entry that its feature cannot parse is reported, and one of an unknown kind is not", () => {
  const a = add();
  a.document.setService("pair", { a: "one", b: 1 });
  a.document.setService("unknown", 1);
  expect(a.document.problems()).toEqual([{ path: "service/pair", text: expect.stringContaining("(a: ") }]);
});
