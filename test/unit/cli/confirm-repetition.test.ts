import { describe, expect, test } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

describe.each([
  ["replication resync rbd images/one --yes-i-really-mean-it", "resyncReplication"],
  ["snapshot restore photos good --in-place", "restoreSnapshot"],
] as const)("a repeated `%s`", (command, operation) => {
  test.each([
    [true, "", "", false],
    [true, "y", "", true],
    [false, "y", "", false],
    [false, "", " --yes", true],
  ])("(terminal: %s, answer: %j, option: %j) runs: %s", async (isTerminal, answer, option, runs) => {
    await using api = await runServer();
    let hasRun = false;
    Object.assign(api.operations, {
      [operation]: async ({ repeat }: { repeat?: boolean }) => {
        if (!repeat) throw new MicrocephError("CONSENT_NEEDED", "This has already run.");
        hasRun = true;
        throw new MicrocephError("NOT_FOUND", "the test ends here");
      },
    });
    const io = new TestIo({ stdoutTTY: isTerminal, stderrTTY: isTerminal });
    Object.assign(io, { isInteractive: isTerminal, answers: [answer] });
    await microceph(api.stateDir, command + option, io);
    expect(hasRun).toBe(runs);
  });
});
