import { expect, it } from "vitest";
import { pausedInterval } from "#ceph/command/rbd-schedule-pause.ts";
import { assess, isFirstTransfer, type MirrorFacts } from "#features/protection/replication/assessment.ts";
import { mirrorConditions } from "#features/protection/replication/conditions.ts";
import { schedulesIn } from "#features/protection/replication/schedules.ts";
import type { SurveyedImage } from "#features/protection/replication/survey.ts";
import { MirrorWatch } from "#features/protection/replication/watch.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { image, mirrored, pool } from "./samples.ts";

const minute = 60_000;
const now = Date.parse("2026-06-01T12:00:00Z");
const iso = (at: number): string => new Date(at).toISOString();
const facts: MirrorFacts = {
  ...{ now, pools: [], schedules: () => "5m", clients: [], directories: [], held: [] },
  ...{ settleMs: 3 * minute, graceMs: 10 * minute },
};
const replaying = (status: object, at = now) => ({
  ...{ isUp: true, state: "replaying", at },
  description: `replaying, ${JSON.stringify(status)}`,
});
const snapshotOf = (ageMs: number) => replaying({ local_snapshot_timestamp: (now - ageMs) / 1000 });
const caughtUp = replaying({ entries_behind_primary: 0 });

function check(changes: Partial<SurveyedImage>, more: Partial<MirrorFacts> = {}, earlier = new Map()) {
  return assess({ ...facts, pools: [pool([image("a", changes)])], ...more }, earlier);
}

it.each([
  ["a snapshot within its schedule", mirrored("snapshot", snapshotOf(19 * minute)), []],
  ["an old snapshot", mirrored("snapshot", snapshotOf(21 * minute)), ["stale"]],
  ["a stopped daemon", mirrored("snapshot", { ...snapshotOf(0), isUp: false }), ["unreported"]],
  ["an error", mirrored("journal", { ...caughtUp, state: "error", description: "no space" }), ["failed"]],
  ["two primaries", mirrored("journal", { ...caughtUp, description: "local image is primary" }), ["split"]],
  [
    "a kernel that has left",
    { ...mirrored("journal", caughtUp), notes: { bypassed: "global east" } },
    ["bypassed"],
  ],
  [
    "a note from before a repair",
    { ...mirrored("journal", caughtUp), notes: { bypassed: "earlier east" } },
    [],
  ],
  [
    "a mapped copy",
    { ...mirrored("snapshot", undefined, { isPrimary: false }), kernelClients: ["192.0.2.9"] },
    ["mapped-copy"],
  ],
  ["an image that nobody has chosen", {}, []],
  ["an interrupted conversion", { notes: { converting: "id-a" } }, ["half-converted"]],
  ["a clone of an image that was being converted", { notes: { converting: "id-b" } }, []],
])("judges %s", (_, changes, kinds) => {
  expect(check(changes).findings.map(({ problem }) => problem.kind)).toEqual(kinds);
});

it.each([
  ["east", true, "the copy of vms/a at west lacks"],
  ["west", false, "the copy of vms/a at this site lacks"],
  ["east", false, "promoted at west, and only this site has"],
  ["west", true, "promoted at this site, and only west has"],
])("names the site with a kernel's writes (written at %s, east is primary: %s)", (fsid, isPrimary, text) => {
  const changes = { ...mirrored("journal", caughtUp, { isPrimary }), notes: { bypassed: `global ${fsid}` } };
  const problems = check(changes).findings.map(({ problem }) => problem);
  expect(mirrorConditions({ checkedAt: now, error: null, copies: [], problems }, now)).toMatchObject([
    { code: "MIRROR_INCOMPLETE", text: expect.stringContaining(text) },
  ]);
});

it.each([
  ["five minutes ago", now - 5 * minute, facts.graceMs],
  ["ten minutes ago", now - 10 * minute, facts.settleMs],
  ["never", 0, facts.graceMs],
])("counts the grace period from the last report of a stopped daemon, which was %s", (_, at, delayMs) => {
  const { findings } = check(mirrored("journal", { ...caughtUp, isUp: false, at }));
  expect(findings).toMatchObject([{ problem: { kind: "unreported" }, delayMs }]);
});

it("reports a pool and a file system that have lost their peers", () => {
  const pools = [pool([image("a", mirrored("journal"))], { peers: [] }), pool([image("b")], { peers: [] })];
  const progress = { path: "/a", state: "unknown", last_snapshot: null, synced: 0, deleted: 0, renamed: 0 };
  const directories = [{ volume: "home", site: null, progress, source: null, copy: { verifiedAt: null } }];
  const { findings } = assess({ ...facts, pools, directories }, new Map());
  expect(findings.map(({ problem }) => problem.kind)).toEqual(["no-peer", "directory-no-peer"]);
});

it("tells the owner to restore the noted schedule of a primary that has none", () => {
  const changes = { ...mirrored("snapshot", snapshotOf(0)), notes: { schedule: "2h" } };
  const problems = check(changes, { schedules: () => undefined }).findings.map(({ problem }) => problem);
  expect(
    mirrorConditions({ checkedAt: now - 11 * minute, error: null, copies: [], problems }, now),
  ).toMatchObject([
    { code: "MIRROR_MISSING", text: expect.stringMatching(/configure rbd vms\/a --schedule 2h$/) },
    { code: "MIRROR_UNCHECKED" },
  ]);
});

it("dates the copy of a busy journal by the last position that it has reached", () => {
  const at = (entry_tid: number) => ({ tag_tid: 2, entry_tid });
  let histories = new Map();
  const times = [
    [100, 50],
    [200, 90],
    [300, 150],
  ].map(([head = 0, reached = 0], step) => {
    const status = {
      entries_behind_primary: 9,
      primary_position: at(head),
      non_primary_position: at(reached),
    };
    const result = check(mirrored("journal", replaying(status, now + step * minute)), {}, histories);
    histories = result.histories;
    return result.copies[0]?.copied_at;
  });
  expect(times).toEqual([null, null, iso(now - 10_000)]);
});

it("does not date a journal's copy later than the last sign of the primary site", () => {
  const lastSign = { ...caughtUp, description: "local image is primary", at: now - 60 * minute };
  const { copies, findings } = check(mirrored("journal", lastSign, { isPrimary: false, local: caughtUp }));
  expect(copies).toMatchObject([{ direction: "received", copied_at: iso(lastSign.at - 10_000) }]);
  expect(findings).toMatchObject([{ problem: { kind: "stale" } }]);
});

it.each([
  ["its newest snapshot has arrived", "idle", "new", [60, 20], []],
  ["a snapshot is on its way", "syncing", "old", [60, 5], []],
  ["a snapshot is overdue", "syncing", "old", [60, 20], ["directory-stale"]],
  ["it has no snapshot", "idle", null, [], ["no-snapshot"]],
  ["its changes are in no snapshot", "idle", "old", [9 * 24 * 60], ["old-snapshot"]],
  ["no daemon reports it", "unknown", null, [60], ["directory-unreported"]],
  ["its daemon has failed", "failed", "old", [60], ["directory-failed"]],
])("judges a directory when %s", (_, state, last_snapshot, ages, kinds) => {
  const progress = { path: "/a", state, last_snapshot, synced: 0, deleted: 0, renamed: 0 };
  const snapshots = ages.map((age, index) => ({ name: index === 0 ? "old" : "new", at: now - age * minute }));
  const source = { changedAt: now, snapshots };
  const directories = [{ volume: "home", site: "west", progress, source, copy: { verifiedAt: now } }];
  expect(assess({ ...facts, directories }, new Map()).findings.map(({ problem }) => problem.kind)).toEqual(
    kinds,
  );
});

it.each([
  [{}, []],
  [{ difference: "/a/file" }, ["directory-differs"]],
  [{ heldFor: "/a/file" }, ["directory-held"]],
  [{ error: "timed out" }, ["directory-unchecked"]],
  [{ verifiedAt: now - 25 * 60 * minute }, ["directory-unchecked"]],
])("dates a directory's copy by its verification, and not by the daemon's report: %j", (found, kinds) => {
  const progress = { path: "/a", state: "idle", last_snapshot: "new", synced: 1, deleted: 0, renamed: 0 };
  const source = { changedAt: now, snapshots: [{ name: "new", at: now }] };
  const copy = { verifiedAt: now - minute, ...found };
  const directories = [{ volume: "home", site: "west", progress, source, copy }];
  const { copies, findings } = assess({ ...facts, directories }, new Map());
  expect(copies).toMatchObject([{ copied_at: iso(copy.verifiedAt) }]);
  expect(findings.map(({ problem }) => problem.kind)).toEqual(kinds);
});

it("finds the schedule of an image at the nearest level", () => {
  const level = (name: string, ...intervals: string[]) => ({
    name,
    schedule: intervals.map((interval) => ({ interval })),
  });
  const schedules = schedulesIn({ 1: level("vms/", "1d"), "1//7": level("vms/a", "1h", "30m") });
  const of = (pool: string, image: string) => schedules({ pool, image });
  expect([of("vms", "a"), of("vms", "team/b"), of("other", "a")]).toEqual(["30m", "1d", undefined]);
  const paused = schedulesIn({ 1: level("vms/", "1d"), "1//7": level("vms/a", pausedInterval) });
  expect(paused({ pool: "vms", image: "a" })).toBeUndefined();
});

it("asks Ceph only if the cluster knows another site", async () => {
  const services: Record<string, string> = {};
  let requests = 0;
  const run = async (): Promise<never> => {
    requests += 1;
    throw new Error("no answer");
  };
  const written: unknown[] = [];
  const watch = new MirrorWatch(
    partialMember({
      self: "n1",
      quorum: { report: () => ({ ok: true, holder: "n1" }) },
      cephView: { answers: true },
      journal: { entries: () => [] },
      document: {
        view: () => ({ services }),
        setService: (_: string, value: unknown) => void written.push(value),
      },
      deps: { now: () => now, steadyNow: () => 0, cephNode: { commands: { run } } },
    }),
  );
  const { signal } = new AbortController();
  await watch.run(signal);
  expect([requests, written]).toEqual([0, []]);
  services["remote.west"] = "an import";
  await watch.run(signal);
  expect([requests, written]).toMatchObject([1, [{ error: "no answer" }]]);
});

it.each([
  ["syncing", "bootstrapping, IMAGE_SYNC/COPY_IMAGE 40%", true],
  ["replaying", 'replaying, {"replay_state":"syncing"}', true],
  ["replaying", 'replaying, {"replay_state":"syncing","local_snapshot_timestamp":1}', false],
  ["replaying", 'replaying, {"entries_behind_primary":0}', false],
] as const)(
  "a copy in the state %s (%s) is being transferred as a whole: %s",
  (state, description, expected) => {
    expect(isFirstTransfer({ state, description, isUp: true, at: 0 })).toBe(expected);
  },
);
