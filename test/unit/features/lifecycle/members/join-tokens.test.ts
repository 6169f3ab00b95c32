import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { type DepartureDeps, departuresOf } from "#features/lifecycle/members/departures.ts";
import {
  inviteMachine,
  issueToken,
  listTokens,
  lobbiesIn,
  readToken,
  revokeToken,
  writeToken,
} from "#features/lifecycle/members/join-tokens.ts";
import type { PeerId } from "#ids/ids.ts";
import { generateIdentity, type NodeIdentity } from "#mesh/identity/node-identity.ts";
import { hashOfToken, proveToken, tokenIdOf } from "#mesh/identity/token-proof.ts";
import { handleExpulsion } from "#node/member/admission/expulsions.ts";
import { honourToken, tokenVerdicts } from "#node/member/admission/token-use.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { cluster, facts, merge, peer, type TestNode, TestNodes } from "../../../state/document/fixture.ts";

const start = Date.parse("2026-11-23T12:00:00.000Z");
let now = start;
let nodes: TestNodes;
let one: TestNode;
let two: TestNode;
let entries: Entry[];
let presence: string;
let tombstones: Map<PeerId, object>;
const identities = new Map<PeerId, NodeIdentity>();

/** Of a member what its tokens need. */
function runtime({ self, document }: TestNode): MemberContext {
  const members = new Map<PeerId, object>([
    [one.self, { handle: "n1", name: "n1" }],
    [two.self, { handle: "n2", name: "n2" }],
  ]);
  return partialMember({
    self,
    document,
    options: { cluster: { id: cluster }, identity: identities.get(self) },
    journal: { members: () => members, entries: () => entries, tombstones: () => tombstones },
    voter: { decide: async () => undefined },
    presence: { stateOf: () => presence },
    publicNetwork: () => "10.0.0.0/24",
    wake: () => undefined,
  });
}

beforeEach(async () => {
  now = start;
  presence = "alive";
  entries = [];
  tombstones = new Map();
  nodes = new TestNodes();
  one = nodes.add({ now: () => now });
  two = nodes.add({ now: () => now });
  for (const { self } of [one, two]) identities.set(self, await generateIdentity());
  one.document.setFacts(facts("n1"));
  merge(one, two);
});
afterEach(() => nodes.remove());

const make = (name = "n3") => issueToken(runtime(one), { name, seconds: 600, now });
const secretOf = (token: string): string => readToken(token).secret;
/** As a node shows at a member that it has the token with this secret. */
function honour(member: TestNode, joiner: PeerId, secret: string): boolean | "closed" {
  const proof = proveToken(secret, { cluster, joiner, member: member.self });
  return honourToken(runtime(member), joiner, { id: tokenIdOf(secret), proof }, now);
}
const admission = (who: PeerId, state: Entry["state"], token?: string): Entry =>
  ({ kind: "member.admit", state, body: { peer: who, ...(token ? { token } : {}) } }) as unknown as Entry;
const mayJoin = (node: TestNode): PeerId[] => [...tokenVerdicts(node.document, now, entries).keys()];

describe("join tokens", () => {
  it("name the members' addresses in the common network before those of their bridges", () => {
    const bridges = Array.from({ length: 9 }, (_, i) => `172.${17 + i}.0.1`);
    const said = (name: string, address: string) => ({ ...facts(name), addresses: [...bridges, address] });
    one.document.setFacts(said("n1", "10.0.0.1"));
    two.document.setFacts(said("n2", "10.0.0.2"));
    for (const { document } of [one, two]) document.flushFacts();
    merge(one, two);
    const { at } = readToken(make().token);
    expect(at[0]).toMatch(/^10\.0\.0\.1:/);
    expect(at).toEqual(expect.arrayContaining([expect.stringMatching(/^10\.0\.0\.2:/)]));
    expect(at.length).toBe(8);
  });

  it("lift a denial only if they were issued after it", () => {
    const earlier = secretOf(make("n7").token);
    now += 1_000;
    for (const node of [7, 8]) one.document.deny(peer(node));
    now += 1_000;
    honour(one, peer(7), earlier);
    honour(one, peer(8), secretOf(make("n8").token));
    expect(Object.keys(one.document.view().approvals)).toEqual([peer(7)]);
  });

  it("say where to knock and for whom they are; the document has no secret", () => {
    const { token, expires_at } = make();
    const content = readToken(` ${token}\n`);
    expect(content).toMatchObject({ v: 1, cluster, name: "n3", at: ["10.77.0.11:7000"] });
    expect(lobbiesIn(content, 7443)).toEqual([{ address: "10.77.0.11", port: 7000 }]);
    expect(expires_at).toBe("2026-11-23T12:10:00.000Z");
    const kept = JSON.stringify(one.document.view());
    expect(kept).not.toContain(content.secret);
    expect(kept).not.toContain(token);
    expect(listTokens(one.document)).toEqual([{ name: "n3", expires_at, used_by: null }]);
  });

  it("of pasted lines each admit one node under its own name, and are forgotten if they expire unused", () => {
    const [first = "", second = ""] = [1, 2, 3].map(() => secretOf(inviteMachine(runtime(one), now).token));
    merge(one, two);
    expect([7, 7, 8].map((node) => honour(two, peer(node), first))).toEqual([true, true, false]);
    expect(honour(two, peer(8), second)).toBe(true);
    expect(mayJoin(two).sort()).toEqual([peer(7), peer(8)].sort());
    expect(two.document.view().labels).toEqual({});
    now += 3_600_001;
    inviteMachine(runtime(two), now);
    expect(
      listTokens(two.document)
        .map(({ used_by }) => used_by)
        .sort(),
    ).toEqual([peer(7), peer(8), null].sort());
  });

  it("are invalid after a clock that ran a year ahead is corrected", () => {
    now = start + 365 * 86_400_000;
    const { token } = make();
    now = start;
    expect(honour(one, peer(7), secretOf(token))).toBe(false);
    expect(honour(one, peer(7), secretOf(make().token))).toBe(true);
  });

  it("let the first node in that shows them, at any member, and no other", () => {
    const { token } = make();
    merge(one, two);
    expect(honour(two, peer(7), secretOf(token))).toBe(true);
    expect(honour(two, peer(7), secretOf(token))).toBe(true);
    expect(honour(two, peer(8), secretOf(token))).toBe(false);
    merge(one, two);
    expect(honour(one, peer(8), secretOf(token))).toBe(false);
    expect(mayJoin(one)).toEqual([peer(7)]);
    expect(one.document.view().labels[peer(7)]?.name).toBe("n3");
    expect(() => revokeToken(runtime(one), "n3", now)).toThrow(/no token for n3/);
  });

  it("let one node in when two show one at the same moment, the same on every member", () => {
    const { token } = make();
    merge(one, two);
    expect(honour(one, peer(9), secretOf(token))).toBe(true);
    now += 1;
    expect(honour(two, peer(8), secretOf(token))).toBe(true);
    merge(one, two);
    expect([mayJoin(one), mayJoin(two)]).toEqual([[peer(9)], [peer(9)]]);
    expect(honour(one, peer(9), secretOf(token))).toBe(true);
    expect(honour(one, peer(7), secretOf(token))).toBe(false);
  });

  it.each([
    ["open", "now"],
    ["done", "now"],
    ["abandoned", "now"],
    ["open", "in the release before"],
    ["done", "in the release before"],
  ] as const)(
    "are bound to the first node that the journal reserves an admission for by them: %s, %s",
    (state, when) => {
      const { token } = make();
      const id = tokenIdOf(secretOf(token));
      merge(one, two);
      // The holder of the lease hears of the later use alone, and admits by it.
      honour(one, peer(9), secretOf(token));
      now += 1;
      honour(two, peer(8), secretOf(token));
      expect(tokenVerdicts(two.document, now, entries).get(peer(8))).toMatchObject({ token: id });
      entries.push(admission(peer(8), state, when === "now" ? id : undefined));
      merge(one, two);
      expect([mayJoin(one), mayJoin(two)]).toEqual([[peer(8)], [peer(8)]]);
      expect(honour(one, peer(9), secretOf(token))).toBe(false);
      expect(honour(one, peer(8), secretOf(token))).toBe(true);
      // Neither does an earlier admission of the other one that came to nothing change that.
      entries.unshift(admission(peer(9), "abandoned"));
      expect(mayJoin(one)).toEqual([peer(8)]);
    },
  );

  it("are refused if an earlier version has stored them without a key", () => {
    const old = "o".repeat(32);
    const expiresAt = new Date(now + 60_000).toISOString();
    one.document.setToken(tokenIdOf(old), { name: "old", hash: hashOfToken(old), expiresAt, used: null });
    expect(honour(one, peer(9), old)).toBe(false);
  });

  it("are proved for one node at one member: who sees a proof, or has the document, can do nothing with it", () => {
    const secret = secretOf(make().token);
    merge(one, two);
    const id = tokenIdOf(secret);
    const scope = { cluster, joiner: peer(7), member: one.self };
    const proof = proveToken(secret, scope);
    expect(honourToken(runtime(one), peer(8), { id, proof }, now)).toBe(false);
    expect(honourToken(runtime(two), peer(7), { id, proof }, now)).toBe(false);
    const [kept] = one.document.view().tokens[id] ?? [];
    for (const known of [kept?.hash, kept?.key, id]) {
      const made = proveToken(known ?? "", { ...scope, joiner: peer(8) });
      expect(honourToken(runtime(one), peer(8), { id, proof: made }, now)).toBe(false);
    }
    expect(honourToken(runtime(one), peer(7), { id, proof }, now)).toBe(true);
  });

  it("let nobody in while admission is closed, and are bound to nobody then", () => {
    const secret = secretOf(make().token);
    one.document.setAdmission("closed", null);
    expect([honour(one, peer(7), secret), honour(one, peer(8), "x".repeat(32))]).toEqual(["closed", false]);
    expect(mayJoin(one)).toEqual([]);
    // Who is being taken in already stays so.
    entries.push(admission(peer(7), "open", tokenIdOf(secret)));
    expect(honour(one, peer(7), secret)).toBe(true);
    entries = [];
    one.document.setAdmission("approve", null);
    expect([honour(one, peer(8), secret), honour(one, peer(7), secret)]).toEqual([true, false]);
  });

  it("are worth nothing when they are over, revoked, of another secret, or unknown", () => {
    const late = secretOf(make("late").token);
    const gone = secretOf(make("gone").token);
    revokeToken(runtime(one), "gone", now);
    expect(honour(one, peer(7), gone)).toBe(false);
    expect(honour(one, peer(7), `${late.slice(0, -1)}${late.endsWith("_") ? "-" : "_"}`)).toBe(false);
    now += 600_000;
    expect(honour(one, peer(7), late)).toBe(false);
    expect(mayJoin(one)).toEqual([]);
  });

  it("lapse a day after a use that led to nothing, and are forgotten a month after their end", () => {
    const { token } = make();
    honour(one, peer(7), secretOf(token));
    now += 24 * 3_600_000;
    expect(mayJoin(one)).toEqual([]);
    expect(listTokens(one.document)).toHaveLength(1);
    now += 31 * 24 * 3_600_000;
    make("n4");
    expect(listTokens(one.document).map(({ name }) => name)).toEqual(["n4"]);
  });

  it("are one for each name: the member that made it gives it again, until half of the time is over", () => {
    const first = make();
    now += 300_000;
    expect(make()).toEqual(first);
    now += 1;
    const second = make();
    expect(secretOf(second.token)).not.toBe(secretOf(first.token));
    expect(honour(one, peer(7), secretOf(first.token))).toBe(false);
    expect(honour(one, peer(7), secretOf(second.token))).toBe(true);
  });

  it.each([0, 1])("of two members for one name let one node in, by token %i", (used) => {
    const first = make();
    merge(one, two);
    const second = issueToken(runtime(two), { name: "n3", seconds: 600, now });
    merge(one, two);
    const [shown, other] = used === 0 ? [first, second] : [second, first];
    expect(honour(one, peer(7), secretOf(shown.token))).toBe(true);
    merge(one, two);
    expect(honour(two, peer(8), secretOf(other.token))).toBe(false);
    expect(listTokens(two.document)).toMatchObject([{ used_by: peer(7) }]);
  });

  it("are given by any member for a node that came in without the one that was made for it", () => {
    const expiresAt = new Date(now + 600_000).toISOString();
    const secret = "s".repeat(32);
    two.document.setToken(tokenIdOf(secret), {
      name: "n2",
      hash: hashOfToken(secret),
      expiresAt,
      used: null,
    });
    merge(one, two);
    expect(honour(one, peer(7), secretOf(make("n2").token))).toBe(false);
  });

  it("of a member that is there let nobody in; one that is away has to go first", () => {
    const { token } = make("n2");
    expect(make("n2").is_member).toBe(true);
    expect(readToken(token)).toMatchObject({ cluster, name: "n2" });
    expect(listTokens(one.document)).toEqual([]);
    expect(honour(one, peer(7), secretOf(token))).toBe(false);
    presence = "failed";
    expect(() => make("n2")).toThrow(
      /offline member is already named n2: .*microceph cluster take-back n2.*microceph cluster remove n2 --dead/,
    );
    expect(make("n1").name).toBe("n1");
  });

  it.each(["", "x", "{}", Buffer.from("{}").toString("base64url"), "A".repeat(5000)])(
    'cannot be read from "%s"',
    (text) => {
      expect(() => readToken(text)).toThrow(/token is invalid/);
    },
  );

  it("cannot be read from a part of one", () => {
    const token = writeToken({ v: 1, cluster, name: "a", at: ["10.0.0.1:1"], secret: "s".repeat(32) });
    expect(readToken(token).name).toBe("a");
    expect(() => readToken(token.slice(0, -6))).toThrow(/incomplete/);
  });
});

describe("what would let a removed member in again", () => {
  let its: string;
  let others: string;
  const judged = (): string[] => Object.keys(two.document.view().approvals);

  beforeEach(() => {
    its = secretOf(make().token);
    one.document.approve(peer(5));
    one.document.deny(peer(6));
    merge(one, two);
    others = secretOf(issueToken(runtime(two), { name: "n4", seconds: 600, now }).token);
  });

  it("goes with it: its tokens and approvals, not its denials or the tokens of others", async () => {
    tombstones.set(one.self, {});
    const departures = departuresOf(runtime(two), { members: () => [] } as unknown as DepartureDeps);
    await departures.planner(new AbortController().signal, 1);
    expect([honour(two, peer(7), its), honour(two, peer(8), others)]).toEqual([false, true]);
    expect(judged()).toEqual([peer(6)]);
  });

  it("goes at once with --revoke, whoever made it", async () => {
    await handleExpulsion(runtime(two), two.self, { peer: one.self, leaving: "dead" });
    expect([honour(two, peer(7), its), honour(two, peer(8), others)]).toEqual([false, false]);
    expect(judged()).toEqual([peer(6)]);
  });
});

it("reads a token from a file of Windows, and from a mail that wrapped it", () => {
  const token = writeToken({ v: 1, cluster, name: "n4", at: ["10.0.0.1:7443"], secret: "s".repeat(32) });
  // Of UTF-16 a shell drops the zeros, and leaves two bytes that are no text.
  for (const saved of [
    `\ufeff${token}\r`,
    `\ufffd\ufffd${token}\r`,
    `"${token}"`,
    token.replace(/.{70}/g, "$&\r\n"),
  ]) {
    expect(readToken(saved), saved).toEqual(readToken(token));
  }
});
