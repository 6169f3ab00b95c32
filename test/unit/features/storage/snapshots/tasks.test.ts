// The Python side of a restore, on a local directory in which `.snap` holds ordinary copies.

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";
import { measuredSpace } from "#features/storage/snapshots/restoring/restore-space.ts";
import { pythonDirectory } from "#python/task.ts";

const defaults = {
  live: "live",
  snapshot: "old",
  temporary: "job",
  naming: "exact",
  inPlace: false,
  deletes: false,
  writable: { data: 1000 },
};
/** Python compiles each module once for all tests, and writes nothing into the checkout. */
const bytecode = mkdtempSync(join(tmpdir(), "snapshot-bytecode-"));
let root: string;

const shell = (script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" }).trim();
const takeSnapshot = (name: string): string => shell(`mkdir .snap/${name}; cp -a live .snap/${name}/`);
/** Every name with its type, mode, owner, time, link count and link target, and every file's checksum. */
const describeTree = (path: string): string =>
  shell(
    `cd "${path}"; find . -printf '%p %y %m %U:%G %T@ %n %l\\n' | sort; find . -type f -exec cksum {} + | sort`,
  );

/** A local file system has none of Ceph's attributes, so the request's `ceph` provides those of the directory `live`. */
const program = `import json, os, sys
from microceph_tasks import runner
attributes, read = json.loads(sys.argv[1]), os.getxattr
def getxattr(file, name, **options):
    is_provided = name in attributes and ("snap" in name or os.path.samestat(os.stat(file), os.stat("live")))
    return str(attributes[name]).encode() if is_provided else read(file, name, **options)
os.getxattr = getxattr
def dated_stat(*arguments, stat=os.stat, **options):
    fields, named = stat(*arguments, **options).__reduce__()[1]
    if "sizes are inodes" in attributes: fields = (fields[0], fields[6], *fields[2:])
    if "dated by access" in attributes: return os.stat_result(fields, {**named, "st_ctime": named["st_atime"]})
    return os.stat_result(fields, {**named, "st_ctime": named["st_mtime"], "st_ctime_ns": named["st_mtime_ns"]})
if "ceph.snap.btime" in attributes: os.stat = dated_stat
os.dup2(1, 3)
runner.main("snapshots.tasks:run")`;

function run(action: string, { ceph = {}, ...request }: Record<string, unknown>): unknown {
  const { stdout: output } = spawnSync("/usr/bin/python3", ["-c", program, JSON.stringify(ceph)], {
    cwd: root,
    env: {
      ...process.env,
      PYTHONPATH: pythonDirectory,
      PYTHONPYCACHEPREFIX: bytecode,
      PYTHONDONTWRITEBYTECODE: "",
    },
    input: JSON.stringify({ action, ...defaults, ...request }),
    encoding: "utf8",
  });
  return JSON.parse(output.trim().split("\n").at(-1) ?? "");
}

function replace(path: string, openFiles: readonly (string | object)[] = [], options: object = {}): unknown {
  const openList = join(root, "open.json");
  writeFileSync(
    openList,
    JSON.stringify(openFiles.map((file) => (typeof file === "string" ? { file } : file))),
  );
  return run("replace", { path, safety: "safety", openList, ...options });
}

/** Replaces the files in `live` with those that a script creates, and takes a snapshot of them. */
function startOver(snapshot: string, script: string): void {
  shell(`rm -rf live .snap/${snapshot}; mkdir live; cd live; ${script}`);
  takeSnapshot(snapshot);
}

/** Each line of each current file, after the file's path. */
const contents = (): string[] => shell("cd live; grep -r . | LC_ALL=C sort").split("\n");

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "snapshot-tasks-"));
  shell(`mkdir -p .snap outside live/dir/sub; echo secret >outside/file; cd live/dir
    echo one >file; echo two >sub/linked; ln sub/linked twin; ln -s ../../outside/file link; mkfifo -m 640 pipe
    truncate -s 20M sparse; echo end >>sparse; echo odd >"$(printf 'caf\\351')"
    chmod 4750 file; chmod 2750 sub; touch -h -d '2020-01-02 03:04:05.678' * .`);
  takeSnapshot("old");
});
afterEach(() => rmSync(root, { recursive: true }));
afterAll(() => rmSync(bytecode, { recursive: true }));

describe("a restore to a new name", () => {
  const request = { path: "dir", to: "copy" };

  it("keeps modes, times, links and holes, and appears only when it is complete", () => {
    expect(run("stage", request)).toMatchObject({ result: { files: 7 } });
    expect(shell("ls live")).toBe("dir");
    expect(run("publish", request)).toEqual({ result: {} });
    expect(describeTree("live/copy")).toBe(describeTree(".snap/old/live/dir"));
    expect(Number(shell("du -m live/copy/sparse | cut -f1"))).toBeLessThan(5);
    expect(run("publish", request)).toEqual({ result: {} });
    expect(shell("ls -A live")).toBe("copy\ndir");
  });

  it("repairs what a killed run has left, even a file with the right size and time", () => {
    run("stage", request);
    shell(`cd live/.microceph-restore-job/restored; echo ONE >file; chmod 4750 file; touch -r sparse file; rm twin
      echo half >sub/.microceph-restore-job`);
    run("stage", request);
    run("publish", request);
    expect(describeTree("live/copy")).toBe(describeTree(".snap/old/live/dir"));
  });

  it("never replaces a name that was taken meanwhile, and can discard its copy", () => {
    run("stage", { path: "dir/file", to: "copy" });
    shell("echo mine >live/copy");
    expect(run("publish", request)).toMatchObject({ error: { code: "NAME_TAKEN" } });
    run("discard", request);
    expect(shell("ls -A live; cat live/copy")).toBe("copy\ndir\nmine");
  });

  it("creates missing parents as they were", () => {
    shell("rm -r live/dir");
    for (const action of ["stage", "publish"]) run(action, { path: "dir/sub/linked", to: "dir/sub/back" });
    expect(shell("cat live/dir/sub/back; stat -c %a live/dir/sub")).toBe("two\n2750");
  });
});

describe("a file with a lost object that does not read as zeros", () => {
  const lostIn = (...paths: string[]) => ({
    lost: paths.map((path) => `${Number(shell(`stat -c %i .snap/old/live/${path}`)).toString(16)}.00000000`),
  });

  it("is left out of a copy, and reported by its own path", () => {
    const request = { path: "dir", to: "copy", ...lostIn("dir/file") };
    expect(run("stage", request)).toMatchObject({ result: { files: 6, damaged: ["dir/file"] } });
    run("publish", request);
    expect(shell("ls live/copy")).not.toContain("file");
    expect(run("stage", { ...request, path: "dir/file", to: "one" })).toMatchObject({
      error: { message: expect.stringContaining("has lost data") },
    });
  });

  it("replaces no current file, even if only its resource fork is affected", () => {
    startOver("old", "mkdir d; for name in a ._a b ._d c.microceph-damaged; do echo old >$name; done");
    const lost = lostIn("._a", "b", "._d", "c.microceph-damaged");
    startOver("safety", "mkdir d; for name in a ._a b ._d; do echo good >$name; done");
    expect(replace("", [], { ...lost, naming: "mapped" })).toMatchObject({
      result: { damaged: ["a", "b", "._d"] },
    });
    expect(contents()).toEqual(["._a:good", "._d:good", "a:good", "b:good", "c.microceph-damaged:old"]);
  });
});

describe("a restore in place", () => {
  it.each([
    ["before", 1, "one"],
    ["after", 2 ** 32, "bad"],
  ])("trusts a change time only if it is older than the snapshot (taken %s)", (_, takenAt, expected) => {
    shell("cd live/dir; echo bad >file; chmod 4750 file; touch -r pipe file");
    takeSnapshot("safety");
    replace("dir", [], { ceph: { "ceph.snap.btime": takenAt } });
    expect(shell("cat live/dir/file")).toBe(expected);
  });

  it("leaves an open file alone, and a change that kept the size and the time", () => {
    shell("cd live/dir; echo ONE >file; echo other >sparse; touch -r pipe file");
    takeSnapshot("safety");
    shell("cd live/dir; echo NEW >file; touch -r pipe file");
    expect(replace("dir", ["dir/sparse"])).toMatchObject({ result: { skipped: ["dir/file", "dir/sparse"] } });
    expect(shell("cd live/dir; cat file sparse")).toBe("NEW\nother");
  });

  it("brings back changed and deleted files, and leaves unchanged ones alone", () => {
    shell("cd live/dir; echo ONE >file; chmod 4750 file; touch -r sparse file; rm -r sub link; chmod 700 .");
    const inode = shell("stat -c %i live/dir/sparse");
    takeSnapshot("safety");
    expect(replace("")).toEqual({
      result: {
        files: 7,
        replaced: expect.any(Number),
        deleted: 0,
        skipped: [],
        skippedCount: 0,
        damaged: [],
      },
    });
    expect(describeTree("live")).toBe(describeTree(".snap/old/live"));
    expect(shell("stat -c %i live/dir/sparse")).toBe(inode);
  });

  it("counts only the files that it has replaced, also when it continues an earlier run", () => {
    startOver("old", "for name in a b c d; do echo good >$name; done");
    // As in CephFS, a file and its version in the safety snapshot have the same inode.
    shell("echo bad >live/a; rm live/b; mkdir .snap/safety; cp -al live .snap/safety/");
    for (const _ of [1, 2]) expect(replace("")).toMatchObject({ result: { files: 4, replaced: 2 } });
  });

  it("keeps newer files, entries of another type, and changes that the safety snapshot lacks", () => {
    shell("cd live/dir; echo new >newer; rm pipe; mkdir pipe; echo inner >pipe/inner");
    takeSnapshot("safety");
    shell("echo unsaved >live/dir/sub/linked");
    expect(replace("dir/sub")).toMatchObject({ result: { skipped: ["dir/sub/linked"] } });
    replace("dir");
    expect(shell("cd live/dir; test -p pipe; cat newer 'pipe (replaced)/inner' sub/linked")).toBe(
      "new\ninner\nunsaved",
    );
  });

  it("changes nothing without its safety snapshot", () => {
    shell("echo changed >live/dir/file");
    expect(replace("dir")).toMatchObject({ error: { code: "NOT_FOUND", cause: "no-snapshot" } });
    expect(shell("cat live/dir/file")).toBe("changed");
  });

  it("writes through no symbolic link", () => {
    shell("cd live/dir; rm -r file sub; ln -s ../../outside/file file; ln -s ../../outside sub");
    const outside = describeTree("outside");
    takeSnapshot("safety");
    expect(replace("dir/sub/linked")).toMatchObject({ error: { code: "RESTORE_REFUSED" } });
    for (const action of ["inspect", "stage"])
      expect(run(action, { path: "dir/file", to: "dir/sub/copy" })).toMatchObject({
        error: { code: "RESTORE_REFUSED" },
      });
    replace("dir");
    expect(shell("cat live/dir/file live/dir/sub/linked")).toBe("one\ntwo");
    expect(describeTree("outside")).toBe(outside);
  });
});

describe("a resource fork", () => {
  const smb = { naming: "mapped" };
  beforeEach(() => startOver("old", "echo data >a; echo fork >._a; echo plain >b"));

  it("goes with its file to a new name, and never takes over one that was left behind", () => {
    const request = { path: "a", to: "copy", ...smb };
    expect(run("stage", request)).toMatchObject({ result: { files: 1 } });
    for (const _ of [1, 2]) expect(run("publish", request)).toEqual({ result: {} });
    expect(shell("cat live/copy live/._copy")).toBe("data\nfork");
    shell("rm live/copy");
    expect(run("inspect", { ...request, path: "b" })).toMatchObject({ error: { code: "NAME_TAKEN" } });
  });

  it.each([[["a", "b"]], [[""]]])(
    "is restored in place, or removed if the snapshot lacks it: %j",
    (paths) => {
      startOver("safety", "echo bad | tee a ._a b ._b; echo new | tee c ._c");
      for (const path of paths) replace(path, [], smb);
      expect(contents()).toEqual(["._a:fork", "._c:new", "a:data", "b:plain", "c:new"]);
    },
  );

  it("stays with its file if a client is changing either of them", () => {
    startOver("safety", "echo bad | tee a ._a b ._b");
    shell("echo edited | tee live/a live/._b");
    expect(replace("", [], smb)).toMatchObject({ result: { skipped: ["a", "b"] } });
    expect(contents()).toEqual(["._a:bad", "._b:edited", "a:edited", "b:bad"]);
  });

  it.each([
    ["in one run", ":"],
    ["after a crash", "mv ._a '._a (replaced)'"],
  ])("moves aside with a file that is in the way of a directory, %s", (_, earlierRun) => {
    startOver("old", "mkdir a");
    startOver("safety", "echo new | tee a ._a");
    shell(`cd live; ${earlierRun}`);
    replace("", [], smb);
    expect(contents()).toEqual(["._a (replaced):new", "a (replaced):new"]);
  });

  it("is an ordinary file without SMB", () => {
    startOver("safety", "echo bad | tee a ._a");
    replace("a");
    expect(contents()).toEqual(["._a:bad", "a:data"]);
  });
});

describe("the spelling of a path on an SMB share", () => {
  const inspect = (path: string, to?: string, naming = "mapped"): unknown =>
    run("inspect", { path, to, naming });
  beforeEach(() =>
    startOver(
      "old",
      "mkdir Work; cd Work; touch Caf\u00e9 'a\uf022b\uf029' 'c\uf026d' 'e\\f' Twin twin Maße",
    ),
  );

  it.each([
    ["work/CAFE\u0301", "Work/Caf\u00e9"],
    ["\\Work\\caf\u00e9\\", "Work/Caf\u00e9"],
    ["Work/A:B.", "Work/a\uf022b\uf029"],
    ["Work/c\\d", "Work/c\uf026d"],
    ["Work/e\\f", "Work/e\\f"],
    ["work/twin", "Work/twin"],
    ["\\", ""],
  ])("finds %j", (typed, path) => {
    expect(inspect(typed)).toMatchObject({ result: { path } });
  });

  it.each(["Work/Masse", "Work\\..\\Work", "..\\..\\old"])("does not find %j", (typed) => {
    expect(inspect(typed)).toMatchObject({ error: { code: "NOT_FOUND", cause: null } });
  });

  it("names the candidates of an ambiguous path", () => {
    expect(inspect("work/TWIN")).toEqual({
      error: {
        code: "USAGE",
        cause: null,
        message: 'the path Work/TWIN is ambiguous, because it can mean "Work/Twin" or "Work/twin"',
      },
    });
  });

  it("applies to listings and destinations", () => {
    expect(run("browse", { path: "WORK\\", naming: "ignore-case" })).toMatchObject({
      result: { truncated: false },
    });
    expect(inspect("Work", "WORK\\New\\why?.")).toMatchObject({ result: { to: "Work/New/why\uf025\uf029" } });
    expect(inspect("Work", "WORK/why?", "ignore-case")).toMatchObject({ result: { to: "Work/why?" } });
    expect(inspect("Work", "work/CAFE\u0301")).toMatchObject({ error: { code: "NAME_TAKEN" } });
    for (const to of ["\\", "..\\out", "Work\\.snap\\new"])
      expect(inspect("Work", to), to).toMatchObject({ error: { code: "USAGE" } });
  });

  it("does not publish a copy under a name that was taken in another case", () => {
    const request = { path: "Work/twin", to: "copy", naming: "mapped" };
    run("stage", request);
    shell("touch live/COPY");
    expect(run("publish", request)).toMatchObject({ error: { code: "NAME_TAKEN" } });
  });

  it("is exact without SMB", () => {
    expect(inspect("work", undefined, "exact")).toMatchObject({ error: { code: "NOT_FOUND" } });
    expect(inspect("Work", "work\\?", "exact")).toMatchObject({ result: { to: "work\\?" } });
  });
});

describe("a restore in place over names in another case", () => {
  const smb = { naming: "mapped" };
  beforeEach(() => startOver("old", "mkdir Work; echo good >Work/Report; ln Work/Report link"));

  it("leaves one good file, in the directory that clients see", () => {
    startOver("safety", "mkdir work; echo bad | tee work/report work/._report work/REPORT");
    replace("Work/Report", [], smb);
    expect(contents()).toEqual(["work/Report:good"]);
  });

  it("gives a restored directory its former name, and can run again", () => {
    startOver("safety", "mkdir work; echo bad >work/report; echo new >work/new");
    for (const _ of [1, 2]) expect(replace("", [], smb)).toMatchObject({ result: { skipped: [] } });
    expect(contents()).toEqual(["Work/Report:good", "Work/new:new", "link:good"]);
    expect(shell("stat -c %h live/link")).toBe("2");
  });

  it("removes a twin of the restored name, unless NFS clients write to the share", () => {
    startOver("safety", "mkdir Work; echo bad | tee Work/Report Work/report");
    replace("Work", [], { naming: "ignore-case" });
    expect(contents()).toEqual(["Work/Report:good", "Work/report:bad"]);
    replace("Work", [], smb);
    expect(contents()).toEqual(["Work/Report:good"]);
  });

  it("leaves an open file and its directory as they are", () => {
    startOver("safety", "mkdir work; echo bad >work/report");
    expect(replace("Work", ["work/report"], smb)).toMatchObject({ result: { skipped: ["work/report"] } });
    expect(contents()).toEqual(["work/report:bad"]);
  });

  it("refuses a path through either of two directories", () => {
    startOver("safety", "mkdir work WORK");
    expect(run("inspect", { path: "Work/Report", inPlace: true, ...smb })).toMatchObject({
      error: { code: "USAGE", message: expect.stringContaining('"WORK" or "work"') },
    });
  });

  it("keeps both files without SMB", () => {
    startOver("safety", "mkdir Work; echo other >Work/report");
    replace("Work");
    expect(contents()).toEqual(["Work/Report:good", "Work/report:other"]);
  });
});

describe("an open file in a share that NFS writes", () => {
  it.each(["lookalike", "inode"])("is recognised by its %s", (sign) => {
    startOver("old", "mkdir 'Tax: 2025'; cd Tax*; echo old | tee open closed");
    startOver("safety", "mkdir 'Tax: 2025'; cd Tax*; echo new | tee open closed");
    const moved = { file: "former name", inode: Number(shell("stat -c %i live/*/open")) };
    replace("", [sign === "inode" ? moved : "Tax\ufe55 2025/open"], { naming: "ignore-case" });
    expect(contents()).toEqual(["Tax: 2025/closed:old", "Tax: 2025/open:new"]);
  });
});

describe.skipIf(process.getuid?.() !== 0)("a restore after a change of writer", () => {
  const smb = { naming: "mapped", owner: { id: 600, ownsAll: true } };
  const mark = `/usr/bin/python3 -c 'import os; os.setxattr("live", "user.microceph.repair", b"1")'`;
  const permissions = (): string => shell("find live -mindepth 1 -printf '%y %U:%G %m\\n' | sort -u | xargs");
  const repaired = "d 600:600 755 f 600:600 744";
  beforeEach(() => {
    startOver(
      "old",
      `umask 77; mkdir a:b; echo good | tee a:b/c? a:b/._c? aux u\u0308; chown -R 7:7 .; chown 600 .; chmod 755 .`,
    );
    shell(`cd live; rm a:b/c? a:b/._c?; mv a:b a\uf022b; mv aux aux_; mv u\u0308 \u00fc; echo bad >\u00fc
      chown -R 600:600 .; chmod 744 *; chmod 755 */`);
  });

  it.each([
    ["that has left its mark", mark],
    ["by an earlier version", "chmod 777 live .snap/old/live"],
  ])("follows a repair %s, and leaves undamaged files alone", (_, sign) => {
    shell(sign);
    takeSnapshot("safety");
    const inode = shell("stat -c %i live/aux_");
    expect(
      run("measure", {
        ...smb,
        inPlace: true,
        ceph: { "ceph.dir.layout.pool": "data" },
        writable: { data: 0 },
      }),
    ).toMatchObject({ result: { shortage: { needed: 15 } } });
    for (const deletes of [false, true]) {
      expect(replace("", [], { ...smb, deletes })).toMatchObject({ result: { deleted: 0, skipped: [] } });
      expect(contents()).toEqual([
        "aux_:good",
        "a\uf022b/._c\uf025:good",
        "a\uf022b/c\uf025:good",
        "\u00fc:good",
      ]);
      expect(permissions()).toBe(repaired);
    }
    expect(shell("stat -c %i live/aux_")).toBe(inode);
  });

  it("converts a copy and its missing parent", () => {
    shell(`${mark}; rm -r live/*`);
    expect(run("inspect", { ...smb, path: "a:b/c?" })).toMatchObject({
      result: { presentPath: "a\uf022b/c\uf025" },
    });
    for (const action of ["stage", "publish"]) run(action, { ...smb, path: "a:b/c?", to: "a\uf022b/copy" });
    expect(contents()).toEqual(["a\uf022b/._copy:good", "a\uf022b/copy:good"]);
    expect(permissions()).toBe(repaired);
  });

  it("keeps the present names and the open top directory if NFS clients own their files again", () => {
    shell(`${mark}; chmod 777 live`);
    takeSnapshot("safety");
    replace("", [], { naming: "ignore-case", owner: { id: 600, ownsAll: false } });
    expect(contents()).toEqual(["aux_:good", "a\uf022b/._c?:good", "a\uf022b/c?:good", "\u00fc:good"]);
    expect(shell("stat -c %u:%a live live/aux_")).toBe("600:777\n7:600");
  });

  it("keeps two files apart that get the same spelling", () => {
    startOver("old", "echo one >a:b; echo two >a\uf022b");
    startOver("safety", "echo bad | tee a\uf022b 'a\uf022b (2)'");
    replace("", [], smb);
    expect(contents()).toEqual(["a\uf022b (2):one", "a\uf022b:two"]);
  });

  it("changes no owner and no accent of a snapshot from after the repair", () => {
    shell(`${mark}; cd .snap/old; ${mark}`);
    takeSnapshot("safety");
    replace("u\u0308", [], smb);
    expect(shell("cd live; stat -c %u:%a u\u0308; cat \u00fc")).toBe("7:600\nbad");
  });
});

describe("a restore in place that deletes", () => {
  const deletes = { deletes: true, naming: "mapped" };

  it("leaves exactly the snapshot's tree, and follows no link", () => {
    shell(`cd live/dir; mv file file.locked; echo fork >._file.locked; mkdir -p new/deep; echo new | tee new/deep/file new/.microceph-restore-earlier
      rm -r pipe sub; mkdir pipe; echo inner >pipe/inner; ln -s ../../outside sub; ln -s ../../../outside new/out`);
    takeSnapshot("safety");
    expect(replace("", [], deletes)).toMatchObject({ result: { deleted: 5, skipped: [] } });
    expect(describeTree("live")).toBe(describeTree(".snap/old/live"));
    expect(shell("cat outside/file")).toBe("secret");
  });

  it("keeps what clients write meanwhile, other restores' files, and everything outside its path", () => {
    startOver("old", "mkdir d");
    startOver(
      "safety",
      "mkdir -p d/sub d/.microceph-restore-1; cd d; echo old | tee ../other open edited forked sub/gone .microceph-restore-1/a",
    );
    shell("cd live/d; mkdir empty; echo new | tee edited ._forked sub/created");
    expect(replace("d", ["d/open"], deletes)).toMatchObject({
      result: { deleted: 1, skipped: ["d/edited", "d/empty", "d/forked", "d/open", "d/sub/created"] },
    });
    expect(shell("cd live; find . -mindepth 1 | LC_ALL=C sort | cut -c3- | xargs")).toBe(
      "d d/._forked d/.microceph-restore-1 d/.microceph-restore-1/a d/edited d/empty d/forked d/open d/sub d/sub/created other",
    );
  });
});

describe("the space that a restore needs", () => {
  const ceph = { "ceph.quota.max_bytes": 30, "ceph.dir.rbytes": 20, "ceph.dir.layout.pool": "data" };
  const measure = (request: object): unknown => run("measure", { ceph, inPlace: true, ...request });
  const fits = { result: { shortage: null } };
  beforeEach(() => startOver("old", "mkdir d; printf %020d 1 >d/a; ln d/a d/link"));

  it.each(["", "d"])("exceeds the quota after ransomware, unless the restore of %j deletes", (path) => {
    startOver("safety", "mkdir d; printf %020d 2 >d/a.locked");
    const space = {
      shortage: { limit: "quota", directory: "live", quota: 30, used: 20, needed: 20 },
      extra: 20,
    };
    expect(measure({ path })).toEqual({ result: space });
    expect(run("inspect", { ceph, inPlace: true, path })).toMatchObject({ result: { space } });
    expect(measure({ path, deletes: true })).toMatchObject(fits);
  });

  it("is reported with the recycle bin that fills the quota", () => {
    shell("cd live; mkdir 'MicroCeph Recycle Bin'; mv d Micro*");
    expect(measure({ path: "d" })).toMatchObject({ result: { shortage: { recycled: 0 } } });
  });

  it("exceeds the quota of a directory below the restored one", () => {
    startOver("safety", "printf %020d 2 >other");
    expect(measure({ live: "." })).toMatchObject({ result: { shortage: { directory: "live", needed: 20 } } });
  });

  it("counts a replaced file as free in the quota, but not in the pool", () => {
    startOver("safety", "mkdir d; printf %020d 2 >d/a");
    expect(measure({ writable: { data: 20 } })).toMatchObject(fits);
    expect(measure({ writable: { data: 19 } })).toMatchObject({
      result: { shortage: { limit: "pool", pool: "data", free: 19, needed: 20 } },
    });
  });

  it("does not fit into a pool whose free space is unknown, unless nothing is written", () => {
    expect(measure({ writable: {} })).toMatchObject(fits);
    startOver("safety", "mkdir d");
    expect(measure({ writable: {} })).toMatchObject({
      result: { shortage: { limit: "unknown", needed: 20 } },
    });
  });

  it("can come from the confirmed folders' files that have changed between the snapshot and the request", () => {
    startOver(
      "old",
      "mkdir -p a/b c; echo good | tee a/kept a/b/edited c/edited; touch -d @100 a/kept a/b/edited c/edited",
    );
    shell(`cd live; mkdir "MicroCeph Recycle Bin"; echo changed | tee "MicroCeph Recycle Bin/old" top a/new a/b/edited a/b/new a/b/later a/b/moved c/edited
      touch -d @300 Micro*/old top a/new a/b/edited a/b/new c/edited; touch -d @500 a/b/later; touch -d @100 a/b/moved`);
    const request = {
      ceph: { "ceph.dir.layout.pool": "data", "ceph.snap.btime": 200 },
      deletes: true,
      room: { expendable: [], folders: ["a/b"], until: 400 },
    };
    const { result } = z
      .object({ result: measuredSpace })
      .parse(measure({ ...request, writable: { data: 0 } }));
    expect(result.changed?.map(Object.values).sort()).toEqual([
      ["", 1, 8],
      ["a", 1, 8],
      ["a/b", 2, 16],
      ["c", 1, 8],
    ]);
    run("delete_changed", request);
    expect(shell("cd live; find a c top Micro* -type f | LC_ALL=C sort | xargs")).toBe(
      "MicroCeph Recycle Bin/old a/b/later a/b/moved a/kept a/new c/edited top",
    );
  });

  it("cannot come from the data that a changed file still shares with a snapshot", () => {
    startOver("old", "mkdir a b c; yes | head -c 1M >a/f; yes | head -c 2M >b/f; yes | head -c 3M >c/f");
    shell(`cd live; chmod 600 a/f; mv b/f b/f.locked; mv c/f c/f.locked; mkdir d; echo new >d/f; ln d/f ../outside/link
      yes n | head -c 512K | dd of=b/f.locked conv=notrunc status=none; yes n | head -c 3M >c/f.locked; touch -d @300 */*`);
    const request = {
      ceph: { "ceph.dir.layout.pool": "data", "ceph.snap.btime": 200, "sizes are inodes": true },
      deletes: true,
      room: { expendable: [], folders: [], until: 400 },
      writable: { data: 0 },
    };
    const { result } = z.object({ result: measuredSpace }).parse(measure(request));
    expect(result.changed?.map(Object.values).sort()).toEqual([
      ["a", 1, 0],
      ["b", 1, 2 ** 19],
      ["c", 1, 3 * 2 ** 20],
      ["d", 1, 0],
    ]);
  });

  it("does not come from a file of which only the change time differs", () => {
    startOver("old", "echo good >same; touch -d @100 same");
    shell("touch -a -d @300 live/same");
    run("delete_changed", {
      ceph: { "ceph.snap.btime": 200, "dated by access": true },
      room: { expendable: [], folders: [""], until: 400 },
    });
    expect(contents()).toEqual(["same:good"]);
  });

  it("counts nothing that is restored already", () => {
    expect(measure({ writable: { data: 0 } })).toMatchObject(fits);
    const copy = { path: "d", to: "copy", inPlace: false };
    expect(measure(copy)).toMatchObject({ result: { shortage: { needed: 20 } } });
    run("stage", copy);
    expect(measure(copy)).toMatchObject(fits);
  });

  it.each(["", "d/a"])("includes no leftover of an earlier job, which the restore of %j deletes", (path) => {
    startOver("safety", "mkdir -p d/.microceph-restore-copy; printf %020d 2 >d/.microceph-restore-earlier");
    expect(measure({ path })).toMatchObject(fits);
    replace(path);
    expect(shell("find live -name '.microceph*'")).toBe("live/d/.microceph-restore-copy");
  });

  it("counts no holes towards the pool", () => {
    startOver("old", "truncate -s 10G disk");
    shell("rm live/disk");
    expect(measure({ ceph: { "ceph.dir.layout.pool": "data" }, writable: { data: 1000 } })).toMatchObject(
      fits,
    );
  });
});

describe("browsing", () => {
  it("lists directories first, and reads through no symbolic link", () => {
    shell(`ln -s "${root}/outside" live/out`);
    takeSnapshot("linked");
    expect(run("browse", { snapshot: "linked" })).toMatchObject({
      result: {
        entries: [
          { name: "dir", type: "directory" },
          { name: "out", type: "symlink" },
        ],
        truncated: false,
      },
    });
    expect(run("browse", { snapshot: "linked", path: "out" })).toMatchObject({
      error: { code: "NOT_FOUND" },
    });
    expect(run("inspect", { snapshot: "linked", path: "out/file" })).toMatchObject({
      error: { code: "NOT_FOUND" },
    });
  });
});

describe("a move out of the recycle bin", () => {
  const bin = "MicroCeph Recycle Bin";
  const undelete = (recycled: string, prefixLength = 0): unknown =>
    run("undelete", {
      naming: "mapped",
      recycled,
      prefixLength,
      beside: { file: "Beside.txt", directory: "Beside" },
    });

  beforeEach(() => {
    const files = `echo old >Zoë; echo fork >._Zoë; echo older >'Copy #7 of Zoë'`;
    startOver("old", `mkdir -p '${bin}/My Trip/Day 1'; cd '${bin}/My Trip/Day 1'; ${files}`);
  });

  it("creates the missing folders, takes the fork along, and does not act twice", () => {
    shell("mkdir 'live/MY TRIP'");
    expect(undelete("My Trip/Day 1/Zoë")).toEqual({ result: "MY TRIP/Day 1/Zoë" });
    expect(undelete("My Trip/Day 1/Zoë")).toMatchObject({ error: { code: "NOT_FOUND" } });
    expect(contents().slice(0, 2)).toEqual(["MY TRIP/Day 1/._Zoë:fork", "MY TRIP/Day 1/Zoë:old"]);
  });

  it("drops the prefix of a copy, and replaces no file, even one in another case", () => {
    expect(undelete("My Trip/Day 1/Copy #7 of Zoë", 11)).toEqual({ result: "My Trip/Day 1/Zoë" });
    shell("cd live/My*/Day*; mv Zoë ZOË");
    expect(undelete("My Trip/Day 1/Zoë")).toEqual({ result: "My Trip/Day 1/Beside.txt" });
    expect(shell("cd live/My*/Day*; cat ZOË Beside.txt ._Beside.txt")).toBe("older\nold\nfork");
  });

  it("takes the fork of a numbered copy along", () => {
    shell(`echo older-fork >'live/${bin}/My Trip/Day 1/Copy #7 of ._Zoë'`);
    undelete("My Trip/Day 1/Copy #7 of Zoë", 11);
    expect(shell("cd live/My*/Day*; cat Zoë ._Zoë")).toBe("older\nolder-fork");
    expect(shell(`LC_ALL=C ls -A 'live/${bin}/My Trip/Day 1' | wc -l`)).toBe("2");
  });

  it("replaces no resource fork", () => {
    shell("mkdir -p 'live/My Trip/Day 1'; echo other >'live/My Trip/Day 1/._Zoë'");
    expect(undelete("My Trip/Day 1/Zoë")).toEqual({ result: "My Trip/Day 1/Beside.txt" });
    expect(shell("cd live/My*/Day*; cat ._Zoë ._Beside.txt")).toBe("other\nfork");
  });

  it("follows no symbolic link, and never moves the bin itself", () => {
    shell(`ln -s ../outside 'live/My Trip'; ln -s ../../outside 'live/${bin}/link'`);
    expect(undelete("My Trip/Day 1/Zoë")).toEqual({ result: "Zoë" });
    for (const path of ["link/file", "", "..\\Zoë"])
      expect(undelete(path), path).toMatchObject({ error: { code: "NOT_FOUND" } });
    expect(shell("ls outside")).toBe("file");
  });
});
