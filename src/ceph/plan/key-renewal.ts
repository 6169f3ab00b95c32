/** The key type that every entity should have, and the weak type that it replaces (CVE-2025-30156). */
export const newerKind = "aes256k";
export const olderKind = "aes";

/** A daemon that this product runs and that authenticates with its own key. */
export interface KeyedMember {
  /** `osd.3`, `client.rgw.n1` … */
  readonly entity: string;
  /** True if the daemon's host is reachable, so that its key can be replaced. */
  readonly reachable: boolean;
}

export interface KeyFacts {
  /**
   * The key types that the monitors accept, create and use for tickets; null if the monitors support only the older key
   * type.
   */
  readonly ciphers: {
    readonly allowed: readonly string[];
    readonly preferred: string;
    readonly service: string;
  } | null;
  /** The entities that have an older key. */
  readonly older: readonly string[];
  readonly daemons: readonly KeyedMember[];
  /** Some tickets are still encrypted with older keys. */
  readonly olderTickets: boolean;
  /** True to also replace the older keys of clients outside the cluster, which locks those clients out. */
  readonly shutOut: boolean;
  /** Entities whose key must not be replaced, because a client is using it or the operator chose it. */
  readonly kept: readonly string[];
  /**
   * True if connected clients hold tickets. The keys that encrypt tickets are then not replaced, but left to expire.
   */
  readonly keepTickets: boolean;
}

export type KeyStep =
  | { readonly act: "set"; readonly name: CipherSetting; readonly value: string }
  /** Replace a daemon's key and restart the daemon. */
  | { readonly act: "daemon"; readonly entity: string }
  /** Replace a key in the monitors only, because no member stores a copy of that key. */
  | { readonly act: "entity"; readonly entity: string }
  /** Replace the keys that encrypt tickets. */
  | { readonly act: "tickets" }
  /** Replace the keys of `client.admin` and `mon.`, and distribute them to all members. */
  | { readonly act: "own" }
  /**
   * The key renewal cannot continue. `away` lists the unreachable daemons that still have an older key, and `clients`
   * lists the clients that keep an older key.
   */
  | { readonly act: "stop"; readonly away: readonly string[]; readonly clients: readonly string[] };
export type CipherSetting = "auth_allowed_ciphers" | "auth_preferred_cipher" | "auth_service_cipher";

/** Ceph creates these keys for deployment tools. This product uses none of them. */
export const isBootstrapKey = (entity: string): boolean => entity.startsWith("client.bootstrap-");
const service = /^(?:mgr|osd|mds)\./;
/** The keys that several members hold. One decision replaces them together. */
export const sharedKeys: readonly string[] = ["client.admin", "mon."];

/** The external clients that have an older key. Daemons, bootstrap keys, `client.admin` and `mon.` are excluded. */
export function olderClients({
  older,
  daemons,
}: {
  readonly older: readonly string[];
  readonly daemons: readonly Pick<KeyedMember, "entity">[];
}): string[] {
  const ours = new Set([...sharedKeys, ...daemons.map(({ entity }) => entity)]);
  return older.filter((entity) => !service.test(entity) && !isBootstrapKey(entity) && !ours.has(entity));
}

/**
 * Returns the next step towards keys of the newer type for all entities, in an order that locks nobody out (Ceph doc:
 * "Upgrading and rotating CephX keys"). The step depends only on `facts`, so an interrupted renewal can resume at any
 * point.
 */
export function nextKeyStep(facts: KeyFacts): KeyStep {
  const { ciphers, older, daemons, olderTickets, shutOut, kept, keepTickets } = facts;
  const nothing: KeyStep = { act: "stop", away: [], clients: [] };
  if (ciphers === null) return nothing;
  if (!ciphers.allowed.includes(newerKind)) {
    return { act: "set", name: "auth_allowed_ciphers", value: [...ciphers.allowed, newerKind].join(",") };
  }
  if (ciphers.preferred !== newerKind) return { act: "set", name: "auth_preferred_cipher", value: newerKind };
  const has = new Set(older);
  const next = daemons.find(({ entity, reachable }) => reachable && has.has(entity));
  if (next !== undefined) return { act: "daemon", entity: next.entity };
  const clients = olderClients({ older, daemons });
  // Stop here if any daemon still has an older key. Such a daemon is unreachable, and may run a release that cannot
  // decrypt tickets of the newer type.
  const ours = new Set(daemons.map(({ entity }) => entity));
  const away = older.filter((entity) => service.test(entity) || ours.has(entity));
  if (away.length > 0) return { act: "stop", away, clients };
  if (ciphers.service !== newerKind) return { act: "set", name: "auth_service_cipher", value: newerKind };
  const free = older.find(isBootstrapKey);
  if (free !== undefined) return { act: "entity", entity: free };
  const hasOlderShared = sharedKeys.some((entity) => has.has(entity));
  if (hasOlderShared && !kept.includes("client.admin")) return { act: "own" };
  const client = clients.find((entity) => !kept.includes(entity));
  if (client !== undefined && shutOut) return { act: "entity", entity: client };
  if (hasOlderShared || clients.length > 0) return { act: "stop", away, clients };
  // The keys that encrypt tickets are replaced last. Replacing the ticket keys makes running clients of older Ceph
  // releases hang, because those clients do not fetch new tickets.
  if (olderTickets) return keepTickets ? nothing : { act: "tickets" };
  if (ciphers.allowed.includes(olderKind)) {
    return { act: "set", name: "auth_allowed_ciphers", value: newerKind };
  }
  return nothing;
}
