import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { controlOsd, reportOsds } from "#ceph/daemons/osd/osd-control.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { OsdWatch } from "#features/lifecycle/recovery/osd-watch.ts";
import { osdId } from "#ids/ids.ts";
import { type FakeNode, fakeNode } from "../../../ceph/daemons/fake-node.ts";

let node: FakeNode;
let daemons: DaemonDeps;
let watch: OsdWatch;
let world: {
  now: number;
  crashes: number;
  uuid: string;
  others: number;
  pgState: string;
  mayStop: boolean;
  removing?: boolean;
  hungAt?: number;
};

const ceph = {
  run: async () => ({
    osds: [
      { osd: 3, uuid: world.uuid, up: 1, up_from: 10 + world.crashes },
      ...Array.from({ length: world.others }, (_, n) => ({
        osd: 4 + n,
        uuid: `other-${n}`,
        up: 1,
        up_from: 5,
      })),
    ],
  }),
  status: async () => ({ pgs: { states: { [world.pgState]: 8 }, unfound: 0 } }),
  okToStop: async () => true,
} as unknown as CephCommands;

beforeEach(async () => {
  node = await fakeNode();
  world = { now: 0, crashes: 0, uuid: "own", others: 2, pgState: "active+clean", mayStop: true };
  const home = node.deps.paths.dataDir("osd", 3);
  await mkdir(home, { recursive: true });
  await writeFile(join(home, "ready"), "");
  await writeFile(join(home, "fsid"), "own\n");
  await symlink("/dev/null", join(home, "block"));
  await node.deps.runner.ensure("osd.3", { argv: ["true"] });
  const status = async (unit: string): Promise<UnitStatus> => ({
    ...((await node.deps.runner.status(unit)) as UnitStatus),
    restarts: world.crashes,
    lastExit: world.hungAt === undefined ? 134 : 137,
  });
  daemons = { ...node.deps, runner: { ...node.deps.runner, status } };
  watch = new OsdWatch({
    daemons,
    isBeingRemoved: () => world.removing === true,
    isPurged: () => false,
    canHealWithout: async () => world.others >= 2,
    mayStop: async () => world.mayStop,
    hungAt: () => world.hungAt ?? 0,
    onChange: () => undefined,
    now: () => world.now,
  });
  await check();
});
afterEach(() => node.remove());

function check(): Promise<boolean> {
  world.now += 10_000;
  return watch.check(ceph, { deadlineMs: 1_000, signal: new AbortController().signal });
}

async function crash(times: number): Promise<void> {
  for (let n = 0; n < times; n += 1) {
    world.crashes += 1;
    await check();
  }
}

const reason = async (): Promise<string | null | undefined> => (await reportOsds(daemons))[0]?.reason;

it("stops an OSD whose disk has hung four times", async () => {
  for (let hangs = 0; hangs < 4; hangs += 1) {
    expect(node.units.has("osd.3")).toBe(true);
    world.hungAt = world.now + 1;
    await crash(1);
  }
  expect(node.units.has("osd.3")).toBe(false);
});

describe("an OSD that keeps crashing", () => {
  it("is stopped at the fourth time, with the commands to type next", async () => {
    await crash(3);
    expect([node.units.has("osd.3"), await reason()]).toEqual([true, null]);
    await crash(1);
    expect(node.units.has("osd.3")).toBe(false);
    expect(await reason()).toMatch(/so it was stopped.*disk replace 3 PATH.*disk start 3/);
  });

  it.each([
    ["Ceph could spare it, but another operation is about to stop a replica", { mayStop: false }],
    ["data is unavailable already", { pgState: "down" }],
    ["Ceph could not restore its replicas", { others: 1 }],
  ])("keeps running, and is reported, when %s", async (_, change) => {
    Object.assign(world, change);
    await crash(5);
    expect(node.units.has("osd.3")).toBe(true);
    expect(await reason()).toContain("restarted anyway because some data is unavailable without it");
  });

  it.each([false, true])(
    "is started again once data has been unavailable for a while (removal: %s)",
    async (removing) => {
      await crash(4);
      world.removing = removing;
      world.pgState = "undersized+peered";
      await check();
      await check();
      expect(node.units.has("osd.3")).toBe(false);
      await check();
      expect([node.units.has("osd.3"), await reason()]).toEqual([true, null]);
    },
  );

  it("stays stopped once an operator has stopped it too", async () => {
    await crash(4);
    await controlOsd(daemons, osdId(3), "stop");
    world.pgState = "down";
    for (let n = 0; n < 4; n += 1) await check();
    expect([node.units.has("osd.3"), await reason()]).toEqual([false, "stopped by an operator"]);
  });
});

it("an OSD whose number another OSD has taken is reported without a command that would remove that one", async () => {
  world.uuid = "successor";
  expect(await check()).toBe(false);
  expect(await reason()).toMatch(/not in Ceph's OSD map.*given to another OSD/);
  expect(await reason()).not.toContain("disk remove");
  world.uuid = "own";
  expect([await check(), await reason()]).toEqual([true, null]);
});
