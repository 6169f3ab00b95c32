import { randomUUID } from "node:crypto";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { backingFile, readyMarker } from "#ceph/daemons/osd/osd.ts";
import { MarkedDevice } from "#ceph/disks/zeroing/marked-device.ts";
import { type Zeroing, Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import { kinds } from "#control/decisions.ts";
import * as journal from "#control/purged-osds.ts";
import { cleanOsds } from "#features/storage/disks/removing/clean-osds.ts";
import { replacedWarnings } from "#features/storage/disks/removing/readable-warnings.ts";
import { unerasedConditions } from "#features/storage/disks/removing/unerased-conditions.ts";
import { leftDataOf, leftDataWarning } from "#features/storage/disks/removing/unerased-fact.ts";
import { ZeroingJobs, zeroingJob } from "#features/storage/disks/removing/zeroing-job.ts";
import type { Condition } from "#health/condition.ts";
import { osdId } from "#ids/ids.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runProgram } from "#process/run-program.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { type FakeNode, fakeNode } from "../../../ceph/daemons/fake-node.ts";

let node: FakeNode;
let zeroings: Zeroings;

beforeEach(async () => {
  node = await fakeNode();
  await mkdir(node.deps.paths.data, { recursive: true });
  zeroings = new Zeroings(node.deps.paths.data);
});
afterEach(async () => {
  vi.restoreAllMocks();
  await node.remove();
});

const device = { connection: "boot 7 0", serial: null, bytes: 2 ** 30 };
const record = (fields: Partial<Zeroing>): Zeroing => ({
  ...{ id: randomUUID(), uuid: randomUUID(), osd: 3, part: "data", path: "/dev/sda" },
  ...{ device, doneBytes: 0, state: "marked", ...fields },
});

/** What a member with these records publishes, and the conditions that every member derives from that. */
async function published(): Promise<{ conditions: Condition[]; warnings: string[] }> {
  const facts = { osds: [] };
  const cluster = {
    self: "n1",
    document: { view: () => ({ labels: {}, nodes: { n1: facts } }) },
    journal: { members: () => new Map([["n1", { name: "n1" }]]) },
    reconcilers: { report: (_: unknown, unerased: unknown) => Object.assign(facts, { unerased }) },
  } as unknown as MemberContext;
  const jobs = { list: () => [], start: (_: string, request: object) => request };
  const disks = { all: [], partitions: [] };
  const daemon = { zeroings, cluster, jobs, disks, log: node.deps.log } as unknown as NodeContext;
  const resident = new ZeroingJobs(daemon);
  await resident.follow();
  await resident.stop();
  return { conditions: unerasedConditions(daemon), warnings: replacedWarnings(cluster, 3) };
}
const severities = async (): Promise<string[]> =>
  (await published()).conditions.map(({ severity }) => severity);

describe("the report of a disk whose data is still readable", () => {
  it.each<[Partial<Zeroing>, string[]]>([
    [{ state: "marked" }, ["info"]],
    [{ state: "stopped", reason: "its erasure was cancelled" }, ["info"]],
    [{ state: "stopped", reason: "it cannot be written", isUnexpected: true }, ["warning"]],
    [{ state: "reused" }, ["info"]],
    [{ state: "reused", isUnexpected: true }, ["info"]],
    [{ state: "reused", isInherited: true }, []],
    [{ state: "zeroed" }, []],
  ])("depends on its record, and on no disk's name: %j", async (fields, expected) => {
    await zeroings.add(record(fields));
    expect(await severities()).toEqual(expected);
    expect((await published()).warnings).toHaveLength(expected.length);
  });

  it("is an incident of its own for each failure", async () => {
    for (const osd of [3, 4]) await zeroings.add(record({ osd, state: "stopped", isUnexpected: true }));
    expect(new Set((await published()).conditions.map(({ incidentId }) => incidentId)).size).toBe(2);
  });

  it("becomes a warning when the job has waited for the disk for a minute", async () => {
    const marked = record({});
    await zeroings.add(marked);
    let now = 0;
    const seen = new Map<number, Condition | undefined>();
    vi.spyOn(MarkedDevice.prototype, "advance").mockImplementation(async () => {
      seen.set(now, (await published()).conditions[0]);
      return "it is not connected";
    });
    // The job's waits between two attempts have a timeout of 200 ms.
    const next = async (_: AbortSignal, timeoutMs: number): Promise<void> => {
      if (timeoutMs === 200) now += 5_000;
      else await new Promise(() => undefined);
    };
    const [disks, settled] = [{ refresh: () => undefined }, async () => undefined];
    const daemon = { zeroings, disks, settled, events: { next }, steadyNow: () => now };
    const tools = { signal: new AbortController().signal, memory: null, report: () => undefined };
    const isCancelled = (): boolean => now > 70_000;
    await expect(
      zeroingJob.run(daemon as never, { id: marked.id }, { ...tools, isCancelled } as never),
    ).rejects.toMatchObject({ code: "CANCELLED" });
    expect(seen.get(55_000)?.severity).toBe("info");
    expect(seen.get(65_000)).toMatchObject({
      severity: "warning",
      text: expect.stringMatching(/not connected.*still readable.*continues by itself/),
    });
    expect(await severities()).toEqual(["info"]);
  });

  it("is a warning if the list of erasures is damaged, even after that list is written again", async () => {
    await writeFile(join(node.deps.paths.data, "zeroings.json"), '{"v":1,"zeroi');
    await expect(zeroings.open()).rejects.toMatchObject({ code: "STATE_CORRUPT" });
    const lost = [
      { severity: "warning", text: expect.stringMatching(/may still be readable.*zeroings.json/) },
    ];
    expect((await published()).conditions).toMatchObject(lost);
    await zeroings.add(record({ state: "zeroed" }));
    zeroings = new Zeroings(node.deps.paths.data);
    await zeroings.open();
    expect((await published()).conditions).toMatchObject(lost);
  });

  it.each([
    [1_000, "info"],
    [3_600_000, "warning"],
  ])("of an absent disk, %i ms after the purge, has the severity %s", async (ageMs, severity) => {
    const [home, uuid] = [node.deps.paths.dataDir("osd", osdId(3)), randomUUID()];
    await mkdir(home, { recursive: true });
    await writeFile(join(home, "fsid"), uuid);
    await writeFile(join(home, readyMarker), "");
    await symlink("absent", join(home, "block"));
    const closedAt = new Date(0).toISOString();
    const cephNode = { deps: node.deps, commands: { osdDump: async () => ({ osds: [] }) } };
    const [reconciler] = cleanOsds({
      deps: { cephNode, zeroings, log: node.deps.log, onDisks: async () => undefined, now: () => ageMs },
      journal: { entries: () => [{ kind: kinds.osdPurge, state: "done", body: { uuid }, closedAt }] },
      reconcilers: { publishFacts: () => undefined },
    } as unknown as MemberContext);
    await reconciler?.run(new AbortController().signal);
    expect(await severities()).toEqual([severity]);
  });
});

describe("the clean-up of several OSDs", () => {
  it("attends to the devices of all purged OSDs before it zeroes the next file", async () => {
    const purged = new Set<string>();
    const uuids = new Map<number, string>();
    const targets = [backingFile, backingFile, "absent", "absent"];
    for (const [osd, target] of targets.entries()) {
      const home = node.deps.paths.dataDir("osd", osdId(osd));
      await mkdir(home, { recursive: true });
      await writeFile(join(home, "fsid"), uuids.getOrInsert(osd, randomUUID()));
      await writeFile(join(home, readyMarker), "");
      await writeFile(join(home, backingFile), "data");
      await symlink(target, join(home, "block"));
    }
    const purge = (osd: number): unknown => purged.add(uuids.get(osd) ?? "");
    for (const osd of [0, 1, 2]) purge(osd);
    vi.spyOn(journal, "purgedOsds").mockImplementation(() => new Set(purged));
    const run: typeof runProgram = (...args) => {
      purge(3);
      return runProgram(...args);
    };
    const cephNode = { deps: { ...node.deps, run }, commands: { osdDump: async () => ({ osds: [] }) } };
    const [reconciler] = cleanOsds({
      deps: { cephNode, zeroings, log: node.deps.log, onDisks: async () => undefined, now: Date.now },
      journal: { entries: () => [] },
      reconcilers: { publishFacts: () => undefined },
    } as unknown as MemberContext);
    await reconciler?.run(new AbortController().signal);
    expect(zeroings.all.map(({ osd }) => osd)).toEqual([2, 0, 3, 1]);
  });
});

describe("the warning after the removal of a member", () => {
  const file = { osd: 3, path: `/osd/ceph-3/${backingFile}` };
  const disk = { osd: 4, part: "data", path: "/dev/sda", job: "job" };

  it.each<[string, object, RegExp]>([
    ["a loop file that it has erased", { osds: [], unerased: { disks: [] } }, /^$/],
    ["a disk that it is erasing", { osds: [], unerased: { disks: [disk] } }, /each of its disk.erase jobs/],
    [
      "a loop file that is left",
      { osds: [file], unerased: { disks: [disk] } },
      /^(?!.*disk\.erase).*readable/,
    ],
    [
      "a cancelled erasure",
      { osds: [], unerased: { disks: [disk, { ...disk, reason: "its erasure was cancelled" }] } },
      /^(?!.*until).*or was cancelled/,
    ],
    ["a version that erases only labels", { osds: [] }, /^(?!.*disk\.erase).*readable/],
  ])("names only jobs that exist: %s", (_, last, expected) => {
    const first = leftDataOf({ osds: [file] } as unknown as NodeFacts, "none");
    expect(leftDataWarning(leftDataOf(last as NodeFacts, first), "n2")).toMatch(expected);
  });
});
