import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { CephCommands, OsdDumpEntry } from "#ceph/command/commands.ts";
import type { DrainHold } from "#ceph/placement/drain.ts";
import type { GroupFacts } from "#ceph/placement/snapshot.ts";
import { kinds } from "#control/decisions.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { drainedOsds, removalPlanner } from "#features/storage/disks/removing/osd-removal.ts";
import { removalExecutors } from "#features/storage/disks/removing/removal-executors.ts";
import { osdId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import type { Entry } from "#state/journal/types.ts";
import { oneGroup } from "#test/support/placement.ts";

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const owner = "peer-n2" as PeerId;
const body = { osd: 1, uuid, host: "n2" };

let entry: OsdDumpEntry | null;
let weight: number;
let sizeBytes: number;
/** Ceph's answers; what is absent it refuses with EBUSY, what is null it cannot tell. */
let answers: Record<string, boolean | null>;
let group: Partial<GroupFacts>;
let hasFailed: boolean;
let nowMs: number;
let planner: ReturnType<typeof removalPlanner> | undefined;
let executors: ReturnType<typeof removalExecutors> | undefined;
let commands: string[];
let removedKeys: string[];
let given: number;
/** An attempt that throws is repeated as the same decision. */
let decisions = 0;
/** The host does not answer. */
let isAway: boolean;
let specs: Record<string, OsdRemoval>;
let entries: Entry[];
let forgotten: string[];
let reasons: readonly string[];
let onDown: () => void;
let onReport: () => void;
let hold: DrainHold | null;
let requesterObjection: string | null;

const ceph = {
  osdDump: async () => ({ epoch: 40, osds: entry === null ? [] : [entry] }),
  osdTree: async () => ({ osds: [{ id: 1, crushWeight: weight }] }),
  awaitReport: async () => onReport(),
  safeToDestroy: async () => answer("safe-to-destroy"),
  removeSecret: async (path: string) => void removedKeys.push(path),
  run: async (words: readonly string[]) => {
    const said = words.join(" ");
    const question = words[1] ?? "";
    commands.push(said);
    if (question === "down") onDown();
    if (question === "purge" || question === "destroy") entry = null;
    return null;
  },
} as unknown as CephCommands;

const erasureDeps = {
  placement: {
    read: async () => {
      const snapshot = oneGroup(group, { down: entry?.up ? [] : [1] });
      return { ...snapshot, osds: snapshot.osds.map((osd) => ({ ...osd, sizeBytes })) };
    },
  },
  erasureFacts: () => ({ hasFailed, alsoDown: [] }),
};
const recovering = { state: "active+recovering+degraded", complete: [2] };

function answer(question: string): boolean | null {
  return answers[question] === undefined ? false : answers[question];
}

function spec(mode: OsdRemoval["mode"]): void {
  specs = { [uuid]: { osd: 1, mode, at: "", by: owner } };
}

function journaled(kind: string, more: Record<string, Json>, state: Entry["state"] = "done"): Entry {
  return { kind, state, body: { ...body, ...more } } as unknown as Entry;
}

async function plan(starting: PeerId[] = []) {
  planner ??= removalPlanner({
    ...erasureDeps,
    now: () => nowMs,
    ceph: () => ceph,
    specs: () => specs,
    entries: () => entries,
    ownerOf: () => ({ peer: owner, handle: "n2" }),
    starting,
    isOfflineMember: () => isAway,
    forget: (gone) => forgotten.push(gone),
    guard: { holdOf: async () => hold },
    explain: (_subject, explained) => {
      reasons = explained;
    },
    later: () => undefined,
  });
  return planner(new AbortController().signal, "epoch" as never);
}

async function carryOut(kind: string, more: Record<string, Json> = {}, agent: PeerId | null = owner) {
  executors ??= removalExecutors({
    ...erasureDeps,
    ceph: () => ceph,
    permit: () => ({ requestUnless: (check) => check(), confirm: async () => undefined }),
    requesterObjection: async () => requesterObjection,
    callMs: () => 1000,
    specs: () => specs,
    isUnreachable: () => isAway,
    sendToAgent: async () => {
      given += 1;
      if (entry) entry = { ...entry, up: false };
      return null;
    },
    withdraw: async (_entry, reason) => ({ state: "abandoned", reason, cancelAcknowledged: true }),
  });
  const open = { id: `decision-${decisions}`, body: { ...body, ...more }, agent } as unknown as Entry;
  const outcome = await executors[kind]?.(open, new AbortController().signal);
  decisions += 1;
  return outcome;
}

beforeEach(() => {
  entry = { id: osdId(1), uuid, up: true, in: true, destroyed: false };
  weight = 0;
  sizeBytes = 2 ** 30;
  answers = {};
  group = {};
  hasFailed = false;
  nowMs = 0;
  planner = undefined;
  executors = undefined;
  commands = [];
  removedKeys = [];
  given = 0;
  isAway = false;
  specs = {};
  entries = [];
  forgotten = [];
  reasons = [];
  hold = null;
  requesterObjection = null;
  onDown = () => undefined;
  onReport = () => undefined;
});

it("stops no OSD if the removal is cancelled during the wait for the manager's report", async () => {
  spec("drain");
  answers = { "safe-to-destroy": true };
  onReport = () => {
    specs = {};
  };
  expect(await carryOut(kinds.osdPurge)).toMatchObject({ state: "abandoned" });
  expect([given, commands]).toEqual([0, []]);
});

it.each([
  ["a host that is there: it may be starting, and would make itself anew", false, 1],
  ["a dead host", true, 0],
])("an OSD that is down is stopped on %s", async (_what, away, times) => {
  spec("now");
  if (entry) entry = { ...entry, up: false };
  isAway = away;
  onDown = () => undefined;
  await carryOut(kinds.osdPurge).catch(() => undefined);
  expect(given).toBe(times);
});

describe("plans for OSDs that go", () => {
  it("drain what has a weight, with the weight on record", async () => {
    spec("drain");
    weight = 0.5;
    expect(await plan()).toMatchObject([{ kind: kinds.osdDrain, body: { weight: 0.5 }, agent: null }]);
  });

  it("purge it by its host once nothing depends on it", async () => {
    spec("drain");
    expect(await plan()).toEqual([]);
    answers = { "safe-to-destroy": true };
    expect(await plan()).toMatchObject([{ kind: kinds.osdPurge, body: { host: "n2" }, agent: owner }]);
  });

  it("keep the number of what is replaced", async () => {
    spec("replace");
    weight = 0.5;
    expect(await plan()).toMatchObject([{ kind: kinds.osdPurge, body: { keepId: true } }]);
    group = recovering;
    expect(await plan()).toEqual([]);
  });

  it("keep the old OSD until the node with the new disk has been able to check that disk", async () => {
    spec("replace");
    isAway = true;
    expect(await plan()).toEqual([]);
    isAway = false;
    expect(await plan()).toEqual([]);
    nowMs += 30_000;
    expect(await plan()).toMatchObject([{ kind: kinds.osdPurge }]);
  });

  it("keep the old OSD until a restarted leader has resumed its own job", async () => {
    spec("replace");
    expect(await plan([owner])).toEqual([]);
    nowMs += 30_000;
    expect(await plan()).toMatchObject([{ kind: kinds.osdPurge }]);
  });

  it("keep a replacement waiting while its OSD is down, until its disk has failed for a minute", async () => {
    spec("replace");
    group = recovering;
    if (entry) entry = { ...entry, up: false };
    expect(await plan()).toEqual([]);
    nowMs += 3_600_000;
    expect(await plan()).toEqual([]);
    expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state: "abandoned" });
    hasFailed = true;
    expect(await plan()).toEqual([]);
    nowMs += 60_000;
    expect(await plan()).toMatchObject([{ kind: kinds.osdPurge }]);
    // From now on, the host reports the OSD only as stopped.
    onDown = () => {
      hasFailed = false;
    };
    expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state: "done" });
  });

  it.each([
    ["another copy is incomplete", recovering, "is not known to have failed"],
    ["a copy is damaged", { state: "active+undersized+degraded+inconsistent" }, "--force"],
  ])(
    "name the wait for a failed disk, and give no advice to reconnect it, while %s",
    async (_, state, advice) => {
      spec("replace");
      group = { acting: [2, 3], complete: [2, 3], ...state };
      if (entry) entry = { ...entry, up: false };
      expect(await plan()).toEqual([]);
      expect(reasons).toEqual([expect.stringContaining(advice)]);
      hasFailed = true;
      expect(await plan()).toEqual([]);
      expect(reasons).toEqual([expect.stringMatching(/its disk has failed, .* within a minute$/)]);
      nowMs += 60_000;
      expect(await plan()).toMatchObject([{ kind: kinds.osdPurge }]);
    },
  );

  it("forget the wish when it is gone, and refill what is to stay", async () => {
    spec("drain");
    entry = null;
    expect(await plan()).toEqual([]);
    expect(forgotten).toEqual([uuid]);
    specs = {};
    entry = { id: osdId(1), uuid, up: true, in: true, destroyed: false };
    entries = [journaled(kinds.osdDrain, { weight: 0.5 })];
    expect(await plan()).toMatchObject([{ kind: kinds.osdRefill, body: { weight: 0.5 } }]);
  });
});

describe("a drain that would fill another OSD", () => {
  beforeEach(() => {
    spec("drain");
    hold = { kind: "too-full", reason: "osd.2 would be 90 % full" };
    entries = [journaled(kinds.osdDrain, { weight: 0.5 })];
  });

  it("pauses by restoring the weight, and resumes when the data fits", async () => {
    expect(await plan()).toMatchObject([{ kind: kinds.osdRefill, body: { weight: 0.5, paused: true } }]);
    expect(await carryOut(kinds.osdRefill, { weight: 0.5, paused: true })).toMatchObject({ state: "done" });
    expect(commands).toEqual(["osd crush reweight osd.1 0.5"]);
    weight = 0.5;
    expect([await plan(), forgotten]).toEqual([[], []]);
    hold = null;
    expect(await plan()).toMatchObject([{ kind: kinds.osdDrain }]);
  });

  it("neither starts nor pauses while the model has no answer", async () => {
    hold = { kind: "unknown", reason: "no manager" };
    expect(await plan()).toEqual([]);
    weight = 0.5;
    expect(await plan()).toEqual([]);
  });

  it("does not hold back the recovery of an OSD that is down", async () => {
    if (entry) entry = { ...entry, up: false };
    weight = 0.5;
    expect(await plan()).toMatchObject([{ kind: kinds.osdDrain }]);
  });

  it("ends once no data depends on the OSD", async () => {
    answers = { "safe-to-destroy": true };
    expect(await plan()).toMatchObject([{ kind: kinds.osdPurge }]);
  });
});

it("purges a running OSD with fewer copies only after the data that can move has moved", async () => {
  spec("fewer-copies");
  hold = { kind: "moving", reason: "" };
  weight = 0.5;
  expect(await plan()).toMatchObject([{ kind: kinds.osdDrain }]);
  weight = 0;
  expect(await plan()).toEqual([]);
  hold = { kind: "unknown", reason: "" };
  expect(await plan()).toEqual([]);
  hold = null;
  expect(await plan()).toMatchObject([{ kind: kinds.osdPurge }]);
});

describe("what the journal says of them", () => {
  it("is drained until it is refilled or purged, and purged for good", () => {
    const drained = journaled(kinds.osdDrain, { weight: 0.5 });
    expect(drainedOsds([drained]).get(uuid)).toEqual({ osd: 1, weight: 0.5 });
    expect(drainedOsds([drained, journaled(kinds.osdDrain, { weight: 0 })]).get(uuid)?.weight).toBe(0.5);
    expect(drainedOsds([drained, journaled(kinds.osdRefill, { weight: 0.5 })]).size).toBe(0);
    expect(purgedOsds([journaled(kinds.osdPurge, {}, "open")]).size).toBe(0);
    expect([...purgedOsds([journaled(kinds.osdPurge, {})])]).toEqual([uuid]);
  });
});

describe("decisions about OSDs that go", () => {
  it("drain, unless it is to stay by now, or is another", async () => {
    spec("drain");
    weight = 0.5;
    expect(await carryOut(kinds.osdDrain, { weight: 0.5 })).toMatchObject({ state: "done" });
    expect(commands).toEqual(["osd crush reweight osd.1 0"]);
    if (entry) entry = { ...entry, uuid: "another" };
    expect(await carryOut(kinds.osdDrain, { weight: 0.5 })).toMatchObject({ state: "abandoned" });
  });

  it("give the weight back that a run took which was cut off, when it is to stay", async () => {
    expect(await carryOut(kinds.osdDrain, { weight: 0.5 })).toMatchObject({ state: "abandoned" });
    expect(commands).toEqual(["osd crush reweight osd.1 0.5"]);
  });

  it("leave a weight that is not zero any more", async () => {
    weight = 2;
    expect(await carryOut(kinds.osdRefill, { weight: 0.5 })).toMatchObject({ state: "done" });
    expect(commands).toEqual([]);
  });

  it("remove the keys of an interrupted rotation with the OSD, and not before", async () => {
    spec("drain");
    await carryOut(kinds.osdPurge);
    expect(removedKeys).toEqual([]);
    answers = { "safe-to-destroy": true };
    await carryOut(kinds.osdPurge);
    expect(removedKeys).toEqual([`dm-crypt/osd/${uuid}/luks.next`, `dm-crypt/osd/${uuid}/luks.previous`]);
  });

  it("stop and purge what nothing depends on", async () => {
    spec("drain");
    answers = { "safe-to-destroy": true };
    expect(await carryOut(kinds.osdPurge)).toMatchObject({ state: "done" });
    expect([given, commands]).toEqual([1, ["osd down 1", "osd purge 1 --yes-i-really-mean-it"]]);
    // Done before, it is done again without an act.
    expect(await carryOut(kinds.osdPurge)).toMatchObject({ state: "done" });
    expect(commands).toHaveLength(2);
  });

  it("purge nothing that data depends on, also when that is so only since it was stopped", async () => {
    spec("drain");
    expect(await carryOut(kinds.osdPurge)).toMatchObject({ state: "abandoned" });
    answers = { "safe-to-destroy": true };
    onDown = () => {
      answers = {};
    };
    await expect(carryOut(kinds.osdPurge)).rejects.toMatchObject({ code: "NOT_READY" });
    expect(commands).toEqual(["osd down 1"]);
    expect(entry).not.toBeNull();
  });

  it("purge what was stopped although Ceph has no statistics of it any more, while it has no weight", async () => {
    spec("drain");
    answers = { "safe-to-destroy": true };
    onDown = () => {
      answers = { "safe-to-destroy": null };
    };
    weight = 0.5;
    await expect(carryOut(kinds.osdPurge)).rejects.toMatchObject({ code: "NOT_READY" });
    weight = 0;
    if (entry) entry = { ...entry, up: true };
    answers = { "safe-to-destroy": true };
    expect(await carryOut(kinds.osdPurge)).toMatchObject({ state: "done" });
  });

  it.each(["replace", "fewer-copies"] as const)(
    "keep an OSD that is needed only since it stopped (%s)",
    async (mode) => {
      spec(mode);
      onDown = () => {
        answers = { "safe-to-destroy": null };
        group = mode === "replace" ? recovering : { state: "down" };
      };
      await expect(carryOut(kinds.osdPurge, { keepId: mode === "replace" })).rejects.toMatchObject({
        code: "NOT_READY",
      });
      expect(commands).toEqual(["osd down 1"]);
    },
  );

  it.each([
    [1, "done"],
    [2, "abandoned"],
  ])("replace osd.1 only if it has the damaged copy (osd.%i)", async (osd, state) => {
    spec("replace");
    group = { state: "active+clean+inconsistent", damaged: [osd] };
    onDown = () => {
      group = { state: "active+undersized+degraded+inconsistent" };
    };
    expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state });
  });

  it.each([
    { destroyed: true, result: { epoch: 40 } },
    { destroyed: false, result: null },
  ])(
    "record an erasure only if no successor exists (destroyed: $destroyed)",
    async ({ destroyed, result }) => {
      spec("replace");
      entry = { id: osdId(1), uuid: "another", up: false, in: true, destroyed };
      expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state: "done", result });
    },
  );

  it.each([
    ["remember where the damage was when they are tried again", false],
    ["keep the OSD if a new leader does not know where the damage was", true],
  ])("%s", async (_, hasNewLeader) => {
    spec("replace");
    group = { state: "active+clean+inconsistent", damaged: [1] };
    onDown = () => {
      group = { state: "active+undersized+degraded+inconsistent" };
      onDown = () => undefined;
      throw new Error("the monitors did not answer");
    };
    await expect(carryOut(kinds.osdPurge, { keepId: true })).rejects.toThrow("did not answer");
    if (hasNewLeader) executors = undefined;
    expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject(
      hasNewLeader
        ? { state: "abandoned", reason: expect.stringContaining("disk start 1") }
        : { state: "done" },
    );
    expect(entry !== null).toBe(hasNewLeader);
  });

  it.each(["replace", "replace-now"] as const)(
    "keep the OSD if the new disk is gone after the stop (%s)",
    async (mode) => {
      spec(mode);
      onDown = () => {
        requesterObjection = "/dev/sdc is no longer connected";
      };
      await expect(carryOut(kinds.osdPurge, { keepId: true })).rejects.toThrow("no longer connected");
      expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state: "abandoned" });
      expect(commands).toEqual(["osd down 1"]);
    },
  );

  it("keep an OSD whose statistics Ceph has emptied, while some data lacks a copy", async () => {
    spec("drain");
    answers = { "safe-to-destroy": true };
    group = { state: "down" };
    sizeBytes = 0;
    expect([await plan(), await carryOut(kinds.osdPurge)]).toMatchObject([[], { state: "abandoned" }]);
    sizeBytes = 2 ** 30;
    expect(await plan()).toMatchObject([{ kind: kinds.osdPurge }]);
  });

  it("need nobody of a dead host", async () => {
    spec("now");
    if (entry) entry = { ...entry, up: false };
    expect(await carryOut(kinds.osdPurge, { host: null }, null)).toMatchObject({ state: "done" });
    expect(given).toBe(0);
  });

  it("destroy what is replaced, and keep its number", async () => {
    spec("replace");
    expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state: "done" });
    expect(commands).toEqual(["osd down 1", "osd destroy 1 --yes-i-really-mean-it"]);
  });

  it("wait with a replacement while the others find each other, and bring it back when they cannot serve", async () => {
    spec("replace");
    // The purge polls for 20 seconds. With this clock it polls once.
    let now = 0;
    const clock = vi.spyOn(performance, "now").mockImplementation(() => (now += 15_000));
    onTestFinished(() => clock.mockRestore());
    onDown = () => {
      group = { state: "peering" };
    };
    await expect(carryOut(kinds.osdPurge, { keepId: true })).rejects.toMatchObject({ code: "NOT_READY" });
    await expect(carryOut(kinds.osdPurge, { keepId: true })).rejects.toMatchObject({ code: "NOT_READY" });
    group = { state: "down" };
    expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state: "abandoned" });
    expect(entry).not.toBeNull();
  });

  it("carry out only the wish that they were made from", async () => {
    spec("replace");
    expect(await carryOut(kinds.osdPurge)).toMatchObject({ state: "abandoned" });
    spec("now");
    expect(await carryOut(kinds.osdPurge, { keepId: true })).toMatchObject({ state: "abandoned" });
    specs = {};
    expect(await carryOut(kinds.osdPurge)).toMatchObject({ state: "abandoned" });
    expect(commands).toEqual([]);
  });
});
