import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { BlockDevice } from "#ceph/disks/inventory.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { OtherDiskWatch } from "#features/monitoring/incidents/devices/other-disks.ts";
import { parseSmart } from "#features/monitoring/incidents/devices/smart.ts";
import { smartConditions } from "#features/monitoring/incidents/devices/smart-conditions.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { OtherDisk } from "#state/document/cluster-document.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { factsAfter, raised, ref } from "../scenario.ts";

const failing = "SMART reports that the disk is failing.";

/** A host with the system SSD sda, the hard disk sdb for backups, and an OSD on sdc. */
function host() {
  const sys = mkdtempSync(join(tmpdir(), "other-disks-"));
  const store = LocalStore.open(join(sys, "state.db"));
  onTestFinished(() => {
    store.close();
    rmSync(sys, { recursive: true });
  });
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(sys, path)), { recursive: true });
    writeFileSync(join(sys, path), text);
  };
  write("sdb/queue/rotational", "1\n");
  write("sdb/stat", "  7 0 0 0  3 0 0 0\n");
  const all = ["sda", "sda1", "sdb", "sdc", "loop0"].map(
    (name) =>
      ({
        name,
        path: `/dev/${name}`,
        model: "EXAMPLE",
        bytes: 1,
        madeOf: [],
        partitions: [],
        partOf: null,
      }) as unknown as BlockDevice,
  );
  const state = { time: 0, asked: [] as string[], passed: new Map<string, boolean>() };
  const read = async (path: string) => {
    state.asked.push(path);
    return parseSmart(JSON.stringify({ smart_status: { passed: state.passed.get(path) } }));
  };
  const start = () =>
    new OtherDiskWatch({ sys, store, smart: { read }, now: () => state.time, steadyNow: () => state.time });
  let watch = start();
  return {
    state,
    write,
    restart: (): void => {
      watch = start();
    },
    after: async (minutes: number) => {
      state.time += minutes * 60_000;
      const disks = await watch.check(all, ["sdc"]);
      watch.save();
      return Object.fromEntries(disks.map(({ name, hasSmart, signs }) => [name, signs[0] ?? hasSmart]));
    },
  };
}

it("watches the system disk, and reports a disk without recent SMART data as unknown", async () => {
  const { state, after } = host();
  state.passed.set("/dev/sda", true);
  expect(await after(0)).toEqual({ sda: true, sdb: false });
  state.passed.clear();
  expect(await after(60)).toMatchObject({ sda: true });
  expect(await after(8 * 24 * 60)).toMatchObject({ sda: false });
  state.passed.set("/dev/sda", false);
  expect(await after(60)).toMatchObject({ sda: failing });
});

it("asks a hard disk only just after it has worked, and remembers the answer across a restart", async () => {
  const { state, write, after, restart } = host();
  const timesAsked = (): number => state.asked.filter((path) => path === "/dev/sdb").length;
  state.passed.set("/dev/sdb", false);
  for (const minutes of [0, 1, 60, 1]) await after(minutes);
  write("sdb/stat", "  8 0 0 0  3 0 0 0\n");
  await after(30);
  expect(timesAsked()).toBe(0);
  for (const writes of [4, 5, 6]) {
    write("sdb/stat", `  8 0 0 0  ${writes} 0 0 0\n`);
    expect(await after(1)).toMatchObject({ sdb: failing });
  }
  restart();
  expect(await after(60)).toMatchObject({ sdb: failing });
  expect(timesAsked()).toBe(1);
});

it("opens an incident for each member with a failing disk, and raises nothing for a disk of unknown health", () => {
  const sda: OtherDisk = {
    name: "sda",
    model: "EXAMPLE",
    serial: "EX-1",
    bytes: 1,
    hasSmart: true,
    signs: [failing],
  };
  const members = ["n1", "n2", "n3"].map(ref);
  const empty = {
    ...{
      path: "/dev/sda",
      device: "/dev/sda",
      byId: null,
      byPath: null,
      model: "",
      vendor: "",
      sizeBytes: 1,
    },
    ...{ type: "sata", rotational: false, available: true, reasons: [], wipeable: false },
  };
  const facts = ({ name }: { name: string }) => ({
    name,
    disks: name === "n3" ? [empty] : [],
    otherDisks: [sda, { ...sda, name: "sdb", hasSmart: false, signs: [] }],
    osds: name === "n3" ? [{ devices: [{ name: "sdc", hasSmart: false }] }] : [],
  });
  const nodes = Object.fromEntries(members.map((member) => [member.id, facts(member)]));
  const conditions = smartConditions({
    document: { view: () => ({ nodes, labels: {} }) },
    journal: { members: () => new Map(members.map(({ id, name }) => [id, { name, handle: name }])) },
    presence: { stateOf: () => "alive" },
  } as unknown as KnowsMembers);
  expect(conditions.map(({ code }) => code)).toEqual(["HOST_DISK_FAILING", "HOST_DISK_FAILING"]);
  expect(deriveIncidents(factsAfter(raised(...conditions))).map(({ title }) => title)).toEqual(
    ["n1", "n2"].map((name) => `Disk sda in ${name} (EXAMPLE, serial EX-1) is failing: ${failing}`),
  );
});
