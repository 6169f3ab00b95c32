import type { PeerId } from "../../ids/ids.ts";
import type { MemberContact } from "../../mesh/host/mesh-host.ts";
import { mostEndpoints } from "../../mesh/host/redial.ts";
import type { Contact } from "../../mesh/lobby/messages.ts";
import { nearestFirst } from "../interface-facts.ts";

export interface MeshMembersFacts {
  readonly self: PeerId;
  /** Named by who admitted this node: members for as long as its copy of the journal does not reach that far. */
  readonly contacts: readonly Contact[];
  /** Proved by certificate alone. */
  readonly introduced: readonly Contact[];
  /** Those of them for whom that is enough now. */
  readonly admitted: readonly Contact[];
  /** By the journal. */
  readonly members: Iterable<PeerId>;
  readonly tombstones: Iterable<PeerId>;
  /** What the members say of themselves. */
  readonly nodes: Readonly<
    Record<PeerId, { readonly addresses: readonly string[]; readonly meshPort: number } | undefined>
  >;
  /** Where members reach each other (CIDR, comma list); null while this is not known. */
  readonly network: string | null;
}

/** Whom the mesh lets in and dials, and whom it refuses whatever else speaks for them. */
export function meshMembers(facts: MeshMembersFacts): {
  readonly members: ReadonlyMap<PeerId, MemberContact>;
  readonly denied: readonly PeerId[];
} {
  const { self, contacts, introduced, admitted, nodes } = facts;
  const members = new Map<PeerId, MemberContact>();
  const named = new Set(facts.members);
  const add = (peer: PeerId, addresses: readonly string[], port: number | null): void => {
    if (peer === self) return;
    // A member of an earlier version may name those of a dozen bridges first.
    const ordered =
      addresses.length > mostEndpoints ? nearestFirst(addresses, facts.network) : [...addresses];
    members.set(peer, { peer, addresses: ordered, port });
  };
  for (const { peer, addresses, port } of contacts) {
    if (!named.has(self) || named.has(peer)) add(peer, addresses, port);
  }
  const seen = introduced.filter(({ peer }) => named.has(peer));
  for (const { peer, addresses, port } of [...seen, ...admitted]) add(peer, addresses, port);
  for (const peer of named) {
    const published = nodes[peer];
    if (published) add(peer, published.addresses, published.meshPort);
    else if (!members.has(peer)) add(peer, [], null);
  }
  // One that was admitted by certificate before the journal came here with its removal is no member for that.
  const denied = [...facts.tombstones];
  for (const peer of denied) members.delete(peer);
  return { members, denied };
}
