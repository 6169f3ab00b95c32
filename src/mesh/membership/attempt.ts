import type { ClusterId, PeerId } from "#ids/ids.ts";
import type { LobbyView } from "../lobby/messages.ts";
import type { SeenFounding } from "./neighbours.ts";
import { protocolTimes } from "./settings.ts";

/** A node to which the founder has sent a claim. */
export interface Participant {
  readonly peer: PeerId;
  readonly status: "asked" | "accepted" | "confirmed" | "refused";
  /**
   * The number of requests to this node that failed or were refused in the attempt's current round. The first round
   * sends claims, and the second round asks for confirmations.
   */
  readonly failures: number;
  readonly lastAskedAt: number;
  /** A request to the node is in flight. */
  readonly inFlight: boolean;
  /**
   * The nodes and clusters that this participant sees, merged from all its replies during this attempt. Null before its
   * first reply.
   */
  readonly lobbyView: LobbyView | null;
}

/**
 * The founder's in-memory state of an attempt to create a cluster. This state need not survive a crash, because each
 * node that accepts a claim stores the claim on its own disk.
 */
export interface Attempt {
  readonly cluster: ClusterId;
  readonly startedAt: number;
  /**
   * An attempt has two rounds: the founder first claims the nodes, and then asks them to confirm. This is the time at
   * which the second round began, or null during the first round.
   */
  readonly confirmingSince: number | null;
  readonly participants: ReadonlyMap<PeerId, Participant>;
}

export interface AttemptFacts {
  readonly self: PeerId;
  readonly now: number;
  /**
   * The founder sends no claim before this time, because it has only just started and is still discovering other nodes.
   */
  readonly listensUntil: number;
  readonly expect: number;
  /** The nodes and clusters that the founder itself sees. */
  readonly lobbyView: LobbyView;
  /**
   * The nodes in the cluster's future public network that are fresh and can be claimed, or that have already accepted
   * this attempt's claim. Empty if no public network could be chosen.
   */
  readonly reachable: readonly PeerId[];
}

export type AttemptStep =
  | { readonly step: "claim"; readonly peers: readonly PeerId[]; readonly wakeAt: number }
  | { readonly step: "confirm"; readonly peers: readonly PeerId[]; readonly wakeAt: number }
  | { readonly step: "commit"; readonly acceptors: readonly PeerId[] }
  /**
   * Give up the attempt and release the claimed nodes. `backOff` is true if the attempt failed, so that another node
   * should try next. It is false if the attempt only gives way to another cluster or founder.
   */
  | { readonly step: "yield"; readonly backOff: boolean; readonly reason: string };

export function newAttempt(cluster: ClusterId, now: number): Attempt {
  return { cluster, startedAt: now, confirmingSince: null, participants: new Map() };
}

/** Decides the next step of a node that is creating a cluster. */
export function nextStep(attempt: Attempt, facts: AttemptFacts): AttemptStep {
  const obstacle = findObstacle(attempt, facts);
  if (obstacle !== undefined) return { step: "yield", backOff: false, reason: obstacle };
  if (facts.now - attempt.startedAt >= protocolTimes.foundingMs) {
    return { step: "yield", backOff: true, reason: shortfall(attempt, facts) };
  }
  if (facts.now < facts.listensUntil) return { step: "claim", peers: [], wakeAt: facts.listensUntil };
  const participants = [...attempt.participants.values()].filter(({ peer }) =>
    facts.reachable.includes(peer),
  );
  const holding = participants.filter(({ status }) => status === "accepted" || status === "confirmed");
  if (attempt.confirmingSince === null) {
    const settled = facts.reachable.every((peer) => {
      const known = attempt.participants.get(peer);
      return known !== undefined && (known.status !== "asked" || known.failures > 0);
    });
    const overdue = facts.now - attempt.startedAt >= protocolTimes.roundMs;
    if (!(settled || overdue) || !isSupported(attempt, holding, facts)) {
      return {
        step: "claim",
        peers: peersDue(attempt, facts.reachable, "accepted", facts),
        wakeAt: wakeAt(attempt, facts),
      };
    }
    return { step: "confirm", peers: peersOf(holding), wakeAt: wakeAt(attempt, facts) };
  }
  const confirmed = participants.filter(({ status }) => status === "confirmed");
  const settled = confirmed.length === holding.length;
  const overdue = facts.now - attempt.confirmingSince >= protocolTimes.roundMs;
  if ((settled || overdue) && isSupported(attempt, confirmed, facts)) {
    return { step: "commit", acceptors: peersOf(confirmed) };
  }
  if (!isSupported(attempt, holding, facts)) {
    // Some nodes have dropped this founder's claim since they accepted it, and the remaining nodes are too few to
    // create the cluster. Send the claim again to the nodes that do not hold it.
    return {
      step: "claim",
      peers: peersDue(attempt, facts.reachable, "accepted", facts),
      wakeAt: wakeAt(attempt, facts),
    };
  }
  return {
    step: "confirm",
    peers: peersDue(attempt, peersOf(holding), "confirmed", facts),
    wakeAt: wakeAt(attempt, facts),
  };
}

/**
 * Returns the reason why the founder must give up, or undefined if there is no such reason. The founder must give up if
 * it or a participant sees an existing cluster, or another founder's attempt that takes precedence.
 */
function findObstacle(attempt: Attempt, { self, lobbyView }: AttemptFacts): string | undefined {
  const views = [lobbyView, ...[...attempt.participants.values()].flatMap((one) => one.lobbyView ?? [])];
  for (const { clusters, foundings } of views) {
    const cluster = clusters.find((id) => id !== attempt.cluster);
    if (cluster !== undefined) return `cluster ${cluster} already exists`;
    const founding = foundings.find((one) => one.cluster !== attempt.cluster && takesPrecedence(one, self));
    if (founding !== undefined) return `${founding.founder ?? "another node"} is creating a cluster`;
  }
  return undefined;
}

export function takesPrecedence(founding: SeenFounding, self: PeerId): boolean {
  return founding.firm || (founding.founder !== null && founding.founder < self);
}

/**
 * Whether the attempt has enough support. The supporters are the founder and the nodes in `holding`. There must be at
 * least `expect` supporters, and they must be a majority of all fresh nodes that the founder or any participant sees.
 */
function isSupported(attempt: Attempt, holding: readonly Participant[], facts: AttemptFacts): boolean {
  const { support, total } = countSupport(attempt, holding, facts);
  return support >= facts.expect && 2 * support > total;
}

function countSupport(
  attempt: Attempt,
  holding: readonly Participant[],
  { self, lobbyView }: AttemptFacts,
): { support: number; total: number } {
  const all = new Set<PeerId>([self, ...lobbyView.sees, ...peersOf(holding)]);
  let largestView = lobbyView.seesCount;
  // The founder needs a majority of all fresh nodes. Include in that total the nodes that any participant has reported,
  // even a participant that no longer holds the claim. A reported node may still exist although no current supporter
  // sees it.
  for (const one of attempt.participants.values()) {
    for (const peer of one.lobbyView?.sees ?? []) all.add(peer);
    largestView = Math.max(largestView, one.lobbyView?.seesCount ?? 0);
  }
  // A node may truncate its list of the fresh nodes that it sees, but it reports their exact number in `seesCount`. The
  // total number of fresh nodes is therefore at least the largest `seesCount`, plus one for the reporting node itself.
  return { support: holding.length + 1, total: Math.max(all.size, largestView + 1) };
}

function shortfall(attempt: Attempt, facts: AttemptFacts): string {
  const holding = [...attempt.participants.values()].filter(
    ({ status }) => status === "accepted" || status === "confirmed",
  );
  const { support, total } = countSupport(attempt, holding, facts);
  return `only ${support} of ${total} nodes agreed to create a cluster within 30 s (at least ${facts.expect} must agree, and they must be a majority)`;
}

function peersDue(
  attempt: Attempt,
  peers: readonly PeerId[],
  desired: "accepted" | "confirmed",
  { now }: AttemptFacts,
): PeerId[] {
  return peers.filter((peer) => {
    const known = attempt.participants.get(peer);
    if (known === undefined) return true;
    if (known.inFlight || known.status === "confirmed" || known.status === desired) return false;
    return now - known.lastAskedAt >= protocolTimes.retryMs || known.failures === 0;
  });
}

function wakeAt(attempt: Attempt, { now }: AttemptFacts): number {
  const retries = [...attempt.participants.values()]
    .filter(({ inFlight, status }) => !inFlight && status !== "confirmed")
    .map(({ lastAskedAt }) => lastAskedAt + protocolTimes.retryMs);
  const rounds = [attempt.startedAt, attempt.confirmingSince ?? attempt.startedAt].map(
    (at) => at + protocolTimes.roundMs,
  );
  const ahead = [...retries, ...rounds, attempt.startedAt + protocolTimes.foundingMs].filter(
    (at) => at > now,
  );
  return ahead.length === 0 ? now + protocolTimes.retryMs : Math.min(...ahead);
}

function peersOf(participants: readonly Participant[]): PeerId[] {
  return participants.map(({ peer }) => peer).sort();
}

/**
 * Returns the attempt in its second round, in which the founder asks the nodes to confirm. Each participant's failure
 * count is reset.
 */
export function withConfirming(attempt: Attempt, now: number): Attempt {
  if (attempt.confirmingSince !== null) return attempt;
  const participants = [...attempt.participants].map(
    ([peer, one]) => [peer, { ...one, failures: 0 }] as const,
  );
  return { ...attempt, confirmingSince: now, participants: new Map(participants) };
}

/** Records that a request to the peer was sent. */
export function withRequestSent(attempt: Attempt, peer: PeerId, now: number): Attempt {
  return change(attempt, peer, { inFlight: true, lastAskedAt: now });
}

/** Records the result of a request. `answer` is null if no reply arrived, which leaves the node's status unchanged. */
export function withAnswer(
  attempt: Attempt,
  peer: PeerId,
  answer: {
    readonly status: "accepted" | "confirmed" | "refused";
    readonly lobbyView: LobbyView | null;
  } | null,
): Attempt {
  const known = attempt.participants.get(peer);
  if (answer === null)
    return change(attempt, peer, { inFlight: false, failures: (known?.failures ?? 0) + 1 });
  const lobbyView =
    answer.lobbyView === null
      ? (known?.lobbyView ?? null)
      : mergeViews(known?.lobbyView ?? null, answer.lobbyView);
  const failures = answer.status === "refused" ? (known?.failures ?? 0) + 1 : 0;
  return change(attempt, peer, { inFlight: false, status: answer.status, failures, lobbyView });
}

/**
 * Merges two lobby views from the same participant. The nodes in the older view are kept, because a participant that
 * has just restarted does not see any nodes yet.
 */
function mergeViews(older: LobbyView | null, newer: LobbyView): LobbyView {
  if (older === null) return newer;
  return {
    ...newer,
    sees: [...new Set([...older.sees, ...newer.sees])],
    seesCount: Math.max(older.seesCount, newer.seesCount),
  };
}

function change(attempt: Attempt, peer: PeerId, changed: Partial<Participant>): Attempt {
  const known: Participant = attempt.participants.get(peer) ?? {
    peer,
    status: "asked",
    failures: 0,
    lastAskedAt: 0,
    inFlight: false,
    lobbyView: null,
  };
  return { ...attempt, participants: new Map(attempt.participants).set(peer, { ...known, ...changed }) };
}
