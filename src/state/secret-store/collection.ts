import type { LocalStore } from "../store/local-store.ts";

export type SecretFile = Pick<LocalStore, "get" | "put" | "delete" | "list">;

/**
 * The schema of some fields in a collection of secrets. A feature can use these fields without knowing the collection's
 * other fields.
 */
export interface SecretFields<State> {
  readonly schema: { parse(value: unknown): State };
}

export interface StoredSecrets<State> {
  /** The cluster to which the secrets belong. Null if the node stored them before it was a member of a cluster. */
  readonly cluster: string | null;
  readonly state: State;
}

/** Defines one collection of secrets: how its contents (`State`) are stored, and how two members' copies are merged. */
export interface SecretCollection<State> extends SecretFields<State> {
  /** Identifies the collection in backups and in the log. It must never change. */
  readonly name: string;
  /** The fields that other features have declared, and that this collection stores for them. */
  readonly includes?: readonly SecretFields<object>[];
  readonly empty: State;
  /** How often a member compares its copy with that of one random member. */
  readonly compareIntervalMs: number;
  /**
   * Merges another member's secrets into this node's secrets. The result must not depend on the order in which changes
   * are merged.
   */
  merge(own: State, other: Partial<State>): State;
  /** A hash of the collection's contents. Members compare digests to find out whether their copies differ. */
  digest(state: State): string;
  /**
   * Whether these secrets include a credential with which somebody can sign in. A node may have such credentials from
   * before it joined a cluster. The node shares them with the cluster only if the cluster has no such credentials yet.
   */
  grantsAccess(state: State): boolean;
  /**
   * Reads the collection from the local store. If nothing is stored, the returned `state` is the object `empty` itself,
   * and not a copy of it.
   */
  read(file: SecretFile): StoredSecrets<State>;
  write(file: SecretFile, stored: StoredSecrets<State>): void;
}

export interface SecretMessage<State> {
  /** The digest of the sender's whole copy of the collection. */
  readonly digest: string;
  /**
   * A change, or the sender's whole copy of the collection, which the receiver merges. Null if only digests are
   * compared.
   */
  readonly state: State | null;
}

/** Another member that stores a copy of the collection. */
export interface SecretPeer<State> {
  readonly id: string;
  readonly name: string;
  readonly isReachable: boolean;
  exchange(message: SecretMessage<State>): Promise<SecretMessage<State>>;
}
