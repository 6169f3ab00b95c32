import { expect, it } from "vitest";
import type { PeerId } from "#ids/ids.ts";
import type { Overlay } from "#mesh/overlay/overlay.ts";
import { MemberLinks } from "#node/member/network/links.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { formatFor } from "#version/formats.ts";

it("slows links down only once the cluster has switched to a format that allows it", async () => {
  const peers = Array.from({ length: 10 }, (_, index) => `peer-${index}` as PeerId);
  const overlays: Overlay[] = [];
  let format = formatFor.slowHeartbeats - 1;
  const member = partialMember({
    self: "peer-0",
    options: { contacts: peers.map((peer) => ({ peer, addresses: [], port: null })), cluster: {} },
    deps: { steadyNow: () => 0, store: { requiredFormat: () => format } },
    journal: { entries: () => [], members: () => new Map(), tombstones: () => new Map() },
    document: { view: () => ({ nodes: {} }) },
    voters: () => [],
    publicNetwork: () => null,
    mesh: { reaches: () => true, setMembers: () => {}, setOverlay: (overlay) => overlays.push(overlay) },
    presence: { view: () => new Map(), setMembers: () => {}, setOverlay: () => {} },
  });
  const links = new MemberLinks(member, () => {});
  for (const next of [format, format + 1]) {
    format = next;
    links.follow();
    await Promise.resolve();
  }
  expect(overlays.map(({ hasSlowLinks }) => hasSlowLinks)).toEqual([false, true]);
});
