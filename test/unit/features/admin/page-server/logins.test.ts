import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { sessionMs } from "#features/admin/accounts/account-sessions.ts";
import { Logins, linkMs } from "#features/admin/page-server/logins.ts";
import { loadOrCreateIdentity } from "#mesh/identity/node-identity.ts";
import { nodeSigner, nodeVerifier } from "#node/node-signature.ts";

let world: {
  now: number;
  generation: string | null;
  members: Set<string>;
  revoked: number;
  ended: Set<string>;
};
let maker: Logins;
let other: Logins;

async function member(): Promise<Logins> {
  const folder = await mkdtemp(join(tmpdir(), "logins-"));
  const identity = await loadOrCreateIdentity(folder);
  await rm(folder, { recursive: true });
  world.members.add(identity.peerId);
  return new Logins({
    ...{ self: identity.peerId, sign: nodeSigner(identity), verify: nodeVerifier() },
    trusts: (peer) => world.members.has(peer),
    generation: () => world.generation,
    lastRevocation: () => world.revoked,
    hasEnded: (id) => world.ended.has(id),
    end: (id) => void world.ended.add(id),
    now: () => world.now,
  });
}

beforeEach(async () => {
  world = { now: 1_000, generation: "first", members: new Set(), revoked: 0, ended: new Set() };
  [maker, other] = await Promise.all([member(), member()]);
});

it("gives one session for a link, on the node that made it, and every member accepts that", () => {
  const { code } = maker.issue();
  expect(() => other.redeem(code)).toThrow("already been used");
  expect(other.accepts(maker.redeem(code))).toBe(true);
  expect(() => maker.redeem(code)).toThrow("already been used");
});

it.each([
  ["has expired", { now: 1_000 + linkMs }],
  ["was made before the page was disabled", { generation: "second" }],
  ["was made before a revocation", { revoked: 1_001 }],
])("refuses a link that %s", (_, change) => {
  const { code } = maker.issue();
  Object.assign(world, change);
  expect(() => maker.redeem(code)).toThrow("expired");
});

it.each([
  ["after twelve hours", { now: 1_000 + sessionMs }],
  ["when the page is disabled", { generation: null }],
  ["although the page is enabled again", { generation: "second" }],
  ["when any member is revoked", { revoked: 1_001 }],
  ["with the membership of its signer", { members: new Set() }],
])("ends a session %s", (_, change) => {
  const session = maker.redeem(maker.issue().code);
  Object.assign(world, change);
  expect(other.accepts(session)).toBe(false);
});

it("accepts no session that was changed", () => {
  const { code } = maker.issue();
  const [by, until, signature] = maker.redeem(code).split(".");
  for (const wrong of [
    "",
    "null",
    code,
    `${by}.${until}`,
    `${by}.${until}0.${signature}`,
    `${by}.${until}.AAAA`,
  ]) {
    expect(maker.accepts(wrong), wrong).toBe(false);
  }
});

it("accepts a session that began after a revocation", () => {
  world.revoked = 999;
  expect(other.accepts(maker.redeem(maker.issue().code))).toBe(true);
});

it("ends one session on every member at a logout, however its signature is spelled", () => {
  const session = maker.redeem(maker.issue().code);
  world.now += 1;
  const second = maker.redeem(maker.issue().code);
  other.logOut("no.valid.session");
  expect(world.ended.size).toBe(0);
  other.logOut(session);
  expect([session, `${session}=`, `${session}.more`, second].map((one) => maker.accepts(one))).toEqual([
    false,
    false,
    false,
    true,
  ]);
});
