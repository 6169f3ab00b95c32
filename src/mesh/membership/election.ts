import { counted } from "#ids/counted.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import type { InterfaceFact } from "./cidr.ts";
import { isEligible, isSeen, type Neighbour, type ProvenCluster, type SeenFounding } from "./neighbours.ts";
import { outdatedNodesReason } from "./outdated-nodes.ts";
import { choosePublicNetwork, ownNetworks, type ReachedNode } from "./public-network.ts";
import { protocolTimes } from "./settings.ts";

/** The inputs with which a fresh node decides whether to create a cluster. */
export interface ElectionFacts {
  readonly self: PeerId;
  readonly now: number;
  readonly expect: number;
  readonly quietMs: number;
  readonly windowOpen: boolean;
  /** After a failed attempt, the node creates no cluster until this time (epoch milliseconds). */
  readonly backoffUntil: number;
  readonly joining: ClusterId | null;
  readonly neighbours: readonly Neighbour[];
  readonly clusters: readonly ProvenCluster[];
  readonly foundings: readonly SeenFounding[];
  /**
   * The number of discovered nodes whose state is still unknown, because the hellos to their lobbies have neither been
   * answered nor failed yet.
   */
  readonly untried: number;
  readonly interfaces: readonly InterfaceFact[];
  /**
   * When the set of visible fresh nodes last changed. No cluster is created until the set has been stable for
   * `quietMs`.
   */
  readonly quietSince: number;
}

export type Election =
  | { readonly verdict: "found"; readonly network: string; readonly nodes: readonly PeerId[] }
  | {
      readonly verdict: "wait";
      /** The explanation for the operator. */
      readonly reason: string;
      /** The time at which the verdict may change without any event, or null if only an event can change it. */
      readonly wakeAt: number | null;
    };

/**
 * Decides whether this fresh node starts to create a cluster now. All of these conditions must hold:
 * - This node has the lowest PeerId of the fresh nodes that have answered, or the nodes with lower PeerIds have not
 *   acted in time.
 * - At least `expect` fresh nodes share a subnet.
 * - The set of fresh nodes has not changed for `quietMs`.
 * - No existing cluster, and no other founder's attempt, is visible.
 */
export function electFounder(facts: ElectionFacts): Election {
  const { self, now, expect } = facts;
  const outdated = (id: ClusterId | null): string | null => outdatedNodesReason(facts.neighbours, now, id);
  if (facts.joining !== null) {
    return wait(
      outdated(facts.joining) ??
        `cluster ${facts.joining}, chosen with \`microceph mesh join\`, has not invited this node to join yet`,
    );
  }
  if (!facts.windowOpen)
    return wait("the join window of this node is closed: run `microceph mesh join` to open it");
  const [cluster, second] = facts.clusters;
  if (cluster !== undefined && second !== undefined) {
    const list = facts.clusters.map(({ id, name }) => `${name} (${id})`).join(", ");
    return wait(
      `this node sees more than one cluster: ${list}; run \`microceph mesh join CLUSTER\` to choose one`,
    );
  }
  if (cluster?.members.length === 0)
    return wait(
      `cluster ${cluster.name} (${cluster.id}) cannot admit this node, because the certificates of its members have expired. Start a majority of that cluster's voters, so that they can renew the certificates. If the voters are already running, check the clocks`,
    );
  if (cluster !== undefined)
    return wait(
      outdated(cluster.id) ??
        `cluster ${cluster.name} (${cluster.id}) has not invited this node to join yet; if the cluster requires approval, run \`microceph mesh approve\` on one of its members`,
    );
  const peers = facts.neighbours.filter((one) => isSeen(one, now) && isEligible(one));
  const names = peers.map(nameOf).join(", ");
  const founding = facts.foundings[0];
  if (founding !== undefined) {
    const founder = facts.neighbours.find(({ peer }) => peer === founding.founder);
    const who =
      founder === undefined ? `a node that this node cannot see (${founding.founder})` : nameOf(founder);
    return wait(outdated(null) ?? `a cluster is being created by ${who}`);
  }
  if (peers.length + 1 < expect) {
    const sees =
      peers.length === 0 ? "no other fresh node" : `${counted(peers.length, "other fresh node")} (${names})`;
    return wait(
      outdated(null) ??
        `this node sees ${sees}; a cluster forms automatically when ${expect} fresh nodes (nodes without a cluster) see each other: start more nodes, ` +
          "or run `microceph cluster bootstrap` here",
    );
  }
  const choice = choosePublicNetwork(facts.interfaces, peers.map(toReachedNode));
  if (choice === undefined || choice.nodes.length + 1 < expect) {
    const subnets = peers.map((one) => `${nameOf(one)} in ${describeSubnets(one.hello.networks)}`).join(", ");
    const own = describeSubnets(ownNetworks(facts.interfaces));
    return wait(
      `a new cluster needs ${expect} nodes in one subnet, but no subnet contains that many (this node is in ${own}; seen: ${subnets}); check the nodes' addresses and prefix lengths, or specify a network that contains all the nodes: \`microceph cluster bootstrap --public-network CIDR\``,
    );
  }
  const group = peers.filter(({ peer }) => choice.nodes.includes(peer));
  const before = group.filter(({ peer, hello }) => peer < self && hello.mayFound);
  const [first] = before.sort((a, b) => (a.peer < b.peer ? -1 : 1));
  if (now < facts.backoffUntil) {
    return wait("pausing after a failed attempt to create a cluster", facts.backoffUntil);
  }
  if (facts.untried > 0)
    return wait(`${counted(facts.untried, "discovered node has", "discovered nodes have")} not answered yet`);
  // Nodes with a lower PeerId get the first chance to create the cluster. Such a node may never act, for example
  // because it sees too few nodes, so wait only `fallbackMs` for each of them.
  const turn = facts.quietSince + facts.quietMs + before.length * protocolTimes.fallbackMs;
  if (now < turn) {
    const what =
      first === undefined ? "listening for more nodes" : `${nameOf(first)} is expected to create the cluster`;
    return wait(`${what}; fresh nodes seen: ${names}`, turn);
  }
  return { verdict: "found", network: choice.network, nodes: choice.nodes };
}

export function toReachedNode({ peer, address, hello }: Neighbour): ReachedNode {
  return { peer, address, networks: hello.networks };
}

/** The maximum number of subnets per node in a message to the operator. */
const maxSubnetsShown = 3;

function describeSubnets(networks: readonly string[]): string {
  const more = networks.length > maxSubnetsShown ? " …" : "";
  return networks.length === 0 ? "none" : networks.slice(0, maxSubnetsShown).join(" ") + more;
}

function nameOf({ hello, peer }: Neighbour): string {
  return `${hello.name || "?"} (…${peer.slice(-6)})`;
}

function wait(reason: string, wakeAt: number | null = null): Election {
  return { verdict: "wait", reason, wakeAt };
}

/** Tracks how long the set of fresh nodes has been unchanged. */
export interface QuietPeriod {
  readonly since: number;
  readonly present: ReadonlySet<PeerId>;
  /** When each node was last in the set. */
  readonly known: ReadonlyMap<PeerId, number>;
}

export function quietFrom(now: number): QuietPeriod {
  return { since: now, present: new Set(), known: new Map() };
}

/**
 * Updates the quiet period, which is the time for which the set of fresh nodes has been stable. The period restarts
 * when a new node appears. It also restarts when a node with a lower PeerId disappears, because another node must then
 * become the founder. A node that returns within `flapMs` does not count as new.
 */
export function trackQuiet(
  quiet: QuietPeriod,
  present: ReadonlySet<PeerId>,
  self: PeerId,
  now: number,
): QuietPeriod {
  const known = new Map([...quiet.known].filter(([, at]) => now - at < protocolTimes.flapMs));
  const newcomer = [...present].some((peer) => !known.has(peer));
  const lower = [...quiet.present].some((peer) => peer < self && !present.has(peer));
  for (const peer of present) known.set(peer, now);
  return { since: newcomer || lower ? now : quiet.since, present, known };
}
