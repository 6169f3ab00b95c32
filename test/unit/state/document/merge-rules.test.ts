// Concurrent edits of every kind of entry, on real documents. The expectations use what the features make of a value,
// and not the merge rules' own idea of fields. DOCUMENT_SEED and DOCUMENT_RUNS vary the search.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { feature as sharesFeature } from "#features/access/shares/feature.ts";
import { alignExports } from "#features/access/shares/share-exports.ts";
import { features } from "#features/features.ts";
import { declarationsOf } from "#node/feature.ts";
import { exportKey, policyKey, shareKey } from "#test/support/entry-keys.ts";
import { sampleShare } from "../../features/access/shares/samples.ts";
import { convert, peer, synchronise, type TestNode, TestNodes } from "./fixture.ts";
import { type Sample, sampleExport, samples } from "./merge-samples.ts";

const declarations = declarationsOf(features);
const { entries } = declarations;

async function withMembers(count: number, run: (members: TestNode[]) => Promise<void>): Promise<void> {
  const nodes = new TestNodes();
  let clock = Date.parse("2026-01-01T00:00:00Z");
  const members = Array.from({ length: count }, () =>
    nodes.add({ ...declarations, now: () => (clock += 1000) }),
  );
  for (const { store } of members) store.db.exec("PRAGMA synchronous = OFF");
  try {
    await run(members);
  } finally {
    nodes.remove();
  }
}

test("every kind of entry has a sample here, unless it is an observation", () => {
  const unsampled = entries.filter((kind) => !samples.some(({ key }) => kind.idIn(key) !== null));
  expect(unsampled.filter(({ spec }) => spec.merge !== "observed").map(({ spec }) => spec.key)).toEqual([]);
});

test("features write only through kinds that they have registered", async () => {
  const root = join(import.meta.dirname, "../../../../src");
  const files = readdirSync(root, { recursive: true, encoding: "utf8" }).filter((file) =>
    file.endsWith(".ts"),
  );
  const withText = (text: string) =>
    files.filter((file) => readFileSync(join(root, file), "utf8").includes(text));
  expect(withText(".setService(")).toEqual(["state/document/entry-kind.ts"]);
  for (const file of withText("= new EntryKind")) {
    const declared = readFileSync(join(root, file), "utf8").split("= new EntryKind").length - 1;
    const exported = Object.values(await import(join(root, file))).filter((one) =>
      entries.includes(one as never),
    );
    expect(exported, file).toHaveLength(declared);
  }
});

/** What one isolated member does to one entry. */
const plan = fc.record({
  edits: fc.array(fc.tuple(fc.nat(), fc.nat()), { maxLength: 3 }),
  removes: fc.integer({ min: 0, max: 7 }).map((n) => n === 7),
});
const story = fc.record({
  plans: fc.array(fc.tuple(plan, plan, plan), { minLength: samples.length, maxLength: samples.length }),
  /** With `during`, the members edit in the first epoch, and only the first of them converts its copy. */
  conversion: fc.constantFrom("before", "during"),
  compactions: fc.tuple(fc.nat(2), fc.nat(2), fc.nat(2)),
  order: fc.shuffledSubarray([0, 1, 2], { minLength: 3 }),
});

interface Outcome {
  readonly value: unknown;
  /** The names of the aspects that the member has changed. */
  readonly changed: ReadonlySet<string>;
  readonly removes: boolean;
}

function edit(
  { document }: TestNode,
  sample: Sample,
  { edits, removes }: { edits: number[][]; removes: boolean },
): Outcome {
  const aspects = Object.entries(sample.aspects);
  const changed = new Set<string>();
  let value = sample.value;
  for (const [which = 0, choice = 0] of edits) {
    const [name, aspect] = aspects[which % aspects.length] as (typeof aspects)[number];
    const next = aspect.set(value, aspect.choices[choice % aspect.choices.length]);
    if (!isDeepStrictEqual(aspect.get(next), aspect.get(value))) changed.add(name);
    value = next;
    document.setService(sample.key, value as never);
  }
  if (removes) document.setService(sample.key, null);
  return { value, changed, removes };
}

function check(
  sample: Sample,
  outcomes: readonly Outcome[],
  merged: unknown,
  lostBy: (member: number) => boolean,
): void {
  if (outcomes.some(({ removes }) => removes)) {
    expect(merged, `${sample.key} was revived`).toBeUndefined();
    for (const [member, { changed, removes }] of outcomes.entries()) {
      if (changed.size > 0 && !removes)
        expect(lostBy(member), `${sample.key}: a lost edit is hidden`).toBe(true);
    }
    return;
  }
  for (const [name, aspect] of Object.entries(sample.aspects)) {
    const what = `${name} of ${sample.key}`;
    const editors = outcomes.filter(({ changed }) => changed.has(name));
    const isOverruled = outcomes.some(({ changed }) => aspect.yieldsTo?.some((other) => changed.has(other)));
    const [only = { value: sample.value }] = editors;
    if (editors.length <= 1 && !isOverruled) expect(aspect.get(merged), what).toEqual(aspect.get(only.value));
    for (const editor of editors) {
      const widened = aspect.allows?.(merged).filter((one) => !aspect.allows?.(editor.value).includes(one));
      expect(widened ?? [], `${what} was widened`).toEqual([]);
      if (!isDeepStrictEqual(aspect.get(merged), aspect.get(editor.value)))
        expect(lostBy(outcomes.indexOf(editor)), `${what}: a lost edit is hidden`).toBe(true);
    }
  }
}

test("concurrent edits converge, never revive or widen, and are either in effect or reported", async () => {
  const property = fc.asyncProperty(story, ({ plans, conversion, compactions, order }) =>
    withMembers(3, async (members) => {
      const [first, ...others] = members as [TestNode, TestNode, TestNode];
      if (conversion === "before") await convert(first);
      for (const { key, value } of samples) first.document.setService(key, value as never);
      for (const other of others) await synchronise(first, other);
      const outcomes = samples.map((sample, n) =>
        members.map((member, m) => edit(member, sample, plans[n]?.[m] as never)),
      );
      await convert(first);
      for (const [m, { document }] of members.entries()) {
        for (let n = document.replica.hasVersions ? (compactions[m] ?? 0) : 0; n > 0; n -= 1)
          document.replica.compact();
      }
      const [x, y, z] = order.map((m) => members[m]) as [TestNode, TestNode, TestNode];
      // Two copies in the first epoch would be merged by that epoch's rules.
      for (const other of others) await synchronise(first, other);
      for (const [a, b] of [
        [x, y],
        [y, z],
        [x, y],
      ] as const)
        await synchronise(a, b);

      const { services } = x.document.view();
      for (const { document } of members)
        expect([document.view().services, document.problems()]).toEqual([services, []]);
      const losses = x.document.replica.losses();
      for (const [n, sample] of samples.entries()) {
        const lostBy = (member: number) =>
          losses.some(
            ({ key, version }) =>
              key === `service/${sample.key}` &&
              version.text === JSON.stringify(outcomes[n]?.[member]?.value),
          );
        check(sample, outcomes[n] ?? [], services[sample.key], lostBy);
      }
    }),
  );
  const { DOCUMENT_SEED = 75, DOCUMENT_RUNS = 20 } = process.env;
  await fc.assert(property, {
    seed: Number(DOCUMENT_SEED),
    numRuns: Number(DOCUMENT_RUNS),
    endOnFailure: true,
  });
}, 600_000);

/** Runs the two edits on two isolated members, and returns one of the members after the merge. */
function concurrently(
  setUp: Edit,
  left: Edit,
  right: Edit,
  verify: (member: TestNode) => void,
): Promise<void> {
  return withMembers(2, async (members) => {
    const [a, b] = members as [TestNode, TestNode];
    await convert(a);
    setUp(a.document);
    await synchronise(a, b);
    left(a.document);
    right(b.document);
    await synchronise(a, b);
    verify(a);
  });
}
type Edit = (document: TestNode["document"]) => void;
const photos =
  (changes: Parameters<typeof sampleShare>[0] | null): Edit =>
  (document) =>
    document.setService(shareKey("photos"), changes ? (sampleShare(changes) as never) : null);

test("a rename survives beside an edit, and of two renames the lost one is reported", async () => {
  const { path } = sampleShare();
  const renamed = (name: string): Edit => photos({ name, id: "photos", path });
  const stored = ({ document }: TestNode) => document.view().services[shareKey("photos")];
  await concurrently(photos({}), renamed("Fotos"), photos({ quotaBytes: 9 }), (member) =>
    expect(stored(member)).toMatchObject({ name: "Fotos", id: "photos", quotaBytes: 9 }),
  );
  await concurrently(photos({}), photos(null), renamed("Fotos"), (member) =>
    expect(stored(member)).toBeFalsy(),
  );
  await concurrently(photos({}), renamed("Fotos"), renamed("Bilder"), ({ document }) =>
    expect(document.lostEdits()).toMatchObject([
      { text: expect.stringContaining("the name Bilder instead of Fotos") },
    ]),
  );
});

test("client lists without a common client admit nobody", () =>
  concurrently(
    photos({}),
    photos({ clients: ["10.0.0.1"] }),
    photos({ clients: ["10.0.0.2"] }),
    ({ document }) => {
      expect(document.view().services[shareKey("photos")]).toMatchObject({ clients: ["100::1"] });
      expect(document.lostEdits().map(({ text }) => text)).toEqual(
        Array(2).fill(
          expect.stringMatching(
            /the share photos, .* SMB clients: no client at all instead of 10\.0\.0\.[12]$/,
          ),
        ),
      );
    },
  ));

test("a share that is opened to all users stays closed to a user who was removed meanwhile", () =>
  concurrently(
    photos({ users: ["alice", "bob"] }),
    photos({ users: ["alice"] }),
    photos({ users: ["alice", "bob"], allUsers: true }),
    ({ document }) =>
      expect(document.view().services[shareKey("photos")]).toMatchObject({
        allUsers: false,
        users: ["alice"],
      }),
  ));

const denying = { users: [], deniedUsers: ["bob"] };
const denyingBesideGroup = { ...denying, users: ["@family"] };

test.each([
  ["a grant", { users: ["@family"] }, denyingBesideGroup, { users: ["@family", "bob"] }],
  [
    "the removal of the user's entry",
    { users: ["@family", "bob"] },
    denyingBesideGroup,
    { users: ["@family"] },
  ],
  ["its lifting by somebody who did not know of the group", denying, denyingBesideGroup, { users: [] }],
  [
    "its lifting by somebody who did not know that all users have access",
    denying,
    { ...denying, allUsers: true },
    { users: [] },
  ],
])("a user's denial survives %s", async (_, before, denial, other) => {
  for (const [left, right] of [
    [denial, other],
    [other, denial],
  ] as const)
    await concurrently(photos(before), photos(left), photos(right), ({ document }) =>
      expect(document.view().services[shareKey("photos")]).toEqual(sampleShare(denial)),
    );
});

test.each([
  ["removed", null, undefined],
  ["narrowed", { clients: ["10.0.0.1"] }, ["10.0.0.1"]],
])("an export that is created while its share is %s follows the share", (_, change, clients) =>
  concurrently(
    photos({}),
    photos(change),
    (document) => {
      photos({ nfs: true })(document);
      const { fs, path } = sampleShare();
      document.setService(exportKey("/photos"), {
        ...sampleExport,
        pseudo: "/photos",
        fs,
        path,
        clients: [],
        ofShare: true,
      });
    },
    ({ document }) => {
      alignExports({ document });
      expect((document.view().services[exportKey("/photos")] as { clients?: unknown })?.clients).toEqual(
        clients,
      );
    },
  ),
);

test("a denial survives a concurrent approval and a concurrent withdrawal", async () => {
  const approve: Edit = (document) => document.approve(peer(9));
  for (const other of [approve, (document) => document.forgetApproval(peer(9))] satisfies Edit[]) {
    await concurrently(
      approve,
      (document) => document.deny(peer(9)),
      other,
      ({ document }) => {
        expect(document.view().approvals[peer(9)]?.verdict).toBe("deny");
        expect(document.lostEdits()).toHaveLength(other === approve ? 1 : 0);
      },
    );
  }
});

test("the stricter admission mode and the safer removal win", () => {
  const uuid = "11111111-1111-4111-8111-111111111111";
  const request =
    (admission: "auto" | "closed", mode: "drain" | "now"): Edit =>
    (document) => {
      document.setAdmission(admission, null);
      document.setRemoval(uuid, { osd: 1, mode });
    };
  return concurrently(
    () => undefined,
    request("closed", "drain"),
    request("auto", "now"),
    ({ document }) => {
      expect(document.view()).toMatchObject({
        admission: { mode: "closed" },
        removals: { [uuid]: { mode: "drain" } },
      });
      expect(document.lostEdits()).toHaveLength(2);
    },
  );
});

test("a deleted token stays deleted although it was used meanwhile", () => {
  const id = "0123456789abcdef";
  const token = { name: "n9", hash: "0".repeat(64), expiresAt: "2027-01-01T00:00:00Z", used: null };
  return concurrently(
    (document) => document.setToken(id, token),
    (document) => document.setToken(id, null),
    (document) => document.setToken(id, { ...token, used: { peer: peer(9), at: token.expiresAt } }),
    ({ document }) => expect([document.view().tokens, document.lostEdits()]).toEqual([{}, []]),
  );
});

test("NFS that is turned on keeps its clients, although another member has dropped the unused list", () => {
  const clients = ["10.0.0.0/24"];
  const narrowed = { clients: ["100::1"], clientsByProtocol: { smb: ["10.0.0.5"], nfs: [] } };
  return concurrently(photos({ clients }), photos({ clients, nfs: true }), photos(narrowed), ({ document }) =>
    expect(document.view().services[shareKey("photos")]).toMatchObject({
      nfs: true,
      clientsByProtocol: { smb: ["10.0.0.5"], nfs: clients },
    }),
  );
});

test("a share whose two protocols were turned off on two members is reported", () =>
  concurrently(photos({ nfs: true }), photos({}), photos({ nfs: true, smb: false }), ({ document }) =>
    expect(sharesFeature.conditions?.({ cluster: { document } } as never, {} as never)).toMatchObject([
      { code: "SHARE_NOT_OFFERED" },
    ]),
  ));

test.each([
  ["24h,7d,12mo", "48h,7d", "48h,7d,12mo"],
  ["24h,7d,40mo", "70h,7d", "33h,7d,40mo"],
])("the snapshot policies %s and %s become %s", (left, right, result) => {
  const key = policyKey({ kind: "share", name: "photos" });
  const keeping =
    (keep: string): Edit =>
    (document) =>
      document.setService(key, { target: "share:photos", fs: "shares", keep, notBefore: 0 });
  return concurrently(keeping("24h,7d"), keeping(left), keeping(right), ({ document }) =>
    expect(document.view().services[key]).toMatchObject({ keep: result }),
  );
});

test("the first choices of monitors for two different members both apply", () =>
  concurrently(
    () => undefined,
    (document) => document.setService("mon", { targets: [peer(1)], off: [] }),
    (document) => document.setService("mon", { targets: [], off: [peer(2)] }),
    ({ document }) =>
      expect([document.view().services.mon, document.lostEdits()]).toEqual([
        { targets: [peer(1)], off: [peer(2)] },
        [],
      ]),
  ));

test("a new record of an operation survives the clearing of an earlier one, and troubles nobody", () => {
  const record =
    (value: string | null): Edit =>
    (document) =>
      document.setSetting("shutdown.member.n2", value);
  return concurrently(record("first"), record("second"), record(null), ({ document }) =>
    expect([document.view().settings, document.lostEdits()]).toEqual([
      { "shutdown.member.n2": "second" },
      [],
    ]),
  );
});

test.each([
  ["an extension from before the end is reported as lost", "auto", "2027-01-01T00:00:00Z", "approve", 1],
  ["a new period after the end applies", "auto", "2025-01-01T00:00:00Z", "auto", 0],
  ["the owner's stricter mode applies", "closed", "2025-01-01T00:00:00Z", "closed", 0],
] as const)("beside the stored end of automatic admission, %s", (_, mode, end, result, lost) =>
  concurrently(
    () => undefined,
    (document) => document.setAdmission("approve", end),
    (document) => document.setAdmission(mode, null),
    ({ document }) =>
      expect([document.view().admission.mode, document.lostEdits().length]).toEqual([result, lost]),
  ),
);

const pending = <Rule>(rule: Rule, day: number) => ({ rule, at: `2027-01-0${day}T00:00:00.000Z` });
const waitingBin = (seconds: number, day: number) => ({
  recycleSeconds: 900,
  pendingRecycle: pending(seconds, day),
});

test.each([
  [{ recycleSeconds: 600 }, { recycleSeconds: 60 }, { recycleSeconds: 600 }],
  [{ recycleSeconds: 9000 }, waitingBin(60, 1), { recycleSeconds: 9000 }],
  [waitingBin(600, 1), waitingBin(60, 2), waitingBin(600, 2)],
  [waitingBin(600, 1), { recycleSeconds: 60 }, waitingBin(600, 1)],
  [{}, waitingBin(60, 1), {}],
])("the recycle bins %j and %j merge to %j", (left, right, result) => {
  const key = shareKey("photos");
  const bin =
    (fields: object): Edit =>
    (document) =>
      document.setService(key, sampleShare(fields));
  return concurrently(bin({ recycleSeconds: 900 }), bin(left), bin(right), ({ document }) =>
    expect(document.view().services[key]).toEqual(sampleShare(result)),
  );
});

test("the undoing of a shorter --keep wins over the end of its grace period", () => {
  const key = "backup.target.usb";
  const target = samples.find((one) => one.key === key)?.value;
  const planning =
    (fields: object): Edit =>
    (document) =>
      document.setService(key, { ...target, plan: { ...target.plan, ...fields } });
  return concurrently(
    planning({ pendingKeep: pending("1d", 1) }),
    planning({}),
    planning({ keep: "1d" }),
    ({ document }) => expect(document.view().services[key]).toEqual(target),
  );
});
