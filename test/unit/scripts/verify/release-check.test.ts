import { expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { readSources } from "#scripts/verify/checkout.ts";
import type { Failure } from "#scripts/verify/failures.ts";
import { type Candidate, releaseObstacles, releaseSteps } from "#scripts/verify/release-check.ts";
import { type Result, standingOf } from "#scripts/verify/results.ts";
import { suiteOf } from "#scripts/verify/suite.ts";
import { result } from "./samples.ts";

const suite = suiteOf(readSources(checkout));
const candidate: Candidate = { commit: "1234567", deb: "/packages/one.deb", sha256: "aa" };
const passes = releaseSteps(suite, candidate).map(({ name, fingerprint }) => result(name, { fingerprint }));

function obstacles(
  now: Candidate,
  more: readonly Result[] = [],
  failures: readonly Failure[] = [],
): string[] {
  const results = [...passes, ...more];
  const steps = releaseSteps(suite, now).map((file) => standingOf(file, results));
  const rotation = suite.map((file) => standingOf(file, results));
  return releaseObstacles({ commit: now.commit, steps, rotation, failures });
}

it("passes only with the results of this commit and this package file", () => {
  expect(obstacles(candidate)).toEqual([]);
  expect(obstacles({ ...candidate, commit: "7654321" })).toHaveLength(passes.length);
  expect(obstacles({ ...candidate, sha256: "bb" })).toEqual([
    "package/move-over has not passed on 1234567.",
    "package/owner-life has not passed on 1234567.",
  ]);
});

it("is blocked by a failure in the rotation until that seed has passed", () => {
  const failed = result("life", { outcome: "failed", commit: "0000001", seed: 7 });
  const later = (changes: Partial<Result>): Result =>
    result("life", { endedAt: "2026-03-02T00:00:00.000Z", seed: 7, ...changes });
  for (const changes of [{ seed: 8 }, { outcome: "skipped" }, { outcome: "flaky" }] as const)
    expect(obstacles(candidate, [failed, later(changes)]).join(), JSON.stringify(changes)).toContain(
      "life has failed",
    );
  expect(obstacles(candidate, [failed, later({})])).toEqual([]);
});

it("is blocked by a test that has failed on this commit in any run", () => {
  const failure = { test: "a > b", commit: "1234567", at: "2026-03-01T00:00:00.000Z" };
  expect(obstacles(candidate, [], [failure])).toEqual(["This test has failed on 1234567: a > b"]);
  expect(obstacles(candidate, [], [{ ...failure, commit: "0000001" }])).toEqual([]);
});
