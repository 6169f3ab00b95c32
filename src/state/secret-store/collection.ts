import type { LocalStore } from "../store/local-store.ts";

export type SecretFile = Pick<LocalStore, "get" | "put" | "delete" | "list">;

/** Some fields of a collection's state. A feature can use them without knowing the rest of the collection. */
export interface SecretFields<State> {
  readonly schema: { parse(value: unknown): State };
}

export interface StoredSecrets<State> {
  /** The cluster to which the state belongs; null if the state belongs to this node alone. */
  readonly cluster: string | null;
  readonly state: State;
}

/** One kind of secrets: how they are stored, and how two copies are merged. */
export interface SecretCollection<State> extends SecretFields<State> {
  /** Identifies the collection in backups and in the log. It must never change. */
  readonly name: string;
  /** The fields that other features have declared, and that this collection stores for them. */
  readonly includes?: readonly SecretFields<object>[];
  readonly empty: State;
  /** How often a member compares its copy with that of one random member. */
  readonly compareIntervalMs: number;
  /** Members that have merged the same changes, in any order, must have the same state. */
  merge(own: State, other: Partial<State>): State;
  /** Two members have the same state if their digests are equal. */
  digest(state: State): string;
  /** True if the state lets somebody in. A node that joins brings such a state only into a cluster that has none. */
  grantsAccess(state: State): boolean;
  /** Returns `empty` itself if nothing is stored. */
  read(file: SecretFile): StoredSecrets<State>;
  write(file: SecretFile, stored: StoredSecrets<State>): void;
}

export interface SecretMessage<State> {
  /** The digest of the sender's whole state. */
  readonly digest: string;
  /** A change, or the whole state, for the receiver to merge. */
  readonly state: State | null;
}

/** Another member that stores a copy of the collection. */
export interface SecretPeer<State> {
  readonly id: string;
  readonly name: string;
  readonly isReachable: boolean;
  /** Throws NOT_FOUND if the member's version does not have the collection. */
  exchange(message: SecretMessage<State>): Promise<SecretMessage<State>>;
}
