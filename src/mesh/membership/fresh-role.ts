import type { PeerId } from "#ids/ids.ts";
import { generateClusterKey } from "../identity/cluster-key.ts";
import type { Context, Role } from "./context.ts";
import { type Election, type QuietPeriod, quietFrom, trackQuiet } from "./election.ts";
import { isEligible, isSeen, provenClusters, seenFoundings } from "./neighbours.ts";

/** The role of a fresh node. It listens for other nodes, and starts to create a cluster if it wins the election. */
export class FreshRole implements Role {
  readonly #context: Context;
  #quiet: QuietPeriod;
  #backoffUntil = 0;

  constructor(context: Context) {
    this.#context = context;
    this.#quiet = quietFrom(context.startedAt);
  }

  /** Prevents this node from creating a cluster until the given time, after an attempt has ended without one. */
  backOff(until: number): void {
    this.#backoffUntil = until;
  }

  /** Whether this node is willing to create a cluster now. If not, the other nodes skip it in the election. */
  mayFound(): boolean {
    const { clock, record, window } = this.#context;
    return window().open && record.joining === null && clock.now() >= this.#backoffUntil;
  }

  /**
   * Tracks for how long the set of visible fresh nodes has been stable. This method is also called while this node is
   * claimed or is creating a cluster.
   */
  listen(): void {
    const { clock, self, neighbours } = this.#context;
    const now = clock.now();
    const present = new Set<PeerId>();
    for (const one of neighbours()) if (isSeen(one, now) && isEligible(one)) present.add(one.peer);
    this.#quiet = trackQuiet(this.#quiet, present, self, now);
  }

  step(): number | null {
    this.listen();
    const election = this.#elect();
    if (election.verdict === "wait") return election.wakeAt;
    const { settings } = this.#context;
    const names = election.nodes.length;
    // Store the new cluster's key before the first claim is sent. After a crash, this node can then continue the
    // attempt, or tell the claimed nodes that the attempt has ended.
    this.#context.become(
      { state: "founding", key: generateClusterKey(), name: settings.clusterName },
      `this node creates the cluster, because it has the lowest ID (PeerId) of the ${names + 1} fresh nodes on ${election.network}`,
    );
    return null;
  }

  waitingFor(): string | null {
    const election = this.#elect();
    return election.verdict === "wait" ? election.reason : "creating a cluster now";
  }

  #elect(): Election {
    const { self, clock, settings, decisions, record, window, neighbours, untried, interfaces } =
      this.#context;
    const now = clock.now();
    const seen = neighbours();
    return decisions.electFounder({
      self,
      now,
      expect: settings.expect,
      quietMs: settings.quietMs,
      windowOpen: window().open,
      backoffUntil: this.#backoffUntil,
      joining: record.joining,
      neighbours: seen,
      clusters: provenClusters(seen, now),
      foundings: seenFoundings(seen, now, null),
      untried: untried(),
      interfaces: interfaces(),
      quietSince: this.#quiet.since,
    });
  }
}
