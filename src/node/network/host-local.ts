import { accessKey } from "#control/ceph-node.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fieldsOf } from "#ids/json.ts";
import { hostLocalAddress, isHostLocal } from "#mesh/membership/cidr.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { foundingRequestKey } from "../member/genesis.ts";
import type { MemberContext } from "../member/member-context.ts";

type KnowsNetwork = Pick<MemberContext, "publicNetwork">;

/**
 * Whether this node's cluster is host-local. The store answers at boot, before the journal is loaded. During a move to a
 * network the store changes first, but the move can be reverted until the journal records it.
 */
export function isHostLocalNode(store: Pick<LocalStore, "get">, member: KnowsNetwork | null): boolean {
  if (member !== null && isHostLocal(member.publicNetwork())) return true;
  const { publicNetwork } = fieldsOf(store.get(accessKey) ?? null);
  if (typeof publicNetwork === "string") return isHostLocal(publicNetwork);
  return fieldsOf(store.get(foundingRequestKey) ?? null).monIp === hostLocalAddress;
}

/** Throws HOST_LOCAL if the cluster is host-local. `consequence` says what is therefore impossible. */
export function refuseIfHostLocal(member: KnowsNetwork | null, consequence: string): void {
  if (member === null || !isHostLocal(member.publicNetwork())) return;
  throw new MicrocephError(
    "HOST_LOCAL",
    `this cluster is host-local (${hostLocalAddress}), so ${consequence}`,
  );
}
