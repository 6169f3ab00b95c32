import type { ClusterId, PeerId } from "../../ids/ids.ts";
import { hasExpired, type MemberCertificate } from "../identity/certificate.ts";
import type { HelloReply, LobbyView } from "../lobby/messages.ts";
import { maxListedClusters, maxListedFoundings, maxListedNetworks, maxSeenPeers } from "../lobby/messages.ts";
import { protocolTimes } from "./settings.ts";

/** A node whose lobby has answered a hello. Its PeerId is proved, but the content of its reply is not. */
export interface Neighbour {
  readonly peer: PeerId;
  /** The address and lobby port at which the node answered. */
  readonly address: string;
  readonly port: number;
  readonly hello: HelloReply;
  /** The node's certificate, if it is valid and names this node. */
  readonly certificate: MemberCertificate | null;
  /** Epoch milliseconds. */
  readonly firstSeen: number;
  readonly answeredAt: number;
  /** The number of unanswered hellos since `answeredAt`. */
  readonly failures: number;
}

/** A neighbour counts as gone after this many unanswered hellos. */
const lostAfterFailures = 3;

export function isSeen(neighbour: Neighbour, now: number): boolean {
  return now - neighbour.answeredAt <= protocolTimes.seenMs && neighbour.failures < lostAfterFailures;
}

/**
 * Whether a node could take part in creating a cluster: it is fresh, its join window is open, and it has not chosen a
 * cluster.
 */
export function isEligible({ hello }: Neighbour): boolean {
  return hello.state === "fresh" && hello.window.open && hello.joining === null;
}

/** Whether a node has no cluster yet, and so could count towards some founder's majority. */
function isClusterless({ hello }: Neighbour): boolean {
  if (hello.state === "fresh") return hello.window.open;
  return hello.state === "claimed" && (hello.founding !== null || hello.claim?.founder != null);
}

export interface ProvenCluster {
  readonly id: ClusterId;
  /** The name that the cluster's members report, which is not verified. */
  readonly name: string;
  /** The cluster's raw Ed25519 public key in base64. */
  readonly publicKey: string;
  /**
   * The members whose certificates have not expired. If there are none, the cluster cannot claim nodes, and may have
   * been switched off for a long time.
   */
  readonly members: readonly PeerId[];
  readonly lastProof: number;
}

/**
 * The clusters for which a member has presented a certificate in the last 30 s, sorted by ID. An expired certificate
 * authorises nothing, but still shows that a cluster exists. Such a cluster renews its certificates once its voters are
 * running, and no second cluster may be created in the meantime.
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

/**
 * An attempt to create a cluster, as seen in hello replies. `firm` means that the cluster may already exist, so no
 * other cluster may be created.
 */
export interface SeenFounding {
  readonly cluster: ClusterId;
  readonly founder: PeerId | null;
  readonly firm: boolean;
}

/** The attempts to create a cluster that the neighbours take part in, except the attempt for the cluster `own`. */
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
    // A claim by a member means that the cluster exists, even if this node sees none of its members.
    const firm = hello.founded || hello.claim?.founder === null || hello.claim?.confirmed === true;
    // Remember a cluster that may exist for as long as a proven one, because its nodes may merely have lost power
    // together.
    const remembered = firm && now - neighbour.answeredAt <= protocolTimes.proofMs;
    if (!remembered && !isSeen(neighbour, now)) continue;
    if (hello.founding !== null) add(hello.founding, peer, firm);
    if (hello.claim !== null) add(hello.claim.cluster, hello.claim.founder, firm);
  }
  return [...found.values()].sort(
    (a, b) => Number(b.firm) - Number(a.firm) || (a.cluster < b.cluster ? -1 : 1),
  );
}

/** Builds the view that this node reports to others. The lists are truncated, but `seesCount` is exact. */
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
