import type { ClusterId, PeerId } from "../../ids/ids.ts";
import { hasExpired, type MemberCertificate } from "../identity/certificate.ts";
import type { HelloReply, LobbyView } from "../lobby/messages.ts";
import { maxListedClusters, maxListedFoundings, maxListedNetworks, maxSeenPeers } from "../lobby/messages.ts";
import { protocolTimes } from "./settings.ts";

/** A node whose lobby has answered: its PeerId is proved, the rest is what it says. */
export interface Neighbour {
  readonly peer: PeerId;
  /** Address and lobby port where it answered. */
  readonly address: string;
  readonly port: number;
  readonly hello: HelloReply;
  /** Its certificate, verified and its own, or null. */
  readonly certificate: MemberCertificate | null;
  /** Epoch milliseconds. */
  readonly firstSeen: number;
  readonly answeredAt: number;
  /** Askings since then that got no answer. */
  readonly failures: number;
}

/** Unanswered askings after which a neighbour counts as gone. */
const lostAfterFailures = 3;

export function isSeen(neighbour: Neighbour, now: number): boolean {
  return now - neighbour.answeredAt <= protocolTimes.seenMs && neighbour.failures < lostAfterFailures;
}

/** A node that could take part in a founding: fresh, window open, not waiting for another cluster. */
export function isEligible({ hello }: Neighbour): boolean {
  return hello.state === "fresh" && hello.window.open && hello.joining === null;
}

/** A node without a cluster: it may be in the majority of some founding. */
function isClusterless({ hello }: Neighbour): boolean {
  if (hello.state === "fresh") return hello.window.open;
  return hello.state === "claimed" && (hello.founding !== null || hello.claim?.founder != null);
}

export interface ProvenCluster {
  readonly id: ClusterId;
  /** As its members call it; a name proves nothing. */
  readonly name: string;
  /** Base64 of its raw Ed25519 public key. */
  readonly publicKey: string;
  /** Those whose certificate is good still: without any it can claim nobody, and may have been off for long. */
  readonly members: readonly PeerId[];
  readonly lastProof: number;
}

/**
 * Clusters that a member has proved in the last 30 s, by id. A certificate that has ended commands nobody, but there is
 * a cluster all the same: one that was off for longer gets others once its voters are there, and none is to be founded
 * beside it meanwhile.
 */
export function provenClusters(neighbours: Iterable<Neighbour>, now: number): ProvenCluster[] {
  const found = new Map<ClusterId, ProvenCluster>();
  for (const neighbour of neighbours) {
    const { certificate, answeredAt, peer, hello } = neighbour;
    if (certificate === null || now - answeredAt > protocolTimes.proofMs) continue;
    const known = found.get(certificate.cluster);
    const unexpired = hasExpired(certificate, now) ? [] : [peer];
    found.set(certificate.cluster, {
      id: certificate.cluster,
      name: known?.name ?? hello.cluster?.name ?? "",
      publicKey: certificate.clusterKey,
      members: [...(known?.members ?? []), ...unexpired].sort(),
      lastProof: Math.max(known?.lastProof ?? 0, answeredAt),
    });
  }
  return [...found.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** A founding seen in greetings. `firm`: it may be final, so no other may come about beside it. */
export interface SeenFounding {
  readonly cluster: ClusterId;
  readonly founder: PeerId | null;
  readonly firm: boolean;
}

/** Foundings that others take part in, except that of `own`. */
export function seenFoundings(
  neighbours: Iterable<Neighbour>,
  now: number,
  own: ClusterId | null,
): SeenFounding[] {
  const found = new Map<ClusterId, SeenFounding>();
  const add = (cluster: ClusterId, founder: PeerId | null, firm: boolean): void => {
    if (cluster === own) return;
    const known = found.get(cluster);
    found.set(cluster, {
      cluster,
      founder: known?.founder ?? founder,
      firm: firm || known?.firm === true,
    });
  };
  for (const neighbour of neighbours) {
    const { hello, peer } = neighbour;
    if (hello.state !== "claimed") continue;
    // A claim by a member means that the cluster exists, even when no member of it is seen here.
    const firm = hello.founded || hello.claim?.founder === null || hello.claim?.confirmed === true;
    // What may be a cluster is remembered like one that was proven: its nodes may only have lost power together.
    const remembered = firm && now - neighbour.answeredAt <= protocolTimes.proofMs;
    if (!remembered && !isSeen(neighbour, now)) continue;
    if (hello.founding !== null) add(hello.founding, peer, firm);
    if (hello.claim !== null) add(hello.claim.cluster, hello.claim.founder, firm);
  }
  return [...found.values()].sort(
    (a, b) => Number(b.firm) - Number(a.firm) || (a.cluster < b.cluster ? -1 : 1),
  );
}

/** What this node tells others of its view. Lists are cut at their limits, numbers are not. */
export function lobbyViewOf(
  neighbours: readonly Neighbour[],
  now: number,
  own: ClusterId | null,
  networks: readonly string[],
): LobbyView {
  const sees = neighbours
    .filter((neighbour) => isSeen(neighbour, now) && isClusterless(neighbour))
    .map(({ peer }) => peer)
    .sort();
  return {
    sees: sees.slice(0, maxSeenPeers),
    seesCount: sees.length,
    clusters: provenClusters(neighbours, now)
      .map(({ id }) => id)
      .slice(0, maxListedClusters),
    foundings: seenFoundings(neighbours, now, own).slice(0, maxListedFoundings),
    networks: networks.slice(0, maxListedNetworks),
  };
}
