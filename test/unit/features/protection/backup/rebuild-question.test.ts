import { expect, it } from "vitest";
import { runServer } from "../../../api/running-server.ts";
import { microceph, TestIo } from "../../../cli/run-in-process.ts";

const at = "2026-01-02T00:00:00.000Z";
const job = { id: "1", kind: "backup.restore", progress: 100, step: "done", createdAt: at, updatedAt: at };
const question = { code: "CONSENT_NEEDED", message: "the backup is from another cluster" };

it.each([
  ["", ["yes"], [undefined, true], 0],
  ["", ["n"], [undefined, false], 0],
  ["", [""], [undefined], 4],
  [" --yes", [], [true], 0],
  [" --data-only", [], [false], 0],
])("rebuilds with the options %j and the answers %j", async (options, answers, expected, code) => {
  await using api = await runServer();
  const requests: unknown[] = [];
  Object.assign(api.operations, {
    restoreRepository: ({ confirmed }: { confirmed?: boolean }) => {
      requests.push(confirmed);
      return confirmed === undefined
        ? { ...job, state: "failure", result: null, error: question }
        : { ...job, state: "success", result: { id: "b", at, restored: [], skipped: [] }, error: null };
    },
  });
  const io = Object.assign(new TestIo({ stdoutTTY: true, stderrTTY: true }), {
    isInteractive: true,
    answers: ["a long passphrase", ...answers],
  });
  const outcome = await microceph(api.stateDir, `backup restore --from /mnt/usb${options}`, io);
  expect([requests, outcome.code], outcome.stderr).toEqual([expected, code]);
});
