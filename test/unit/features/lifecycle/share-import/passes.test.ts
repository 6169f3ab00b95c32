// Repeated imports from a changing source. A local directory stands in for CephFS.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";
import { type ImportOutcome, importOutcome, importPlan } from "#features/lifecycle/share-import/contract.ts";
import { hasWork, outcomeText } from "#features/lifecycle/share-import/import-text.ts";
import { pythonDirectory } from "#python/task.ts";
import { catalog, repository } from "#test/support/files-in-use.ts";

/** Fields of the task's request, and faults. */
interface Options {
  readonly checksum?: boolean;
  readonly movesDeleted?: boolean;
  readonly keepsFolders?: boolean;
  readonly continues?: string | undefined;
  readonly folder?: readonly string[];
  readonly identity?: string;
  readonly onlyPlans?: boolean;
  readonly naming?: string;
  readonly source?: object;
  /** Names that the source leaves out of its listings. */
  readonly hidden?: readonly string[];
  readonly unreadable?: string;
  readonly vanishes?: boolean;
  readonly killAtRename?: number;
  readonly measuresMemory?: boolean;
}

const bytecode = mkdtempSync(join(tmpdir(), "import-bytecode-"));
const printed = z.object({ plan: importPlan, outcome: importOutcome, peakBytes: z.int() });
const lastPass: Options = { checksum: true, movesDeleted: true };
const server = (user: string, share = "old"): Options => ({
  source: { kind: "smb", host: "nas", root: share, user },
});
let root: string;

const shell = (directory: string, script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd: join(root, directory), encoding: "utf8" }).trim();
const atSource = (script: string): string => shell("source", script);
const inShare = (script: string): string => shell("volume/share", script);
const find = "find . -mindepth 1 \\( -name 'Replaced by*' -o -name 'Import report*' \\) -prune -o";
const tree = `${find} -type d -print -o -exec cksum {} + | sort`;
const aside = (): string =>
  inShare("find . -path './Replaced by*' -type f | cut -d/ -f3- | LC_ALL=C sort | xargs");
const lastLine = (outcome: ImportOutcome): string | undefined =>
  outcomeText(outcome, "\n").split("\n").at(-1);

function shareFiles(): Record<string, string> {
  const names = inShare(`${find} -type f -printf '%P\\n'`).split("\n");
  return Object.fromEntries(
    names.map((name) => [name, readFileSync(join(root, "volume/share", name), "utf8").trim()]),
  );
}

function start(options: Options): { stdout: string; stderr: string; signal: string | null } {
  const env = { PYTHONPATH: pythonDirectory, PYTHONPYCACHEPREFIX: bytecode };
  const args = [join(import.meta.dirname, "run_import.py"), JSON.stringify(options)];
  return spawnSync("/usr/bin/python3", args, { cwd: root, env, encoding: "utf8" });
}

function run(options: Options = {}): z.output<typeof printed> {
  const { stdout, stderr } = start(options);
  expect(stderr).toBe("");
  return printed.parse(JSON.parse(stdout));
}

function planOf(options: Options): z.output<typeof importPlan> {
  return importPlan.parse(JSON.parse(start({ ...options, onlyPlans: true }).stdout));
}

const python = (statements: string): string => `/usr/bin/python3 -c 'import os, sys\n${statements}'`;

/** Leaves only the receipts that version 6fb8956 wrote. */
function forgetDetails(): void {
  const remove = python(`for path in sys.argv[1:]:
    for name in os.listxattr(path):
        if "microceph" in name and (os.path.isdir(path) or "details" in name): os.removexattr(path, name)`);
  inShare(`rm -rf ../.imports; find . -exec ${remove} {} +`);
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "import-"));
  shell("", "mkdir -p source volume/share");
});
afterEach(() => rmSync(root, { recursive: true }));
afterAll(() => rmSync(bytecode, { recursive: true }));

it("reports an outage of the source, and then fails with that reason although a read hangs", () => {
  atSource("echo 1 >a; echo 2 >b");
  const { stdout, stderr } = start({ vanishes: true });
  expect(stdout).toContain('{"outage": "the share is gone"}');
  expect(stderr).not.toContain("a read that hangs");
  expect(stderr.trim().split("\n").at(-1)).toContain("the share is gone");
});

describe("a database that was open during the first pass", () => {
  const allFiles = "catalog.db catalog.db-shm catalog.db-wal";
  beforeEach(() => {
    atSource(catalog.open);
    expect(run().outcome.differences?.in_use).toBe(1);
  });

  it.each([1, 2, 3, 4, 5])(
    "moves aside with its journals, despite a kill before rename %i",
    (killAtRename) => {
      atSource(catalog.close);
      expect(start({ killAtRename }).signal).toBe("SIGKILL");
      const check = `mkdir ../seen; cp catalog* ../seen; cd ../seen; ${catalog.check}`;
      expect(inShare(`if [ -e catalog.db ]; then ${check}; fi`)).toBe(
        ["120 ok", "", "", "", "500 ok"][killAtRename - 1],
      );
      run();
      expect(inShare(tree)).toBe(atSource(tree));
      expect(inShare(`cd Replaced*; echo *; ${catalog.check}`)).toBe(`${allFiles}\n120 ok`);
    },
  );

  it("keeps a journal that was changed in the share, together with its database", () => {
    atSource(catalog.close);
    const before = inShare(`echo transaction >>catalog.db-wal; ${tree}`);
    expect(run(lastPass).outcome.missing).toBe(1);
    expect(inShare(tree)).toBe(before);
  });

  it("gets no journal after it was changed in the share", () => {
    inShare(catalog.close);
    expect(run(lastPass).outcome).toMatchObject({ files: 0, missing: 0, differences: { edited: 3 } });
    atSource("echo transaction >>catalog.db-wal");
    expect(run().outcome).toMatchObject({ files: 0, missing: 1 });
    expect(inShare(catalog.check)).toBe("500 ok");
  });

  it("loses a deleted journal only on request, and only while it equals the source's", () => {
    atSource("rm catalog.db-*");
    expect(run().outcome.differences).toMatchObject({ gone: 2, moved: 0 });
    inShare("echo >>catalog.db");
    expect(run(lastPass).outcome.replaced).toBeNull();
    inShare("truncate -s -1 catalog.db");
    run(lastPass);
    expect(aside()).toBe("catalog.db-shm catalog.db-wal");
  });

  it("loses the stale journal that an earlier version has left", () => {
    inShare("cp -a catalog.db-wal ..");
    atSource(catalog.close);
    run();
    inShare("mv ../catalog.db-wal .");
    forgetDetails();
    run();
    expect(inShare(catalog.check)).toBe("500 ok");
  });

  it("is replaced after an import from another address of its source", () => {
    run({ identity: "other" });
    run({ identity: "other", checksum: true });
    atSource(catalog.close);
    run(lastPass);
    expect(inShare(tree)).toBe(atSource(tree));
  });

  it("is not mixed with another source's database of the same name", () => {
    atSource(`rm catalog*; ${catalog.open}; echo >>catalog.db`);
    expect(run({ identity: "other" }).outcome).toMatchObject({ files: 3, missing: 0, replaced: null });
    inShare("cmp 'catalog (2).db-wal' ../../source/catalog.db-wal");
  });
});

describe("the last pass", () => {
  it.each([
    ["a directory", {}],
    ["a server", server("alice")],
  ])("makes the share equal to %s", (_, options) => {
    atSource(
      `${catalog.open}; ${repository.open}; mkdir -p folder/deep 'a: b'; echo 1 | tee file folder/deep/x 'a: b/c?'`,
    );
    run(options);
    atSource(
      `${catalog.close}; ${repository.close}; rm -r file folder a:*; mkdir file; echo 2 | tee file/x folder`,
    );
    const { outcome } = run({ ...options, ...lastPass });
    expect(lastLine(outcome)).toBe("Every file of the source is in the share, verified by checksum.");
    expect(inShare(tree)).toBe(atSource(tree));
    expect(hasWork(run(options).plan)).toBe(false);
    expect(inShare(`${catalog.check}; ${repository.check}`)).toBe("500 ok\nmain second");
  });

  it("completes a database and a repository that an earlier version began to import", () => {
    atSource(`${catalog.open}; ${repository.open}`);
    run();
    forgetDetails();
    atSource(`${catalog.close}; ${repository.close}`);
    expect(run(lastPass).outcome.differences?.examples[0]).toEqual({
      path: "draft",
      reason: expect.stringContaining("from another disk"),
    });
    inShare("rm draft");
    expect(inShare(tree)).toBe(atSource(tree));
  });

  it("recognises a server that has only a database, whose lock file is gone", () => {
    atSource("echo 1 | tee c.db c.db-wal c.db.lock");
    run(server("alice"));
    atSource("rm c.db?*; echo 22 >c.db");
    run({ ...server("alice"), ...lastPass });
    expect(shareFiles()).toEqual({ "c.db": "22" });
  });

  it("puts no journal beside a database that the source lacks", () => {
    atSource("echo 1 >c.db-wal");
    inShare("echo 2 >c.db");
    expect(run(lastPass).outcome.missing).toBe(1);
    expect(shareFiles()).toEqual({ "c.db": "2" });
  });

  it.each(["this", "an earlier"])(
    "keeps a folder of %s version apart from a new one in upper case",
    (version) => {
      atSource("mkdir docs; echo 1 | tee top docs/x docs/y");
      run();
      if (version !== "this") forgetDetails();
      atSource("mkdir Docs; echo 22 >Docs/x");
      for (const pass of ["first", "second"]) {
        run(lastPass);
        expect(shareFiles(), pass).toEqual({ top: "1", "docs/x": "1", "docs/y": "1", "docs (2)/x": "22" });
      }
    },
  );

  it("moves only untouched imported files, and only on request", () => {
    atSource("mkdir empty; echo 1 | tee stays gone edited renamed; touch -d 2090-01-01 edited");
    run();
    atSource("rm -r gone edited renamed empty");
    inShare("mkdir mine; echo 2 | tee own edited; touch -d 2090-01-01 edited; mv renamed new-name");
    expect(run().outcome).toMatchObject({ replaced: null, differences: { gone: 2 } });
    expect(run({ movesDeleted: true }).outcome.differences).toMatchObject({ gone: 1, moved: 2 });
    expect(inShare("echo [emnos]*")).toBe("edited mine new-name own stays");
    expect(aside()).toBe("gone");
  });

  it("lists each file that was changed in the share, and does not fail", () => {
    atSource("echo 1 | tee same cut saved silent future; touch -d 2090-01-01 future");
    run();
    inShare(`: >cut; mv saved saved.bak; echo 2 | tee saved silent future
      for file in silent future; do touch -r ../../source/$file $file; done`);
    expect(lastLine(run().outcome)).toMatch(
      /version of 3 files.*Every other file.*2 files only by size and time/,
    );
    const { outcome } = run(lastPass);
    expect(outcome).toMatchObject({ missing: 0, files: 0, unchanged: 1, compared: 1, replaced: null });
    expect(outcome.differences?.examples.map(({ path }) => path)).toEqual([
      "cut",
      "future",
      "saved",
      "silent",
    ]);
    atSource("echo 3 >saved; touch cut");
    expect(run().outcome.examples).toEqual([{ path: "saved", reason: expect.stringContaining("both") }]);
  });

  it("replaces an older imported version that a restore has brought back", () => {
    atSource("echo 1 >file");
    run();
    atSource("echo 22 >file");
    run();
    inShare("mv Replaced*/file .");
    run();
    expect(shareFiles()).toEqual({ file: "22" });
  });

  it("follows a change of writer, and composes the accents of an earlier pass", () => {
    atSource("mkdir Mu\u0308nchen; echo 1 >Mu\u0308nchen/e\u0301");
    run({ naming: "exact" });
    forgetDetails();
    atSource("mkdir a:b aux; echo 1 | tee a:b/c:d aux/con");
    run();
    atSource("echo 22 >a:b/c:d");
    run({ ...lastPass, naming: "ignore-case" });
    expect(shareFiles()).toEqual({ "M\u00fcnchen/\u00e9": "1", "a\uf022b/c\uf022d": "22", "aux_/con_": "1" });
  });

  it("keeps names that differ in case apart when their order changes", () => {
    atSource("echo 1 >a");
    run();
    atSource("echo 2 >A");
    run();
    atSource("echo 33 >A");
    run(lastPass);
    expect(shareFiles()).toEqual({ a: "1", "a (3)": "33" });
  });

  it("updates the tags of a folder, unless they were changed in the share", () => {
    const attribute = '"folder", "user.DosStream.tags:$DATA"';
    const tag = (colour: string): string => python(`os.setxattr(${attribute}, b"${colour}\\0")`);
    const read = python(`print(os.getxattr(${attribute})[:-1].decode())`);
    for (const colour of ["red", "blue"]) {
      atSource(`mkdir -p folder; echo 1 >file; ${tag(colour)}`);
      run();
      expect(inShare(read)).toBe(colour);
    }
    inShare(tag("green"));
    atSource(tag("grey"));
    expect(run().outcome.differences?.edited).toBe(1);
    expect(inShare(read)).toBe("green");
  });
});

describe("an import that cannot know", () => {
  const first = { ...server("alice"), identity: "smb://nas" };
  const second = { ...server("alice"), identity: "smb://192.0.2.5", movesDeleted: true };
  const chosen = (options: Options): Options => ({ ...options, continues: planOf(options).earlier?.[0]?.id });
  beforeEach(() => {
    atSource("mkdir -p album disk/deep; echo 1 | tee a b c d album/e album/f album/g disk/one disk/deep/two");
    expect(run(first).plan.earlier).toEqual([]);
  });

  it("offers the earlier import from another address, and then replaces and moves files", () => {
    atSource("echo 22 >a; rm b album/e");
    expect(planOf(first).earlier).toEqual([]);
    const origin = expect.stringMatching(/^from smb:\/\/nas on \d{4}-/);
    expect(planOf(second).earlier).toEqual([{ id: expect.any(String), origin, files: 7, equal: 6 }]);
    expect(run(chosen(second)).outcome).toMatchObject({ files: 1, compared: 0, missing: 0 });
    expect(inShare(tree)).toBe(atSource(tree));
    expect(aside()).toBe("a album/e b");
  });

  it("remembers the answer in the later passes from that address", () => {
    run(chosen(second));
    atSource("echo 22 >a; rm b album/e");
    expect(planOf(second).earlier).toEqual([]);
    expect(run(second).outcome).toMatchObject({ files: 1, compared: 0, missing: 0 });
    expect(inShare(tree)).toBe(atSource(tree));
    expect(planOf(second).earlier).toEqual([]);
  });

  it("continues from another depth, and by a protocol that reports whole seconds", () => {
    atSource("mkdir ../top; mv * ../top; mv ../top .; echo 22 >top/album/e");
    atSource("for file in $(find . -type f); do touch -d @$(stat -c %Y $file) $file; done");
    expect(run(chosen({ ...second, folder: ["top"] })).outcome).toMatchObject({ files: 1, compared: 0 });
    expect(inShare(tree)).toBe(atSource(`cd top; ${tree}`));
  });

  it("moves no file that the owner has moved in the share, or whose disk is missing", () => {
    inShare("mv album/e moved; mv a album/a");
    atSource("rm -r disk/*");
    expect(run(chosen(second)).outcome.replaced).toBeNull();
  });

  it("moves no file of a missing disk in a later pass from a directory", () => {
    inShare("rm -r *");
    run({ identity: "/mnt/old" });
    const directory = { identity: "/mnt/nas", movesDeleted: true };
    atSource("rm -r disk/*");
    expect(run(chosen(directory)).outcome.replaced).toBeNull();
    expect(run(directory).outcome.replaced).toBeNull();
  });

  it("does not ask again once the source has counted as another one", () => {
    atSource("echo 22 >a");
    expect(run(second).outcome.differences?.kept_both).toBe(1);
    expect(planOf(second).earlier).toEqual([]);
  });

  it("names a vanished folder, and keeps it on request", () => {
    atSource("rm -r disk b");
    const options = { ...first, movesDeleted: true };
    expect(planOf(options).vanished).toEqual({ count: 1, examples: ["disk"] });
    expect(run({ ...options, keepsFolders: true }).outcome.differences).toMatchObject({
      moved: 1,
      unseen: 2,
    });
    expect(aside()).toBe("b");
    run(options);
    expect(inShare(tree)).toBe(atSource(tree));
  });
});

it("keeps the creation times of files and folders", () => {
  atSource("mkdir album; echo 1 >album/a; touch -d 2001-01-01 album/a album");
  run();
  const created = python('for path in sys.argv[1:]: print(os.getxattr(path, "user.created").decode())');
  expect(inShare(`${created} album album/a`)).toBe(atSource("stat -c %W album album/a"));
});

describe("no imported file moves", () => {
  it.each([
    ["a submount is missing", "rm -r disk/*; mkdir disk/stub", {}],
    ["a bare mount point has a Mac's file", "rm -r disk/*; echo 2 >disk/.DS_Store", {}],
    ["a bare mount point has a stray file", "rm -r disk/*; echo 2 >disk/log", {}],
    ["a folder is unreadable", ":", { unreadable: "disk" }],
    ["the server hides entries", ":", { hidden: ["one", "deep"] }],
    ["another user sees less", "rm -r disk", server("bob")],
    ["the server has other files", "rm -r *; echo 2 >other", {}],
  ])("if %s", (_, change, options) => {
    atSource("mkdir -p disk/deep; echo 1 | tee a b c d disk/one disk/two disk/deep/three");
    run(server("alice"));
    atSource(change);
    for (const pass of ["first", "second"])
      expect(run({ ...server("alice"), ...lastPass, ...options }).outcome.replaced, pass).toBeNull();
  });

  it.each([
    ["another disk", "notes.txt", "mv source first; cp -a first source", {}, {}],
    ["a reformatted card", "IMG_0001.JPG", "rm source/*.*", {}, {}],
    ["an emptied card", "DCIM/IMG_0001.JPG", ":", {}, {}],
    ["another user's home", "notes.txt", ":", server("alice", "home"), server("bob", "home")],
    ["another address", "notes.txt", ":", {}, { identity: "other" }],
  ])("for a namesake from %s", (_, name, change, first, second) => {
    atSource(`mkdir DCIM; echo 1 | tee common.ini ${name}`);
    run(first);
    shell("", `${change}; echo 2 >source/${name}`);
    expect(run({ ...second, ...lastPass }).outcome).toMatchObject({
      missing: 0,
      differences: { kept_both: 1 },
    });
    expect(hasWork(run({ ...second, movesDeleted: true }).plan)).toBe(false);
    expect(shareFiles()).toEqual({ "common.ini": "1", [name]: "1", [name.replace(".", " (2).")]: "2" });
  });

  it("if a server's next disk has the same vendor's file, and each last line explains the number", () => {
    atSource("mkdir album; echo 1 | tee Start.exe notes album/a");
    run(server("alice"));
    atSource("rm -r album; echo 22 >notes");
    for (const pass of ["first", "second"]) {
      const { outcome } = run({ ...server("alice"), ...lastPass });
      expect(outcome.replaced, pass).toBeNull();
      expect(lastLine(outcome), pass).toMatch(/numbered 1 file.*did not recognise/);
    }
  });

  it("if an earlier version has imported two disks at one path", () => {
    atSource("mkdir album; echo 1 | tee a album/a");
    run();
    atSource("rm -r *; echo 2 | tee b c d");
    run();
    forgetDetails();
    expect(run(lastPass).outcome).toMatchObject({ replaced: null, differences: { gone: 2 } });
  });

  it("if the share had it before the import", () => {
    atSource("echo 1 | tee stays own ../volume/share/own");
    run();
    run(lastPass);
    atSource("rm own");
    expect(run(lastPass).outcome).toMatchObject({ replaced: null, differences: { gone: 1 } });
  });

  it("if a second source has it too", () => {
    atSource("echo 1 | tee stays common");
    run();
    run({ identity: "other" });
    atSource("rm common");
    for (const identity of ["test", "other"])
      expect(run({ ...lastPass, identity }).outcome, identity).toMatchObject({
        replaced: null,
        differences: { gone: 1 },
      });
  });
});

it("needs no more memory for five times as many files", { timeout: 60_000 }, () => {
  const peakOf = (folders: number): number => {
    atSource(`for n in $(seq ${folders}); do mkdir -p $n; seq 60 | split -l 1 - $n/; done`);
    const first = run({ measuresMemory: true }).peakBytes;
    return Math.max(first, run({ ...lastPass, measuresMemory: true }).peakBytes);
  };
  const few = peakOf(3);
  shell("", "rm -r source/* volume/share/*");
  expect(peakOf(15)).toBeLessThan(few * 1.3);
});
