/** The membership settings that an operator can configure. */
export interface MembershipSettings {
  /** The number of fresh nodes, including the founder, that form a cluster automatically. At least 2. */
  readonly expect: number;
  /**
   * The time without a new fresh node before the lowest PeerId creates a cluster. It lets all nodes be discovered
   * first.
   */
  readonly quietMs: number;
  /** Hours after start or `mesh join` in which a fresh node can be claimed. */
  readonly windowHours: number;
  /** Keeps the join window closed until `mesh join` opens it. */
  readonly windowShut: boolean;
  /** The name of a cluster that this node creates. */
  readonly clusterName: string;
}

export const defaultMembershipSettings: MembershipSettings = {
  expect: 3,
  quietMs: 3_000,
  windowHours: 24,
  windowShut: false,
  clusterName: "microceph",
};

/** The protocol's timings in milliseconds. They must be the same on every node, so they are not configurable. */
export const protocolTimes = {
  /** After a member has presented its certificate, its cluster prevents the creation of another for this long. */
  proofMs: 30_000,
  /** A neighbour that has not answered for this long counts as gone. */
  seenMs: 15_000,
  /** A claimed node that has not confirmed releases itself when its founder has been silent for this long. */
  founderSilenceMs: 30_000,
  /** A founder gives up its attempt after this long. */
  foundingMs: 30_000,
  /** How long a founder waits for the remaining replies of a round, if it already has enough support without them. */
  roundMs: 2_000,
  /** The delay before a founder repeats a request to the same node. */
  retryMs: 1_000,
  /** A node waits this long for each node with a lower PeerId before it creates the cluster itself. */
  fallbackMs: 10_000,
  /** A node that returns within this time does not restart the quiet period. */
  flapMs: 60_000,
  /** The interval between the mDNS probes that a node sends at startup (RFC 6762 section 8.1). */
  probeMs: 250,
  /**
   * A fresh node accepts no member's claim until it has listened for this long. By then it has sent an mDNS query and
   * three probes, and a responder that may repeat a record only once a second (RFC 6762 section 6) has answered. Wi-Fi
   * delays multicast by some hundred milliseconds, so a shorter time could hide a second cluster.
   */
  minDiscoveryMs: 1_000,
  /** The timeout of one lobby request. */
  requestTimeoutMs: 3_000,
  /** The interval at which a claimed node polls the status of its claim. */
  pollMs: 2_000,
} as const;
