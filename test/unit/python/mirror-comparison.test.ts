// The comparison of a mirrored directory that has the files `a` and `b`, each of two blocks, and the snapshot `first`.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { isInstalled } from "#process/is-installed.ts";
import { pythonDirectory } from "#python/task.ts";

function run(script: string): unknown {
  const args = ["-B", join(import.meta.dirname, "mirrored_sites.py"), script];
  const env = { PATH: process.env.PATH, PYTHONPATH: pythonDirectory };
  return JSON.parse(execFileSync("python3", args, { env, encoding: "utf8" }));
}

const verified = 'mirror(b"first"); inspect()';
const second = 'snapshot(b"second"); mirror(b"second")';
const edited = `${verified}; write(source, b"b", b"2223"); ${second}`;

describe.skipIf(!isInstalled("python3"))("the comparison of a mirrored snapshot", () => {
  it.each([
    ["while the last equal snapshot exists", "", 0],
    ["after that snapshot was removed", 'source.rmsnap(b"/d", b"first");', 0],
    ["by a client whose clock is late", "", 25],
  ])("finds an edit that keeps size and time %s, and reads only that file", (_, removal, lateness) => {
    const script = `${verified}; write(source, b"b", b"2223", ${lateness}); ${second}; ${removal} show(inspect())`;
    expect(run(script)).toMatchObject([{ stale: "/d/b", foreign: null, reads: ["b@0", "b@2"] }]);
  });

  it("keeps finding the edit in later snapshots", () => {
    const script = `${edited}; inspect(); remote.files = dict(remote.snapshots[b"second"][1])
snapshot(b"third"); mirror(b"third"); show(inspect())`;
    expect(run(script)).toMatchObject([{ stale: "/d/b" }]);
  });

  it("has every outdated file copied again, without pausing the mirror", () => {
    const script = `${verified}; write(source, b"a", b"0111"); write(source, b"b", b"2223"); ${second}
step = inspect(); held = guard(); repaired = repair(step); mirror(b"second")
show(held, repaired, inspect()["stale"], [one.data.decode() for one in remote.files.values()])`;
    expect(run(script)).toEqual([null, true, null, ["0111", "2223"]]);
  });

  it.each([
    ["before", 'write(remote, b"b", b"mine"); step = inspect()'],
    ["after", 'step = inspect(); clock.now += 5; write(remote, b"b", b"mine")'],
  ])("does not repair a file that the owner edits at the destination %s the comparison", (_, steps) => {
    expect(run(`${edited}; ${steps}; show(repair(step), guard())`)).toEqual([false, "/d/b"]);
  });

  it("does not pause the mirror for a new change time alone", () => {
    expect(run(`${verified}; write(remote, b"b", b"2222"); show(guard())`)).toEqual([null]);
  });

  it("reads a copy of unknown age once, and continues within a file", () => {
    const script = `mirror(b"first"); steps = [inspect(0) for _ in range(5)]
show([one["reads"] for one in steps], [one["isFinished"] for one in steps], inspect()["reads"])`;
    expect(run(script)).toEqual([
      [[], ["a@0"], ["a@2"], ["b@0"], ["b@2"]],
      [false, false, false, false, true],
      [],
    ]);
  });

  it("reads nothing of a first copy that it has seen begin", () => {
    const script = 'inspect(); mirror(b"first"); show(inspect())';
    expect(run(script)).toMatchObject([{ isFinished: true, stale: null, reads: [] }]);
  });
});
