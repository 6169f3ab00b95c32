import { expect, it } from "vitest";
import { TimeLeft } from "#cli/time-left.ts";

it("estimates from the third rise on, counts down, and falls silent when the job is late", () => {
  const left = new TimeLeft();
  const looks = [
    [10, 0],
    [20, 2],
    [30, 4],
    [40, 6],
    [40, 10],
    [40, 19],
  ] as const;
  expect(looks.map(([percent, second]) => left.after(percent, second * 1000))).toEqual([
    undefined,
    undefined,
    undefined,
    12_000,
    8_000,
    undefined,
  ]);
});
