import { describe, expect, it } from "vitest";
import { helperCommand } from "../../../../../src/features/protection/backup/helper.ts";
import { isInstalled } from "../../../../../src/process/is-installed.ts";
import { runProgram } from "../../../../../src/process/run-program.ts";

describe.skipIf(!isInstalled("ceph"))("the backup helper", () => {
  function pipe(from: string[], changed: Record<string, string> = {}): ReturnType<typeof runProgram> {
    const { argv, env } = helperCommand("pipe", { from, to: ["cat"] });
    return runProgram("setpriv", ["--pdeathsig", "KILL", ...argv], {
      deadlineMs: 60_000,
      env: { ...env, ...changed },
    });
  }

  it("prints only the task's output", async () => {
    const { stdout, stderr } = await pipe(["echo", "data"]);
    expect([stdout.split("\n").filter((line) => !line.startsWith("{")), stderr]).toEqual([["data"], ""]);
  });

  it("ends with the exit code of a program that has failed", async () => {
    await expect(pipe(["sh", "-c", "exit 11"])).rejects.toMatchObject({ data: { exitCode: 11 } });
  });

  it.each([{ MICROCEPH_PYTHON_MODULE: "missing" }, { PYTHONPATH: "" }])(
    "fails if Python does not load it: %j",
    async (changed) => {
      await expect(pipe(["true"], changed)).rejects.toMatchObject({ data: { exitCode: 2 } });
    },
  );
});
