import { appendFile, mkdir, mkdtemp, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { changesIn } from "#features/access/smb/changes/audit-log.ts";
import { fileChange, foldersOf, gapTexts } from "#features/access/smb/changes/search-job.ts";
import { Spool } from "#features/access/smb/changes/spool.ts";
import { sambaConfig } from "#features/access/smb/samba-config.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import type { Delivery } from "#features/storage/share-volumes/change-record.ts";

const root = "/volumes/microceph-shares/office/1";
const head = (time = "2027/03/04 10:00:00.250000"): string => `[${time},  1] vfs_full_audit.c:648(do_log)\n`;
const body = (operation: string, paths: string[]): string =>
  `bob|10.0.0.5|pc|${root}|${operation}|ok|${paths.map((path) => `${root}/${path}`).join("|")}`;
const logged = (operation: string, ...paths: string[]): string =>
  `${head()}  ${body(operation, paths).replaceAll("\n", "\n  ")}\n`;
const pathsIn = (log: string): unknown[] =>
  changesIn(Buffer.from(log), 0).changes.map(({ line }) => line.slice(4));

describe("Samba's log", () => {
  it("has the user, the computer and the time", () => {
    const seconds = new Date(2027, 2, 4, 10).getTime() / 1000 + 0.25;
    expect(changesIn(Buffer.from(logged("renameat", "a", "b/ü")), 0).changes).toEqual([
      { share: root, line: [seconds, "bob", "pc", "10.0.0.5", "a", "b/ü"] },
    ]);
  });

  it.each(["a|b", "a\n", "a\r\u001b[2J", `a\n${head()}  ${body("unlinkat", ["other"])}`, "a\n +>\nb"])(
    "gives the name %j one change, and hides no other",
    (name) => {
      const log = logged("unlinkat", name) + logged("renameat", "x", name) + logged("unlinkat", "next");
      const paths = pathsIn(log);
      expect([paths.length, paths[0], paths[2]]).toEqual([3, [name], ["next"]]);
    },
  );

  it("does not guess where the new path begins", () => {
    expect(pathsIn(logged("renameat", `a|${root}/b`, "c"))).toEqual([["a|b|c", null]]);
  });

  it("joins a wrapped line, and finds another process's message within it", () => {
    const name = "n".repeat(5000);
    const line = `  ${body("unlinkat", [name])}\n`;
    const [start, rest] = [head() + line.slice(0, 4095), ` +>\n  ${line.slice(4095)}`];
    expect(pathsIn(start + rest)).toEqual([[name]]);
    expect(pathsIn(start + logged("unlinkat", "other"))[1]).toEqual(["other"]);
  });

  it("leaves an incomplete message for later, and skips the creation of a directory", () => {
    const whole = logged("renameat", "a/.::TMPNAME:D:1%2:3", "a/new");
    for (const rest of [head(), logged("unlinkat", "late").slice(0, -2)])
      expect(changesIn(Buffer.from(whole + rest), 0)).toEqual({ changes: [], length: whole.length });
  });

  it("tells the two hours apart when the clocks go back", () => {
    vi.stubEnv("TZ", "Europe/Berlin");
    onTestFinished(() => void vi.unstubAllEnvs());
    const log = Buffer.from(`${head("2027/10/31 02:30:00.000000")}  ${body("unlinkat", ["a"])}\n`);
    for (const at of ["2027-10-31T00:30Z", "2027-10-31T01:30Z"].map(Date.parse))
      expect(changesIn(log, at + 5000).changes[0]?.line[0]).toBe(at / 1000);
  });
});

describe("the delivery", () => {
  async function gateway() {
    const top = await mkdtemp(join(tmpdir(), "microceph-spool-"));
    onTestFinished(() => rm(top, { recursive: true, force: true }));
    const log = join(top, "changes/log");
    await mkdir(join(top, "changes"));
    await writeFile(log, "");
    const state = { isHere: true, hasModule: true, capacity: Infinity, now: 100 };
    const sent: Delivery[] = [];
    const start = (boot = "first"): Spool =>
      new Spool({
        ...{ handle: "n1", log, boot, now: () => state.now++ },
        hasGateway: () => state.isHere,
        hasAuditing: async () => state.hasModule,
        deliver: async (delivery) => {
          if (state.capacity-- <= 0) throw new Error("Ceph does not answer");
          sent.push(delivery);
        },
      });
    const spool = start();
    /** Returns what the run has sent. */
    const run = async (one = spool): Promise<Delivery[]> => {
      await one.deliver(new AbortController().signal);
      return sent.splice(0);
    };
    const remove = (name: string, file = log): Promise<void> => appendFile(file, logged("unlinkat", name));
    const rotate = (): Promise<void> => rename(log, `${log}.old`).then(() => writeFile(log, ""));
    expect(await run()).toMatchObject([{ period: { host: "n1", cause: null }, gaps: [] }]);
    return { top, log, state, spool, start, run, remove, rotate };
  }
  const names = (sent: Delivery[]): unknown[] =>
    sent.flatMap(({ changes }) => changes[root]?.map((line) => line[4]) ?? []);
  const causes = (sent: Delivery[]): string[] => sent.flatMap(({ gaps }) => gaps.map(({ cause }) => cause));

  it("starts one program for many changes, and none and no write for none", async () => {
    const { top, log, run, start } = await gateway();
    await appendFile(log, logged("unlinkat", "a").repeat(1000));
    expect((await run()).map((one) => names([one]).length)).toEqual([1000]);
    const inode = async (): Promise<number> => (await stat(join(top, "changes/position.json"))).ino;
    const before = await inode();
    expect([await run(), await inode(), await run(start()), await inode()]).toEqual([[], before, [], before]);
  });

  it("loses nothing while Ceph is down, or in one rotation", async () => {
    const { log, state, run, remove, rotate } = await gateway();
    await remove("a");
    state.capacity = 0;
    await expect(run()).rejects.toThrow("Ceph");
    await rotate();
    await remove("b");
    state.capacity = Infinity;
    const sent = await run();
    await remove("late", `${log}.old`);
    expect([names(sent), causes(sent), names(await run())]).toEqual([["a", "b"], [], ["late"]]);
  });

  it("reports a log that was rotated away", async () => {
    const { run, remove, rotate } = await gateway();
    for (const name of ["lost", "kept"]) await remove(name).then(rotate);
    const sent = await run();
    expect([names(sent), causes(sent)]).toEqual([["kept"], ["overflow"]]);
  });

  it("reports a file that was rotated away when only a part of it had been delivered", async () => {
    const { log, state, run, rotate } = await gateway();
    await appendFile(log, logged("unlinkat", "x".repeat(2000)).repeat(2500));
    await rotate();
    state.capacity = 1;
    await expect(run()).rejects.toThrow("Ceph");
    await rotate();
    state.capacity = Infinity;
    expect(causes(await run())).toEqual(["overflow"]);
  });

  it("reports a power cut, but not a reboot", async () => {
    const { spool, start, run } = await gateway();
    await spool.close();
    expect([await run(start("second")), causes(await run(start("third")))]).toEqual([[], ["crash"]]);
  });

  it("reports the time without the module", async () => {
    const { state, run } = await gateway();
    state.hasModule = false;
    expect(await run()).toMatchObject([{ period: { cause: "module", since: 101 } }]);
    state.hasModule = true;
    expect(await run()).toMatchObject([{ period: { cause: null }, gaps: [{ since: 101, until: 102 }] }]);
  });

  it("deletes the log after the gateway has left, once all of it is delivered", async () => {
    const { top, log, state, run } = await gateway();
    await appendFile(log, logged("unlinkat", "x".repeat(2000)).repeat(2500));
    state.isHere = false;
    const sent = await run();
    expect([names(sent).length, sent.map(({ period }) => period === null)]).toEqual([2500, [false, true]]);
    expect(await readdir(top)).toEqual([]);
  });
});

it("loads the module only if Samba has it, between the streams and the recycle bin", () => {
  const share = {
    name: "office",
    fs: "shares",
    path: root,
    clients: [],
    quotaBytes: null,
    timeMachine: false,
  };
  const served = {
    ...share,
    writers: ["bob"],
    readers: [],
    isWrittenByNfs: false,
    hasRecycleBin: true as const,
  };
  const host = { cephUser: "u", cephConf: "/c", work: "/w", smbpasswd: "/p", log: "/l", signInPipe: "/s" };
  const modules = { hasShadowCopy: true, hasOwnModule: true, hasCatiaAndRecycle: true, maxConnections: 9 };
  const config = (changeLog: string | null): string =>
    sambaConfig({ serverName: "A", port: 445 }, [served], { ...host, ...modules, changeLog });
  expect(config("/changes")).toMatch(/full_audit:1@\/changes\n.*streams_xattr full_audit recycle/s);
  expect(config(null)).not.toMatch(/ full_audit/);
});

it("shows a move into the recycle bin as a deletion, and a move out of it as a rename", () => {
  const inBin = `${recycleBinName}/a`;
  const action = (from: string, to: string): string =>
    fileChange("office", [0, "bob", "", "", from, to]).action;
  expect([action("a", inBin), action(inBin, "a")]).toEqual(["deleted", "renamed"]);
});

it("explains a file by the folders above it, from the time of its oldest copy", () => {
  const files = [
    { share: "office", path: "a/b/file", seen_at: "1970-01-01T00:02:00Z" },
    { share: "office", path: "a/file", seen_at: "1970-01-01T00:01:00Z" },
    { share: "office", path: `${recycleBinName}/c/file`, seen_at: null },
    { share: "other", path: "d/file", seen_at: null },
  ];
  expect(foldersOf("office", files)).toEqual({ a: 60, "a/b": 120, c: 0 });
});

it("reports every host that has not delivered, a full record, and no expired gap", () => {
  const periods = ["n1", "n2"].map((host) => ({ host, since: 0, cause: null }));
  const gaps = [60, 600].map((until) => ({ host: "n3", since: 0, until, cause: "overflow" as const }));
  const coverage = { begin: 0, periods, gaps, dropped: { [root]: 120 } };
  expect(gapTexts(coverage, [{ name: "office", path: root }], 100, ["n1"])).toEqual([
    expect.stringContaining("n2 served"),
    expect.stringContaining("office begins at 1970-01-01 00:02"),
    expect.stringContaining("to 1970-01-01 00:10"),
  ]);
});
