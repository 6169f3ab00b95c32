import { z } from "zod";
import type { PlannedMember, PlannerDeps } from "#control/engine/planner-deps.ts";
import { derived, ofKinds } from "#ids/derived.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { MemoryFacts } from "#state/document/cluster-document.ts";
import type { Entry } from "#state/journal/types.ts";
import { permitKind } from "#state/journal/types.ts";
import { isCondemned } from "../admission/returned-members.ts";
import { lostForGood } from "../cluster-facts.ts";
import { isHandingOver, isMaintained } from "../maintained.ts";
import type { MemberContext } from "../member-context.ts";
import { leavingNow, quorumSpecOf } from "../member-labels.ts";
import type { KnowsAddresses, KnowsMembers } from "../member-roles.ts";
import { electorateOf } from "../voting/electorate.ts";
import { isStoppedVoter } from "../voting/stopped-voters.ts";

/** All members, as planners see them. */
export function plannedMembers(
  member: KnowsMembers & KnowsAddresses & Pick<MemberContext, "losses" | "presence">,
): PlannedMember[] {
  const { journal, presence, document, self, losses } = member;
  const { labels, nodes } = document.view();
  const states = presence.view();
  const declared = lostForGood(journal.entries());
  const leaving = leavingNow(member);
  const stops = derived(journal.entries(), permittedStops);
  const electorate = electorateOf(journal.entries());
  const mayVote = (peer: PeerId): boolean => electorate?.has(peer) ?? true;
  return [...journal.members()].map(([peer, { handle, certificate }]) => {
    // A member in maintenance is offline on purpose, and is expected to return.
    const isExpected = isMaintained(member, handle);
    return {
      peer,
      handle,
      zone: labels[peer]?.zone ?? null,
      alive: peer === self || (states.get(peer)?.state === "alive" && !isCondemned(member, peer)),
      ...(isStoppedVoter(member, peer) && { isNotVoting: true }),
      admitted: certificate.decision,
      leaving: leaving(peer),
      rolePreference: mayVote(peer) ? quorumSpecOf(labels[peer]?.seats) : "away",
      ...(!mayVote(peer) && labels[peer]?.seats !== "away" && { isBarredFromVoting: true }),
      lost: losses.isLost(peer, "monitor") && !isExpected,
      servicesLost:
        (losses.isLost(peer, "service") && !isExpected) ||
        (declared.has(peer) && states.get(peer)?.state !== "alive"),
      maintained: isExpected,
      ...((stops.includes(peer) || stops.includes(handle)) && { hasStopPermit: true }),
      ...(isHandingOver(member, handle) && { isHandingOver: true }),
      steady: losses.isSteady(peer),
      address: member.publicAddress(peer),
      addresses: member.addressesOf(peer),
      hasOsds: (nodes[peer]?.osds?.length ?? 0) > 0,
      memoryShortfall: memoryShortfall(nodes[peer]?.memory),
      virtualIps: nodes[peer]?.virtualIps,
      unreached: nodes[peer]?.unreached,
    };
  });
}

/**
 * All hosts with at least this much spare memory rank equally, so memory affects the placement of a daemon only where
 * memory is scarce.
 */
const spareBytes = 2 ** 30;

function memoryShortfall(memory: MemoryFacts | undefined): number {
  return memory === undefined ? 0 : Math.max(0, memory.recommendedBytes + spareBytes - memory.budgetBytes);
}

/** The live member that has published this OSD as its own. */
export function ownerOf(
  member: KnowsMembers & KnowsAddresses & Pick<MemberContext, "losses" | "presence">,
  uuid: string,
): { peer: PeerId; handle: Handle } | null {
  const { nodes } = member.document.view();
  const owner = plannedMembers(member).find(
    ({ peer, alive }) => alive && nodes[peer]?.osds.some((osd) => osd.uuid === uuid),
  );
  return owner === undefined ? null : { peer: owner.peer, handle: owner.handle };
}

/**
 * The zone of each member, and the list of former members. Both use the member's handle, which is also the name of its
 * host bucket in the CRUSH map.
 */
export function zonesOf({ journal, document }: KnowsMembers): ReturnType<PlannerDeps["zones"]> {
  const { labels } = document.view();
  const members = [...journal.members()].map(
    ([peer, { handle }]) => [handle, labels[peer]?.zone ?? null] as const,
  );
  const former = [...journal.tombstones().values()].map(({ handle }): string => handle);
  return { members: new Map(members), former: new Set(former) };
}

/** The part of a permit's journal entry (features/cluster/permits) that names a host, a voter or a monitor. */
const permit = z.object({ scope: z.object({ peer: z.string().optional(), name: z.string().optional() }) });

/** The IDs of the hosts and voters, and the names of the monitors, that a granted permit allows to stop. */
function permittedStops(entries: readonly Entry[]): string[] {
  return ofKinds(entries, permitKind)
    .filter(({ state, handed }) => state === "open" && handed)
    .map(({ body }) => permit.parse(body).scope)
    .flatMap(({ peer, name }) => peer ?? name ?? []);
}
