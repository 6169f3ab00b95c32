import type { PeerId } from "../../ids/ids.ts";
import type { ReadsDocument, UsesLocalStore } from "../../node/member/member-roles.ts";
import type { Upkeep } from "../../node/member/upkeep-task.ts";

// The document's view omits an approval that has expired. Every member therefore records the approvals that it has
// seen, so that it can delete them after their expiry if it is the leader then.

const storeKey = "admission/seen-approvals";
const mostApprovals = 256;

type Member = ReadsDocument & UsesLocalStore;

/** The time (RFC 3339) of the last approval of each node that has not been denied since. The newest come last. */
export function seenApprovals({ document, deps }: Member): Map<PeerId, string> {
  const seen = new Map(deps.store.get<[PeerId, string][]>(storeKey));
  for (const [key, { verdict, at }] of Object.entries(document.view().approvals)) {
    if (verdict === "approve") seen.set(key as PeerId, at);
    else seen.delete(key as PeerId);
  }
  return new Map([...seen].sort(([, a], [, b]) => Date.parse(a) - Date.parse(b)));
}

export function dropSeenApproval(member: Member, peer: PeerId): void {
  const seen = seenApprovals(member);
  seen.delete(peer);
  save(member, seen);
}

export const recordApprovals: Upkeep = (member) => [
  {
    follows: ["document"],
    trouble: "could not record the approvals of new nodes",
    run: async () => save(member, seenApprovals(member)),
  },
];

function save({ deps: { store } }: Member, seen: ReadonlyMap<PeerId, string>): void {
  const newest = [...seen].slice(-mostApprovals);
  if (JSON.stringify(newest) !== JSON.stringify(store.get(storeKey) ?? [])) store.put(storeKey, newest);
}
