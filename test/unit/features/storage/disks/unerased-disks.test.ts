import { randomUUID } from "node:crypto";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { backingFile, readyMarker } from "../../../../../src/ceph/daemons/osd/osd.ts";
import { Zeroings } from "../../../../../src/ceph/disks/zeroing/zeroings.ts";
import * as journal from "../../../../../src/control/purged-osds.ts";
import { cleanOsds } from "../../../../../src/features/storage/disks/removing/clean-osds.ts";
import { replacedWarnings } from "../../../../../src/features/storage/disks/removing/readable-warnings.ts";
import { hasReadableDevice } from "../../../../../src/features/storage/disks/removing/unerased-fact.ts";
import { ZeroingJobs } from "../../../../../src/features/storage/disks/removing/zeroing-job.ts";
import { osdId } from "../../../../../src/ids/ids.ts";
import type { MemberContext } from "../../../../../src/node/member/member-context.ts";
import type { NodeContext } from "../../../../../src/node/node-context.ts";
import { runProgram } from "../../../../../src/process/run-program.ts";
import type { NodeFacts } from "../../../../../src/state/document/cluster-document.ts";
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

describe("a disk that a new OSD took before it was zero", () => {
  it.each([
    { former: "/dev/sda", path: "/dev/sda", encrypted: true, listed: 1 },
    { former: "/dev/sda1", path: "/dev/sda", encrypted: true, listed: 1 },
    { former: "/dev/disk/by-id/a1-part2", path: "/dev/disk/by-id/a1", encrypted: true, listed: 1 },
    { former: "/dev/nvme0n1p2", path: "/dev/nvme0n1", encrypted: true, listed: 1 },
    { former: "/dev/nvme0n12", path: "/dev/nvme0n1", encrypted: true, listed: 0 },
    { former: "/dev/sda", path: "/dev/sdb", encrypted: true, listed: 0 },
    { former: "/dev/sda", path: "/dev/sda", encrypted: false, listed: 0 },
  ])("is listed only below encryption: %j", async ({ former, path, encrypted, listed }) => {
    const [id, uuid] = [randomUUID(), randomUUID()];
    await zeroings.add({
      id,
      uuid,
      osd: 3,
      part: "data",
      path: former,
      device: null,
      doneBytes: 0,
      state: "reused",
    });
    const facts = { osds: [{ osd: 3, path, encrypted }] };
    const cluster = {
      self: "n1",
      document: { view: () => ({ labels: {}, nodes: { n1: facts } }) },
      journal: { members: () => new Map([["n1", { name: "n1" }]]) },
      reconcilers: { report: (_: unknown, unerased: unknown) => Object.assign(facts, { unerased }) },
    } as unknown as MemberContext;
    const jobs = { list: () => [], start: () => ({ id: "job" }) };
    const disks = { all: [{ path, available: false }], partitions: [] };
    const resident = new ZeroingJobs({
      zeroings,
      cluster,
      jobs,
      disks,
      log: node.deps.log,
    } as unknown as NodeContext);
    await resident.follow();
    expect(resident.unerased).toHaveLength(listed);
    expect(replacedWarnings(cluster, 3, path)).toHaveLength(listed);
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
      deps: { cephNode, zeroings, log: node.deps.log, onDisks: async () => undefined },
      journal: { entries: () => [] },
      reconcilers: { publishFacts: () => undefined },
    } as unknown as MemberContext);
    await reconciler?.run(new AbortController().signal);
    expect(zeroings.all.map(({ osd }) => osd)).toEqual([2, 0, 3, 1]);
  });

  it("leaves a loop file readable for as long as its OSD is published", () => {
    const osds = [{ osd: 3, path: `/osd/ceph-3/${backingFile}` }];
    expect(hasReadableDevice({ osds } as unknown as NodeFacts)).toBe(true);
  });
});
