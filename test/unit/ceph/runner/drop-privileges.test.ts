// Real supervisors and a real second user. The program is a shell script that stands where a daemon would.
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  lchownSync,
  linkSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  watch,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { writableDirectories } from "#ceph/runner/account.ts";
import { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { unitsRunningAsRoot } from "#ceph/runner/root-units.ts";
import type { Account, UnitSpec } from "#ceph/runner/runner.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";

const nobody = 65_534;
const canChangeUser =
  spawnSync("setpriv", ["--reuid=65533", "--regid=65534", "--clear-groups", "true"]).status === 0;

describe.skipIf(!canChangeUser)("a unit with an account", () => {
  let state = "";
  let home = "";
  let runner: ProcessRunner;

  const supervisors = (): string => join(state, "supervisors");
  const owner = (name: string): number => lstatSync(join(home, name)).uid;
  const account = (changes: Partial<Account> = {}): Account => ({
    user: "nobody",
    home,
    store: { rootFiles: ["keyring"], sharedFiles: ["fsid"] },
    reads: [],
    directories: [],
    logs: [],
    staleFiles: [],
    pidFile: null,
    socketLink: null,
    capabilities: [],
    args: [],
    env: {},
    ...changes,
  });
  const spec = (script: string): UnitSpec => ({
    argv: ["sh", "-c", `cd "$0"; echo "<$( ${script})>"; exec sleep 1000`, home],
  });
  /** Waits for the program's output, and clears the log for the next run. */
  async function output(): Promise<string | undefined> {
    const log = join(supervisors(), "osd.1/log");
    await expect.poll(() => readFileSync(log, "utf8"), { timeout: 20_000, interval: 20 }).toMatch(/<.*>/s);
    const text = /<(.*)>/s.exec(readFileSync(log, "utf8"))?.[1];
    writeFileSync(log, "");
    return text;
  }
  async function runOnce(script: string, changes: Partial<Account> = {}): Promise<string | undefined> {
    await runner.stop("osd.1");
    await runner.ensure("osd.1", { ...spec(script), account: account(changes) });
    return output();
  }

  beforeEach(async () => {
    state = mkdtempSync(join(tmpdir(), "it's a state-"));
    chmodSync(state, 0o755);
    home = join(state, "home");
    mkdirSync(join(home, "store"), { recursive: true, mode: 0o700 });
    for (const name of ["keyring", "fsid", "store/table", "../secret"]) {
      writeFileSync(join(home, name), name, { mode: 0o600 });
    }
    runner = new ProcessRunner(
      { directory: supervisors(), dropsPrivileges: true },
      { log: pino({ level: "silent" }) },
    );
    await runner.open();
  });
  afterEach(async () => {
    await runner.stop("osd.1", { removeAlso: true });
    await runner.close();
    rmSync(state, { recursive: true });
  });

  it("gets its user at the next restart, and is not restarted for that", async () => {
    await runner.ensure("osd.1", spec("id -u"));
    expect(await output()).toBe("0");
    const { action } = await runner.ensure(
      "osd.1",
      { ...spec("id -u"), account: account() },
      { restartIfChanged: true },
    );
    expect(action).toBe("unchanged");
    expect(owner("store")).toBe(0);
    await expect.poll(() => unitsRunningAsRoot(supervisors())).toEqual([{ unit: "osd.1", reason: null }]);
    await runner.restart("osd.1");
    expect(await output()).toBe(String(nobody));
    expect(await unitsRunningAsRoot(supervisors())).toEqual([]);
  });

  it("gets its user although files vanish from its home during the first start", async () => {
    // Long names make `find` run chown several times, so that files vanish between two of those runs.
    const files = Array.from({ length: 3_000 }, (_, index) =>
      join(home, "store", String(index).padEnd(200, "x")),
    );
    for (const file of files) writeFileSync(file, "");
    const watcher = watch(join(home, "store"), () => {
      watcher.close();
      for (const file of files) rmSync(file, { force: true });
    });
    expect(await runOnce("id -u")).toBe(String(nobody));
    expect(readdirSync(join(home, "store"))).toEqual(["table"]);
  });

  it("can write to its store, but cannot change or replace root's files", async () => {
    symlinkSync("fsid", join(home, "block"));
    const attempts = ["cat keyring", "true >>fsid", "true >>store/table", "true >new", "true >>keyring"];
    attempts.push("mv keyring old", "rm -f fsid", "rm -f block", "chmod 777 .");
    const script = attempts.map((one) => `(${one}) >/dev/null 2>&1 && echo "${one}"`).join("; ");
    expect((await runOnce(script))?.split("\n")).toEqual(attempts.slice(0, 4));
  });

  it("can only read a home without a store, including files that root writes later", async () => {
    expect(await runOnce("cat store/table; touch new store/new 2>/dev/null", { store: null })).toBe(
      "store/table",
    );
    expect([existsSync(join(home, "new")), existsSync(join(home, "store/new"))]).toEqual([false, false]);
    writeFileSync(join(home, "later"), "");
    expect(lstatSync(join(home, "later")).gid).toBe(nobody);
  });

  it("gets the account's arguments, variables, logs and capabilities", async () => {
    const log = join(state, "daemon.log");
    const changes = { args: ["a b"], env: { NAME: "$c *" }, logs: [{ path: log, mode: "600" }] };
    const script = 'echo "$1,$NAME"; grep -E "^(CapEff|NoNewPrivs)" /proc/self/status';
    expect(await runOnce(script, { ...changes, capabilities: ["net_bind_service"] })).toBe(
      "a b,$c *\nCapEff:\t0000000000000400\nNoNewPrivs:\t1",
    );
    expect(lstatSync(log).uid).toBe(nobody);
  });

  it("has a PID file and a link to its socket while it runs, and writes through no link at their paths", async () => {
    const run = join(state, "run");
    const pidFile = join(run, "osd.1.pid");
    mkdirSync(run);
    symlinkSync("../secret", pidFile);
    const socketLink = { path: join(run, "osd.$pid.asok"), target: join(home, "osd.$pid.asok") };
    const first = await runOnce("echo $$", { pidFile, socketLink });
    expect(readFileSync(pidFile, "utf8")).toBe(`${first}\n`);
    expect(lstatSync(pidFile)).toMatchObject({ uid: 0, mode: 0o100644 });
    expect(readFileSync(join(state, "secret"), "utf8")).toBe("../secret");
    expect(readlinkSync(join(run, `osd.${first}.asok`))).toBe(join(home, `osd.${first}.asok`));

    process.kill(Number(first), "SIGKILL");
    const second = await output();
    expect(readFileSync(pidFile, "utf8")).toBe(`${second}\n`);
    expect(readdirSync(run).sort()).toEqual([`osd.${second}.asok`, "osd.1.pid"].sort());
    await runner.stop("osd.1");
    expect(readdirSync(run)).toEqual([]);
  });

  it("gets files that root's tools left behind, but nothing through links", async () => {
    await runOnce("true");
    writeFileSync(join(home, "store/left"), "", { mode: 0o600 });
    for (const [name, target] of Object.entries({ "block.db": "../secret", "store/up": state })) {
      symlinkSync(target, join(home, name));
      lchownSync(join(home, name), nobody, nobody);
    }
    linkSync(join(state, "secret"), join(home, "store/hard"));
    expect(await runOnce("id -u")).toBe(String(nobody));
    expect([owner("store/left"), owner("../secret"), owner("..")]).toEqual([nobody, 0, 0]);
    expect(await readUntrustedFile(join(home, "block.db"))).toBeUndefined();
  });

  it("keeps a home writable in the sandbox if it is a link to another place", async () => {
    const inner = join(state, "inner");
    mkdirSync(join(inner, "supervisors"), { recursive: true });
    symlinkSync(home, join(inner, "home"));
    const linked = account({ home: join(inner, "home") });
    expect(await writableDirectories(linked, join(inner, "supervisors"))).toEqual([inner, home]);
  });

  it("completes a migration that was interrupted", async () => {
    lchownSync(join(home, "store"), nobody, nobody);
    linkSync(join(home, "store/table"), join(state, "backup"));
    expect(await runOnce("echo new >store/table && cat store/table")).toBe("new");
    expect(owner("store/table")).toBe(nobody);
  });

  it.each([
    ["the user no-such-user does not exist", (): Partial<Account> => ({ user: "no-such-user" })],
    ["cannot read", (): Partial<Account> => ({ reads: [join(state, "secret")] })],
    ["cannot read", (): undefined => void chmodSync(state, 0o700)],
    [
      "points outside the daemon's directory",
      (): undefined => void symlinkSync("../secret", join(home, "block")),
    ],
  ])("runs as root, with its files unchanged, if: %s", async (reason, prepare) => {
    expect(await runOnce('id -u; echo "$1"', { ...prepare(), args: ["unprivileged"] })).toBe("0");
    expect(owner("store")).toBe(0);
    await expect
      .poll(() => unitsRunningAsRoot(supervisors()))
      .toEqual([{ unit: "osd.1", reason: expect.stringContaining(reason) }]);
  });
});
