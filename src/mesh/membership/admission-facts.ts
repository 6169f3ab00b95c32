import type { ClusterId, EntryId, Handle, PeerId } from "#ids/ids.ts";
import type { DecisionNumber } from "../lobby/messages.ts";
import type { NeighbourReport } from "./neighbour-report.ts";

export type AdmissionMode = "auto" | "approve" | "closed";

/**
 * The list of discovered nodes that one member has reported to the leader. `at` is the time on the leader's clock at
 * which the leader received the report, or created it if the report is the leader's own.
 */
export interface ReceivedReport {
  readonly at: number;
  readonly neighbours: readonly NeighbourReport[];
}

/** A reserved admission: a `member.admit` decision that is still open, because the node has not joined yet. */
export interface Reservation {
  readonly entry: EntryId;
  readonly peer: PeerId;
  readonly name: string;
  readonly handle: Handle;
  /** The number with which the decision was opened. The claim that is sent to the node includes this number. */
  readonly openedNumber: DecisionNumber;
  readonly openedAt: number;
}

/**
 * The result of delivering a claim to a node. The leader remembers the result for as long as it is the leader. `later`
 * means that the node is still discovering other nodes and accepts no claim yet. `inMs` is the time until the node can
 * accept a claim, if the node reported that time.
 */
export type ClaimOutcome =
  | { readonly outcome: "accepted" }
  | { readonly outcome: "later"; readonly inMs: number | null }
  | { readonly outcome: "refused"; readonly code: string }
  | { readonly outcome: "unreachable"; readonly detail: string };

/** The approval or denial of a node by an operator, or its approval by a join token. */
export interface Verdict {
  readonly verdict: "approve" | "deny";
  /** When the node was approved or denied, in epoch milliseconds. */
  readonly at: number;
  /**
   * The ID of the join token that approved the node, if any. The decision that admits the node binds the token to that
   * node.
   */
  readonly token?: string;
}

export interface AdmissionFacts {
  /**
   * The current wall-clock time in epoch milliseconds. It determines whether an approval or a period of automatic
   * admission has expired.
   */
  readonly now: number;
  /**
   * The current time on the leader's monotonic clock, in milliseconds from an arbitrary origin. It determines the age
   * of the members' lobby reports, and of the nodes' refusals of claims.
   */
  readonly steadyNow: number;
  /** The leader, which runs the planner. */
  readonly self: PeerId;
  readonly cluster: { readonly id: ClusterId; readonly name: string; readonly publicKey: string };
  /**
   * The lobby report of each member that is alive, including the leader. A report lists the nodes that the member sees.
   */
  readonly reports: ReadonlyMap<PeerId, ReceivedReport>;
  readonly journal: {
    /** `entry` and `openedNumber` identify the journal entry that admitted the member. */
    readonly members: ReadonlyMap<
      PeerId,
      { readonly handle: Handle; readonly entry: EntryId; readonly openedNumber: DecisionNumber }
    >;
    readonly reservations: readonly Reservation[];
    readonly tombstones: ReadonlySet<PeerId>;
    /** Every handle that was ever assigned, including the handles of removed members. */
    readonly handlesEverGiven: ReadonlySet<string>;
    /**
     * The nodes that confirmed the founder's claim when the cluster was created. They are admitted regardless of the
     * admission mode.
     */
    readonly founders: ReadonlySet<PeerId>;
    /** The cluster format that a node's version must support for the node to join. */
    readonly format: number;
  };
  readonly admission: { readonly mode: AdmissionMode /** Epoch ms. */; readonly until: number | null };
  /** If a node has both an approval and a denial, this map holds the denial. */
  readonly verdicts: ReadonlyMap<PeerId, Verdict>;
  readonly outcomes: ReadonlyMap<EntryId, ClaimOutcome>;
  /**
   * For each node that has refused a claim of this cluster: the code of its last refusal, and the time of that refusal
   * on the leader's monotonic clock (`steadyNow`).
   */
  readonly refusals: ReadonlyMap<PeerId, { readonly code: string; readonly at: number }>;
}

/**
 * One action that the leader takes to admit or reject a node. `via` is the member that can reach the node, and that
 * therefore delivers the leader's message to the node.
 */
export type AdmissionStep =
  | {
      readonly do: "reserve";
      readonly peer: PeerId;
      readonly name: string;
      readonly handle: Handle;
      /** The ID of the join token that approved the node. */
      readonly token?: string;
    }
  | {
      readonly do: "claim";
      readonly peer: PeerId;
      readonly via: PeerId;
      readonly entry: EntryId;
      readonly number: DecisionNumber;
    }
  | {
      readonly do: "close";
      readonly entry: EntryId;
      readonly peer: PeerId;
      readonly handle: Handle;
      /**
       * The member that delivers the certificate to the node as soon as the admission is recorded as done. Normally the
       * leader delivers a certificate only when a member's lobby report shows the node as claimed. This field is set if
       * the latest report still shows the node as fresh, so that the delivery need not wait for the next report.
       */
      readonly admitVia?: PeerId;
    }
  | {
      readonly do: "abandon";
      readonly entry: EntryId;
      readonly peer: PeerId;
      readonly reason: string;
    }
  | { readonly do: "admit"; readonly peer: PeerId; readonly via: PeerId }
  /** Tells a node to drop its claim from this cluster, because that claim can never lead to an admission. */
  | { readonly do: "release"; readonly peer: PeerId; readonly via: PeerId };

/** A node seen in the lobby that is not a member: a row of `mesh status`. */
export interface PendingNode {
  readonly id: PeerId;
  readonly name: string;
  readonly address: string;
  readonly fingerprint: string;
  readonly windowOpen: boolean;
  readonly seenBy: readonly PeerId[];
  /** RFC 3339. */
  readonly firstSeen: string;
  readonly stage: "waiting" | "reserved" | "claimed" | "denied";
  /** A message for the operator that explains why the node is in this `stage` of admission. */
  readonly reason: string;
}

export interface Conflict {
  readonly kind: "other-cluster" | "two-clusters" | "lost-membership" | "removed-node";
  readonly detail: string;
  /** The ID of the other cluster that was seen on the network. Set only for a conflict of the kind `other-cluster`. */
  readonly cluster?: string;
  /** Set only for a conflict of the kind `removed-node`. */
  readonly node?: { readonly id: string; readonly name: string; readonly address: string };
}

export interface AdmissionPlan {
  readonly steps: readonly AdmissionStep[];
  readonly pending: readonly PendingNode[];
  readonly conflicts: readonly Conflict[];
}
