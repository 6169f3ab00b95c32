import { randomUUID } from "node:crypto";
import { mkdir, mkdtemp, readdir, rename, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import {
  CrashReporter,
  maxStoredDumps,
  maxStoredLogs,
  reportsPerDay,
  sinceKey,
} from "#features/monitoring/crashes/crash-reporter.ts";
import { removeDump } from "#features/monitoring/crashes/dump-directory.ts";
import type { Decision } from "#features/monitoring/crashes/expected-dumps.ts";
import type { Json } from "#ids/json.ts";

const now = Date.parse("2026-03-01T12:00:00Z");
const { signal } = new AbortController();

let root = "";
let directory = "";
let posted: Record<string, Json>[];
let commands: string[];
let osds: { osd: number; uuid: string; createdAt: number }[];
let decisions: Decision[];
let hasManager: boolean;
let refused: string | null;
let stored: Map<string, Json>;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "crashes-"));
  directory = join(root, "crash");
  await mkdir(directory);
  posted = [];
  commands = [];
  osds = [{ osd: 1, uuid: "first", createdAt: 0 }];
  decisions = [];
  hasManager = true;
  refused = null;
  stored = new Map([[sinceKey, 0]]);
});
afterEach(() => rm(root, { recursive: true }));

/** Each run is that of a daemon that has just started. */
function run(): Promise<void> {
  return new CrashReporter({
    directory: () => directory,
    ceph: () => ({
      mgrStat: async () => ({ epoch: 1, available: hasManager, activeName: "n1" }),
      run: async (words) => commands.push(words.join(" ")),
      runWithInput: async (words, input) => {
        if (refused !== null && input.includes(refused))
          throw refusedError(words, { errno: "EINVAL", message: "no" });
        return posted.push(JSON.parse(input));
      },
    }),
    osds: async () => osds,
    decisions: () => decisions,
    store: { get: (key) => stored.get(key), put: (key, value) => void stored.set(key, value) },
    now: () => now,
    log: { warn: () => undefined, debug: () => undefined },
  }).run(signal);
}

async function dump(entity: string, minutesAgo: number, fields: object = {}): Promise<string> {
  const timestamp = new Date(now - minutesAgo * 60_000).toISOString().replace("Z", "000Z");
  const id = `${timestamp}_${randomUUID()}`;
  await mkdir(join(directory, id));
  const meta = { crash_id: id, timestamp, entity_name: entity, backtrace: ["abort()"], ...fields };
  await writeFile(join(directory, id, "meta"), JSON.stringify(meta));
  await writeFile(join(directory, id, "log"), "the last lines");
  return id;
}

/** The IDs of the posted reports that raise RECENT_CRASH. */
const warnings = (): unknown[] => posted.flatMap((report) => ("archived" in report ? [] : [report.crash_id]));

it("posts each dump once, as soon as a manager runs", async () => {
  const id = await dump("mds.n1", 1, { assert_line: 7 });
  hasManager = false;
  await run();
  expect(posted).toEqual([]);
  hasManager = true;
  await run();
  await run();
  expect(posted).toEqual([
    {
      crash_id: id,
      timestamp: id.split("_")[0],
      entity_name: "mds.n1",
      backtrace: ["abort()"],
      assert_line: 7,
    },
  ]);
});

it("deletes the false dumps of earlier managers, and posts a module's exception without a warning", async () => {
  const exception = { mgr_module: "status", mgr_python_exception: "AttributeError" };
  await dump("mgr.n1", 2, { ...exception, mgr_module_caller: "PyModule::load_subclass_of", backtrace: [] });
  const real = await dump("mgr.n1", 1, { ...exception, mgr_module_caller: "ActivePyModule::handle_command" });
  await run();
  expect(await readdir(directory)).toEqual([real]);
  expect(posted).toMatchObject([{ crash_id: real, archived: "2026-03-01 12:00:00.000000" }]);
});

it("posts a crash during a requested stop without a warning", async () => {
  const id = await dump("mon.n1", 1);
  await writeFile(
    join(directory, id, "log"),
    "-1 received  signal: Terminated from /bin/sh\n-1 FAILED ceph_assert\n",
  );
  await run();
  expect(posted).toMatchObject([{ archived: expect.any(String) }]);
});

it("archives the crashes of an OSD once its disk is replaced", async () => {
  await dump("osd.7", 2);
  const id = await dump("osd.1", 1, { archived: "by the daemon itself" });
  await run();
  expect(posted.map((report) => "archived" in report)).toEqual([true, false]);
  expect(commands).toEqual([]);
  osds = [{ osd: 1, uuid: "second", createdAt: now }];
  await run();
  await run();
  expect(commands).toEqual([`crash archive ${id}`]);
});

it("does not blame a new disk for the crash of its predecessor", async () => {
  await dump("osd.1", 1);
  osds = [{ osd: 1, uuid: "second", createdAt: now - 30_000 }];
  await run();
  expect(warnings()).toEqual([]);
  expect(posted).toHaveLength(1);
});

it("raises no warning for the dumps of an earlier version, and keeps its real ones among many false ones", async () => {
  stored.clear();
  const real = await dump("mds.n1", 600);
  const probe = { mgr_module: "microceph", mgr_python_exception: "NotImplementedError" };
  for (let minutes = 1; minutes <= maxStoredDumps + 5; minutes += 1) await dump("mgr.n1", minutes, probe);
  await run();
  expect(await readdir(directory)).toEqual([real]);
  expect(posted).toMatchObject([{ crash_id: real, archived: expect.any(String) }]);
  const later = await dump("mds.n1", -1);
  await run();
  expect(warnings()).toEqual([later]);
});

it("raises no warning for a monitor that aborts while the cluster changes the monitor map", async () => {
  const ago = (minutes: number): string => new Date(now - minutes * 60_000).toISOString();
  decisions = [
    { kind: "ceph.mon", openedAt: ago(60), closedAt: null },
    { kind: "ceph.mon-out", openedAt: ago(10), closedAt: ago(9.99) },
    { kind: "ceph.daemon", openedAt: ago(6), closedAt: ago(4) },
  ];
  await dump("mon.n1", 59);
  await dump("mon.n1", 9.9);
  const unexpected = [
    await dump("mon.n1", 30),
    await dump("mds.n1", 10),
    await dump("mon.n1", 9),
    await dump("mon.n1", 5),
  ];
  await run();
  expect(warnings()).toEqual(unexpected);
  expect(posted).toHaveLength(6);
});

it("warns of a crash that follows many archived reports of the same daemon", async () => {
  for (let minutes = 2; minutes < reportsPerDay + 5; minutes += 1)
    await dump("mgr.n1", minutes, { mgr_module: "status" });
  const real = await dump("mgr.n1", 1);
  await run();
  expect(warnings()).toEqual([real]);
});

it("limits the reports and the files of a daemon that keeps crashing", async () => {
  await dump("mon.n1", 31 * 24 * 60);
  for (let minutes = 1; minutes <= maxStoredDumps + 5; minutes += 1) await dump("mon.n1", minutes);
  await run();
  const files = await readdir(directory, { recursive: true });
  const count = (name: string): number => files.filter((file) => file.endsWith(`/${name}`)).length;
  expect([posted.length, count("meta"), count("log")]).toEqual([
    reportsPerDay,
    maxStoredDumps,
    maxStoredLogs,
  ]);
});

it("posts the other dumps if Ceph refuses one", async () => {
  refused = await dump("mds.n1", 2);
  const other = await dump("mds.n1", 1);
  await run();
  expect(posted).toMatchObject([{ crash_id: other }]);
});

it("neither reads nor deletes through links, and ignores invalid dumps", async () => {
  const outside = join(root, "outside");
  const linkedDump = await dump("mds.n1", 40 * 24 * 60);
  await rename(join(directory, linkedDump), outside);
  await symlink(outside, join(directory, linkedDump));
  const linkedMeta = await dump("mds.n1", 1);
  await rename(join(directory, linkedMeta, "meta"), join(outside, "other"));
  await symlink(join(outside, "other"), join(directory, linkedMeta, "meta"));
  await dump("mds.n1", 2, { crash_id: "another" });
  await dump("mds.n1", 3, { backtrace: "not a list" });
  await dump("mds.n1", 4, { assert_msg: "x".repeat(100_000) });
  await run();
  await removeDump(directory, linkedDump);
  await removeDump(directory, linkedMeta);
  expect(posted).toEqual([]);
  expect((await readdir(outside)).sort()).toEqual(["log", "meta", "other"]);
});
