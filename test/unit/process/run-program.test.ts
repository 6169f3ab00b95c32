import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { runBound } from "#ceph/daemons/run-bound.ts";
import { runProgram } from "#process/run-program.ts";

describe("a program that is run to its end", () => {
  it("may have what is left of a lease, which is no whole number", async () => {
    expect((await runProgram("setpriv", ["echo", "done"], { deadlineMs: 20_000.25 })).stdout).toBe("done");
  });

  it("is ended at its deadline, also one that has passed", async () => {
    for (const deadlineMs of [50, 0, -5.5]) {
      await expect(runProgram("setpriv", ["sleep", "30"], { deadlineMs })).rejects.toMatchObject({
        code: "DEADLINE_EXCEEDED",
      });
    }
  });

  it("ends a line only at a line feed, on every descriptor", async () => {
    const expected = ["a\u2028b\u2029c\u0085d\re", "", "€".repeat(30_000), "unfinished"];
    const lines: Record<"stdout" | "stderr" | "messages", string[]> = {
      stdout: [],
      stderr: [],
      messages: [],
    };
    await runProgram(
      "setpriv",
      ["sh", "-c", 'for to in 1 2 3; do printf %s "$0" >&$to; done', expected.join("\n")],
      {
        deadlineMs: 20_000,
        onLine: (line, stream) => lines[stream].push(line),
        onMessage: (line) => lines.messages.push(line),
      },
    );
    expect(lines).toEqual({ stdout: expected, stderr: expected, messages: expected });
  });

  it("hides secrets in what it says when it fails", async () => {
    const failing = runProgram("setpriv", ["sh", "-c", "echo the key is hush >&2; exit 3"], {
      deadlineMs: 20_000,
      secrets: ["hush"],
    });
    await expect(failing).rejects.toMatchObject({
      code: "PROGRAM_FAILED",
      message: expect.stringMatching(/ended with 3: the key is \*\*\*/),
    });
  });
});

it.for<[string, string, string | null, number]>([
  ["ended with 1: no space", "PROGRAM_FAILED", "echo no space >&2; exit 1", 0o755],
  ["was killed by SIGKILL", "PROGRAM_FAILED", "kill -9 $$", 0o755],
  ["cannot be executed: permission denied", "PROGRAM_FAILED", "", 0o644],
  ["is not installed", "MISSING_PROGRAM", null, 0],
])("names the program that %s, also behind setpriv", async ([ending, code, script, mode]) => {
  const folder = mkdtempSync(join(tmpdir(), "program-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "ceph-mon");
  if (script !== null) writeFileSync(file, `#!/bin/sh\n${script}\n`, { mode });
  const options = { deadlineMs: 20_000 };
  await expect(runProgram("ceph-mon", [], { ...options, env: { PATH: folder } })).rejects.toMatchObject({
    code,
    message: `ceph-mon ${ending}`,
  });
  await expect(runBound({ run: runProgram }, file, [], options)).rejects.toMatchObject({
    code,
    message: `${file} ${ending}`,
  });
});

it("names the cause of a failure where the last lines do not", async () => {
  const script = "echo 'ERROR: busy' >&2; seq 5000 >&2; exit 3";
  await expect(
    runProgram("setpriv", ["sh", "-c", script], { deadlineMs: 10_000, cause: /ERROR: .*/ }),
  ).rejects.toThrow(/^setpriv ended with 3: ERROR: busy$/);
});
