import { expect, test } from "vitest";
import type { ErrorCode } from "../../../../src/errors/codes.ts";
import { MicrocephError } from "../../../../src/errors/microceph-error.ts";
import { type PeerId, peerId } from "../../../../src/ids/ids.ts";
import { askLeader } from "../../../../src/node/member/ask-leader.ts";
import { QuorumView } from "../../../../src/node/member/quorum-view.ts";
import { defaultTimers } from "../../../../src/state/etcd/etcd-arguments.ts";
import { partialMember } from "../../../support/partial-member.ts";

const peer = (letter: string): PeerId => peerId(`12D3KooW${letter.repeat(44)}`);
const [self, leader, third] = [peer("a"), peer("b"), peer("c")];
/** The longest election, and the time in which the winner takes the lease. */
const electedAtMs = 2 * defaultTimers.electionMs + 3_000;

interface Scenario {
  readonly isMajorityOnline: (now: number) => boolean;
  readonly leaderAtMs: number;
  /** The error of the last known leader until then. Without it, no leader is known. */
  readonly failure?: ErrorCode;
}

/** Sends a request on a simulated clock. Returns its outcome, and how many whole seconds it took. */
async function ask({ isMajorityOnline, leaderAtMs, failure }: Scenario): Promise<[string, number]> {
  let now = 0;
  const quorum = new QuorumView({
    self,
    voters: () => [self, leader, third],
    isVoter: () => true,
    readLease: async () => ({ holder: null, epoch: null }),
    ask: async () => null,
    isReachable: (other) => other === leader && isMajorityOnline(now),
    isLinked: () => true,
    onChange: () => undefined,
    now: () => now,
  });
  quorum.report = () => ({ holder: failure || now >= leaderAtMs ? leader : null, epoch: 1, ok: false });
  const next = async (): Promise<undefined> => {
    now += 300;
  };
  const request = async (): Promise<null> => {
    if (failure === undefined || now >= leaderAtMs) return null;
    if (failure === "DEADLINE_EXCEEDED") now += 5_000;
    throw new MicrocephError(failure, "failed");
  };
  const member = partialMember({
    self,
    quorum,
    mesh: { request },
    deps: { steadyNow: () => now, events: { next } },
  });
  const outcome = await askLeader(
    member,
    { method: "test", body: null, take: async () => undefined },
    new AbortController().signal,
  ).then(
    () => "answered",
    (error: MicrocephError) => error.code,
  );
  return [outcome, Math.floor(now / 1000)];
}

test.each([undefined, "LEASE_LOST", "DEADLINE_EXCEEDED"] as const)(
  "a request waits for the election of an online majority (error of the last leader: %s)",
  async (failure) => {
    const [outcome] = await ask({
      isMajorityOnline: () => true,
      leaderAtMs: electedAtMs,
      ...(failure && { failure }),
    });
    expect(outcome).toBe("answered");
  },
);

test("a request fails if the online majority elects no leader", async () => {
  expect(await ask({ isMajorityOnline: () => true, leaderAtMs: 60_000 })).toEqual(["NO_QUORUM", 16]);
});

test("a request does not wait for an election without an online majority", async () => {
  const alone = { isMajorityOnline: () => false, leaderAtMs: electedAtMs };
  expect(await ask(alone)).toEqual(["NO_QUORUM", 6]);
  expect(await ask({ ...alone, failure: "DEADLINE_EXCEEDED" })).toEqual(["DEADLINE_EXCEEDED", 5]);
  expect(await ask({ ...alone, isMajorityOnline: (now) => now < 8_000 })).toEqual(["NO_QUORUM", 8]);
});

test("a refusal by the leader is not retried", async () => {
  const scenario = { isMajorityOnline: () => true, leaderAtMs: electedAtMs };
  expect(await ask({ ...scenario, failure: "SETTING_REFUSED" })).toEqual(["SETTING_REFUSED", 0]);
});
