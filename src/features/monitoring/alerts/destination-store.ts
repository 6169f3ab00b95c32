import type { Json } from "../../../ids/json.ts";
import type { LocalStore } from "../../../state/store/local-store.ts";
import { type Destination, destination } from "./contract.ts";

const prefix = "alerts/destination/";
/** A destination can arrive before the document lists its channel, so it is kept for this long without one. */
const unlistedMs = 600_000;

/** The secret part of each channel, by the channel's ID, in this node's own store. */
export class DestinationStore {
  readonly #store: Pick<LocalStore, "list" | "put" | "delete">;
  readonly #steadyNow: () => number;
  readonly #entries = new Map<string, { readonly destination: Destination; keepUntil: number }>();

  constructor(store: Pick<LocalStore, "list" | "put" | "delete">, steadyNow: () => number) {
    this.#store = store;
    this.#steadyNow = steadyNow;
    for (const [key, value] of store.list(prefix)) {
      const stored = destination.safeParse(value).data;
      if (stored !== undefined) this.#remember(key.slice(prefix.length), stored);
    }
  }

  ids(): string[] {
    return [...this.#entries.keys()];
  }

  get(id: string): Destination | undefined {
    return this.#entries.get(id)?.destination;
  }

  /** A channel's destination never changes, so a second one for the same ID is ignored. */
  put(id: string, value: Destination): void {
    if (this.#entries.has(id)) return;
    this.#store.put(prefix + id, value as Json);
    this.#remember(id, value);
  }

  /** Deletes the destinations of removed channels. */
  retain(listed: readonly string[]): void {
    for (const [id, entry] of this.#entries) {
      if (listed.includes(id)) entry.keepUntil = -Infinity;
      else if (this.#steadyNow() > entry.keepUntil) {
        this.#store.delete(prefix + id);
        this.#entries.delete(id);
      }
    }
  }

  #remember(id: string, value: Destination): void {
    this.#entries.set(id, { destination: value, keepUntil: this.#steadyNow() + unlistedMs });
  }
}
