import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { NfsSpec } from "./spec.ts";

export interface AddressedMember {
  readonly id: PeerId;
  readonly name: string;
  readonly addresses: readonly string[];
}

type Binds = Pick<NfsSpec, "bind" | "binds">;
const anyAddress: readonly string[] = ["0.0.0.0", "::"];

/**
 * Where NFS gateways listen, as the document has it. An address is one host's, so it is asked for those members alone:
 * `of`, all where that is empty and the address means any. `only`: the one member that has a gateway, where there is
 * one. Throws USAGE for the address of another.
 */
export function nfsBinds(
  asked: string | undefined,
  of: readonly PeerId[],
  before: Binds | null,
  { members, self, only }: { members: readonly AddressedMember[]; self: PeerId; only: PeerId | undefined },
): Binds {
  const ownerOf = (address: string): AddressedMember | undefined =>
    members.find(({ addresses }) => addresses.includes(address));
  const binds = new Map(Object.entries(before?.binds ?? {}));
  // Older versions have one address for all, which only its owner can listen at.
  const first = before?.bind == null ? undefined : ownerOf(before.bind);
  if (first !== undefined && before?.bind != null) binds.set(first.id, before.bind);
  let bind = first === undefined ? (before?.bind ?? null) : null;
  if (asked !== undefined) {
    bind = null;
    const isAny = anyAddress.includes(asked);
    if (isAny && of.length === 0) binds.clear();
    for (const id of of.length > 0 || isAny ? of : [self]) {
      if (isAny) binds.delete(id);
      else if (ownerOf(asked)?.id === id) binds.set(id, asked);
      else throw notOf(asked, ownerOf(asked), members.find((one) => one.id === id)?.name ?? id);
    }
  }
  const single = only !== undefined && binds.size === 1 ? binds.get(only) : undefined;
  // As older versions have it, as long as they can.
  if (single !== undefined) return { bind: single };
  return { bind, ...(binds.size === 0 ? {} : { binds: Object.fromEntries(binds) }) };
}

function notOf(address: string, owner: AddressedMember | undefined, name: string): MicrocephError {
  return new MicrocephError(
    "USAGE",
    owner === undefined
      ? `${address} is not assigned to any interface of ${name}: use one of its addresses, or 0.0.0.0 for all`
      : `${address} belongs to ${owner.name}, not to ${name}; to bind it there, run: microceph enable nfs --target ${owner.name} --bind-address ${address}`,
  );
}
