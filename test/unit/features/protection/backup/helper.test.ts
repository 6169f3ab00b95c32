import { describe, expect, it } from "vitest";
import { helperCommand } from "../../../../../src/features/protection/backup/helper.ts";
import { isInstalled } from "../../../../../src/process/is-installed.ts";
import { runProgram } from "../../../../../src/process/run-program.ts";

describe.skipIf(!isInstalled("ceph"))("the backup helper", () => {
  function digest(command: string[], changed: Record<string, string> = {}): ReturnType<typeof runProgram> {
    const { argv, env } = helperCommand("digest", { command, path: "/data" });
    return runProgram("setpriv", ["--pdeathsig", "KILL", ...argv], {
      deadlineMs: 60_000,
      env: { ...env, ...changed },
    });
  }

  it("prints only the task's output", async () => {
    const { stdout, stderr } = await digest(["echo", "data"]);
    expect([JSON.parse(stdout), stderr]).toMatchObject([{ message_type: "sample", bytes: 5 }, ""]);
  });

  it("ends with the exit code of a program that has failed", async () => {
    await expect(digest(["sh", "-c", "exit 11"])).rejects.toMatchObject({ data: { exitCode: 11 } });
  });

  it.each([{ MICROCEPH_PYTHON_MODULE: "missing" }, { PYTHONPATH: "" }])(
    "fails if Python does not load it: %j",
    async (changed) => {
      await expect(digest(["true"], changed)).rejects.toMatchObject({ data: { exitCode: 2 } });
    },
  );
});
