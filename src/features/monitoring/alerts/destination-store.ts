import type { Replica } from "#state/secret-store/replica.ts";
import type { Destination } from "./contract.ts";
import { type Destinations, destinationsOf } from "./destination-secrets.ts";

/** A destination can arrive before the document lists its channel, so it is kept for this long without one. */
const unlistedMs = 600_000;

/** The secret part of each channel. The document decides which channels exist, and so when a destination is deleted. */
export class DestinationStore {
  readonly #replica: Replica<Destinations>;
  readonly #listed: () => readonly string[];
  readonly #steadyNow: () => number;
  /** By channel, the steady time after which its destination is deleted unless the document lists the channel. */
  #keepUntil = new Map<string, number>();

  /** `listed` returns the IDs of the channels in the document. */
  constructor(replica: Replica<Destinations>, listed: () => readonly string[], steadyNow: () => number) {
    this.#replica = replica;
    this.#listed = listed;
    this.#steadyNow = steadyNow;
  }

  ids(): string[] {
    return Object.keys(this.#replica.state);
  }

  get(id: string): Destination | undefined {
    return this.#replica.state[id];
  }

  /** Stores a destination on this member only. Throws DISK_FULL. */
  put(id: string, destination: Destination): void {
    this.#replica.put({ [id]: destination });
  }

  /** Gives the reachable senders the destinations that they lack. */
  async spread(): Promise<void> {
    await this.#replica.spread(this.#replica.state);
  }

  /** Takes note of the destinations that another sender has, so that the next `reconcile` sends it the others. */
  compareWith(theirs: readonly string[]): void {
    const lacks = (id: string): boolean => this.get(id) !== undefined && !theirs.includes(id);
    if (this.#listed().some(lacks)) this.#replica.compareSoon();
  }

  reconcile(): Promise<void> {
    return this.#replica.reconcile();
  }

  /** Deletes the destinations of removed channels. Throws DISK_FULL. */
  prune(): void {
    const [listed, now] = [this.#listed(), this.#steadyNow()];
    const keepUntil = (id: string): number => this.#keepUntil.get(id) ?? now + unlistedMs;
    const entries = Object.entries(this.#replica.state);
    const retained = entries.filter(([id]) => listed.includes(id) || now <= keepUntil(id));
    if (retained.length < entries.length) this.#replica.replace(destinationsOf(retained));
    this.#keepUntil = new Map(retained.map(([id]) => [id, listed.includes(id) ? -Infinity : keepUntil(id)]));
  }
}
