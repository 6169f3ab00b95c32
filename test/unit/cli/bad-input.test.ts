import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { parseDuration } from "#cli/duration.ts";
import { runCli } from "#cli/program.ts";
import { errorCodes } from "#errors/codes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

describe("usage errors exit 2, with code and hint, and ask the daemon nothing", () => {
  test.each([
    ["nothing", "an unknown command", "unknown command 'nothing'"],
    ["mesh nothing", "an unknown command of a group", "unknown command 'nothing'"],
    ["statsu", "a mistyped command", "Did you mean status?"],
    ["cluster upgrade", "a group in a group", "`microceph cluster upgrade` takes one of: plan, check, run"],
    ["mesh", "a group alone", "`microceph mesh` takes one of: status, approve"],
    ["status --frmat json", "an unknown flag", "unknown option '--frmat'"],
    ["status extra", "an argument too many", "too many arguments"],
    ["status --format xml", "an unknown format", "xml"],
    ["status --format csv", "csv of what is no list", "csv works only for lists"],
    ["mesh deny", "an argument too few", "missing required argument 'node'"],
    ["mesh deny a b", "two nodes to deny", "too many arguments"],
    ["mesh approve", "nobody to approve", "--all"],
    ["mesh approve n4 --all", "some and all", "--all"],
    ["mesh admission open", "an unknown mode", "open"],
    ["mesh admission closed --for 1h", "a time for a mode without", "admission auto"],
    ["mesh admission --forever", "for ever of nothing", "admission auto"],
    ["mesh admission auto --for 1h --forever", "for a time and for ever", "cannot be used together"],
    ["mesh admission auto --for soon", "no length of time", "is not a valid duration"],
    ["mesh admission auto --for 0", "no time at all", "is not a valid duration"],
    ["events --since x", "no number", "whole number"],
    ["disk add", "no disk", "no disk was specified"],
    ["disk add loop,1X,3", "a unit that is none", "loop,SIZE,COUNT"],
    ["disk add loop,1M,3", "a size too small", "from 1G"],
    ["disk add loop,1G,0", "a count of none", "not a valid number of loop files"],
    ["disk add loop,1G,3 /dev/vdb", "a loop spec with company", "cannot be combined with other disks"],
    ["disk add vdb", "a relative path", "absolute path"],
    ["disk add /dev/vdb /dev/vdb", "a disk twice", "twice"],
    ["cluster bootstrap now", "an argument where none goes", "too many arguments"],
    ["cluster bootstrap --mon-ip", "a flag without its value", "argument missing"],
    ["waitready --timeout never", "no number of seconds", "number of seconds"],
    ["waitready --timeout -1", "a negative time", "number of seconds"],
  ])("%s (%s)", async (line, _what, says) => {
    await using api = await runServer();
    const { code, stdout, stderr } = await microceph(api.stateDir, line);
    expect(stderr).toMatch(/^Error: .* \[USAGE\]\nHint: .+\n$/);
    expect(stderr).toContain(says);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(api.operations.calls).toEqual([]);
  });

  test("the hint names the command that was typed", async () => {
    await using api = await runServer();
    const { stderr } = await microceph(api.stateDir, "cluster failure-domain set here");
    expect(stderr).toContain("Hint: See `microceph cluster failure-domain set --help`.\n");
  });

  test.each([
    ["cluster bootstrap --mon-ip 10.0.0", "--mon-ip"],
    ["enable nfs --cluster-id x", "--cluster-id"],
    ["nfs export create /a --fs a --client nonsense/99", "--client"],
    ["nfs export create / --fs a --client *", "<pseudo-path>"],
    ["pool create a --size 11", "--size"],
    ["pool create a/b", "<name>"],
    ["history --limit 99999", "--limit"],
  ])("the daemon's rejection of `%s` names %s", async (line, typed) => {
    await using api = await runServer();
    const { code, stderr } = await microceph(api.stateDir, line);
    expect(code).toBe(2);
    expect(stderr).toMatch(new RegExp(`^Error: invalid value for ${typed}: .* \\[USAGE\\]\n`));
  });

  test("an error's own hint replaces the remedy of its code, without control characters", async () => {
    await using api = await runServer();
    api.operations.mesh = async () => {
      throw new MicrocephError("NOT_FOUND", "missing", { hint: "Try this.\u001b[2J" });
    };
    const { stderr } = await microceph(api.stateDir, "mesh status");
    expect(stderr).toBe("Error: missing [NOT_FOUND]\nHint: Try this.\ufffd[2J\n");
  });

  test("a bad disk is refused before a daemon is looked for", async () => {
    const { code, stderr } = await microceph("/nonexistent", "disk add loop,1K,3");
    expect([code, stderr]).toEqual([2, expect.stringContaining("from 1G")]);
  });

  test("a flag with an empty value", async () => {
    const { code, stderr } = await microceph("/nonexistent", ["cluster", "bootstrap", "--name", ""]);
    expect([code, stderr]).toEqual([2, expect.stringContaining("--name was given without a value")]);
  });

  test("a state directory too deep for a socket", async () => {
    const { code, stderr } = await microceph(`/${"x".repeat(120)}`, "status");
    expect([code, stderr]).toEqual([2, expect.stringContaining("too long")]);
  });
});

describe("exit codes come from the registry", () => {
  test("no daemon: 3", async () => {
    const { code, stderr } = await microceph("/nonexistent", "status");
    expect(code).toBe(3);
    expect(stderr).toBe(
      `Error: no daemon answers on /nonexistent/control.socket [DAEMON_NOT_RUNNING]\nHint: ${errorCodes.DAEMON_NOT_RUNNING.remedy}\n`,
    );
  });

  test("the state directory may come from the environment", async () => {
    await using api = await runServer();
    const io = new TestIo({ env: { MICROCEPH_STATE_DIR: api.stateDir } });
    expect(await runCli(["mesh", "fingerprint"], io)).toBe(0);
  });

  test("a fault of the daemon: 1, and --debug shows data and stack", async () => {
    await using api = await runServer();
    api.operations.mesh = async () => {
      throw new Error("boom\u001b[2J");
    };
    const { code, stderr } = await microceph(api.stateDir, "mesh status --debug");
    expect(code).toBe(1);
    expect(stderr).toContain("GET /1.0/mesh 500 ");
    expect(stderr).toContain("Error: boom\ufffd[2J [INTERNAL]");
    expect(stderr).toContain("Data: {}");
  });

  test.each([
    ["0.1.0~202611290034.d2a4abc1", { build: "0.1.0~202611290034.d2a4abc1" }],
    ["unknown", {}],
  ])("--version names the running daemon's build as %s", async (shown, reported) => {
    await using api = await runServer();
    const server = await api.operations.server();
    api.operations.server = async () => ({ ...server, ...reported });
    const io = new TestIo({ env: { MICROCEPH_STATE_DIR: join(api.stateDir, "other") } });
    expect(await runCli(["--version", "--state-dir", api.stateDir], io)).toBe(0);
    expect(io.stdout.text).toContain(`\ninstalled build unknown\nrunning build ${shown}\n`);
  });

  test("help and version: 0, without a daemon", async () => {
    const io = () => new TestIo();
    for (const args of [[], ["--help"], ["help"], ["help", "mesh"], ["mesh", "admission", "--help"]]) {
      const here = io();
      expect(await runCli(args, here), args.join(" ")).toBe(0);
      expect(here.stdout.text, args.join(" ")).toMatch(/^Usage: microceph/);
    }
    const here = io();
    expect(await runCli(["--state-dir", join(import.meta.dirname, "no-daemon"), "--version"], here)).toBe(0);
    const version = String.raw`(?:\d+\.\d+\.\d+|\(not installed\))`;
    expect(here.stdout.text).toMatch(
      new RegExp(
        `^microceph-mesh \\d+\\.\\d+\\.\\d+\nceph ${version}\netcd ${version}\nmesh protocol 1\ninstalled build unknown\n(warning: .*\n)*$`,
      ),
    );
  });
});

test.each([
  ["90", 90],
  ["90s", 90],
  ["30m", 1800],
  ["30min", 1800],
  ["1h30min10s", 5410],
  ["1h30m", 5400],
  ["7d", 604_800],
  ["2w", 1_209_600],
])("%s is a length of time", (text, seconds) => expect(parseDuration(text)).toBe(seconds));

test.each(["", "h", "1.5h", "1h 30m", "-1h", "1y", "6mo", "30mi", "1h30", "0s", "99999999999w"])(
  "%j is none",
  (text) => {
    expect(() => parseDuration(text)).toThrow(expect.objectContaining({ code: "USAGE" }));
  },
);
