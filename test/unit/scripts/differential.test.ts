import { describe, expect, it } from "vitest";
import {
  type Ability,
  type Operation,
  OperationGenerator,
} from "#test/lab/support/differential/operations.ts";
import { DifferentialTrial, LocalDirectory } from "#test/lab/support/differential/trial.ts";
import { Random } from "#test/support/virtual-time.ts";

const abilities: Ability[] = ["copy", "punch", "streams"];
const generate = (seed: number): Operation[] => new OperationGenerator(new Random(seed), abilities).next(400);

describe("the differential test of shares", () => {
  it("repeats its operations for the same seed only", () => {
    expect(generate(1)).toEqual(generate(1));
    expect(generate(1)).not.toEqual(generate(2));
  });

  // Operations that fail on both sides would agree, and prove nothing.
  it("generates only the failures that it intends", async () => {
    using local = new LocalDirectory();
    const operations = generate(1);
    const lines = (await local.replay("", operations)).split("\n");
    const failures = operations.flatMap(({ kind }, index) => {
      const error = /"(E[A-Z]+)"/.exec(lines[index] ?? "")?.[1];
      return error === undefined ? [] : [`${kind} ${error}`];
    });
    expect(new Set(failures)).toEqual(new Set(["unlink ENOENT", "rmdir ENOTEMPTY"]));
  });

  it("reports the seed and the operation when a copy claims success but stores other data", async () => {
    using share = new LocalDirectory();
    const damage = (one: Operation): Operation =>
      one.kind === "copy" ? { ...one, offset: one.offset + 1 } : one;
    using trial = new DifferentialTrial(
      { abilities, replay: (directory, operations) => share.replay(directory, operations.map(damage)) },
      7,
    );
    await expect(trial.compare(100)).rejects.toThrow(
      /^SHARE_SEED=7: .* operation \d+: \{"kind":"read".*"kind":"copy"/s,
    );
  });
});
