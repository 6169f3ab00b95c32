import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ClusterId, EntryId, PeerId } from "#ids/ids.ts";
import { isClusterId, isEntryId, isPeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { MemberCertificate, Tombstone } from "../identity/certificate.ts";
import type { ClusterKey } from "../identity/cluster-key.ts";
import type { Contact, DecisionNumber } from "../lobby/messages.ts";
import { decisionNumberSchema } from "../lobby/messages.ts";

/** The claim that a node has accepted and holds on disk. */
export type HeldClaim =
  | {
      readonly by: "founder";
      readonly cluster: ClusterId;
      readonly clusterKey: string;
      readonly name: string;
      readonly founder: PeerId;
      /**
       * True once this node has confirmed the claim in the founder's second round. A confirmed claim never times out.
       * Only the cluster or an operator can release the node from it.
       */
      readonly confirmed: boolean;
    }
  | {
      readonly by: "member";
      readonly cluster: ClusterId;
      readonly clusterKey: string;
      readonly name: string;
      readonly claimer: PeerId;
      /** The ID of the `member.admit` decision for this node, and the number with which that decision was opened. */
      readonly entry: EntryId;
      readonly number: DecisionNumber;
    };

export interface Fresh {
  readonly state: "fresh";
}
export interface Claimed {
  readonly state: "claimed";
  readonly claim: HeldClaim;
}
/**
 * The node is creating a cluster. It has generated the cluster's key and may have sent claims, but has not committed.
 */
export interface Founding {
  readonly state: "founding";
  readonly key: ClusterKey;
  readonly name: string;
}
/**
 * This node has committed to creating the cluster, so the cluster exists. The cluster's key is stored here until it has
 * been written to etcd.
 */
export interface Founded {
  readonly state: "founded";
  readonly key: ClusterKey;
  readonly name: string;
  /** The nodes that have confirmed the founder's claim. The founder itself is not listed. */
  readonly acceptors: readonly PeerId[];
  /** The cluster's public network in CIDR notation. */
  readonly publicNetwork: string;
  /** When the cluster was created, in RFC 3339. */
  readonly at: string;
}
export interface Admission {
  readonly certificate: MemberCertificate;
  readonly clusterName: string;
  readonly contacts: readonly Contact[];
}
export interface Member extends Admission {
  readonly state: "member";
}
export interface Removed {
  readonly state: "removed";
  readonly tombstone: Tombstone;
}
export type Lifecycle = Fresh | Claimed | Founding | Founded | Member | Removed;

const peer = z.custom<PeerId>(isPeerId);
const cluster = z.custom<ClusterId>(isClusterId);
const entry = z.custom<EntryId>(isEntryId);
const key = z.looseObject({ id: cluster, publicKey: z.string(), privateKey: z.string() });
const claimBase = { cluster, clusterKey: z.string(), name: z.string() };
const stored = z.looseObject({
  v: z.literal(1),
  lifecycle: z.discriminatedUnion("state", [
    z.looseObject({ state: z.literal("fresh") }),
    z.looseObject({
      state: z.literal("claimed"),
      claim: z.discriminatedUnion("by", [
        z.looseObject({ by: z.literal("founder"), ...claimBase, founder: peer, confirmed: z.boolean() }),
        z.looseObject({
          by: z.literal("member"),
          ...claimBase,
          claimer: peer,
          entry,
          number: decisionNumberSchema,
        }),
      ]),
    }),
    z.looseObject({ state: z.literal("founding"), key, name: z.string() }),
    z.looseObject({
      state: z.literal("founded"),
      key,
      name: z.string(),
      acceptors: z.array(peer),
      publicNetwork: z.string(),
      at: z.string(),
    }),
    z.looseObject({
      state: z.literal("member"),
      certificate: z.looseObject({ cluster, peer }),
      clusterName: z.string(),
      contacts: z.array(
        z.looseObject({ peer, addresses: z.array(z.string()), port: z.number().int().nullable() }),
      ),
    }),
    z.looseObject({ state: z.literal("removed"), tombstone: z.looseObject({ cluster, peer }) }),
  ]),
});

/** The part of the local store that membership uses. `put` returns once the value is on disk. */
export interface DurableStore {
  get(key: string): Json | undefined;
  put(key: string, value: Json): void;
}

const lifecycleKey = "lifecycle";
const joinKey = "lifecycle.join";
const unchosenKey = "lifecycle.unchosen";

/** The node's lifecycle state, in memory and on disk. Each transition is one durable write. */
export class LifecycleRecord {
  readonly #store: DurableStore;
  #current: Lifecycle;
  #joining: ClusterId | null;
  /** The cluster whose claim this node has accepted although nobody had asked for it on this node. */
  #unchosen: Json;

  /** Throws STATE_CORRUPT if the stored state cannot be parsed. */
  constructor(store: DurableStore) {
    this.#store = store;
    this.#current = read(store.get(lifecycleKey));
    const joining = store.get(joinKey);
    this.#joining = isClusterId(joining) ? joining : null;
    this.#unchosen = store.get(unchosenKey) ?? null;
  }

  get current(): Lifecycle {
    return this.#current;
  }

  /** The cluster that an operator has chosen for this node with `mesh join`. */
  get joining(): ClusterId | null {
    return this.#joining;
  }

  /** False while this node belongs to a cluster that nobody has chosen on this node. */
  get isChosen(): boolean {
    return this.#unchosen === null || this.#unchosen !== clusterOf(this.#current);
  }

  /** Records whether somebody has chosen a cluster. For a new cluster, call it before `become`. */
  setChosen(cluster: ClusterId, isChosen: boolean): void {
    const unchosen = isChosen ? null : cluster;
    if (unchosen === this.#unchosen) return;
    this.#store.put(unchosenKey, unchosen);
    this.#unchosen = unchosen;
  }

  /** Writes to disk before updating memory, so that no other node sees a state that a crash could undo. */
  become(next: Lifecycle): void {
    this.#store.put(lifecycleKey, { v: 1, lifecycle: next as unknown as Json });
    this.#current = next;
  }

  bindTo(joining: ClusterId | null): void {
    this.#store.put(joinKey, joining);
    this.#joining = joining;
  }
}

function read(value: Json | undefined): Lifecycle {
  if (value === undefined) return { state: "fresh" };
  const parsed = stored.safeParse(value);
  if (!parsed.success) {
    throw new MicrocephError(
      "STATE_CORRUPT",
      `the stored membership state of this node cannot be read: ${parsed.error.message}`,
      {
        data: { key: lifecycleKey },
      },
    );
  }
  return parsed.data.lifecycle as unknown as Lifecycle;
}

/** The cluster that a lifecycle state refers to, or null for a fresh node. */
export function clusterOf(lifecycle: Lifecycle): ClusterId | null {
  switch (lifecycle.state) {
    case "fresh":
      return null;
    case "claimed":
      return lifecycle.claim.cluster;
    case "founding":
    case "founded":
      return lifecycle.key.id;
    case "member":
      return lifecycle.certificate.cluster;
    case "removed":
      return lifecycle.tombstone.cluster;
  }
}
