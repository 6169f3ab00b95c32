import { expect, it } from "vitest";
import { datedDecisions } from "#features/monitoring/explain/dated-decisions.ts";

it("dates and orders a closed decision by its end", () => {
  const day = (n: number): string => `2026-01-0${n}T00:00:00Z`;
  const common = { reason: "", holder: "n1" };
  const dated = datedDecisions([
    { ...common, id: "a", state: "done", openedAt: day(1), closedAt: day(3) },
    { ...common, id: "b", state: "open", openedAt: day(2), closedAt: null },
  ]);
  expect(dated).toMatchObject([
    { id: "b", at: day(2) },
    { id: "a", at: day(3) },
  ]);
});
