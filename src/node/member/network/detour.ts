import type { Logger } from "pino";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { electByConnectivity, electByRank } from "#ceph/command/detour.ts";
import { setPrimaryRole } from "#ceph/command/primary-affinity.ts";
import type { OsdId, PeerId } from "#ids/ids.ts";
import type { LocalStore } from "#state/store/local-store.ts";

type Ceph = Pick<CephCommands, "run">;

export interface DetourDeps {
  readonly ceph: () => Ceph | null;
  /** The OSDs of this node. */
  readonly osds: () => Promise<readonly OsdId[]>;
  /**
   * Whether Ceph's last status showed an OSD of this node with a primary affinity that a detour has set. This node may
   * have no record of that detour, because the OSD's disk may have been moved here from another host.
   */
  readonly isBypassed: () => boolean;
  /** The members that this node cannot reach although other members can. */
  readonly unreached: () => readonly PeerId[];
  /** Whether a member does not answer and is not known to be down. */
  readonly mayBeCutOff: (peer: PeerId) => boolean;
  /** Whether two other members cannot reach each other. */
  readonly isBrokenElsewhere: () => boolean;
  /**
   * Whether the monitors must switch to the `connectivity` election strategy. They must if this node's monitor and a
   * monitor that it cannot reach keep restarting each other's elections.
   */
  readonly needsConnectivity: () => Promise<boolean>;
  readonly store: Pick<LocalStore, "get" | "put" | "delete">;
  readonly steadyNow: () => number;
  /** Schedules another run after `ms` milliseconds. */
  readonly later: (ms: number) => void;
  readonly log: Logger;
}

/**
 * Keys in the local store that record which changes this node may have made in Ceph. Each key is written before the
 * change is made, and is deleted after the change has been reverted.
 */
const keys = {
  /**
   * The key for the list of members to which this node's network links were broken. While the key is set, this node's
   * OSDs have a low primary affinity.
   */
  missed: "detour/missed",
  /** Set while Ceph prefers this node's OSDs as primaries, because two other members cannot reach each other. */
  preferred: "detour/preferred",
  elections: "detour/elections",
};
/**
 * How long the network links must have worked before a detour ends.
 * - `here`: after this host's own links have worked for this long, its OSDs get their primary affinity back. The OSDs
 *   retry a connection at least every 15 s.
 * - `anywhere`: after all links in the cluster have worked for this long, the monitors' election strategy is restored.
 *   This time is longer, so that the resulting election does not coincide with the OSDs' peering.
 */
const calmMs = { here: 20_000, anywhere: 60_000 };
const callMs = 10_000;

/**
 * Routes Ceph's I/O around a broken network link between this host and another live host. Ceph marks neither host down,
 * so without a detour, writes block for as long as the link is broken. Each of the two hosts adjusts its own daemons. A
 * detour needs no decision by the leader, because it removes no replica and no monitor. An unnecessary detour costs
 * only one round of peering.
 */
export class Detour {
  readonly #deps: DetourDeps;
  /**
   * When a link was last seen broken. The daemon's start counts too, because the state of the links is unknown
   * then.
   */
  readonly #brokenAt: { here: number; anywhere: number };
  #was = { here: false, elsewhere: false };

  constructor(deps: DetourDeps) {
    this.#deps = deps;
    this.#brokenAt = { here: deps.steadyNow(), anywhere: deps.steadyNow() };
  }

  /** Starts or ends the detour as needed. Idempotent. Calls must not overlap. */
  async reconcile(signal: AbortSignal): Promise<void> {
    const { store, steadyNow, mayBeCutOff } = this.#deps;
    const unreached = this.#deps.unreached();
    const missed = store.get<PeerId[]>(keys.missed);
    // A broken link to a peer counts as broken until the peer answers again or is known to be down. It is not enough
    // that the peer has left `unreached`, which lists only peers that other members can reach. The peer also leaves
    // that list if its microcephd stops, or if no third member can confirm that it is alive.
    const here = unreached.length > 0 || (missed?.some(mayBeCutOff) ?? false);
    const [was, is] = [this.#was, { here, elsewhere: this.#deps.isBrokenElsewhere() }];
    this.#was = is;
    if (was.here || is.here) this.#brokenAt.here = steadyNow();
    if (was.here || is.here || was.elsewhere || is.elsewhere) this.#brokenAt.anywhere = steadyNow();
    const ceph = this.#deps.ceph();
    if (ceph === null) return;
    // While a link is broken, the commands are sent as `urgent`, so that they can use a spare `ceph` process. The
    // regular `ceph` process may be connected to a monitor over the broken link.
    const call = { deadlineMs: callMs, signal, urgent: is.here || is.elsewhere };
    if (unreached.length > 0) {
      const all = [...new Set([...(missed ?? []), ...unreached])];
      if (all.length !== missed?.length) store.put(keys.missed, all);
      return this.#begin(ceph, call);
    }
    if (is.elsewhere) await this.#preferPrimaries(ceph, call);
    else if (this.#isRestoreDue()) await this.#restorePrimaries(ceph, call);
    if (store.get(keys.elections) !== undefined && this.#isCalm("anywhere")) {
      if (await electByRank(ceph, call))
        this.#deps.log.info(
          "all network links work again: Ceph's monitors elect their leader in the default way again",
        );
      store.delete(keys.elections);
    }
  }

  async #begin(ceph: Ceph, call: CallOptions): Promise<void> {
    const { store, log } = this.#deps;
    if (await this.#deps.needsConnectivity()) {
      store.put(keys.elections, true);
      await electByConnectivity(ceph, call);
      log.info(
        "a network link is broken: Ceph's monitors now elect a leader that can reach all other monitors",
      );
    }
    const osds = await setPrimaryRole(ceph, await this.#deps.osds(), "avoided", call);
    if (osds.length > 0)
      log.info({ osds }, "a network link is broken: preferring OSDs on other hosts as primaries");
  }

  /**
   * Raises the primary affinity of this host's OSDs, so that I/O passes through this host while two other hosts cannot
   * reach each other. Lowering the affinity on those two hosts is not enough. If Ceph skips every OSD of a placement
   * group because of its affinity, Ceph falls back to the first OSD, which may be on one of the two disconnected hosts.
   */
  async #preferPrimaries(ceph: Ceph, call: CallOptions): Promise<void> {
    const { store, log } = this.#deps;
    if (store.get(keys.preferred) === undefined) store.put(keys.preferred, true);
    const osds = await setPrimaryRole(ceph, await this.#deps.osds(), "preferred", call);
    store.delete(keys.missed);
    if (osds.length > 0)
      log.info(
        { osds },
        "a link between two other hosts is broken: preferring this host's OSDs as primaries",
      );
  }

  #isRestoreDue(): boolean {
    const { store } = this.#deps;
    if (store.get(keys.missed) !== undefined) return this.#isCalm("here");
    // This host's OSDs are preferred primaries because a link between two other hosts broke. Use the longer delay
    // (`anywhere`), so that those two hosts restore the primary affinity of their OSDs first.
    if (store.get(keys.preferred) !== undefined) return this.#isCalm("anywhere");
    return this.#deps.isBypassed() && this.#isCalm("here");
  }

  async #restorePrimaries(ceph: Ceph, call: CallOptions): Promise<void> {
    const { store, log } = this.#deps;
    const osds = await setPrimaryRole(ceph, await this.#deps.osds(), "configured", call);
    store.delete(keys.missed);
    store.delete(keys.preferred);
    if (osds.length > 0) log.info({ osds }, "restored the primary affinity of this host's OSDs");
  }

  #isCalm(where: "here" | "anywhere"): boolean {
    const leftMs = this.#brokenAt[where] + calmMs[where] - this.#deps.steadyNow();
    if (leftMs > 0) this.#deps.later(leftMs);
    return leftMs <= 0;
  }
}
