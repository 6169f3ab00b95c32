import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { NfsSpec } from "./spec.ts";

export interface AddressedMember {
  readonly id: PeerId;
  readonly name: string;
  readonly addresses: readonly string[];
}

type Binds = Pick<NfsSpec, "bind" | "binds">;
const anyAddress: readonly string[] = ["0.0.0.0", "::"];

/**
 * The `bind` and `binds` fields of the desired state after a request. An address belongs to one host, so it applies
 * only to `hosts`. If `hosts` is empty, a wildcard address applies to all members, and any other address to this node.
 * Throws USAGE if the address does not belong to the host.
 */
export function nfsBinds(
  requested: string | undefined,
  hosts: readonly PeerId[],
  before: Binds | null,
  { members, self }: { members: readonly AddressedMember[]; self: PeerId },
): Binds {
  const ownerOf = (address: string): AddressedMember | undefined =>
    members.find(({ addresses }) => addresses.includes(address));
  const binds = new Map(Object.entries(before?.binds ?? {}));
  // Earlier versions stored one address for all gateways, although only its owner can listen on it.
  const legacyOwner = before?.bind == null ? undefined : ownerOf(before.bind);
  if (legacyOwner !== undefined && before?.bind != null) binds.set(legacyOwner.id, before.bind);
  let bind = legacyOwner === undefined ? (before?.bind ?? null) : null;
  if (requested !== undefined) {
    bind = null;
    const isAny = anyAddress.includes(requested);
    if (isAny && hosts.length === 0) binds.clear();
    for (const id of hosts.length > 0 || isAny ? hosts : [self]) {
      if (isAny) binds.delete(id);
      else if (ownerOf(requested)?.id === id) binds.set(id, requested);
      else
        throw foreignAddressError(
          requested,
          ownerOf(requested),
          members.find((one) => one.id === id)?.name ?? id,
        );
    }
  }
  return { bind, ...(binds.size === 0 ? {} : { binds: Object.fromEntries(binds) }) };
}

function foreignAddressError(
  address: string,
  owner: AddressedMember | undefined,
  name: string,
): MicrocephError {
  return new MicrocephError(
    "USAGE",
    // No button: only the command has --bind-address.
    owner === undefined
      ? `${address} is not assigned to any interface of ${name}: use one of its addresses, or 0.0.0.0 for all`
      : `${address} is an address of ${owner.name}, not of ${name}; to run a gateway on that address, run: microceph enable nfs --cluster-id NAME --target ${owner.name} --bind-address ${address}`,
  );
}
