import type { PeerId } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import { type Contact, maxContactAddresses, maxContacts } from "#mesh/lobby/messages.ts";
import type { MemberView } from "#mesh/membership/context.ts";
import { admitKind } from "#state/journal/members.ts";
import { nearestFirst } from "../../network/interface-facts.ts";
import { successionOf } from "../cluster-facts.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers } from "../member-roles.ts";
import { honourToken } from "./token-use.ts";

/** The member's state that the lobby needs to answer other nodes. */
export function memberView(runtime: MemberContext): MemberView {
  return {
    clusterName: runtime.options.cluster.name,
    meshPort: runtime.mesh.port,
    journalStatus: (peer) => {
      const admission = runtime.journal
        .entries()
        .findLast(({ kind, body }) => kind === admitKind && fieldsOf(body).peer === peer);
      return {
        head: runtime.journal.head(),
        certificate: runtime.journal.members().get(peer)?.certificate ?? null,
        tombstone: runtime.journal.tombstones().get(peer) ?? null,
        admission: admission?.state ?? null,
        denied: runtime.document.view().approvals[peer]?.verdict === "deny",
      };
    },
    succession: () => successionOf(runtime.journal.entries()),
    contacts: () => contactsOf(runtime),
    introduced: (other) => runtime.introduce(other),
    isMember: (peer) => runtime.isMember(peer),
    honourToken: (peer, shown) => honourToken(runtime, peer, shown, runtime.deps.now()),
    connected: (peer) => runtime.mesh.reaches(peer),
  };
}

/** Up to eight members that a new node should dial first: this member and those connected to it. */
export function contactsOf(
  runtime: KnowsMembers & Pick<MemberContext, "addressesOf" | "mesh" | "publicNetwork">,
): Contact[] {
  const nearest = (peer: PeerId): string[] =>
    nearestFirst(runtime.addressesOf(peer), runtime.publicNetwork()).slice(0, maxContactAddresses);
  const own: Contact = { peer: runtime.self, addresses: nearest(runtime.self), port: runtime.mesh.port };
  const others = runtime.mesh.connected().map((peer): Contact => {
    const facts = runtime.document.view().nodes[peer];
    return { peer, addresses: nearest(peer), port: facts?.meshPort ?? null };
  });
  return [own, ...others.filter((one) => one.addresses.length > 0)].slice(0, maxContacts);
}
