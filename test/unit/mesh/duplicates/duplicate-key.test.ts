import { expect, it } from "vitest";
import { duplicateAction, type KeyUsage } from "#mesh/duplicates/duplicate-key.ts";

const holder = (fields: Partial<KeyUsage>): KeyUsage => ({
  run: "a",
  name: "n1",
  binding: "member",
  stage: "running",
  moved: false,
  lastStart: 0,
  ...fields,
});

it.each<[string, Partial<KeyUsage>, Partial<KeyUsage>, string]>([
  ["a fresh node replaces its key", { binding: "none" }, { binding: "none" }, "replace-key"],
  ["a claimed node yields to a member", { binding: "claim" }, {}, "replace-key"],
  ["a claimed node leaves the change to a fresh node", { binding: "claim" }, { binding: "none" }, "continue"],
  ["a booting member yields to a running one", { stage: "starting" }, { moved: true }, "block"],
  ["a booting member ignores its blocked clone", { stage: "starting" }, { stage: "blocked" }, "continue"],
  ["a booting member ignores a fresh clone", { stage: "starting" }, { binding: "none" }, "continue"],
  [
    "a moved member yields when both boot",
    { stage: "starting", moved: true, lastStart: 9 },
    { stage: "starting" },
    "block",
  ],
  [
    "the member that ran last wins when both boot",
    { stage: "starting", lastStart: 9 },
    { stage: "starting" },
    "continue",
  ],
  ["a running member never yields", { moved: true }, { lastStart: 9 }, "continue"],
])("%s", (_, own, other, action) => {
  expect(duplicateAction(holder(own), holder({ run: "b", ...other }))).toBe(action);
});

it("lets exactly one of two booting members, or of two claimed nodes, continue", () => {
  const variants = [false, true].flatMap((moved) => [0, 1].map((lastStart) => ({ moved, lastStart })));
  for (const common of [{ stage: "starting" }, { binding: "claim" }] as const) {
    for (const first of variants) {
      for (const second of variants) {
        const [a, b] = [holder({ ...common, ...first }), holder({ ...common, ...second, run: "b" })];
        const continuing = [duplicateAction(a, b), duplicateAction(b, a)].filter((one) => one === "continue");
        expect(continuing, JSON.stringify([a, b])).toHaveLength(1);
      }
    }
  }
});
