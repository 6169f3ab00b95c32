import type { ClusterId, PeerId } from "../../ids/ids.ts";
import type { RefusalCode } from "../lobby/messages.ts";
import type { HeldClaim, Lifecycle } from "./lifecycle.ts";
import { clusterOf } from "./lifecycle.ts";
import type { SeenFounding } from "./neighbours.ts";
import { protocolTimes } from "./settings.ts";

/** What a node knows when a claim with a valid proof arrives. */
export interface ClaimFacts {
  readonly self: PeerId;
  readonly now: number;
  /** When this daemon started, in epoch milliseconds. */
  readonly startedAt: number;
  /** Since when this node has been able to discover other nodes, in epoch milliseconds. Null until it discovers one. */
  readonly discoveringSince: number | null;
  /** The number of discovered lobbies that have neither answered nor failed yet. */
  readonly untried: number;
  readonly quietMs: number;
  readonly lifecycle: Lifecycle;
  readonly windowOpen: boolean;
  readonly joining: ClusterId | null;
  /** The clusters for which a member has presented a certificate in the last 30 s. */
  readonly clusters: readonly ClusterId[];
  /** The attempts to create a cluster that this node sees, except the attempt that the claim belongs to. */
  readonly foundings: readonly SeenFounding[];
}

/**
 * `hold` means: store the claim on disk, and then accept it. `repeat` means: the claim is already stored, so accept it
 * again.
 */
export type ClaimDecision =
  | { readonly answer: "hold"; readonly claim: HeldClaim }
  | { readonly answer: "repeat" }
  | {
      readonly answer: "refuse";
      readonly code: RefusalCode;
      readonly reason: string;
      readonly retryInMs?: number;
    };

/**
 * Decides whether to accept a claim. A node holds at most one claim, and refuses if it might be joining the wrong
 * cluster.
 */
export function decideClaim(facts: ClaimFacts, claim: HeldClaim): ClaimDecision {
  const { lifecycle } = facts;
  switch (lifecycle.state) {
    case "claimed":
      return decideWhileClaimed(lifecycle.claim, claim);
    case "founding":
      return decideWhileFounding(facts, lifecycle.key.id, claim);
    case "fresh":
      return decideWhileFresh(facts, claim);
    case "member":
      return clusterOf(lifecycle) === claim.cluster && claim.by === "member"
        ? { answer: "repeat" }
        : refuse("not-fresh", "the node is already a member of a cluster");
    case "founded":
      return refuse("not-fresh", "the node has created its own cluster");
    case "removed":
      return refuse("not-fresh", "the node was removed from a cluster");
  }
}

function decideWhileClaimed(held: HeldClaim, claim: HeldClaim): ClaimDecision {
  if (held.cluster === claim.cluster) {
    if (claim.by === "founder") {
      return held.by === "member" || held.founder === claim.founder
        ? { answer: "repeat" }
        : refuse("not-fresh", "another node is creating the same cluster");
    }
    // The cluster now exists and has reserved an admission. That claim replaces a founder's claim or an earlier
    // reservation.
    if (held.by === "founder" || isLater(claim, held)) return { answer: "hold", claim };
    return { answer: "repeat" };
  }
  return refuse("not-fresh", "the node has already agreed to join another cluster");
}

function decideWhileFounding(facts: ClaimFacts, own: ClusterId, claim: HeldClaim): ClaimDecision {
  if (claim.by === "member") return decideWhileFresh(facts, claim);
  if (claim.cluster === own)
    return refuse("not-fresh", "the node is itself creating the cluster that it was invited to join");
  // Both nodes are creating a cluster. The higher PeerId gives up its attempt, in the same write that accepts the
  // claim.
  return claim.founder < facts.self
    ? decideWhileFresh(facts, claim)
    : refuse(
        "not-fresh",
        "the node is creating its own cluster, which takes precedence because the node has a lower ID than the inviting node",
      );
}

function decideWhileFresh(facts: ClaimFacts, claim: HeldClaim): ClaimDecision {
  if (!facts.windowOpen) return refuse("window-closed", "the node's join window is closed");
  if (facts.joining !== null) {
    return facts.joining === claim.cluster
      ? { answer: "hold", claim }
      : refuse(
          "not-this-cluster",
          "an operator chose another cluster for the node by running `microceph mesh join`",
        );
  }
  const others = facts.clusters.filter((cluster) => cluster !== claim.cluster);
  if (claim.by === "member") {
    if (others.length > 0) {
      return refuse("two-clusters", "the node sees more than one cluster, and no operator has chosen one");
    }
    // This node may not have discovered a second cluster yet. Wait, so that a cluster does not win merely by claiming
    // first.
    const remainingMs =
      (facts.discoveringSince ?? facts.startedAt) + protocolTimes.minDiscoveryMs - facts.now;
    if (remainingMs <= 0 && facts.untried === 0) return { answer: "hold", claim };
    const retryInMs = Math.min(remainingMs, protocolTimes.minDiscoveryMs);
    return {
      ...refuse("listening", "the node is still discovering other nodes"),
      ...(remainingMs > 0 && { retryInMs }),
    };
  }
  if (facts.clusters.length > 0)
    return refuse("other-cluster", "the node has discovered an existing cluster");
  // The founder computes its majority from this node's view, so the node must listen for a while before it accepts.
  if (facts.now - facts.startedAt < facts.quietMs)
    return refuse("listening", "the node has only just started");
  const other = facts.foundings.find(
    ({ firm, founder, cluster }) =>
      cluster !== claim.cluster && (firm || (founder !== null && founder < claim.founder)),
  );
  if (other !== undefined) {
    return refuse("other-founding", "the node has discovered another new cluster, which takes precedence");
  }
  return { answer: "hold", claim };
}

function isLater(a: Extract<HeldClaim, { by: "member" }>, b: Extract<HeldClaim, { by: "member" }>): boolean {
  return (
    a.number.generation > b.number.generation ||
    (a.number.generation === b.number.generation && a.number.revision > b.number.revision)
  );
}

function refuse(code: RefusalCode, reason: string): Extract<ClaimDecision, { answer: "refuse" }> {
  return { answer: "refuse", code, reason };
}

/** Whether an unconfirmed claim has expired because its founder has been silent for too long. */
export function hasClaimTimedOut(claim: HeldClaim, heardAt: number, now: number): boolean {
  return claim.by === "founder" && !claim.confirmed && now - heardAt >= protocolTimes.founderSilenceMs;
}
