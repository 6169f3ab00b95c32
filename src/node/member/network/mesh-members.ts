import type { PeerId } from "#ids/ids.ts";
import type { MemberContact } from "#mesh/host/mesh-host.ts";
import { maxEndpoints } from "#mesh/host/redial.ts";
import type { Contact } from "#mesh/lobby/messages.ts";
import { nearestFirst } from "../../network/interface-facts.ts";

export interface MeshMembersFacts {
  readonly self: PeerId;
  /**
   * The members whose addresses this node received with its admission. The mesh accepts them as members until this
   * node's copy of the journal includes this node's own admission.
   */
  readonly contacts: readonly Contact[];
  /** The nodes that have presented a certificate in the lobby. */
  readonly introduced: readonly Contact[];
  /**
   * The nodes that count as members because of their certificates alone, although the journal may not list them. Empty
   * unless this node is cut off from the voters (see `Introductions`).
   */
  readonly admitted: readonly Contact[];
  /** The members according to the journal. */
  readonly members: Iterable<PeerId>;
  readonly tombstones: Iterable<PeerId>;
  /** The facts that the members have published. */
  readonly nodes: Readonly<
    Record<PeerId, { readonly addresses: readonly string[]; readonly meshPort: number } | undefined>
  >;
  /** The public network, as comma-separated CIDRs; null while it is unknown. */
  readonly network: string | null;
}

/** The peers that the mesh accepts and dials, and the peers that it refuses in any case. */
export function meshMembers(facts: MeshMembersFacts): {
  readonly members: ReadonlyMap<PeerId, MemberContact>;
  readonly denied: readonly PeerId[];
} {
  const { self, contacts, introduced, admitted, nodes } = facts;
  const members = new Map<PeerId, MemberContact>();
  const named = new Set(facts.members);
  const add = (peer: PeerId, addresses: readonly string[], port: number | null): void => {
    if (peer === self) return;
    // If the list is longer than `maxEndpoints`, move the addresses in the public network to the front. Facts that an
    // earlier version stored may list the addresses of a dozen local bridges first.
    const ordered = addresses.length > maxEndpoints ? nearestFirst(addresses, facts.network) : [...addresses];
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
  // Removed nodes are always refused. This includes a node whose certificate this node had accepted before it learned
  // of the removal.
  const denied = [...facts.tombstones];
  for (const peer of denied) members.delete(peer);
  return { members, denied };
}
