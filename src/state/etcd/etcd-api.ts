/** One key–value pair in etcd. The revisions are etcd's own, and count every write to any key. */
export interface Kv {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The 64-bit ID, in decimal, of the TTL lease that the key is bound to. "0" means no lease. */
  readonly lease: string;
}

export interface CallOptions {
  /** Milliseconds until the call fails with DEADLINE_EXCEEDED; the client has a default. */
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal;
}

export interface RangeOptions extends CallOptions {
  /** Reads all keys that start with `key`. */
  readonly prefix?: boolean;
  /** With `prefix`, starts at this key instead of the first. */
  readonly from?: string;
  /**
   * Reads from the local member without asking a majority. The result may be stale, but is available without a quorum.
   */
  readonly serializable?: boolean;
  readonly limit?: number;
}

/** Compares a key's create or mod revision with a number. A key that does not exist has revision 0. */
export interface Compare {
  readonly key: string;
  readonly target: "create" | "mod";
  readonly result: "equal" | "greater";
  readonly revision: number;
}

export type Operation =
  | { readonly do: "put"; readonly key: string; readonly value: string; readonly lease?: string }
  | { readonly do: "delete"; readonly key: string }
  | { readonly do: "range"; readonly key: string; readonly prefix?: boolean; readonly limit?: number };

export interface Transaction {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

export interface TransactionResult {
  readonly succeeded: boolean;
  readonly revision: number;
  /** One response for each operation of the branch that was taken. `kvs` is empty for puts and deletes. */
  readonly responses: readonly { readonly kvs: readonly Kv[] }[];
}

export interface WatchEvent {
  readonly type: "put" | "delete";
  /** For a deletion, the value is empty and `modRevision` is the revision of the deletion. */
  readonly kv: Kv;
}

export interface EtcdMember {
  /** The 64-bit member ID in decimal. */
  readonly id: string;
  /** Empty until the member has started once. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly learner: boolean;
}

export interface EtcdStatus {
  readonly version: string;
  /** The member ID of the responding etcd, and that of the Raft leader that it knows ("0" for none). */
  readonly member: string;
  readonly leader: string;
  /** The Raft term. Each term has at most one leader. */
  readonly term: number;
  readonly learner: boolean;
}

/**
 * The part of etcd's API that the product uses. The real client and the simulated etcd both implement it.
 *
 * Errors (MicrocephError): NO_QUORUM (no majority, no leader, or the local etcd does not answer), DEADLINE_EXCEEDED,
 * CANCELLED, NOT_READY (a membership change that must be retried), NOT_FOUND (lease or member), DISK_FULL,
 * STATE_CORRUPT, INTERNAL. A write that failed with any error except NOT_FOUND and NOT_READY may have been applied, or
 * may still be applied. Its outcome is unknown until it is read back.
 */
export interface EtcdApi {
  range(
    key: string,
    options?: RangeOptions,
  ): Promise<{ readonly kvs: readonly Kv[]; readonly revision: number }>;
  txn(transaction: Transaction, options?: CallOptions): Promise<TransactionResult>;
  /** @returns the id of a new TTL lease */
  leaseGrant(ttlSeconds: number, options?: CallOptions): Promise<{ readonly id: string }>;
  /** @returns the seconds until the lease expires, or 0 if it has already ended */
  leaseKeepAlive(id: string, options?: CallOptions): Promise<{ readonly ttlSeconds: number }>;
  /** Ends the lease and deletes its keys. Throws NOT_FOUND if the lease does not exist. */
  leaseRevoke(id: string, options?: CallOptions): Promise<void>;
  /**
   * Reports the changes to keys that start with `prefix`, in order, starting at `fromRevision`. Reconnects after a lost
   * connection. Resolves when the signal is aborted. Rejects with WatchCompacted if etcd has already compacted the
   * requested revisions, and with any error that `onEvents` throws.
   */
  watch(
    prefix: string,
    fromRevision: number,
    onEvents: (events: readonly WatchEvent[]) => void,
    signal: AbortSignal,
  ): Promise<void>;
  memberList(options?: CallOptions): Promise<readonly EtcdMember[]>;
  memberAdd(
    peerUrl: string,
    learner: boolean,
    options?: CallOptions,
  ): Promise<{ readonly id: string; readonly members: readonly EtcdMember[] }>;
  memberPromote(id: string, options?: CallOptions): Promise<void>;
  memberRemove(id: string, options?: CallOptions): Promise<void>;
  status(options?: CallOptions): Promise<EtcdStatus>;
}

/**
 * A watch has failed, because etcd has compacted away the requested revisions. The caller must read the watched keys
 * again, and start a new watch from the revision of that read.
 */
export class WatchCompacted extends Error {
  readonly compactRevision: number;

  constructor(compactRevision: number) {
    super(`etcd has compacted all changes before revision ${compactRevision}`);
    this.name = "WatchCompacted";
    this.compactRevision = compactRevision;
  }
}
