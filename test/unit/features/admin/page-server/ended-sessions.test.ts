import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { placeholderPeerId } from "#control/monitors/rekey.ts";
import { lastRevocation } from "#features/admin/page-server/ended-sessions.ts";

const removed = placeholderPeerId(randomBytes);
const openedAt = "2026-01-01T00:00:00.000Z";

function revocationAfterRekeyFor(peer: string): number {
  const entry = { kind: kinds.rekey, state: "done", body: { peer, handle: "n3" }, openedAt } as const;
  const journal = { entries: () => [entry], tombstones: () => new Map([[removed, {}]]) };
  return lastRevocation({ cluster: { journal }, now: () => Date.parse(openedAt) + 1 });
}

it("ends the sessions when a member has revoked itself", () => {
  expect(revocationAfterRekeyFor(removed)).toBe(Date.parse(openedAt));
});

it("keeps the sessions through a routine rotation of keys", () => {
  expect(revocationAfterRekeyFor(placeholderPeerId(randomBytes))).toBe(0);
});
