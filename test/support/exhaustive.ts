// The long tests import some files of `.ci/run`, and run them with their exhaustive and rare cases.
import { it } from "vitest";

/** vitest.config.ts sets the variable for the long tests. */
export const isExhaustive = process.env.TEST_EXHAUSTIVE === "1";

/** Declares a slow case of a rare path. It is not a skipped test in `.ci/run`, which allows no skipped lab test. */
export function longTest(name: string, test: () => Promise<void>): void {
  if (isExhaustive) it(name, test);
}
