import type { Logger } from "pino";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { electByConnectivity, electByRank } from "../../ceph/command/detour.ts";
import { setPrimaryRole } from "../../ceph/command/primary-affinity.ts";
import type { OsdId, PeerId } from "../../ids/ids.ts";
import type { LocalStore } from "../../state/store/local-store.ts";

type Ceph = Pick<CephCommands, "run">;

export interface DetourDeps {
  readonly ceph: () => Ceph | null;
  /** Those of this node. */
  readonly osds: () => Promise<readonly OsdId[]>;
  /** Whether Ceph last showed one of them with our affinity: it may have come here with it. */
  readonly isBypassed: () => boolean;
  /** Members that this node misses while others reach them. */
  readonly unreached: () => readonly PeerId[];
  /** Whether this is a member that does not answer, and is not known to be down. */
  readonly mayBeCutOff: (peer: PeerId) => boolean;
  /** Whether two other members miss each other. */
  readonly isBrokenElsewhere: () => boolean;
  /** Whether this node's monitor and one that it misses undo each other's elections. */
  readonly needsConnectivity: () => Promise<boolean>;
  readonly store: Pick<LocalStore, "get" | "put" | "delete">;
  readonly steadyNow: () => number;
  /** Look again after so many milliseconds. */
  readonly later: (ms: number) => void;
  readonly log: Logger;
}

/** What this node may have changed in Ceph. Each is stored before the change, and deleted after it is taken back. */
const keys = {
  /** The members for which its OSDs are not primary. */
  missed: "detour/missed",
  /** Set while its OSDs are preferred as primaries, because two other members cannot reach each other. */
  preferred: "detour/preferred",
  elections: "detour/elections",
};
/**
 * Milliseconds for which this host's links are whole until its OSDs rely on them: they try every 15 s at least. And all
 * links until the monitors elect again: that must not meet the peering.
 */
const calmMs = { here: 20_000, anywhere: 60_000 };
const callMs = 10_000;

/**
 * Leads Ceph around a broken link between this host and one that lives. Ceph gives up neither host, so by itself it lets
 * writes wait for as long as that lasts. Both ends do this, each for its own daemons; no copy and no monitor is given up,
 * so it needs no decision, and a false alarm costs a peering.
 */
export class Detour {
  readonly #deps: DetourDeps;
  /** When a link was last seen broken; a start counts as that, because nothing is known of links yet. */
  readonly #brokenAt: { here: number; anywhere: number };
  #was = { here: false, elsewhere: false };

  constructor(deps: DetourDeps) {
    this.#deps = deps;
    this.#brokenAt = { here: deps.steadyNow(), anywhere: deps.steadyNow() };
  }

  /** Idempotent; one at a time. */
  async reconcile(signal: AbortSignal): Promise<void> {
    const { store, steadyNow, mayBeCutOff } = this.#deps;
    const unreached = this.#deps.unreached();
    const missed = store.get<PeerId[]>(keys.missed);
    // Without a witness, or the other end's daemon, nobody can tell of the link: only an answer proves it whole.
    const here = unreached.length > 0 || (missed?.some(mayBeCutOff) ?? false);
    const [was, is] = [this.#was, { here, elsewhere: this.#deps.isBrokenElsewhere() }];
    this.#was = is;
    if (was.here || is.here) this.#brokenAt.here = steadyNow();
    if (was.here || is.here || was.elsewhere || is.elsewhere) this.#brokenAt.anywhere = steadyNow();
    const ceph = this.#deps.ceph();
    if (ceph === null) return;
    // The usual way to the monitors may lead over a broken link.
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
   * If two other hosts cannot reach each other, this host is the way around. When Ceph passes over an OSD here because
   * of a low affinity, it falls back to the first OSD of the placement group, which may be on one of those two hosts.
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
    // The two other hosts restore their own affinities first.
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
