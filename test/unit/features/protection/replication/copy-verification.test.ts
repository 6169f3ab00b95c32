import { expect, it } from "vitest";
import {
  afterStep,
  unverified,
} from "../../../../../src/features/protection/replication/copy-verification.ts";

const clean = { id: 5, at: 500, next: null, stale: null, foreign: null };

it("dates a long comparison by the snapshot at which it began", () => {
  const { verification } = afterStep(unverified, { ...clean, next: ["m"] });
  expect(verification.verifiedAt).toBeNull();
  expect(afterStep(verification, { ...clean, id: 9, at: 900 }).verification).toEqual({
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

it("does not repair a copy in which any step has found a foreign file", () => {
  const { verification } = afterStep(unverified, { ...clean, next: ["m"], foreign: "/a/own" });
  expect(afterStep(verification, { ...clean, stale: "/a/z" })).toMatchObject({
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
