// A replacement or a removal gives a disk up only when that is safe, and only while its job runs.
import { expect, vi } from "vitest";
import * as faults from "#health/osd-faults.ts";
import { BusyOwner } from "#test/life/busy-owner.ts";
import type { Owner } from "#test/life/owner.ts";
import { example, plain } from "./example.ts";
import { useSimulatedDevices } from "./simulate.ts";

useSimulatedDevices();

const beginWork = async (owner: Owner): Promise<BusyOwner> =>
  new BusyOwner(owner, (await owner.see()).osds, 8);
const osdsOf = async (owner: Owner): Promise<number[]> => (await owner.see()).osds.map(({ id }) => id);
const outcomeOf = ({ history }: Owner, route: string): string | undefined =>
  history.findLast((line) => line.includes(`: ${route} `))?.replace(/.* is started/, "");
const uuidOf = async ({ world }: Owner, osd: number): Promise<string | undefined> =>
  (await world.ceph<{ osds: { osd: number; uuid: string }[] }>("osd", "dump")).osds.find(
    (one) => one.osd === osd,
  )?.uuid;
const setPower = async ({ world }: Owner, hosts: readonly string[], isOn: boolean): Promise<void> => {
  for (const host of hosts) await world.setPower(host, isOn);
};

example(
  "a new disk that loses its writes is refused before the old OSD is touched",
  "-1 -1 -1",
  async (cluster) => {
    const uuid = await uuidOf(cluster.owner, 1);
    const path = await cluster.world.installDisk("n1", { units: 1, losesWrites: true });
    for (const options of [{}, { bypass_safety_checks: true }, { add_first: false }])
      expect(await cluster.refusal("replaceDisk", { osdid: 1, path, ...options }, "n1")).toBe("DISK_FAULTY");
    expect([await uuidOf(cluster.owner, 1), await osdsOf(cluster.owner)]).toEqual([uuid, [1, 2, 3]]);
  },
);

for (const [state, isStopped] of [
  ["runs", false],
  ["is stopped", true],
] as const) {
  example(
    `a working disk whose OSD ${state} is erased last`,
    "-1 -1 -1",
    async ({ owner, world, refusal }) => {
      if (isStopped) {
        await world.request("n1", "stopOsd", { osdid: 1 });
        await world.settle();
        expect(await refusal("vacateDisk", { osdid: 1 }, "n1")).toBe("OSD_NEEDED");
      }
      const uuid = await uuidOf(owner, 1);
      const request = { osdid: 1, path: await world.installDisk("n1", plain), confirm_no_redundancy: true };
      expect(await world.request("n1", "planDiskReplacement", request)).toMatchObject({ adds_first: true });
      const busy = await beginWork(owner);
      busy.start("n1", "replaceDisk", request);
      await busy.pass(60);
      expect([await uuidOf(owner, 1), await osdsOf(owner)]).toEqual([uuid, [1, 2, 3, 4]]);
      expect(await busy.timeline.finishWork()).toEqual([]);
      expect(await osdsOf(owner)).toEqual([2, 3, 4]);
    },
  );
}

example(
  "a working disk is erased first only on request, which the refusal names",
  "-1 -1 -1",
  async ({ owner, world }) => {
    const uuid = await uuidOf(owner, 1);
    const [own] = await owner.read<{ path: string }[]>("disks");
    const request = { osdid: 1, path: own?.path };
    await expect(world.request("n1", "replaceDisk", request)).rejects.toMatchObject({
      code: "DISK_IN_USE",
      hint: expect.stringContaining("--erase-first"),
    });
    expect(await uuidOf(owner, 1)).toBe(uuid);
    await world.request("n1", "replaceDisk", { ...request, add_first: false });
    expect([await osdsOf(owner), (await uuidOf(owner, 1)) === uuid]).toEqual([[1, 2, 3], false]);
    await world.settle();
    expect(await world.request("n1", "replaceDisk", request)).toMatchObject({ unchanged: true });
  },
);

example(
  "a disk that is added first inherits encryption and class, and needs a DB device of its own",
  "-1 -1 -1",
  async ({ owner, world, refusal }) => {
    const request = { osdid: 1, path: await world.installDisk("n1", plain) };
    expect(await refusal("replaceDisk", request, "n1")).toBe("DB_DEVICE_NEEDED");
    expect(await world.request("n1", "replaceDisk", { ...request, without_db: true })).toMatchObject({
      newOsd: 4,
    });
    const { osds } = await owner.see();
    expect(osds.map(({ id }) => id)).toEqual([2, 3, 4]);
    expect(osds[2]).toMatchObject({ host: "n1", isEncrypted: true, deviceClass: "ssd" });
  },
  { ...plain, isEncrypted: true, hasDb: true, deviceClass: "ssd" },
);

example(
  "a disk that cannot take the data is not added first",
  "-1 -1 -1",
  async ({ owner, world, refusal }) => {
    const add = (host: string, path: string): Promise<string | null> =>
      refusal("replaceDisk", { osdid: 1, path }, host);
    const small = { osdid: 1, path: await world.installDisk("n1", { units: 0.1 }) };
    await expect(world.request("n1", "replaceDisk", small)).rejects.toMatchObject({
      code: "OSD_NEEDED",
      message: expect.stringMatching(/% full.*Use a larger disk/),
    });
    expect(await add("n2", await world.installDisk("n2", plain))).toBe("DOWNGRADE_UNCONFIRMED");
    const [own] = await owner.read<{ path: string }[]>("disks");
    expect(await add("n1", own?.path ?? "")).toBe("DISK_IN_USE");
    expect(await osdsOf(owner)).toEqual([1, 2, 3]);
  },
);

example(
  "a missing OSD stays in the map until its data is whole, whenever the daemon is killed",
  "-1 -1 -1",
  async ({ owner, world }) => {
    const busy = await beginWork(owner);
    busy.timeline.breakDisk(1);
    busy.start("n1", "replaceDisk", {
      osdid: 1,
      path: await world.installDisk("n1", plain),
    });
    for (let kills = 0; kills < 12; kills += 1) {
      await busy.pass(kills * 2);
      busy.timeline.killDaemon("n1");
    }
    await busy.pass(60);
    expect([await osdsOf(owner), outcomeOf(owner, "replaceDisk")]).toEqual([[1, 2, 3, 4], ""]);
    expect(await busy.timeline.finishWork()).toEqual([]);
    expect([await osdsOf(owner), outcomeOf(owner, "replaceDisk")]).toEqual([[2, 3, 4], ", and ends"]);
  },
);

example(
  "a failed disk that works again while its replacement waits is kept",
  "-1 -1 -1",
  async ({ owner, world }) => {
    const [busy, uuid] = [await beginWork(owner), await uuidOf(owner, 1)];
    // The other replacement leaves copies incomplete, so that this one has to wait.
    busy.start("n2", "replaceDisk", {
      osdid: 2,
      path: await world.installDisk("n2", plain),
      add_first: false,
    });
    await busy.pass(60);
    using failure = vi.spyOn(faults, "isDiskFailure");
    failure.mockImplementation(({ fault }) => fault === "stopped");
    busy.consents.stopped.add(1);
    busy.start("n1", "stopOsd", { osdid: 1 });
    await busy.pass(20);
    busy.start("n1", "replaceDisk", { osdid: 1, path: await world.installDisk("n1", plain) });
    await busy.pass(10);
    busy.start("n1", "startOsd", { osdid: 1 });
    expect(await busy.timeline.finishWork()).toEqual([]);
    expect(owner.history.join("\n")).toContain("its disk works again");
    expect(await uuidOf(owner, 1)).toBe(uuid);
  },
);

example("a waiting replacement outlasts the loss of the majority", "-1 -1 -1", async ({ owner, world }) => {
  const busy = await beginWork(owner);
  for (const [host, osdid] of [
    ["n2", 2],
    ["n1", 1],
  ] as const) {
    busy.start(host, "replaceDisk", { osdid, path: await world.installDisk(host, plain), add_first: false });
    await busy.pass(60);
  }
  await setPower(owner, ["n2", "n3"], false);
  await busy.pass(200);
  await setPower(owner, ["n2", "n3"], true);
  expect(await busy.timeline.finishWork()).toEqual([]);
  expect([outcomeOf(owner, "replaceDisk"), [...busy.timeline.downOsds()]]).toEqual([", and ends", []]);
});

for (const [route, input] of [
  ["removeDisk", { osdid: 4 }],
  ["removeMember", { node: "n4" }],
] as const) {
  for (const isCancelled of [false, true]) {
    const name = `${route} ${isCancelled ? "is not reported as cancelled" : "does not fail"} while no leader is reachable`;
    example(name, "-1 -1 -1 -1", async ({ owner }) => {
      const busy = await beginWork(owner);
      busy.start("n1", route, input);
      await busy.pass(30);
      await setPower(owner, ["n2", "n3"], false);
      if (isCancelled) await busy.timeline.submit("n1", "cancelJob", { id: busy.timeline.jobsOn("n1")[0] });
      await busy.pass(200);
      expect(outcomeOf(owner, route)).toBe("");
      await setPower(owner, ["n2", "n3"], true);
      expect(await busy.timeline.finishWork()).toEqual([]);
      expect(outcomeOf(owner, route)).toMatch(isCancelled ? /CANCELLED/ : /ends$/);
      expect((await osdsOf(owner)).includes(4)).toBe(isCancelled);
    });
  }
}
