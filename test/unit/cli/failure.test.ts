import { expect, it } from "vitest";
import { reportFailure } from "#cli/failure.ts";
import { runProgram } from "#process/run-program.ts";
import { TestIo } from "./run-in-process.ts";

it("prints a program's output below the headline", async () => {
  const script = "printf 'cannot open Fotos München\\ngiving up' >&2; exit 3";
  const error = await runProgram("setpriv", ["sh", "-c", script], {
    deadlineMs: 20_000,
    title: "the copy",
  }).catch((thrown: unknown) => thrown);
  const io = new TestIo();
  reportFailure(error, io, { debug: false, command: "microceph share import" });
  expect(io.stderr.text.split("\n").slice(0, 3)).toEqual([
    "Error: the copy ended with 3 [PROGRAM_FAILED]",
    "  Output: cannot open Fotos München",
    "  Output: giving up",
  ]);
});
