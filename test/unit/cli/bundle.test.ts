import { execFile, execFileSync, spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { chmod, mkdtemp, readFile, rm, stat, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import type { Metafile } from "esbuild";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { bundleProgram, bundleScript } from "#scripts/build/bundle.ts";
import { makeCache } from "#scripts/build/cache.ts";
import { runServer } from "../api/running-server.ts";
import { freshStatus, StubOperations } from "../api/stub-operations.ts";

let directory = "";
let program = "";
let bundled: Metafile["inputs"] = {};

const file = (suffix: string): string => join(directory, `microceph.${suffix}`);

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mc-cli-"));
  program = join(directory, "microceph.cjs");
  await bundleScript("src/start/main.ts", program);
  const { inputs } = await bundleProgram("src/cli/main.ts", file("js"));
  bundled = inputs;
  makeCache(file("js"), ["--state-dir", join(directory, "none"), "status", "--help"]);
});
afterAll(() => rm(directory, { recursive: true, force: true }));

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Run the bundle as a process; `onOutput` may talk back to it. */
function run(
  args: readonly string[],
  onOutput: (child: ReturnType<typeof spawn>) => void = () => undefined,
): Promise<Ended> {
  return new Promise((done, failed) => {
    const child = spawn(process.execPath, [program, ...args], { stdio: ["ignore", "pipe", "pipe"] });
    let stdout = "";
    let stderr = "";
    child.stdout.on("data", (text) => {
      stdout += text;
      onOutput(child);
    });
    child.stderr.on("data", (text) => {
      stderr += text;
    });
    child.on("error", failed);
    child.on("close", (code) => done({ code, stdout, stderr }));
  });
}

describe("the program as it is packed", () => {
  test("loads commander at its start, and every other library on demand", () => {
    const loaded = new Set(["src/cli/main.ts"]);
    for (const file of loaded) {
      for (const { path, kind } of bundled[file]?.imports ?? [])
        if (kind !== "dynamic-import") loaded.add(path);
    }
    const librariesIn = (paths: Iterable<string>): Set<string> =>
      new Set([...paths].flatMap((path) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? []));
    expect(librariesIn(loaded)).toEqual(new Set(["commander"]));
    expect(librariesIn(Object.keys(bundled))).toEqual(new Set(["commander", "uqr", "yaml", "@exodus/bytes"]));
  });

  const passphrase = "Grüße aus Köln";
  /** The pipe stays open, as some writers leave it. */
  function pipeInto(stateDir: string, verb: string, bytes: Buffer): Promise<unknown> {
    const args = ["--state-dir", stateDir, "cluster", verb, "/srv/one", "--passphrase-file", "-"];
    const child = spawn(process.execPath, [program, ...args]);
    child.stdin.write(bytes);
    return new Promise((done) => child.on("close", done));
  }

  test.for([
    ["UTF-8 with a byte-order mark", "utf8", 0],
    ["UTF-16", "utf16le", 0],
    ["UTF-16 without a mark", "utf16le", 2],
    ["Windows-1252", "latin1", 2],
  ] as const)(
    "reads a new passphrase in %s from standard input, or refuses it",
    async ([, encoding, code]) => {
      await using api = await runServer();
      const backup = vi.spyOn(api.operations, "backup");
      const bytes = Buffer.from(`${code === 0 ? "\ufeff" : ""}${passphrase}\r\n`, encoding);
      expect(await pipeInto(api.stateDir, "backup", bytes)).toBe(code);
      expect(backup.mock.calls.map(([input]) => input)).toMatchObject(code === 0 ? [{ passphrase }] : []);
    },
  );

  test("opens a backup with UTF-16 that has no mark from standard input", async () => {
    await using api = await runServer();
    const restore = vi.spyOn(api.operations, "restore");
    const data = { cause: "passphrase" };
    restore.mockRejectedValue(new MicrocephError("BACKUP_REFUSED", "the passphrase is wrong", { data }));
    await pipeInto(api.stateDir, "restore", Buffer.from(`${passphrase}\r\n`, "utf16le"));
    expect(restore.mock.calls.map(([input]) => input)).toContainEqual(
      expect.objectContaining({ passphrase }),
    );
  });

  test("opens a key with a variable that is not UTF-8", async () => {
    await using api = await runServer();
    const key = generateKeyPairSync("ed25519").privateKey;
    const options = { type: "pkcs8", format: "pem" } as const;
    const locked = key.export({
      ...options,
      cipher: "aes-256-cbc",
      passphrase: Buffer.from("Köln", "latin1"),
    });
    await writeFile(file("key"), locked);
    const args = ["certificate", "set", "rgw", "--ssl-certificate", "LS0t", "--ssl-private-key", file("key")];
    const command = [process.execPath, program, "--state-dir", api.stateDir, ...args];
    await promisify(execFile)("bash", ["-c", `MICROCEPH_PASSPHRASE=$'K\\xf6ln' "$@"`, "bash", ...command]);
    expect(api.operations.inputOf("setGatewayCertificate")).toMatchObject({
      ssl_private_key: btoa(String(key.export(options))),
    });
  });

  test("talks to a daemon and passes exit codes and streams on", async () => {
    await using api = await runServer();
    const status = await run(["--state-dir", api.stateDir, "status"]);
    expect(status).toMatchObject({ code: 0, stderr: "" });
    expect(status.stdout).toMatch(/^MicroCeph deployment summary:\n/);
    const yaml = await run(["--state-dir", api.stateDir, "mesh", "status", "--format", "yaml"]);
    expect(yaml.stdout).toMatch(/^asOf: /);
    const usage = await run(["--state-dir", api.stateDir, "mesh", "deny"]);
    expect(usage).toMatchObject({ code: 2, stdout: "" });
    expect(usage.stderr).toMatch(/\[USAGE\]/);
  });

  test.each([
    ["| (sleep 1; wc -c)", /^1000000\nexit 0\n$/],
    ["| head -c 1", /^xexit 0\n$/],
    [">/dev/full", /^exit 1\n$/],
  ])("ends only when its text is out, or cannot be: %s", async (reader, expected) => {
    using _ = vi.spyOn(StubOperations.prototype, "metrics").mockReturnValue("\n".padStart(1_000_000, "x"));
    await using api = await runServer();
    const script = `"$@" ${reader}; echo exit $PIPESTATUS`;
    const command = [process.execPath, program, "--state-dir", api.stateDir, "metrics"];
    expect((await promisify(execFile)("bash", ["-c", script, "bash", ...command])).stdout).toMatch(expected);
  });

  test("completes commands and live names in a real shell", async () => {
    await using api = await runServer();
    await writeFile(
      join(directory, "microceph"),
      `#!/bin/sh\nexec "${process.execPath}" "${program}" "$@"\n`,
    );
    await chmod(join(directory, "microceph"), 0o755);
    const complete = async (...words: string[]): Promise<string[]> => {
      const script = `
        . <(microceph completion bash)
        COMP_WORDS=(microceph "$@"); COMP_CWORD=$#; _microceph
        printf '%s\\n' "\${COMPREPLY[@]}"`;
      const env = { PATH: `${directory}:${process.env.PATH}`, MICROCEPH_STATE_DIR: api.stateDir };
      const { stdout } = await promisify(execFile)("bash", ["-c", script, "bash", ...words], { env });
      return stdout.split("\n").filter(Boolean);
    };
    expect(await complete("mesh", "ad")).toEqual(["add", "admission"]);
    expect(await complete("--format", "")).toContain("yaml");
    expect(await complete("mesh", "approve", "")).toEqual(["n4"]);
    expect(await complete("cluster", "maintenance", "enter", "n")).toEqual(["n1", "n2", "n3"]);
    expect(await complete("explain", "osd.")).toContain("osd.0");
    expect(await complete("disk", "add", "--w")).toContain("--wipe");
    expect(await complete("nothing", "")).toEqual([]);
    await api.server.stop();
    expect(await complete("mesh", "approve", "")).toEqual([]);
  });

  test("asks its questions without a word of Node's between them", async () => {
    await using api = await runServer();
    api.operations.report = freshStatus();
    const { stderr } = await run(["--state-dir", api.stateDir, "init"]);
    expect(stderr).toContain("Choose an option");
    expect(stderr).not.toContain("Warning");
  });

  test("ends a stream on Ctrl-C in good order", async () => {
    await using api = await runServer();
    api.operations.emit("daemon.started", { version: "1" });
    const ended = await run(["--state-dir", api.stateDir, "events", "--follow", "--since", "0"], (child) =>
      child.kill("SIGINT"),
    );
    expect(ended).toMatchObject({ code: 0, stderr: "" });
    expect(ended.stdout).toContain("daemon.started");
  });

  test("without a daemon says so", async () => {
    const ended = await run(["--state-dir", directory, "status"]);
    expect(ended.code).toBe(3);
    expect(ended.stderr).toMatch(/^Error: no daemon answers on .* \[DAEMON_NOT_RUNNING\]\nHint: /);
  });

  test.each(["microceph", "microcephd"])(
    "starts from its code cache, as bin/%s starts Node",
    async (name) => {
      const script = (await readFile(join("bin", name), "utf8")).replaceAll("\\\n", "");
      const options = /exec "\$node" (.*)"\$root\/dist\//.exec(script)?.[1]?.match(/--\S+/g);
      const look = [
        'import { readFileSync } from "node:fs";',
        `import { compileProgram } from "${resolve("src/start/program.ts")}";`,
        "const [js, cache] = process.argv.slice(1);",
        'console.log(compileProgram(readFileSync(js, "latin1"), js, readFileSync(cache)).cached);',
      ].join("\n");
      const args = [...(options ?? ["--none"]), "--input-type=module", "-e", look, file("js"), file("cache")];
      expect(execFileSync(process.execPath, args, { encoding: "utf8" })).toBe("true\n");
      expect((await stat(file("cache"))).size).toBeGreaterThan(50_000);
    },
  );

  test("has the same code cache wherever and whenever it is made", async () => {
    const cache = await readFile(file("cache"));
    expect(cache.includes(directory, "latin1")).toBe(false);
    makeCache(file("js"), ["--state-dir", join(directory, "elsewhere"), "status", "--help"]);
    expect(cache.equals(await readFile(file("cache")))).toBe(true);
  });

  test("runs without a code cache, and with half of one", async () => {
    const usage = { code: 2, stdout: "", stderr: expect.stringContaining("unknown command 'nothing'") };
    await truncate(file("cache"), 40_000);
    expect(await run(["nothing"])).toEqual(usage);
    await rm(file("cache"));
    expect(await run(["nothing"])).toEqual(usage);
  });
});
