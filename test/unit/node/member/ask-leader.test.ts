import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import type { ErrorCode } from "#errors/codes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import { askLeader, catchUpWithLeader } from "#node/member/ask-leader.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { QuorumView } from "#node/member/voting/quorum-view.ts";
import { partialMember } from "#test/support/partial-member.ts";

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const peer = (letter: string): PeerId => peerId(`12D3KooW${letter.repeat(44)}`);
const [self, leader, third] = [peer("a"), peer("b"), peer("c")];

interface Scenario {
  readonly isMajorityOnline: boolean;
  readonly leaderAtMs: number;
  /** The error of the last known leader until then. Without it, no leader is known. */
  readonly failure?: ErrorCode;
  readonly send?: (member: MemberContext, signal: AbortSignal) => Promise<unknown>;
}

/** Sends a request on a simulated clock. Returns its error, and how many whole seconds it took. */
async function ask({
  isMajorityOnline,
  leaderAtMs,
  failure,
  send = (member, signal) =>
    askLeader(member, { method: "test", body: null, take: async () => undefined }, signal),
}: Scenario): Promise<[MicrocephError | null, number]> {
  let now = 0;
  vi.spyOn(timers, "setTimeout").mockImplementation(async (ms = 0) => {
    now += ms;
  });
  syncBuiltinESMExports();
  vi.spyOn(performance, "now").mockImplementation(() => now);
  const quorum = new QuorumView({
    self,
    voters: () => [self, leader, third],
    isVoter: () => true,
    readLease: async () => ({ holder: null, epoch: null }),
    ask: async () => null,
    isReachable: (other) => other === leader && isMajorityOnline,
    isLinked: () => true,
    onChange: () => undefined,
    now: () => now,
  });
  quorum.report = () => ({ holder: failure || now >= leaderAtMs ? leader : null, epoch: 1, ok: true });
  const request = async (): Promise<null> => {
    if (failure === undefined || now >= leaderAtMs) return null;
    throw new MicrocephError(failure, "failed");
  };
  const member = partialMember({
    self,
    quorum,
    mesh: { request },
    journalSync: { reach: request },
  });
  const outcome = await send(member, new AbortController().signal).then(
    () => null,
    (error: MicrocephError) => error,
  );
  return [outcome, Math.floor(now / 1000)];
}

test.each([undefined, "LEASE_LOST", "DEADLINE_EXCEEDED"] as const)(
  "a request waits for a new leader (error of the last leader: %s)",
  async (failure) => {
    const scenario = { isMajorityOnline: true, leaderAtMs: 3_000, ...(failure && { failure }) };
    expect(await ask(scenario)).toEqual([null, 3]);
  },
);

test("a request that outlasts an election is refused in time, with the advice to repeat it", async () => {
  expect(await ask({ isMajorityOnline: true, leaderAtMs: 13_000 })).toMatchObject([
    { code: "NO_QUORUM", hint: expect.stringContaining("Repeat the command") },
    6,
  ]);
});

test("a request without an online majority does not claim an election", async () => {
  expect(await ask({ isMajorityOnline: false, leaderAtMs: 13_000 })).toMatchObject([
    { code: "NO_QUORUM", message: expect.stringContaining("no reachable leader") },
    6,
  ]);
});

test("a refusal by the leader is not retried", async () => {
  const scenario = { isMajorityOnline: true, leaderAtMs: 3_000, failure: "SETTING_REFUSED" } as const;
  expect(await ask(scenario)).toMatchObject([{ code: "SETTING_REFUSED" }, 0]);
});

test.each([undefined, "PEER_UNREACHABLE"] as const)(
  "a job fetches the journal from the next leader (error of the last leader: %s)",
  async (failure) => {
    const send: Scenario["send"] = async (member, signal) =>
      expect(await catchUpWithLeader(member, signal)).toBe(true);
    const scenario = { isMajorityOnline: true, leaderAtMs: 12_000, send, ...(failure && { failure }) };
    expect(await ask(scenario)).toEqual([null, 12]);
  },
);

test("a job does not wait for a leader that no majority could elect", async () => {
  const send: Scenario["send"] = async (member, signal) =>
    expect(await catchUpWithLeader(member, signal)).toBe(false);
  expect(await ask({ isMajorityOnline: false, leaderAtMs: 12_000, send })).toEqual([null, 0]);
});
