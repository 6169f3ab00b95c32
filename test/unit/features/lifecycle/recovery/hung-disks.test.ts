import { mkdir, symlink, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import * as restTimers from "#ceph/daemons/rest-timers.ts";
import { layersFrom } from "#ceph/disks/stalls.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { HungDiskWatch } from "#features/lifecycle/recovery/hung-disks.ts";
import type { HungOsd } from "#health/osd-faults.ts";
import type { runProgram } from "#process/run-program.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { placementOf, snapshotOf } from "#test/support/placement.ts";
import { type FakeNode, fakeNode, nothing } from "../../../ceph/daemons/fake-node.ts";

const snapshot = await snapshotOf({ hosts: { n1: [10], n2: [10], n3: [10] }, pools: [{ name: "data" }] });
/** The data is encrypted (dm-1) on an LVM volume (dm-0) that spans two disks. The DB is on a partition. */
const slaves = { "dm-1": ["dm-0"], "dm-0": ["sdb", "sdc"], sdb: [], sdc: [], sdd: [], "sdd/sdd1": [] };
const dataStack = ["dm-1", "dm-0", "sdc"];
const takenDown = ["kill 4242", "osd down 3 --definitely-dead"];

let node: FakeNode;
let watch: HungDiskWatch;
let world: { now: number; isUp: boolean; uuid: string; others: number[]; onRead?: () => Promise<void> };
let reported: readonly HungOsd[];
let actions: string[];
let probe: "hangs" | "answers" | "fails" | "never starts";
let probed: (string | undefined)[];
let current: typeof snapshot;
let store: LocalStore;

const run: typeof runProgram = async (_program, _args, { input = "", onMessage }) => {
  probed.push(JSON.parse(input).path);
  if (probe !== "never starts") onMessage?.('{"progress": "reading"}');
  if (probe === "fails") throw new Error("Permission denied");
  if (probe !== "answers") await new Promise(() => undefined);
  onMessage?.('{"result": null}');
  return nothing;
};

const sys = (name: string): string => join(node.deps.paths.data, "sys", name);
const ceph = {
  osdDump: async () => ({ osds: [{ id: 3, uuid: world.uuid, up: world.isUp }] }),
  run: async (command: readonly string[]) => {
    actions.push(command.join(" "));
    world.isUp = false;
    return null;
  },
} as unknown as CephCommands;

async function count(names: readonly string[], writes: number, inFlight: number): Promise<void> {
  for (const name of names)
    await writeFile(join(sys(name), "stat"), `  9 0 0 0  ${writes} 0 0 0  ${inFlight} 0 0 0 0 0 0 0 0\n`);
}

async function pass(seconds: number, beforeSample?: () => Promise<void>): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 2) {
    world.now += 2000;
    await beforeSample?.();
    if (await watch.sample()) await watch.takeDown(ceph, {});
  }
}

beforeEach(async () => {
  node = await fakeNode();
  probe = "hangs";
  probed = [];
  current = snapshot;
  world = { now: 0, isUp: true, uuid: "own", others: [] };
  reported = [];
  actions = [];
  for (const [name, beneath] of Object.entries(slaves)) {
    await mkdir(join(sys(name), "slaves"), { recursive: true });
    for (const slave of beneath) await symlink(sys(slave), join(sys(name), "slaves", slave));
  }
  await writeFile(sys("sdd/sdd1/partition"), "1\n");
  await count(Object.keys(slaves), 0, 0);
  const home = node.deps.paths.dataDir("osd", 3);
  await mkdir(home, { recursive: true });
  await writeFile(join(home, "ready"), "");
  await writeFile(join(home, "fsid"), "own\n");
  for (const link of ["block", "block.db"]) await symlink("/dev/null", join(home, link));
  store = LocalStore.open(join(node.deps.paths.data, "state.db"));
  await startWatch();
});
afterEach(() => {
  store.close();
  return node.remove();
});

async function startWatch(): Promise<void> {
  const status = async (): Promise<UnitStatus> => ({ pid: 4242 }) as UnitStatus;
  watch = new HungDiskWatch({
    daemons: { ...node.deps, run, runner: { ...node.deps.runner, status } },
    placement: placementOf(async () => {
      await world.onRead?.();
      return current;
    }),
    layersOf: (path) => layersFrom(sys(basename(path) === "block" ? "dm-1" : "sdd/sdd1")),
    hungOsds: () => world.others,
    // The node's view of the OSD map lags.
    isDown: () => false,
    cephStamp: () => String(current.epoch),
    report: (hung) => {
      reported = hung;
    },
    store,
    kill: (pid) => actions.push(`kill ${pid}`),
    steadyNow: () => world.now,
    now: () => world.now,
  });
  await watch.findDevices();
}

describe("a disk that hangs", () => {
  it.each([
    ["beneath an encrypted LVM volume", dataStack, "data", "sdc"],
    ["with the DB on a partition", ["sdd/sdd1", "sdd"], "db", "sdd"],
    ["on a request to another OSD's partition", ["sdd"], "db", "sdd"],
  ])("%s is reported first, and its OSD is then taken down once", async (_, stalled, role, disk) => {
    await count(stalled, 0, 1);
    await pass(38);
    expect([reported, actions]).toEqual([[{ uuid: "own", role, disk, isNeeded: false }], []]);
    await pass(60);
    expect(actions).toEqual(takenDown);
    await count(stalled, 1, 0);
    await pass(2);
    expect(reported).toEqual([]);
  });

  it("is probed once", async () => {
    await count(dataStack, 0, 1);
    await pass(38);
    const block = join(node.deps.paths.dataDir("osd", 3), "block");
    expect(probed).toEqual([block]);
  });

  it.each(["fails", "never starts"] as const)("keeps its OSD up if the probe %s", async (outcome) => {
    const warn = vi.spyOn(node.deps.log, "warn");
    probe = outcome;
    await count(dataStack, 0, 1);
    await pass(80);
    expect(actions).toEqual([]);
    expect(warn).toHaveBeenCalledTimes(outcome === "fails" ? 1 : 0);
  });

  const readAndRestart = async (meanwhile?: () => Promise<void>): Promise<void> => {
    await watch.recordGroups({});
    await meanwhile?.();
    await startWatch();
  };
  const passHours = async (): Promise<void> => {
    world.now += 7_200_000;
  };
  const replaceOsd = async (): Promise<void> => {
    world.uuid = "new";
    await writeFile(join(node.deps.paths.dataDir("osd", 3), "fsid"), "new\n");
  };

  const readAroundOsdStart = async (): Promise<void> => {
    current = { ...snapshot, epoch: snapshot.epoch - 1 };
    await watch.recordGroups({});
    current = snapshot;
    world.now += 60_000;
    await watch.recordGroups({});
  };

  it("reads the placement groups rarely while Ceph's state stays the same", async () => {
    world.onRead = vi.fn(async () => undefined);
    for (; world.now < 600_000; world.now += 60_000) await watch.recordGroups({});
    expect(world.onRead).toHaveBeenCalledOnce();
  });

  it("stores a reading only if it has changed", async () => {
    const put = vi.spyOn(store, "put");
    await readAndRestart();
    await watch.recordGroups({});
    expect(put).toHaveBeenCalledOnce();
  });

  it.each<[string, () => Promise<void>, string[]]>([
    ["no reading", async () => undefined, []],
    ["an earlier reading", () => watch.recordGroups({}), takenDown],
    ["OSDs that have started a minute ago", readAroundOsdStart, takenDown],
    ["a reading from before microcephd restarted", readAndRestart, takenDown],
    ["a reading from hours before a restart", () => readAndRestart(passHours), []],
    ["a reading that may be of another cluster", () => readAndRestart(replaceOsd), []],
  ])("is judged after a manager failover, with %s", async (_, prepare, expected) => {
    await prepare();
    const forgotten = { state: "unknown", up: [], acting: [], complete: [] };
    current = {
      ...snapshot,
      osds: snapshot.osds.map((osd) => ({ ...osd, upFrom: snapshot.epoch })),
      pools: snapshot.pools.map((pool) => ({
        ...pool,
        groups: pool.groups.map((group) => ({ ...group, ...forgotten })),
      })),
    };
    await watch.recordGroups({});
    await count(dataStack, 0, 1);
    await pass(46);
    expect(actions).toEqual(expected);
  });

  it("keeps its OSD up for as long as another host's disk hangs", async () => {
    world.others = [2];
    await count(dataStack, 0, 1);
    await pass(46);
    expect([reported[0]?.isNeeded, actions]).toEqual([true, []]);
    world.others = [];
    await pass(8);
    expect([reported[0]?.isNeeded, actions]).toEqual([false, takenDown]);
  });

  it("keeps its OSD up if it answers while Ceph is being asked", async () => {
    await count(dataStack, 0, 1);
    world.onRead = async () => {
      await count(dataStack, 1, 0);
      await watch.sample();
    };
    await pass(60);
    expect(actions).toEqual([]);
  });

  it("does not take down another OSD that has been given the same number", async () => {
    world.uuid = "another";
    await count(dataStack, 0, 1);
    await pass(60);
    expect(actions).toEqual([]);
  });

  it("stays reported when microcephd restarts, until it completes a request", async () => {
    watch.continueReports(["own"]);
    await count(dataStack, 0, 1);
    await pass(6);
    expect([reported.length, actions]).toEqual([1, []]);
    await count(dataStack, 1, 1);
    await pass(6);
    expect(reported).toEqual([]);
  });
});

describe("is not a hang", () => {
  const everyHalfMinute = (): number => Math.floor(world.now / 32_000);

  it.each<[string, () => Promise<void>]>([
    ["an idle disk", async () => undefined],
    ["a disk that pauses for 30 s at each request", () => count(dataStack, everyHalfMinute(), 5)],
    [
      "a stalled disk beneath a volume that works without it",
      () => count(["sdc"], 0, 1).then(() => count(["dm-1", "dm-0", "sdb"], world.now, 1)),
    ],
    [
      "a wrong count of requests in flight on a disk that answers a probe",
      () => count(dataStack, probed.length > 0 ? everyHalfMinute() + 1 : 0, 1),
    ],
  ])("%s", async (_, beforeSample) => {
    for (let step = 0; step < 40; step += 1) {
      await pass(2, beforeSample);
      expect(reported).toEqual([]);
    }
  });

  it("frozen counters of a disk that answers a probe", async () => {
    probe = "answers";
    await count(dataStack, 0, 1);
    await pass(80, async () => expect(reported).toEqual([]));
  });

  it("requests in flight on a disk whose statistics are off", async () => {
    await mkdir(sys("sdd/queue"));
    await writeFile(sys("sdd/queue/iostats"), "0\n");
    await count(["sdd/sdd1", "sdd"], 0, 1);
    await pass(46);
    expect([reported, actions]).toEqual([[], []]);
  });

  it("a pause of the whole machine", async () => {
    await count(dataStack, 0, 1);
    await pass(2);
    world.now += 600_000;
    await pass(2);
    expect(reported).toEqual([]);
  });
});

it("allows for a spin-up from a rest until shortly after the first request, and never while the disks work", async () => {
  using useRestTimers = vi.spyOn(restTimers, "useRestTimers");
  let writes = 0;
  const isAllowedAfter = async (seconds: number, isWorking: boolean): Promise<boolean | undefined> => {
    for (let passed = 0; passed < seconds; passed += 2) {
      await pass(2, () => count(Object.keys(slaves), isWorking ? ++writes : writes, 0));
      await watch.allowSpinUps();
    }
    return useRestTimers.mock.lastCall?.[2];
  };
  expect(await isAllowedAfter(2, false), "after a start").toBe(true);
  expect(await isAllowedAfter(6, true), "in use").toBe(false);
  expect(await isAllowedAfter(40, false), "after a pause").toBe(false);
  expect(await isAllowedAfter(20, false), "after a rest").toBe(true);
  expect(await isAllowedAfter(2, true), "while the queue empties").toBe(true);
  expect(await isAllowedAfter(4, true), "in use again").toBe(false);
});

it.each([
  ["does not allow for a spin-up while only the DB device rests", dataStack, false],
  ["allows for a spin-up while only the data disk rests", ["sdd/sdd1", "sdd"], true],
])("%s", async (_, working, isAllowed) => {
  using useRestTimers = vi.spyOn(restTimers, "useRestTimers");
  let writes = 0;
  await pass(60, () => count(working, ++writes, 0));
  await watch.allowSpinUps();
  expect(useRestTimers.mock.lastCall?.[2]).toBe(isAllowed);
});
