import { z } from "zod";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Kv } from "../etcd/etcd-api.ts";

/** The etcd key that names the leader. */
export const leaseKey = "/microceph/lease";

/** The leader lease and its holder. */
export interface Lease {
  readonly holder: PeerId;
  /** The etcd revision that created the lease key. No two leases have the same epoch. */
  readonly epoch: number;
  /** The ID, in decimal, of the TTL lease that the key is bound to. */
  readonly leaseId: string;
}

const leaseValue = z.object({
  holder: z.custom<PeerId>(isPeerId, "not a PeerId"),
  leaseId: z.string().regex(/^-?\d{1,20}$/),
});

export function encodeLease(holder: PeerId, leaseId: string): string {
  return JSON.stringify({ holder, leaseId });
}

/**
 * Whether the value of the lease key is plausible. The holder must be a voter, and the lease ID in the value must be
 * the ID of the etcd lease that the key is attached to.
 */
export function isLeaseIntact(kv: Kv, isVoter: (peer: PeerId) => boolean): boolean {
  try {
    const { holder, leaseId } = decodeLease(kv);
    return leaseId === kv.lease && isVoter(holder);
  } catch {
    return false;
  }
}

/** Parses the lease key. Throws if the value is invalid. */
export function decodeLease(kv: Kv): Lease {
  const { holder, leaseId } = leaseValue.parse(JSON.parse(kv.value));
  return { holder, leaseId, epoch: kv.createRevision };
}
