import type { ClusterId } from "#ids/ids.ts";
import { oldestFormat } from "#version/formats.ts";
import type { RefusalCode } from "../lobby/messages.ts";
import type { ElectionFacts } from "./election.ts";
import { clusterOf, type HeldClaim, type Lifecycle } from "./lifecycle.ts";
import type { SeenFounding } from "./neighbours.ts";
import { protocolTimes } from "./settings.ts";

/** What a node knows when a claim with a valid proof arrives. */
export interface ClaimFacts
  extends Pick<ElectionFacts, "self" | "now" | "untried" | "quietMs" | "windowOpen" | "joining"> {
  /** When this daemon started, in epoch milliseconds. */
  readonly startedAt: number;
  /**
   * The time from which this node's discovery of other nodes is known to have worked, in epoch milliseconds. Null until
   * the first other node is discovered.
   */
  readonly discoveringSince: number | null;
  readonly lifecycle: Lifecycle;
  /** The clusters for which a member has presented a certificate in the last 30 s. */
  readonly clusters: readonly ClusterId[];
  /** The attempts to create a cluster that this node sees, except the attempt that the claim belongs to. */
  readonly foundings: readonly SeenFounding[];
  /** The newest format that the sender of the claim supports. Null while that is unknown. */
  readonly claimerFormat: number | null;
  /** Whether a visible node that belongs to the claim's cluster, or may found it, lacks `oldestFormat`. */
  readonly hasOutdatedNodes: boolean;
}

/**
 * A node's answer to a claim. `hold` means that the node must store the claim on disk and then accept it. `repeat`
 * means that the node has already stored the claim, and only has to accept it again.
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
 * Decides whether this node accepts a claim. A node holds at most one claim. It refuses a claim if it cannot be sure
 * that the claim comes from the right cluster.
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
    // The new claim comes from a member, which shows that the cluster has been created. The new claim replaces the
    // stored claim if the stored claim came from the founder, or has a lower decision number.
    if (held.by === "founder" || isLater(claim, held)) return { answer: "hold", claim };
    return { answer: "repeat" };
  }
  return refuse("not-fresh", "the node has already agreed to join another cluster");
}

function decideWhileFounding(facts: ClaimFacts, own: ClusterId, claim: HeldClaim): ClaimDecision {
  if (claim.by === "member") return decideWhileFresh(facts, claim);
  if (claim.cluster === own)
    return refuse("not-fresh", "the node is itself creating the cluster that it was invited to join");
  // This node and the sender are both creating a cluster. The node with the higher PeerId gives up its own attempt and
  // accepts the other node's claim, in a single write to disk.
  return claim.founder < facts.self
    ? decideWhileFresh(facts, claim)
    : refuse(
        "not-fresh",
        "the node is creating its own cluster, which takes precedence because the node has a lower ID than the inviting node",
      );
}

function decideWhileFresh(facts: ClaimFacts, claim: HeldClaim): ClaimDecision {
  if (!facts.windowOpen) return refuse("window-closed", "the node's join window is closed");
  if (facts.claimerFormat === null)
    return refuse("listening", "the node does not know the sender's version yet");
  // A claim does not name the cluster's format. The previous release also runs in formats below `oldestFormat`, and
  // does so while its cluster has an older node. The refusal has a code that every release can parse.
  if (facts.claimerFormat < oldestFormat || (facts.claimerFormat === oldestFormat && facts.hasOutdatedNodes))
    return refuse("not-this-cluster", "the cluster's format is too old for the node");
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
    // There may be a second cluster that this node has not discovered yet. Refuse claims until discovery has had enough
    // time, so that a cluster does not get the node merely by claiming it first.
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
  // The founder counts the fresh nodes that this node reports, to check that it has a majority. This node must
  // therefore have had time to discover other nodes before it accepts.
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
