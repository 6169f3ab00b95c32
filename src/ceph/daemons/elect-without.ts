import { setTimeout as pause } from "node:timers/promises";
import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { Json } from "../../ids/json.ts";
import { parseMonStatus } from "../command/schemas.ts";
import { answersAt, greets, type Listens } from "./listens.ts";

/** Seconds, until others have taken over. Both are build timers, too: a daemon that was killed takes them back. */
const timers = {
  // How long monitors wait in this election for the one that is gone; five by default.
  mon_election_timeout: "1",
  // Peering and a metadata server's takeover need five maps, each gathered for a second by default.
  paxos_propose_interval: "0.1",
};

export interface ElectDeps {
  /** Ask this node's monitor over its admin socket. */
  readonly ask: (request: Readonly<Record<string, Json>> & { readonly prefix: string }) => Promise<Json>;
  /** Whether a daemon answers there; default by trying. */
  readonly listens?: Listens;
  /** Milliseconds after which later elections take as long as usual. */
  readonly electionMs?: number;
  readonly signal: AbortSignal;
}

/**
 * Have this node's monitor elect when another one's host is silent. By themselves monitors notice it after ten
 * seconds and elect for five; until then no map changes, and nothing takes over what else died there. Nothing is done
 * when the other monitor answers, or has left the quorum. True when an election was called.
 */
export async function electWithout(failed: string, deps: ElectDeps): Promise<boolean> {
  const { ask, signal, listens = greets, electionMs = 10_000 } = deps;
  const status = async () => parseMonStatus(await ask({ prefix: "mon_status" }));
  const { monMap, quorum } = await status();
  const other = monMap.monitors.find(({ name }) => name === failed);
  if (other === undefined || !quorum.includes(failed)) return false;
  try {
    // Before anybody calls: the monitor that is to lead goes by its own timers.
    for (const [name, value] of Object.entries(timers))
      await ask({ prefix: "config set", var: name, val: [value] });
    if (await answersAt(other.addresses[0]?.address ?? "", listens)) return false;
    // Another monitor may have called it meanwhile.
    if ((await status()).quorum.includes(failed)) {
      await ask({ prefix: "quorum enter" }).catch((error: unknown) => {
        // It says so in a sentence, not in JSON.
        if (!isMicrocephError(error, "CEPH_REFUSED")) throw error;
      });
    }
    await pause(electionMs, undefined, { signal, ref: false }).catch(() => undefined);
    return true;
  } finally {
    for (const name of Object.keys(timers)) await ask({ prefix: "config unset", var: name });
  }
}
