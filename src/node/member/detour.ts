import type { Logger } from "pino";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { setAffinity, setElections } from "../../ceph/command/detour.ts";
import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { OsdId } from "../../ids/ids.ts";
import type { LocalStore } from "../../state/store/local-store.ts";

export interface DetourDeps {
  readonly ceph: () => Pick<CephCommands, "run"> | null;
  /** Those of this node. */
  readonly osds: () => Promise<readonly OsdId[]>;
  /** Whether this node misses a member that others reach; whether two other members miss each other. */
  readonly broken: () => { readonly here: boolean; readonly elsewhere: boolean };
  /** Whether this node's monitor misses another one while the lowest rank wins their elections. */
  readonly needsConnectivity: () => Promise<boolean>;
  readonly store: Pick<LocalStore, "get" | "put" | "delete">;
  readonly steadyNow: () => number;
  /** Look again after so many milliseconds. */
  readonly later: (ms: number) => void;
  readonly log: Logger;
}

/** What this node may have changed in Ceph. Each is stored before the change, and deleted after it is taken back. */
const keys = { primaries: "detour/primaries", elections: "detour/elections" };
/** Milliseconds for which a link is whole until Ceph relies on it again: its daemons try it every 15 s at least. */
const calmMs = 20_000;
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
  async look(signal: AbortSignal): Promise<void> {
    const { broken, steadyNow } = this.#deps;
    const [was, is] = [this.#was, broken()];
    this.#was = is;
    if (was.here || is.here) this.#brokenAt.here = steadyNow();
    if ([was, is].some(({ here, elsewhere }) => here || elsewhere)) this.#brokenAt.anywhere = steadyNow();
    const ceph = this.#deps.ceph();
    if (ceph === null) return;
    // The usual way to the monitors may lead over a broken link.
    const call = { deadlineMs: callMs, signal, urgent: is.here || is.elsewhere };
    await (is.here ? this.#begin(ceph, call) : this.#end(ceph, call));
  }

  async #begin(ceph: Pick<CephCommands, "run">, call: CallOptions): Promise<void> {
    const { store, log } = this.#deps;
    if (await this.#deps.needsConnectivity()) {
      store.put(keys.elections, true);
      await setElections(ceph, "connectivity", call);
      log.info("a link is broken: the monitor that reaches the others leads");
    }
    if (store.get(keys.primaries) === undefined) store.put(keys.primaries, true);
    const osds = await setAffinity(ceph, await this.#deps.osds(), "least", call);
    if (osds.length > 0) log.info({ osds }, "a link is broken: OSDs of other hosts are primary");
  }

  async #end(ceph: Pick<CephCommands, "run">, call: CallOptions): Promise<void> {
    const { store, log } = this.#deps;
    // Where two others miss each other, this host is the way around.
    if (store.get(keys.primaries) !== undefined && (this.#was.elsewhere || this.#isCalm("here"))) {
      const osds = await setAffinity(ceph, await this.#deps.osds(), "usual", call);
      store.delete(keys.primaries);
      if (osds.length > 0) log.info({ osds }, "this host's links are whole: its OSDs are primary again");
    }
    if (store.get(keys.elections) !== undefined && this.#isCalm("anywhere")) {
      await setElections(ceph, "classic", call).catch((error: unknown) => {
        // Somebody has turned stretch mode on meanwhile, which needs the other strategy.
        if (!isMicrocephError(error, "CEPH_REFUSED")) throw error;
      });
      store.delete(keys.elections);
      log.info("all links are whole: the monitor of the lowest rank leads again");
    }
  }

  #isCalm(where: "here" | "anywhere"): boolean {
    const leftMs = this.#brokenAt[where] + calmMs - this.#deps.steadyNow();
    if (leftMs > 0) this.#deps.later(leftMs);
    return leftMs <= 0;
  }
}
