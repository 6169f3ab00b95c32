/** The kind of key that every holder is to have, and the one that it replaces (CVE-2025-30156). */
export const newerKind = "aes256k";
export const olderKind = "aes";

/** A daemon of this product that proves with a key who it is. */
export interface KeyedMember {
  /** `osd.3`, `client.rgw.n1` … */
  readonly entity: string;
  /** Its host answers, and can be told another key. */
  readonly reachable: boolean;
}

export interface KeyFacts {
  /** What the monitors take, make, and seal tickets with; null where they know the older kind only. */
  readonly ciphers: {
    readonly allowed: readonly string[];
    readonly preferred: string;
    readonly service: string;
  } | null;
  /** Who has a key of the older kind. */
  readonly older: readonly string[];
  readonly daemons: readonly KeyedMember[];
  /** Tickets are sealed with keys of the older kind still. */
  readonly olderTickets: boolean;
  /** Also replace the older keys of clients outside the cluster. */
  readonly shutOut: boolean;
  /** Entities whose key must not be replaced, because a client is using it or the operator chose it. */
  readonly kept: readonly string[];
  /** Connected clients hold tickets, so the ticket keys must expire by themselves. */
  readonly keepTickets: boolean;
}

export type KeyStep =
  | { readonly act: "set"; readonly name: CipherSetting; readonly value: string }
  /** A daemon gets another key, and restarts with it. */
  | { readonly act: "daemon"; readonly entity: string }
  /** Nobody has to be told this one. */
  | { readonly act: "entity"; readonly entity: string }
  /** What tickets are sealed with is made anew. */
  | { readonly act: "tickets" }
  /** `client.admin` and `mon.`, which all members are told. */
  | { readonly act: "own" }
  /** Nothing can be done now. `away`: daemons whose hosts do not answer; `clients`: not ours, and to be asked for. */
  | { readonly act: "stop"; readonly away: readonly string[]; readonly clients: readonly string[] };
export type CipherSetting = "auth_allowed_ciphers" | "auth_preferred_cipher" | "auth_service_cipher";

/** Made by Ceph itself for tools that make daemons; this product uses none of them. */
export const isBootstrapKey = (entity: string): boolean => entity.startsWith("client.bootstrap-");
const service = /^(?:mgr|osd|mds)\./;
/** Those that several members hold, and that one decision replaces. */
export const sharedKeys: readonly string[] = ["client.admin", "mon."];

/** Who has a key of the older kind and is not ours to tell another one. */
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
 * What is to be done next so that every key is of the newer kind, in the order that locks nobody out (Ceph doc:
 * "Upgrading and rotating CephX keys"). It follows from what is the case alone: after any interruption it goes on.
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
  // They may be of a release that cannot open tickets of the newer kind, and would be locked out.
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
  // This comes late, because running clients of older releases do not fetch new tickets, and hang.
  if (olderTickets) return keepTickets ? nothing : { act: "tickets" };
  if (ciphers.allowed.includes(olderKind)) {
    return { act: "set", name: "auth_allowed_ciphers", value: newerKind };
  }
  return nothing;
}
