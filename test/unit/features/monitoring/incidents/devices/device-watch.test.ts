import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { readDeviceRecords } from "#ceph/daemons/osd/osd-device-records.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { acceptValues } from "#features/monitoring/incidents/devices/accepted-values.ts";
import { DiskActivity } from "#features/monitoring/incidents/devices/activity.ts";
import { DeviceWatch } from "#features/monitoring/incidents/devices/device-watch.ts";
import { OtherDiskWatch } from "#features/monitoring/incidents/devices/other-disks.ts";
import { parseSmart } from "#features/monitoring/incidents/devices/smart.ts";
import { osdId } from "#ids/ids.ts";
import { publishedDevice } from "#node/member/facts/daemon-facts.ts";
import { MemoryStore } from "#test/support/memory-store.ts";
import { disk, factsAfter } from "../scenario.ts";

const failing = "SMART reports that the disk is failing.";

function blockDevice(name: string, device: string, partOf: BlockDevice["partOf"] = null): BlockDevice {
  const parts = { name, device, partOf, path: `/dev/${name}`, model: "EXAMPLE", bytes: 1 };
  return { ...parts, madeOf: [], partitions: [] } as unknown as BlockDevice;
}

/** A host with osd.0 on a partition of the idle hard disk sdb. */
function host() {
  const root = mkdtempSync(join(tmpdir(), "device-watch-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const [paths, sys] = [cephPaths(root), join(root, "sys")];
  write("data/osd/ceph-0/ready", "ready\n");
  symlinkSync("/dev/disk/by-id/example-part1", join(paths.dataDir("osd", 0), "block"));
  write("sys/sdb/queue/rotational", "1\n");
  write("sys/sdb/stat", "7 0 0 0 3 0 0 0\n");
  const state = {
    time: 0,
    passed: true,
    report: {},
    readings: 0,
    devices: [blockDevice("sdb", "8:16"), blockDevice("sdb1", "8:17", { disk: "sdb", number: 1 })],
    osdDevice: "8:17" as string | null,
  };
  const now = (): number => state.time;
  const read = async () => {
    state.readings += 1;
    return parseSmart(JSON.stringify({ smart_status: { passed: state.passed }, ...state.report }));
  };
  const store = new MemoryStore();
  const shared = { sys, smart: { read }, now };
  const watch = new DeviceWatch({
    ...shared,
    paths,
    store,
    listDevices: async () => state.devices,
    deviceAt: async () => state.osdDevice,
    activity: new DiskActivity(sys, now),
  });
  const others = new OtherDiskWatch({ ...shared, store: new MemoryStore(), steadyNow: now });
  return {
    state,
    store,
    write,
    osdDisksAfter: async (minutes: number) => {
      state.time += minutes * 60_000;
      await watch.check(() => false, false);
      return readDeviceRecords(paths, osdId(0));
    },
    otherDisks: async () => others.check(state.devices, await watch.namesInUse(state.devices)),
  };
}

it("reads the SMART data of an OSD's idle hard disk once a day, and of a working one every hour", async () => {
  const { state, write, osdDisksAfter } = host();
  await osdDisksAfter(0);
  state.passed = false;
  for (const minutes of [60, 1, 22 * 60, 1])
    expect(await osdDisksAfter(minutes)).toMatchObject([{ signs: [] }]);
  expect(await osdDisksAfter(60)).toMatchObject([{ name: "sdb", signs: [failing] }]);
  await osdDisksAfter(60);
  expect(state.readings).toBe(2);
  write("sys/sdb/stat", "7 0 0 0 4 0 0 0\n");
  await osdDisksAfter(1);
  expect(state.readings).toBe(3);
});

it("watches a disk that has taken the name of an OSD's missing disk", async () => {
  const { state, write, osdDisksAfter, otherDisks } = host();
  await osdDisksAfter(0);
  expect(await otherDisks()).toEqual([]);
  Object.assign(state, { osdDevice: null, devices: [blockDevice("sdb", "8:16")], passed: false });
  write("sys/sdb/queue/rotational", "0\n");
  expect(await osdDisksAfter(60)).toMatchObject([{ name: "sdb", signs: [] }]);
  expect(await otherDisks()).toMatchObject([{ name: "sdb", signs: [failing] }]);
});

it("watches a disk in a dock that gives it the serial number of an OSD's disk", async () => {
  const { state, write, osdDisksAfter, otherDisks } = host();
  for (const name of ["sdb", "sdc"]) write(`sys/${name}/device/serial`, "DOCK-1");
  state.devices.push(blockDevice("sdc", "8:32"));
  await osdDisksAfter(0);
  expect(await otherDisks()).toMatchObject([{ name: "sdc" }]);
});

it("keeps the signs of a failed disk if its record cannot be read", async () => {
  const { state, write, osdDisksAfter } = host();
  state.passed = false;
  await osdDisksAfter(0);
  state.osdDevice = null;
  write("data/osd/ceph-0/devices.json", "");
  expect(await osdDisksAfter(1)).toMatchObject([{ name: "sdb", signs: [failing] }]);
});

it("publishes that an OSD's SMART values can be accepted, and drops the sign once they are", async () => {
  const { state, store, osdDisksAfter } = host();
  state.report = { serial_number: "EX-1", endurance_used: { current_percent: 100 } };
  const advice = async (): Promise<string[]> => {
    const devices = (await osdDisksAfter(0)).map(publishedDevice);
    return deriveIncidents(factsAfter(disk(1, { devices }))).map(({ action }) => action.text);
  };
  expect(await advice()).toEqual([expect.stringContaining("`microceph disk accept EX-1 --target n1`")]);
  acceptValues(store, await osdDisksAfter(0), "EX-1");
  expect(await advice()).toEqual([]);
});
