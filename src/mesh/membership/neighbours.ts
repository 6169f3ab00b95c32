import type { ClusterId, PeerId } from "#ids/ids.ts";
import { initialFormat, oldestFormat } from "#version/formats.ts";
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
  /** The neighbour's certificate. Null unless the certificate is valid and was issued to this neighbour. */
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

/** The newest format that the node's version supports. */
export function formatOfNode({ hello }: Neighbour): number {
  return hello.format ?? initialFormat;
}

/**
 * Whether a node could take part in creating a cluster: it is fresh, its join window is open, it has not chosen a
 * cluster, and its version is recent enough.
 */
export function isEligible(neighbour: Neighbour): boolean {
  const { state, window, joining } = neighbour.hello;
  return state === "fresh" && window.open && joining === null && formatOfNode(neighbour) >= oldestFormat;
}

/**
 * Whether a node belongs to no existing cluster, and could take part in creating one. A founder needs the support of a
 * majority of these nodes.
 */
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
   * The cluster's visible members whose certificates have not expired. If the list is empty, the cluster cannot claim
   * nodes. That can happen if the whole cluster was switched off for a long time.
   */
  readonly members: readonly PeerId[];
  readonly lastProof: number;
}

/**
 * The clusters that are known to exist, because one of their members has presented a certificate in the last 30 s. The
 * list is sorted by ID.
 *
 * An expired certificate counts too. It authorises nothing, but still shows that the cluster exists. That cluster
 * renews its certificates once its voters are running, and no second cluster may be created in the meantime.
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
    // An attempt is `firm` if its cluster may already exist: the founder has committed, or a node has confirmed the
    // founder's claim. A claim whose `founder` is null came from a member. Such a claim shows that the cluster exists,
    // even if this node sees none of the cluster's members.
    const firm = hello.founded || hello.claim?.founder === null || hello.claim?.confirmed === true;
    // If the attempt may already have created a cluster, remember it for `proofMs` after the neighbour's last answer.
    // The cluster's nodes may only be silent because they all lost power.
    const remembered = firm && now - neighbour.answeredAt <= protocolTimes.proofMs;
    if (!remembered && !isSeen(neighbour, now)) continue;
    if (hello.founding !== null) add(hello.founding, peer, firm);
    if (hello.claim !== null) add(hello.claim.cluster, hello.claim.founder, firm);
  }
  return [...found.values()].sort(
    (a, b) => Number(b.firm) - Number(a.firm) || (a.cluster < b.cluster ? -1 : 1),
  );
}

/**
 * Builds this node's lobby view: the nodes, clusters and attempts that it sees, as it reports them to other nodes. The
 * lists may be truncated, but `seesCount` is exact.
 */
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
