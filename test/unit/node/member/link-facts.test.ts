import { expect, it } from "vitest";
import { peerId } from "#ids/ids.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { isBrokenElsewhere, mayBeCutOff } from "#node/member/network/link-facts.ts";
import { partialMember } from "#test/support/partial-member.ts";

const self = peerId(`12D3KooW${"a".repeat(44)}`);
const second = peerId(`12D3KooW${"b".repeat(44)}`);
const third = peerId(`12D3KooW${"c".repeat(44)}`);

interface Second {
  readonly state: string;
  readonly isMember?: boolean;
  /** Of its OSD; null where Ceph does not answer. */
  readonly up?: boolean | null;
  readonly unreached?: readonly string[];
}

function seeing({ state, isMember = true, up = true, unreached = [] }: Second): MemberContext {
  const osds = new Map([
    [0, { up: true }],
    [1, { up: up === true }],
  ]);
  return partialMember({
    self,
    journal: { members: () => new Map((isMember ? [self, second] : [self]).map((peer) => [peer, {}])) },
    presence: { stateOf: (peer: string) => (peer === second ? state : "alive") },
    document: { view: () => ({ nodes: { [second]: { osds: [{ osd: 1 }], unreached } } }) },
    cephView: { osds: up === null ? null : osds },
  });
}

it.each<[string, Second, boolean]>([
  ["answers", { state: "alive" }, false],
  ["is suspect", { state: "suspect", up: false }, true],
  ["has failed while its OSD is up", { state: "failed" }, true],
  ["has failed while Ceph does not answer", { state: "failed", up: null }, true],
  ["has failed with its OSD", { state: "failed", up: false }, false],
  ["was removed", { state: "failed", isMember: false }, false],
])("knows whether a member may be cut off that %s", (_case, facts, expected) => {
  expect(mayBeCutOff(seeing(facts), second)).toBe(expected);
});

it.each<[string, Second, boolean]>([
  ["misses a third", { state: "alive", unreached: [third] }, true],
  ["misses this one", { state: "alive", unreached: [self] }, false],
  ["missed a third before it failed", { state: "failed", unreached: [third] }, false],
])("knows whether a link of others is broken where a member %s", (_case, facts, expected) => {
  expect(isBrokenElsewhere(seeing(facts))).toBe(expected);
});
