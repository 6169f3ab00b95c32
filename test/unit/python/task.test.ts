import { spawnSync } from "node:child_process";
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { smbdCommand } from "#ceph/command/smbd-command.ts";
import { type JobRecord, Jobs } from "#node/jobs.ts";
import { isInstalled } from "#process/is-installed.ts";
import { nestedTask, type PythonTask, pythonDirectory, runPythonTask } from "#python/task.ts";
import { LocalStore } from "#state/store/local-store.ts";

const deadlineMs = 60_000;

/** A task that starts this shell script. */
const running = (script: string): PythonTask => ({
  name: "backup.streams:digest",
  request: { command: ["sh", "-c", script], path: "/data" },
});

async function jobOf(task: PythonTask): Promise<JobRecord> {
  using directory = mkdtempDisposableSync(join(tmpdir(), "python-task-"));
  const store = LocalStore.open(join(directory.path, "state.db"));
  const { promise, resolve } = Promise.withResolvers<JobRecord>();
  const runners = { task: () => runPythonTask(task, { deadlineMs }).then(() => null) };
  const onChange = (job: JobRecord) => void (job.state === "running" || resolve(job));
  new Jobs({ store, runners, onChange, now: Date.now, log: pino({ enabled: false }) }).start("task", null);
  return await promise;
}

describe.skipIf(!isInstalled("python3"))("a Python task", { timeout: deadlineMs }, () => {
  it("returns an answer before the task has ended, and no longer stops the task", async () => {
    const caller = new AbortController();
    let own: AbortSignal | undefined;
    const answer = await runPythonTask(
      running(""),
      { deadlineMs, signal: caller.signal },
      (_program, _args, options) => {
        own = options.signal;
        options.onMessage?.('{"answer":[7]}');
        return new Promise(() => undefined);
      },
    );
    caller.abort();
    expect([answer, own?.aborted]).toEqual([[7], false]);
  });

  it("does not end before a program such as restic has read why it failed", () => {
    const lateReader = `import select, subprocess, sys
task = subprocess.Popen(sys.argv[1:], stderr=subprocess.PIPE, text=True)
select.select([task.stderr], [], [])
try:
    task.wait(0.3)
except subprocess.TimeoutExpired:
    print(task.stderr.read(), task.wait())`;
    const { argv, env } = nestedTask({ name: "host.missing:run", request: {} });
    const { stdout } = spawnSync("python3", ["-c", lateReader, ...argv], { env: { ...process.env, ...env } });
    expect(String(stdout)).toMatch(/^helper: No module named .* 1\n$/s);
  });

  it.each([
    ["raises", { name: "host.disk_probe:probe", request: { path: "/missing" } }, "No such file"],
    ["has no module", { name: "host.missing:run", request: {} }, "No module named"],
    ["has no function", { name: "host.disk_probe:missing", request: {} }, "has no attribute"],
    ["is killed", running("kill -KILL $PPID"), "was killed by SIGKILL"],
    ["starts a program that fails", running("exit 11"), "ended with 11"],
  ])("fails its job if it %s", async (_, task, reason) => {
    const error = { code: "PROGRAM_FAILED", message: expect.stringContaining(reason) };
    expect(await jobOf(task)).toMatchObject({ state: "failure", error });
    const { argv, env } = nestedTask(task);
    expect(spawnSync("env", argv, { env: { ...process.env, ...env } }).status).not.toBe(0);
  });

  it("passes on the exit code of a program, by which restic's failures are classified", async () => {
    await expect(runPythonTask(running("exit 11"), { deadlineMs })).rejects.toMatchObject({
      data: { exitCode: 11 },
    });
  });

  it("succeeds only with both a result and the exit code 0", async () => {
    const stateAfter = async (script: string) =>
      (await jobOf({ ...running("true"), launcher: ["sh", "-c", script, "launcher"] })).state;
    const states = await Promise.all(['"$@"', "true", '"$@"; exit 3'].map(stateAfter));
    expect(states).toEqual(["success", "failure", "failure"]);
  });

  it("takes a large request, keeps messages out of its output, and loads no module from its directory", async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), "python-task-"));
    writeFileSync(join(directory.path, "json.py"), "raise SystemExit(9)");
    const path = "é".repeat(100_000);
    const seen: unknown[] = [];
    const record = (one: unknown) => void seen.push(one);
    await runPythonTask(
      { name: "backup.streams:digest", request: { command: ["echo", "data"], path }, onProgress: record },
      { deadlineMs, cwd: directory.path, onLine: record },
    );
    expect(seen).toMatchObject([{ path, bytes: 5 }]);
  });

  it.skipIf(!isInstalled("ceph"))("fails in the command line that supervisors have stored", () => {
    const { argv, env } = smbdCommand({});
    const { status, stderr } = spawnSync("env", argv, { env: { ...process.env, ...env }, encoding: "utf8" });
    expect([status, stderr]).toEqual([1, expect.stringContaining("helper: 'command'")]);
  });

  it.skipIf(!isInstalled("smbd"))("gives smbd only the options that it knows", () => {
    const script = `import os, sys
from microceph_tasks.host.smbd_launcher import known_options
print(*known_options("smbd", sys.argv[1:], dict(os.environ)))`;
    const options = ["--option=oplocks=no", "--option=of a later version=no"];
    const { stdout } = spawnSync("python3", ["-B", "-c", script, ...options], {
      cwd: pythonDirectory,
      encoding: "utf8",
    });
    expect(stdout).toBe("--option=oplocks=no\n");
  });
});

it("every task that the source names exists", () => {
  const source = globSync(join(pythonDirectory, "../**/*.{ts,py}")).map((path) => readFileSync(path, "utf8"));
  const names = [...source.join().matchAll(/"([a-z]+)\.([a-z_]+):([a-z_]+)"/g)];
  expect(names.length).toBeGreaterThan(30);
  for (const [name, part, module, task] of names) {
    const code = readFileSync(join(pythonDirectory, `microceph_tasks/${part}/${module}.py`), "utf8");
    expect(code.includes(`\ndef ${task}(`), name).toBe(true);
  }
});
