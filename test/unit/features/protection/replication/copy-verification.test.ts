import { expect, it } from "vitest";
import { afterStep, unverified } from "#features/protection/replication/copy-verification.ts";

const clean = { id: 5, at: 500, newestId: 5, isFinished: true, stale: null, foreign: null };

it("dates a long comparison by the snapshot at which it began", () => {
  const { verification } = afterStep(unverified, { ...clean, isFinished: false });
  expect(verification.verifiedAt).toBeNull();
  expect(afterStep(verification, { ...clean, newestId: 9 }).verification).toEqual({
    verifiedAt: 500,
    fromId: 6,
  });
});

it("repairs a snapshot once, and never counts it while it differs", () => {
  const stale = { ...clean, stale: "/a/file" };
  const verification = { verifiedAt: null, difference: "/a/file" };
  expect(afterStep(unverified, stale)).toEqual({
    needsRepair: true,
    verification: { ...verification, fromId: 5 },
  });
  expect(afterStep({ ...unverified, repairedId: 5 }, stale)).toMatchObject({
    needsRepair: false,
    verification: { ...verification, fromId: 6 },
  });
});

it("does not repair a copy that has a foreign file", () => {
  expect(afterStep(unverified, { ...clean, stale: "/a/z", foreign: "/a/own" })).toMatchObject({
    needsRepair: false,
    verification: { verifiedAt: null, difference: "/a/own" },
  });
});

it("reports a foreign file in a copy that is otherwise complete", () => {
  expect(afterStep(unverified, { ...clean, foreign: "/a/own" })).toEqual({
    needsRepair: false,
    verification: { verifiedAt: 500, fromId: 6, difference: "/a/own" },
  });
});
