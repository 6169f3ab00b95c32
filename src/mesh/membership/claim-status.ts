import type { PeerId } from "#ids/ids.ts";
import type { MemberCertificate, Tombstone } from "../identity/certificate.ts";
import type { ClaimStatusRequest, DecisionNumber } from "../lobby/messages.ts";
import { clusterOf, type Lifecycle } from "./lifecycle.ts";

/** What a member's copy of the journal records about one node. */
export interface JournalStatus {
  /** The number of the last record in the copy, or null if the copy is empty. */
  readonly head: DecisionNumber | null;
  /** The node's certificate, if it was admitted and has not been removed since. */
  readonly certificate: MemberCertificate | null;
  readonly tombstone: Tombstone | null;
  /** The state of the node's latest `member.admit` entry. */
  readonly admission: "open" | "done" | "abandoned" | null;
  /** Whether an operator's denial of the node is in effect. */
  readonly denied: boolean;
}

export type ClaimStatus =
  | { readonly status: "founding" | "reserved" | "behind" | "unknown" }
  | { readonly status: "admitted"; readonly certificate: MemberCertificate };

/**
 * Answers a claimed node that asks for the status of its claim. The reply `unknown` makes the node drop the claim, so
 * this reply is given only if the claim can never succeed.
 */
export function claimStatus(
  lifecycle: Lifecycle,
  journal: ((peer: PeerId) => JournalStatus) | null,
  requester: PeerId,
  { cluster, number }: Pick<ClaimStatusRequest, "cluster" | "number">,
): ClaimStatus {
  // This node does not belong to the cluster that the requester asks about. If this node was that cluster's founder, it
  // has given up its attempt and deleted the cluster's key. The cluster can then never be created, so the requester
  // should drop its claim.
  if (clusterOf(lifecycle) !== cluster) return { status: "unknown" };
  switch (lifecycle.state) {
    case "founding":
      return { status: "founding" };
    case "founded":
    case "member":
      break;
    case "claimed":
      return { status: "behind" };
    default:
      return { status: "unknown" };
  }
  if (journal === null) return { status: lifecycle.state === "founded" ? "reserved" : "behind" };
  return statusFromJournal(journal(requester), number);
}

function statusFromJournal(known: JournalStatus, number: DecisionNumber | null): ClaimStatus {
  if (known.certificate !== null) return { status: "admitted", certificate: known.certificate };
  if (known.tombstone !== null) return { status: "unknown" };
  if (known.admission === "open") return { status: "reserved" };
  if (number !== null) {
    return { status: isBefore(known.head, number) ? "behind" : "unknown" };
  }
  // A claim without a decision number came from the founder, before the cluster existed. The leader will open a
  // decision to admit such a node later, so answer `reserved`. The exceptions are that the leader has already abandoned
  // the node's admission, or that an operator has denied the node.
  return { status: known.admission === "abandoned" || known.denied ? "unknown" : "reserved" };
}

function isBefore(head: DecisionNumber | null, number: DecisionNumber): boolean {
  if (head === null) return true;
  if (head.generation !== number.generation) return head.generation < number.generation;
  return head.revision < number.revision;
}
