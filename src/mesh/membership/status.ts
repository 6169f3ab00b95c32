import type { ClusterId, PeerId } from "#ids/ids.ts";
import type { Conflict } from "./admission-facts.ts";
import type { Lifecycle } from "./lifecycle.ts";
import { isSeen, type Neighbour, type ProvenCluster } from "./neighbours.ts";

export type ShownState = "fresh" | "claimed" | "member" | "removed";

/** This node's membership state, as the command `mesh status` and the node's mDNS announcement report it. */
export interface MembershipStatus {
  readonly state: ShownState;
  /** The exact lifecycle state, for callers that must distinguish `founding` from `claimed`. */
  readonly lifecycle: Lifecycle["state"];
  readonly cluster: { readonly id: ClusterId; readonly name: string; readonly publicKey: string } | null;
  /** The join window. `until` is an RFC 3339 time, or null while the window is closed. */
  readonly window: { readonly open: boolean; readonly until: string | null };
  /** What the node is waiting for, or null if it is not waiting. */
  readonly waitingFor: string | null;
  readonly joining: ClusterId | null;
  readonly neighbours: readonly ShownNeighbour[];
  readonly clusters: readonly ProvenCluster[];
  readonly conflicts: readonly Conflict[];
}

/** A neighbour whose lobby answers, as the status lists it. */
export interface ShownNeighbour {
  readonly id: PeerId;
  readonly name: string;
  readonly version: string;
  readonly address: string;
  readonly port: number;
  readonly state: ShownState;
  readonly windowOpen: boolean;
  /** The cluster whose certificate the neighbour has presented. */
  readonly cluster: ClusterId | null;
  /** RFC 3339. */
  readonly firstSeen: string;
  readonly lastSeen: string;
}

/**
 * Maps a lifecycle state to the state that other nodes and the operator see. A node that is creating a cluster is shown
 * as `claimed`, because it is no longer available to other founders.
 */
export function shownState(state: Lifecycle["state"]): ShownState {
  switch (state) {
    case "fresh":
      return "fresh";
    case "claimed":
    case "founding":
    case "founded":
      return "claimed";
    case "member":
      return "member";
    case "removed":
      return "removed";
  }
}

export function shownCluster(lifecycle: Lifecycle): MembershipStatus["cluster"] {
  switch (lifecycle.state) {
    case "claimed": {
      const { cluster, name, clusterKey } = lifecycle.claim;
      return { id: cluster, name, publicKey: clusterKey };
    }
    case "founding":
    case "founded":
      return { id: lifecycle.key.id, name: lifecycle.name, publicKey: lifecycle.key.publicKey };
    case "member": {
      const { cluster, clusterKey } = lifecycle.certificate;
      return { id: cluster, name: lifecycle.clusterName, publicKey: clusterKey };
    }
    default:
      return null;
  }
}

export function shownNeighbours(neighbours: readonly Neighbour[], now: number): ShownNeighbour[] {
  return neighbours
    .filter((one) => isSeen(one, now))
    .map(({ peer, address, port, hello, certificate, firstSeen, answeredAt }) => ({
      id: peer,
      name: hello.name,
      version: hello.version,
      address,
      port,
      state: hello.state,
      windowOpen: hello.window.open,
      cluster: certificate?.cluster ?? null,
      firstSeen: new Date(firstSeen).toISOString(),
      lastSeen: new Date(answeredAt).toISOString(),
    }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/**
 * Reports unexpected clusters on the network. For a fresh node, it is a conflict to see more than one cluster. For a
 * member, every visible cluster other than its own is a conflict.
 */
export function conflictsOf(lifecycle: Lifecycle, clusters: readonly ProvenCluster[]): Conflict[] {
  const list = clusters.map(({ id, name }) => `${name} (${id})`).join(", ");
  if (lifecycle.state === "fresh" && clusters.length > 1) {
    return [
      {
        kind: "two-clusters",
        detail: `this node sees ${list}`,
      },
    ];
  }
  if (lifecycle.state !== "member") return [];
  return clusters
    .filter(({ id }) => id !== lifecycle.certificate.cluster)
    .map(({ id, name }) => ({
      kind: "other-cluster",
      cluster: id,
      detail: `cluster ${name} (${id}) is also on this network`,
    }));
}

/** Formats epoch milliseconds as RFC 3339. */
export function timeText(at: number | null): string | null {
  return at === null ? null : new Date(at).toISOString();
}
