import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { type Ledger, ledger, type SenderState } from "./contract.ts";
import { emptyLedger, mergeLedgers } from "./ledger.ts";

const storeKey = "alerts/ledger";
/** A member that counts as online but does not answer holds up alerts for this long. Its daemon may hang. */
export const patienceMs = 15_000;

export interface SharedLedgerDeps {
  readonly store: Pick<LocalStore, "get" | "put">;
  /** The other senders that have not failed. */
  readonly peers: () => readonly PeerId[];
  readonly exchange: (peer: PeerId, state: SenderState) => Promise<SenderState>;
  /** IDs of the channels that exist. */
  readonly channelIds: () => readonly string[];
  readonly steadyNow: () => number;
  readonly log: Pick<Logger, "warn" | "debug">;
}

export interface Exchange {
  readonly replies: ReadonlyMap<PeerId, SenderState>;
  /** True if every other sender answered. */
  readonly isComplete: boolean;
  /** True if a member did not answer, but may only be restarting. It could know of a delivery, or be delivering. */
  readonly mustWait: boolean;
}

/** This member's copy of the record of what was sent, which needs neither a quorum nor a leader. */
export class SharedLedger {
  readonly #deps: SharedLedgerDeps;
  readonly #silentSince = new Map<PeerId, number>();
  #value: Ledger;
  #stored: string;

  constructor(deps: SharedLedgerDeps) {
    this.#deps = deps;
    this.#value = ledger.safeParse(deps.store.get(storeKey)).data ?? emptyLedger;
    this.#stored = essenceOf(this.#value);
  }

  get value(): Ledger {
    return this.#value;
  }

  /** Never throws: a member with a full disk must still be able to report that. */
  merge(other: Partial<Ledger>): void {
    const { notices, attempts } = mergeLedgers(this.#value, other);
    const channels = this.#deps.channelIds();
    const existing = Object.entries(attempts).filter(([channel]) => channels.includes(channel));
    this.#value = { notices, attempts: Object.fromEntries(existing) };
    const essence = essenceOf(this.#value);
    if (essence === this.#stored) return;
    try {
      this.#deps.store.put(storeKey, JSON.parse(JSON.stringify(this.#value)));
      this.#stored = essence;
    } catch (error) {
      this.#deps.log.warn({ error: messageOf(error) }, "could not store the record of sent alerts");
    }
  }

  /** Sends this member's state to the other senders, and merges their ledgers. Never rejects. */
  async exchange(state: SenderState): Promise<Exchange> {
    const { peers, exchange, steadyNow, log } = this.#deps;
    const replies = new Map<PeerId, SenderState>();
    const silent = new Map<PeerId, number>();
    await Promise.all(
      peers().map(async (peer) => {
        try {
          const reply = await exchange(peer, state);
          this.merge(reply.ledger);
          replies.set(peer, reply);
        } catch (error) {
          log.debug({ peer, error: messageOf(error) }, "could not exchange the record of sent alerts");
          silent.set(peer, this.#silentSince.get(peer) ?? steadyNow());
        }
      }),
    );
    this.#silentSince.clear();
    for (const [peer, since] of silent) this.#silentSince.set(peer, since);
    const mustWait = [...silent.values()].some((since) => steadyNow() - since < patienceMs);
    return { replies, isComplete: silent.size === 0, mustWait };
  }
}

/** Leaves out what every heartbeat changes, so that a calm cluster does not write to its disks each minute. */
function essenceOf({ notices, attempts }: Ledger): string {
  return JSON.stringify([notices, Object.entries(attempts).map(([channel, { error }]) => [channel, error])]);
}
