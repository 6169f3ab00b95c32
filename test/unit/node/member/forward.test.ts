import { describe, expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { forwardTo } from "#node/member/network/forward.ts";
import type { Deadline } from "#process/deadline.ts";
import { partialMember } from "#test/support/partial-member.ts";

const peer: PeerId = peerId(`12D3KooW${"b".repeat(44)}`);
const signal = new AbortController().signal;
const request = { method: "GET", path: "/1.0/jobs/1/wait?timeout=30", body: null } as const;

/** A member that answers with this, and the deadlines that it was given. */
function member(reply: Json, change: object = {}): { deps: MemberContext; given: Deadline[] } {
  const given: Deadline[] = [];
  const { next, stateOf, ...mesh } = {
    request: async (_peer: PeerId, _method: string, _body: Json, deadline: Deadline) => {
      given.push(deadline);
      return reply;
    },
    reaches: () => true,
    stateOf: () => "suspect",
    next: async () => undefined,
    ...change,
  };
  const deps = partialMember({ mesh, presence: { stateOf }, deps: { events: { next } } });
  return { deps, given };
}

describe("a request handed to another member", () => {
  it("has the time that it has here", async () => {
    const { deps, given } = member({ status: 200, body: { a: 1 } });
    const reply = await forwardTo(deps, peer, request, { deadlineMs: 31_900, signal });
    expect(reply).toEqual({ status: 200, body: { a: 1 } });
    expect(given).toEqual([{ deadlineMs: 31_900, signal, mayArriveLate: true }]);
  });

  it("gets a stream of its own if it changes something", async () => {
    const { deps, given } = member({ status: 200 });
    await forwardTo(deps, peer, { ...request, method: "POST" }, { deadlineMs: 1_000, signal });
    expect(given).toMatchObject([{ mayArriveLate: false }]);
  });

  it.each<[string, Json]>([
    ["nothing", null],
    ["a list", []],
    ["no status", { body: {} }],
    ["a status that is none", { status: "200" }],
  ])("with an answer that cannot be read (%s) is PEER_UNREACHABLE", async (_what, reply) => {
    const { deps } = member(reply);
    await expect(forwardTo(deps, peer, request, { deadlineMs: 1_000, signal })).rejects.toMatchObject({
      code: "PEER_UNREACHABLE",
    });
  });

  it.each([
    ["GET", ["PEER_UNREACHABLE"], 2, 200],
    ["GET", ["PEER_UNREACHABLE", "PEER_UNREACHABLE"], 2, "PEER_UNREACHABLE"],
    ["GET", ["PEER_UNREACHABLE", "DEADLINE_EXCEEDED"], 2, "PEER_UNREACHABLE"],
    ["GET", ["NOT_FOUND"], 1, "NOT_FOUND"],
    ["POST", ["PEER_UNREACHABLE"], 1, "PEER_UNREACHABLE"],
    ["PUT", ["PEER_UNREACHABLE"], 1, "PEER_UNREACHABLE"],
    ["DELETE", ["PEER_UNREACHABLE"], 1, "PEER_UNREACHABLE"],
  ] as const)("with %s and the errors %j is sent %i times", async (method, codes, times, expected) => {
    let sent = 0;
    const { deps } = member(null, {
      request: async () => {
        const code = codes[sent++];
        if (code !== undefined) throw new MicrocephError(code, "failed");
        return { status: 200 };
      },
    });
    const outcome = await forwardTo(deps, peer, { ...request, method }, { deadlineMs: 60_000, signal }).then(
      ({ status }) => status,
      ({ code }) => code,
    );
    expect([sent, outcome]).toEqual([times, expected]);
  });

  it("waits for one whose daemon has just been started anew", async () => {
    let looks = 0;
    const { deps, given } = member(
      { status: 200 },
      { next: async () => void looks++, reaches: () => looks > 2 },
    );
    await forwardTo(deps, peer, request, { deadlineMs: 10_000, signal });
    expect(looks).toBe(3);
    expect(given[0]?.deadlineMs).toBeLessThan(10_000);
  });

  it("is not held back by one that has failed, nor for longer than half of its time", async () => {
    let looks = 0;
    const unreachable = {
      next: async (_signal: AbortSignal, ms: number) => {
        looks += 1;
        await new Promise((resolve) => setTimeout(resolve, ms));
      },
      reaches: () => false,
      request: async () => {
        throw new MicrocephError("PEER_UNREACHABLE", "not connected");
      },
    };
    const gone = member(null, { ...unreachable, stateOf: () => "failed" }).deps;
    const code = { code: "PEER_UNREACHABLE" };
    await expect(forwardTo(gone, peer, request, { deadlineMs: 10_000, signal })).rejects.toMatchObject(code);
    expect(looks).toBe(0);
    const silent = member(null, unreachable).deps;
    await expect(forwardTo(silent, peer, request, { deadlineMs: 60, signal })).rejects.toMatchObject(code);
    expect(looks).toBeGreaterThan(0);
  });
});
