import { expect, it } from "vitest";
import { failedTests } from "#scripts/verify/failures.ts";
import { outcomeOf, parseLines, resultSchema, standingOf } from "#scripts/verify/results.ts";
import { statusText } from "#scripts/verify/status.ts";
import { current, file, result, standing } from "./samples.ts";

it.each([
  [0, "3 passed, 0 failed, 0 skipped", "passed"],
  [0, "      Tests  3 passed (3)", "passed"],
  [0, "the job had 2 skipped steps\n10 passed, 0 failed, 0 skipped", "passed"],
  [0, "3 passed, 0 failed, 1 skipped", "skipped"],
  [0, "      Tests  2 skipped (2)", "skipped"],
  [0, "0 passed, 0 failed, 0 skipped", "failed"],
  [0, "", "failed"],
  [1, "3 passed, 0 failed, 0 skipped", "failed"],
  [null, "3 passed, 0 failed, 0 skipped", "failed"],
])("exit code %s and the output %j mean %s", (code, output, outcome) => {
  expect(outcomeOf(code, output, standing("a"), "1234567")).toBe(outcome);
});

it("calls a pass flaky only if the file has failed on the same code", () => {
  const passing = "1 passed, 0 failed, 0 skipped";
  expect(outcomeOf(0, passing, standing("a", { outcome: "failed", ...current }), "7654321")).toBe("flaky");
  expect(outcomeOf(0, passing, standing("a", { outcome: "failed" }), "7654321")).toBe("passed");
  expect(outcomeOf(0, passing, standing("a", { outcome: "failed" }), "1234567")).toBe("flaky");
});

it("prefers the latest result on the current code to a later one of another checkout", () => {
  const failed = result("a", { outcome: "failed", endedAt: "2026-03-02T00:00:00.000Z" });
  const other = result("a", { fingerprint: "bbbbbbbb", endedAt: "2026-03-03T00:00:00.000Z" });
  const results = [other, failed, result("a"), result("b")];
  expect(standingOf(file("a"), results)).toMatchObject({ result: failed, isCurrent: true });
  const changed = file("a", { fingerprint: "cccccccc" });
  expect(standingOf(changed, results)).toMatchObject({ result: other, isCurrent: false });
});

it("ignores a stored line that was cut off", () => {
  const line = JSON.stringify(result("a"));
  expect(parseLines(`\n${line.slice(0, 40)}\n${line}`, resultSchema)).toEqual([result("a")]);
});

it("shows what has passed on the current code, and how old the rest is", () => {
  const standings = [
    standing("a", current),
    standing("b", { endedAt: "2026-02-25T14:20:00.000Z", cpuSeconds: null }),
    standing("c", null),
    standing("d", { ...current, outcome: "failed", log: "/logs/d.log" }),
    standing("e", { ...current, outcome: "skipped" }),
  ];
  expect(statusText(standings, Date.parse("2026-03-01T14:50:00Z")).replace(/ +/g, " ")).toBe(
    [
      "Passed on the current code (1, 1:40 in all):",
      " passed a 1:40 cpu 0:50 1234567 30 min ago",
      "Last run on other code (1, 1:40 in all):",
      " passed b 1:40 cpu ? 1234567 4 days ago",
      "Never run (1):",
      " c",
      "Not passed on the current code (2, 3:20 in all):",
      " failed d 1:40 cpu 0:50 1234567 30 min ago",
      " /logs/d.log",
      " skipped e 1:40 cpu 0:50 1234567 30 min ago",
      "Failures that block a release: d",
      "On the current code: 1 passed, 1 failed, 3 not verified",
    ].join("\n"),
  );
});

it("finds the failed tests in an output", () => {
  const output =
    " FAIL  |long| a.ts > suite > reads\n FAIL  |long| a.ts [ a.ts ]\ntrial: FAILED: trixie: boots\n";
  const tests = failedTests(output, "b.ts");
  expect(tests).toEqual(["a.ts > suite > reads", "a.ts", "b.ts > trixie: boots"]);
});
