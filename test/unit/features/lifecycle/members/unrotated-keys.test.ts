import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { placeholderPeerId } from "#control/monitors/rekey.ts";
import { revocationConditions, unrotatedFor } from "#features/lifecycle/members/unrotated-keys.ts";

const [removed, draining] = [placeholderPeerId(randomBytes), placeholderPeerId(randomBytes)];
const facts = {
  document: {
    view: () => ({
      settings: { "unrotated-keys.n3": removed, "unrotated-keys.n4": draining, "revoke.n5": removed },
    }),
  },
  journal: { tombstones: () => new Map([[removed, {}]]) },
};

it("does not let a rotation count for a revoked member that has not left yet", () => {
  expect(unrotatedFor(facts)).toEqual(["n3"]);
});

it("warns about a removed member until the keys are rotated", () => {
  expect(revocationConditions(facts)).toMatchObject([
    { code: "REVOCATION_INCOMPLETE", text: expect.stringMatching(/n3 .*microceph cluster rotate-keys$/) },
  ]);
});
