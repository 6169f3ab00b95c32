import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { type Architecture, chooseArchitectures } from "#scripts/package/architectures.ts";
import { chooseNode, parseNodeOptions } from "#scripts/package/node/choice.ts";
import { readRequirements } from "#scripts/package/node/requirements.ts";
import { nodeVersionIn, objectionTo, requiredGlibc } from "#scripts/package/node/suitability.ts";
import { addPrograms, programs } from "#scripts/package/programs.ts";

const named = (...names: string[]): Architecture =>
  chooseArchitectures(names, process.arch)[0] ?? expect.unreachable();
const native = named();
const foreign = named(native.name === "arm64" ? "amd64" : "arm64");

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "node-choice-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

function put(path: string, content: string | Buffer): void {
  mkdirSync(dirname(join(directory, path)), { recursive: true });
  writeFileSync(join(directory, path), content, { mode: 0o755 });
}

/** Makes `directory` look like an unpacked archive. The binary is a small real program with Node's version text. */
function unpack(version: string): string {
  put(
    "bin/node",
    Buffer.concat([readFileSync("/bin/true"), Buffer.from(`/node-v${version}-headers.tar.gz\0`)]),
  );
  return directory;
}

it("reads the same version and requirements from the running Node.js as Node.js and readelf report", () => {
  const binary = readFileSync(process.execPath);
  const report = execFileSync("readelf", ["-W", "--dynamic", "--version-info", process.execPath], {
    encoding: "utf8",
    maxBuffer: 2 ** 26,
  });
  const all = (pattern: RegExp): unknown[] => [...report.matchAll(pattern)].map(([, name]) => name);
  expect(nodeVersionIn(binary)).toBe(process.versions.node);
  expect(readRequirements(binary)).toEqual({
    machine: native.elfMachine,
    loader: native.loader,
    libraries: all(/\(NEEDED\).*\[(.+)\]/g),
    symbolVersions: all(/Name: (\S+) +Flags/g),
  });
});

describe("the requirements of a build", () => {
  const objection = (name: string, change: object): string | null => {
    const target = named(name);
    const { elfMachine: machine, loader } = target;
    const suitable = { version: "26.10.0", machine, loader, libraries: ["libc.so.6"], symbolVersions: [] };
    return objectionTo({ ...suitable, ...change }, target, "26.9");
  };

  it.each([
    ["amd64", { symbolVersions: ["GLIBC_2.4", "GLIBC_2.36", "GLIBCXX_3.4.30"] }],
    ["ppc64el", { libraries: ["ld64.so.2", "libatomic.so.1"] }],
    ["riscv64", { symbolVersions: ["GLIBC_2.38"] }],
    ["arm64", { version: "26.9.0" }],
  ])("suit %s with %j", (name, change) => expect(objection(name, change)).toBeNull());

  it.each([
    [{ machine: 183 }, "is built for arm64"],
    [{ version: "26.8.1" }, "is Node.js 26.8.1, which is older than 26.9"],
    [{ version: null }, "is not a release of Node.js"],
    [{ loader: "/lib/ld-musl-x86_64.so.1" }, "needs the dynamic loader /lib/ld-musl"],
    [{ version: null, libraries: ["libnode.so.147", "libc.so.6"] }, "does not provide (libnode.so.147)"],
    [
      { symbolVersions: ["GLIBC_2.38", "GLIBC_2.4", "GLIBCXX_3.4.31"] },
      "Debian 12 lacks (GLIBC_2.38, GLIBCXX_3.4.31)",
    ],
    [{ symbolVersions: ["GLIBC_ABI_GNU2_TLS"] }, "Debian 12 lacks (GLIBC_ABI_GNU2_TLS)"],
  ])("do not suit amd64 with %j", (change, text) => expect(objection("amd64", change)).toContain(text));

  it("decide the package's dependency on libc6", () => {
    const symbolVersions = ["GLIBC_2.4", "GLIBC_2.34", "GLIBCXX_3.4.30"];
    expect(requiredGlibc({ machine: 0, loader: "", libraries: [], symbolVersions })).toBe("2.34");
  });
});

describe("a named build", () => {
  it("is refused if it is older than Node.js 26", () => {
    expect(() => chooseNode(native, unpack("24.22.2"))).toThrow("is Node.js 24.22.2, which is older than 26");
  });

  it("is refused if it is missing, truncated or no program", () => {
    put("short", readFileSync("/bin/true").subarray(0, 2000));
    put("script", "#!/bin/sh\n");
    expect(() => chooseNode(native, join(directory, "none"))).toThrow("does not exist");
    expect(() => chooseNode(native, directory)).toThrow("has no bin/node");
    for (const name of ["short", "script"])
      expect(() => chooseNode(native, join(directory, name)), name).toThrow(
        "is neither a dynamically linked",
      );
  });

  it("is required for another architecture, and the error says how to get and name one", () => {
    const { name } = foreign;
    const advice = new RegExp(
      `built for ${native.name}.*download-node.ts ${name}".* --node ${name}=/.*/dist/node/${name}$`,
    );
    expect(() => chooseNode(foreign)).toThrow(advice);
    expect(() => chooseNode(named("riscv64"))).toThrow(/Compile Node.js 26.* --node riscv64=DIRECTORY/);
  });

  it("is named once, and only for an architecture that is built", () => {
    const chosen = [named("arm64")];
    expect(parseNodeOptions(["arm64=/a=b"], chosen)).toEqual(new Map([["arm64", "/a=b"]]));
    for (const values of [["/path"], ["amd64=/path"], ["arm64="], ["arm64=/a", "arm64=/b"]])
      expect(() => parseNodeOptions(values, chosen), values.join()).toThrow("accepts --node arm64=PATH");
  });

  it("has its own licence, or else our copy under the version that the copy belongs to", () => {
    unpack("26.99.0");
    put("LICENSE", "The licence of another program");
    expect(chooseNode(native, directory).licence).toMatch(
      /^This build of Node.js 26.99.0 came without its licence.*that of Node.js 26.15.1.*Copyright Node.js contributors/s,
    );
    put("LICENSE", "Node.js is licensed like this");
    expect(chooseNode(native, directory).licence).toBe("Node.js is licensed like this");
  });

  it("goes into the package, with the code caches only if it could create them", () => {
    const node = chooseNode(native, unpack("26.99.0"));
    for (const { path } of programs) put(join("checkout", path), "");
    const stage = (tree: string, architecture: Architecture): string[] => {
      addPrograms(join(directory, "checkout"), join(directory, tree), "1", { ...node, architecture });
      return globSync(`${tree}/**/*.cache`, { cwd: directory });
    };
    expect(stage("native", native)).toHaveLength(2);
    expect(stage("foreign", foreign)).toEqual([]);
    const packaged = globSync(join(directory, "native/**/bin/node")).map((path) =>
      hash("sha256", readFileSync(path)),
    );
    expect(packaged).toEqual([node.sha256]);
  });
});
