import { execFile, spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { pythonFinds } from "#process/program-environment.ts";

const source = join(import.meta.dirname, "../../../../src/ceph/command");

/** As far as it is used: a parser that notes what it has parsed, and a search that says what it was given. */
const argparse = `
import json
parsed = []
def parse_json_funcsigs(text, consumer):
    parsed.extend(json.loads(text))
    return json.loads(text)
def validate_command(descriptions, args, verbose=False):
    return sorted(name for name, _ in descriptions.items()) + (["verbose"] if verbose else [])
`;

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "argparse-"));
});
afterEach(() => rm(folder, { recursive: true }));

async function python(script: string): Promise<unknown> {
  const found = pythonFinds(source);
  const env = { PATH: process.env.PATH, ...found, PYTHONPATH: `${found.PYTHONPATH}:${folder}` };
  const { stdout, stderr } = await promisify(execFile)("python3", ["-c", script], { env });
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

describe("a Python that is started ahead", () => {
  const start = (script: string, input: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const env = { PATH: process.env.PATH, ...pythonFinds(source), MICROCEPH_CEPH_AHEAD: "1" };
      const child = spawn("python3", ["-c", script], { env, stdio: ["pipe", "pipe", "inherit"] });
      const said: string[] = [];
      child.stdout.setEncoding("utf8").on("data", (text: string) => said.push(text));
      child.on("error", reject).on("close", (code) => resolve(`${said.join("")}${code}`));
      child.stdin.end(input);
    });
  const script =
    "import os, sys; print(sys.stdin.readline().strip(), os.environ.get('MICROCEPH_CEPH_AHEAD'))";

  it("goes on after one line, and reads the next ones as if it had just started", async () => {
    expect(await start(script, "\nosd stat\n")).toBe("osd stat None\n0");
  });

  it("ends when nobody is left to need it", async () => {
    expect(await start(script, "")).toBe("0");
  });
});

describe("the search for a command's description", () => {
  const script = (call: string): string => `
import json
from ceph_argparse import parse_json_funcsigs, parsed, validate_command
name = {"name": "pool", "type": "CephString"}
sigs = {"stat": ["osd", "stat"], "rm": ["osd", "pool", "rm", name], "rmsnap": ["osd", "pool", "rmsnap", name],
  "set": ["osd", "pool", "set", name, name], "words": [name]}
all = parse_json_funcsigs(json.dumps({tag: {"sig": sig} for tag, sig in sigs.items()}), "cli")
print(json.dumps(${call}))`;

  it.each([
    ['all, ["osd", "stat"]', ["stat"]],
    ['all, ["osd", "pool", "rm", "a"]', ["rm"]],
    ['all, ("osd", "pool", "set", "a", "b"), True', ["set", "verbose"]],
    ['all, ["osd", "st"]', ["rm", "rmsnap", "set", "stat", "words"]],
    ["all, []", ["rm", "rmsnap", "set", "stat", "words"]],
    ['{"stat": {"sig": ["osd", "stat"]}}, ["osd", "stat"], verbose=False', ["stat"]],
  ])("is among those that begin with its words, or among all: %s", async (call, given) => {
    await writeFile(join(folder, "ceph_argparse.py"), argparse);
    expect(await python(script(`validate_command(${call})`))).toEqual(given);
  });

  it("parses a description when a command first needs it, and once", async () => {
    await writeFile(join(folder, "ceph_argparse.py"), argparse);
    const twice = '[validate_command(all, ["osd", "pool", "rm", pool]) for pool in "ab"] and parsed';
    expect(await python(script(twice))).toEqual(["rm"]);
  });

  it("leaves descriptions of another shape to Ceph", async () => {
    await writeFile(join(folder, "ceph_argparse.py"), argparse);
    const other = `validate_command(parse_json_funcsigs('{"a": {}, "b": {}}', "cli"), ["a"])`;
    expect(await python(script(other))).toEqual(["a", "b"]);
  });

  it("is of no concern to a Python without Ceph, or with a Ceph that searches in another way", async () => {
    expect(await python("print(1)")).toBe(1);
    await writeFile(join(folder, "ceph_argparse.py"), "def search(): return 2\n");
    expect(await python("import ceph_argparse; print(ceph_argparse.search())")).toBe(2);
  });
});
