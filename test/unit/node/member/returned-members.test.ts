import { beforeEach, describe, expect, it } from "vitest";
import type { PeerId } from "#ids/ids.ts";
import {
  cancelMemberRemoval,
  requestedRemovals,
  returnedMembers,
} from "#node/member/admission/returned-members.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";

const [n1, n2, n3] = ["n1", "n2", "n3"] as [PeerId, PeerId, PeerId];
const osd = (id: number) => ({ osd: id, path: `/dev/sd${id}`, uuid: `uuid-${id}` });
const fewer = (id: number) => ({ osd: id, mode: "fewer-copies" });

let alive: PeerId[];
let labels: Record<string, { leaving?: string }>;
let removals: Record<string, object>;
let settings: Record<string, string>;
let runtime: MemberContext;

beforeEach(() => {
  alive = [n1, n3];
  settings = {};
  labels = { n2: { leaving: "dead" }, n3: { leaving: "moving" } };
  removals = { "uuid-2": fewer(2), "uuid-3": fewer(3) };
  const nodes = { n2: { updatedAt: "1", osds: [osd(2)] }, n3: { updatedAt: "1", osds: [osd(3)] } };
  runtime = partialMember({
    self: n1,
    journal: {
      entries: () => [],
      members: () => new Map([n1, n2, n3].map((peer) => [peer, { handle: peer }])),
    },
    presence: { stateOf: (peer: PeerId) => (alive.includes(peer) ? "alive" : "failed") },
    document: {
      view: () => ({ labels, nodes, removals, settings }),
      setRemoval: (uuid: string, spec: object | null) => {
        const { [uuid]: _, ...others } = removals;
        removals = spec === null ? others : { ...others, [uuid]: spec };
      },
      setLabels: (peer: PeerId, change: object) => {
        labels = { ...labels, [peer]: { ...labels[peer], ...change } };
      },
    },
    wake: () => undefined,
  });
});

describe("a member that was declared dead", () => {
  it("is taken at that word while it does not answer", () => {
    expect(returnedMembers(runtime)).toEqual([]);
    expect(Object.keys(requestedRemovals(runtime))).toEqual(["uuid-2", "uuid-3"]);
  });

  it("keeps its disks as soon as it answers, before anybody has called the removal off", () => {
    alive.push(n2);
    expect(returnedMembers(runtime)).toEqual([n2]);
    // Of one that moves what it carries nothing changes.
    expect(Object.keys(requestedRemovals(runtime))).toEqual(["uuid-3"]);
  });

  it("goes all the same where its keys are to be replaced: it may be in wrong hands", () => {
    alive.push(n2);
    settings = { "revoke.n2": n2 };
    expect(returnedMembers(runtime)).toEqual([]);
    expect(Object.keys(requestedRemovals(runtime))).toEqual(["uuid-2", "uuid-3"]);
  });

  it("is a member like any other once it is called off", () => {
    alive.push(n2);
    cancelMemberRemoval(runtime, n2);
    expect([labels.n2, Object.keys(removals)]).toEqual([{ leaving: null }, ["uuid-3"]]);
    expect(returnedMembers(runtime)).toEqual([]);
  });
});
