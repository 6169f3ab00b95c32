import { beforeEach, describe, expect, it, vi } from "vitest";
import { entryId, type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import {
  expelKind,
  expelledBy,
  handleExpulsion,
  requestExpulsion,
  requireNotExpelled,
  resignationPlanner,
} from "#node/member/admission/expulsions.ts";
import { returnedMembers } from "#node/member/admission/returned-members.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { leavingNow } from "#node/member/member-labels.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";

const [n1, n2, n3] = ["a", "b", "c"].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`)) as [
  PeerId,
  PeerId,
  PeerId,
];
const { signal } = new AbortController();
let now = 0;
const pass = (): void => {
  now += 300;
};
let entries: Entry[];
let labels: Record<string, { leaving?: string }>;
let admission: string;
let holder: PeerId | null;
let asked: [PeerId, string, Json][];
let answer: () => Json;
let runtime: MemberContext;

function decided({ kind, body, agent, reason }: Draft, state: Entry["state"] = "done"): void {
  const number = { generation: 1, revision: entries.length + 1 };
  entries.push({
    id: entryId(`${number.revision}-${kind}`),
    kind,
    body,
    agent,
    state,
    reason,
    number,
    openedNumber: number,
    handed: false,
    result: null,
    openedAt: "",
    closedAt: null,
  });
}

beforeEach(() => {
  [entries, labels, holder, asked, answer] = [[], {}, n1, [], () => null];
  admission = "auto";
  runtime = partialMember({
    self: n1,
    deps: { steadyNow: () => now, events: { next: async () => pass() } },
    journal: {
      entries: () => entries,
      members: () => new Map([n1, n2, n3].map((peer, n) => [peer, { handle: `n${n + 1}` }])),
    },
    document: {
      view: () => ({ labels, settings: {}, tokens: {}, approvals: {}, admission: { mode: admission } }),
      storedApprovals: () => [],
      setAdmission: (mode: string) => {
        admission = mode;
      },
    },
    presence: { stateOf: () => "alive" },
    quorum: { report: () => ({ holder }) },
    voter: { decide: async (draft: Draft) => void decided(draft, "open") },
    mesh: {
      request: async (peer: PeerId, method: string, body: Json) => {
        asked.push([peer, method, body]);
        return answer();
      },
    },
  });
});

describe("a member that is shown out for cause", () => {
  it("leaves by a decision, whatever the document says, until another one has it stay", async () => {
    await requestExpulsion(runtime, { peer: n3, leaving: "moving" }, signal);
    labels = {};
    expect(leavingNow(runtime)(n3)).toBe("moving");
    await handleExpulsion(runtime, n2, { peer: n3, leaving: "moving" });
    expect(entries.map(({ reason }) => reason)).toEqual(["the removal of n3 was requested by n1"]);
    await handleExpulsion(runtime, n2, { peer: n3, leaving: null });
    expect(leavingNow(runtime)(n3)).toBeNull();
    expect(entries.at(-1)?.reason).toBe("the removal of n3 was cancelled by n2");
  });

  it.each([
    ["auto", "approve"],
    ["closed", "closed"],
  ])("cannot return as a new node: admission %s becomes %s", async (before, after) => {
    admission = before;
    await requestExpulsion(runtime, { peer: n3, leaving: "dead" }, signal);
    expect(admission).toBe(after);
  });

  it("goes as dead also when it answers", async () => {
    labels = { [n2]: { leaving: "dead" } };
    await requestExpulsion(runtime, { peer: n3, leaving: "dead" }, signal);
    expect(returnedMembers(runtime)).toEqual([n2]);
  });

  it("has no say: not about itself, nor about others", async () => {
    await requestExpulsion(runtime, { peer: n3, leaving: "moving" }, signal);
    for (const body of [
      { peer: n3, leaving: null },
      { peer: n2, leaving: "moving" },
    ]) {
      await expect(handleExpulsion(runtime, n3, body)).rejects.toMatchObject({ code: "MEMBER_LEAVING" });
    }
    expect(() => requireNotExpelled(runtime, n3)).toThrow(
      expect.objectContaining({ code: "MEMBER_LEAVING" }),
    );
    expect(() => requireNotExpelled(runtime, n2)).not.toThrow();
    expect([...expelledBy(entries)]).toEqual([[n3, "moving"]]);
  });

  it("gives the lease to another voter as soon as one is there", async () => {
    // As on a real member, a method that needs its object.
    const member = {
      ...runtime,
      voting: [n1],
      voters(): PeerId[] {
        return this.voting;
      },
    };
    let resigned = 0;
    const planner = resignationPlanner(member, () => {
      resigned += 1;
    });
    const plan = () => planner(signal, 1);
    await plan();
    decided({ kind: expelKind, body: { peer: n1, leaving: "moving" }, agent: null, reason: "" });
    await plan();
    expect(resigned).toBe(0);
    member.voting = [n1, n2];
    await plan();
    expect(resigned).toBe(1);
  });
});

describe("the word of who decides", () => {
  it("is asked for where the lease is", async () => {
    holder = n2;
    await requestExpulsion(runtime, { peer: n3, leaving: "dead" }, signal);
    expect(asked).toEqual([[n2, methods.judge, { peer: n3, leaving: "dead" }]]);
    holder = null;
    await expect(requestExpulsion(runtime, { peer: n3, leaving: "dead" }, signal)).rejects.toMatchObject({
      code: "NO_QUORUM",
    });
  });

  it("is waited for while the lease goes to another", async () => {
    using report = vi.spyOn(runtime.quorum, "report");
    report.mockReturnValueOnce({ ...runtime.quorum.report(), holder: null });
    await requestExpulsion(runtime, { peer: n3, leaving: "dead" }, signal);
    expect([...expelledBy(entries)]).toEqual([[n3, "dead"]]);
  });
});
