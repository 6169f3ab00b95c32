import type { ClusterId, EntryId, Handle, PeerId } from "../../ids/ids.ts";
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
  /** The ID of the join token. The admission binds the token to this node. */
  readonly token?: string;
}

export interface AdmissionFacts {
  /** The wall-clock time, which is compared with the times of approvals and of the admission mode. */
  readonly now: number;
  /**
   * A monotonic time in milliseconds, which is compared with the times of reports and refusals. Its origin is
   * arbitrary.
   */
  readonly steadyNow: number;
  /** The leader, which runs the planner. */
  readonly self: PeerId;
  readonly cluster: { readonly id: ClusterId; readonly name: string; readonly publicKey: string };
  /** The reports of the members that are alive, including the leader's own report. */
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
    /** The format that a node must read to join. Default: the format that every version reads. */
    readonly format?: number;
  };
  readonly admission: { readonly mode: AdmissionMode /** Epoch ms. */; readonly until: number | null };
  /** If a node has both an approval and a denial, this map holds the denial. */
  readonly verdicts: ReadonlyMap<PeerId, Verdict>;
  readonly outcomes: ReadonlyMap<EntryId, ClaimOutcome>;
  /** Each node's last refusal of a claim of this cluster: its code, and its time on the `steadyNow` clock. */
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
       * The member that delivers the certificate to the node right after the decision is closed. Set if the latest
       * report still shows the node as fresh, so that the delivery need not wait for a report that shows the node as
       * claimed.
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
  /** Releases a node from a claim of this cluster that can never succeed. */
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
  /** Why the node is in this stage. */
  readonly reason: string;
}

export interface Conflict {
  readonly kind: "other-cluster" | "two-clusters" | "lost-membership" | "removed-node";
  readonly detail: string;
  /** For `other-cluster`, the ID of that cluster. */
  readonly cluster?: string;
}

export interface AdmissionPlan {
  readonly steps: readonly AdmissionStep[];
  readonly pending: readonly PendingNode[];
  readonly conflicts: readonly Conflict[];
}
