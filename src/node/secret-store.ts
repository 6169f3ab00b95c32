import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type {
  SecretCollection,
  SecretFields,
  SecretFile,
  SecretPeer,
} from "#state/secret-store/collection.ts";
import { Replica } from "#state/secret-store/replica.ts";
import { expelledBy } from "./member/admission/expulsions.ts";
import { type NamedMember, namedMembers } from "./member/cluster-report.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { KnowsMembers } from "./member/member-roles.ts";

/** A collection of secrets that a feature registers, so that the secrets are replicated between members. */
export interface ReplicatedSecrets<State> extends SecretCollection<State> {
  /** The other members that store a copy. They must be among the `trustedMembers`. */
  peers(member: MemberContext): SecretPeer<State>[];
}

export interface SecretStoreDeps {
  readonly store: SecretFile;
  readonly cluster: MemberContext | null;
  readonly log: Pick<Logger, "debug" | "warn">;
  steadyNow(): number;
}

/** The contents of all collections of secrets, by the collection's name, as a backup stores them. */
export type SavedSecrets = Readonly<Record<string, unknown>>;

/** The members that may have secrets. A member that is being revoked gets none. */
export function trustedMembers(member: KnowsMembers): NamedMember[] {
  const expelled = expelledBy(member.journal.entries());
  return namedMembers(member).filter(({ id }) => !expelled.has(id));
}

/** This node's copies of the secrets that must be readable and changeable without a quorum. */
export class SecretStore {
  readonly #node: SecretStoreDeps;
  readonly #replicas: readonly Replica<object>[];
  #isStopped = false;

  constructor(node: SecretStoreDeps, collections: readonly ReplicatedSecrets<object>[]) {
    const { store, log } = node;
    this.#node = node;
    this.#replicas = collections.map(
      (collection) =>
        new Replica(collection, {
          store,
          membership: () => {
            const { cluster } = node;
            if (cluster === null || this.#isStopped || !cluster.journal.members().has(cluster.self))
              return null;
            return { cluster: cluster.options.cluster.id, peers: collection.peers(cluster) };
          },
          steadyNow: () => node.steadyNow(),
          log,
        }),
    );
  }

  /**
   * This node's copy of the collection of secrets that `fields` describes. If `fields` is only a part of a collection,
   * returns the copy of the whole collection.
   */
  replicaOf<State extends object>(fields: SecretFields<State>): Replica<State> {
    const found = this.#replicas.find(({ collection }) =>
      [collection, ...(collection.includes ?? [])].includes(fields),
    );
    if (found === undefined) throw new Error("no feature registers this collection of secrets");
    return found as Replica<State>;
  }

  /**
   * Starts to synchronise each collection of secrets with the other members, so that missed updates are delivered. Does
   * not wait for the result, because another member may hang.
   */
  reconcile(): void {
    for (const replica of this.#replicas) {
      replica.reconcile().catch((error: unknown) => {
        const fields = { collection: replica.collection.name, error: messageOf(error) };
        this.#node.log.warn(fields, "could not synchronise replicated secrets");
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** All collections, for a backup. */
  async save(): Promise<SavedSecrets> {
    const entries = this.#replicas.map(async (replica) => [replica.collection.name, await replica.current()]);
    return Object.fromEntries(await Promise.all(entries));
  }

  /**
   * Validates the collections of secrets in a backup, and throws if a collection is invalid. A missing collection is
   * allowed, because an older backup may lack it.
   * @returns a function that stores the collections for the cluster with the given ID, and that may throw DISK_FULL
   */
  prepareRestore(saved: SavedSecrets): (cluster: string) => void {
    const states = this.#replicas.flatMap((replica) => {
      const { name, schema } = replica.collection;
      return saved[name] === undefined ? [] : { replica, state: schema.parse(saved[name]) };
    });
    return (cluster) => {
      for (const { replica, state } of states) replica.replace(state, cluster);
    };
  }
}
