/** The membership settings that an operator can configure. */
export interface MembershipSettings {
  /** The number of fresh nodes, including the founder, that form a cluster automatically. At least 2. */
  readonly expect: number;
  /**
   * A cluster is created only after no new fresh node has appeared for this long, so that all nodes are discovered
   * first.
   */
  readonly quietMs: number;
  /** The length of the join window in hours. The window opens when the host boots, and again at each `mesh join`. */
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
  /**
   * After a member has presented its certificate to a fresh node, the fresh node creates no cluster of its own for this
   * long.
   */
  proofMs: 30_000,
  /** A neighbour that has not answered for this long counts as gone. */
  seenMs: 15_000,
  /** A claimed node that has not confirmed releases itself when its founder has been silent for this long. */
  founderSilenceMs: 30_000,
  /** A founder gives up its attempt after this long. */
  foundingMs: 30_000,
  /**
   * How long a founder waits for outstanding replies to its claims or confirmation requests, once enough other nodes
   * have agreed.
   */
  roundMs: 2_000,
  /** The delay before a founder repeats a request to the same node. */
  retryMs: 1_000,
  /**
   * The fresh node with the lowest PeerId should create the cluster. In case it does not, every other node waits this
   * long for each node with a lower PeerId, and then creates the cluster itself.
   */
  fallbackMs: 10_000,
  /**
   * A cluster is created only after no new fresh node has appeared for `quietMs`. A fresh node that disappears and
   * returns within this time does not count as new, and so does not restart that wait.
   */
  flapMs: 60_000,
  /** The interval between the mDNS probes that a node sends at startup (RFC 6762 section 8.1). */
  probeMs: 250,
  /**
   * A fresh node accepts no claim from an existing cluster until its discovery has run for this long. The wait lets the
   * node notice if there is a second cluster on the LAN.
   *
   * Within this time, the node sends one mDNS query and three mDNS probes, and every other node has time to answer. A
   * shorter time is not enough: an mDNS responder may repeat a record only once a second (RFC 6762 section 6), and
   * Wi-Fi delays multicast by several hundred milliseconds.
   */
  minDiscoveryMs: 1_000,
  /** The timeout of one lobby request. */
  requestTimeoutMs: 3_000,
  /** The interval at which a claimed node polls the status of its claim. */
  pollMs: 2_000,
} as const;
