import type { ClusterId, PeerId } from "../../ids/ids.ts";
import type { LobbyView } from "../lobby/messages.ts";
import type { SeenFounding } from "./neighbours.ts";
import { protocolTimes } from "./settings.ts";

/** One node that a provisional founder has asked. */
export interface Participant {
  readonly peer: PeerId;
  readonly status: "asked" | "accepted" | "confirmed" | "refused";
  /** Askings of the present round that failed or were refused. */
  readonly failures: number;
  readonly lastAskedAt: number;
  /** An asking is on its way. */
  readonly inFlight: boolean;
  /** All that its answers in this attempt saw; null before the first. */
  readonly lobbyView: LobbyView | null;
}

/** An attempt to found: the founder's memory of it. What must survive a crash is with the acceptors. */
export interface Attempt {
  readonly cluster: ClusterId;
  readonly startedAt: number;
  /** Since when the acceptors are being asked to confirm; null in the first round. */
  readonly confirmingSince: number | null;
  readonly participants: ReadonlyMap<PeerId, Participant>;
}

export interface AttemptFacts {
  readonly self: PeerId;
  readonly now: number;
  /** Until then the founder has not listened long enough in this run to ask or decide anything. */
  readonly listensUntil: number;
  readonly expect: number;
  /** The founder's own view. */
  readonly lobbyView: LobbyView;
  /** Eligible or already accepted nodes on the chosen subnet; null: no subnet is common to enough. */
  readonly reachable: readonly PeerId[];
}

export type AttemptStep =
  | { readonly step: "claim"; readonly peers: readonly PeerId[]; readonly wakeAt: number }
  | { readonly step: "confirm"; readonly peers: readonly PeerId[]; readonly wakeAt: number }
  | { readonly step: "commit"; readonly acceptors: readonly PeerId[] }
  /** Give the claims back. `rest`: it failed, so another may try first. */
  | { readonly step: "yield"; readonly backOff: boolean; readonly reason: string };

export function newAttempt(cluster: ClusterId, now: number): Attempt {
  return { cluster, startedAt: now, confirmingSince: null, participants: new Map() };
}

/** What a provisional founder does next. */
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
    // Some released themselves meanwhile: they can be claimed again.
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

/** A cluster, or a founding that goes before this one, seen by the founder or by an acceptor. */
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

/** Enough nodes, and a majority of all fresh nodes that they and the founder see. */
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
  // Also what released acceptors saw counts: a node does not vanish because nobody here sees it any more.
  for (const one of attempt.participants.values()) {
    for (const peer of one.lobbyView?.sees ?? []) all.add(peer);
    largestView = Math.max(largestView, one.lobbyView?.seesCount ?? 0);
  }
  // A list of peers is cut at its limit, so the longest view counts with its number, and its viewer.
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
  wanted: "accepted" | "confirmed",
  { now }: AttemptFacts,
): PeerId[] {
  return peers.filter((peer) => {
    const known = attempt.participants.get(peer);
    if (known === undefined) return true;
    if (known.inFlight || known.status === "confirmed" || known.status === wanted) return false;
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

/** The acceptors are many enough: the second round begins, with a clean count of failures. */
export function withConfirming(attempt: Attempt, now: number): Attempt {
  if (attempt.confirmingSince !== null) return attempt;
  const participants = [...attempt.participants].map(
    ([peer, one]) => [peer, { ...one, failures: 0 }] as const,
  );
  return { ...attempt, confirmingSince: now, participants: new Map(participants) };
}

/** An asking begins. */
export function withRequestSent(attempt: Attempt, peer: PeerId, now: number): Attempt {
  return change(attempt, peer, { inFlight: true, lastAskedAt: now });
}

/** An asking ends. `answer` null: nothing came back, which says nothing of what the node holds. */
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

/** The newer sight, with the nodes of the older one: a restarted acceptor has seen nobody yet. */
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
