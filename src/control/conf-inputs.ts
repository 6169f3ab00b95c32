import { z } from "zod";
import type { Json } from "../ids/json.ts";
import type { KeyValueStore } from "./services/deployment-record.ts";

export const clientOptionsKey = "ceph/client-options";
/** Set while ceph.conf may lack a value that has been stored for it. */
const staleKey = "ceph/conf-stale";

/** The stored values that ceph.conf is rendered from, apart from the access data. */
export class ConfInputs {
  readonly #store: KeyValueStore;
  readonly #writeConf: () => Promise<void>;
  /** Counts the writes of ceph.conf. Only the most recently started write proves that the file is up to date. */
  #turn = 0;

  constructor(store: KeyValueStore, writeConf: () => Promise<void>) {
    this.#store = store;
    this.#writeConf = writeConf;
  }

  clientOptions(): Record<string, string> {
    return z.record(z.string(), z.string()).safeParse(this.#store.get(clientOptionsKey)).data ?? {};
  }

  /**
   * Stores a value, and resolves when ceph.conf has it. A write that is still in progress, has failed or was interrupted
   * by a crash is repeated.
   * @returns whether the value differs from the previous one
   */
  async set(key: string, value: Json, previous: Json): Promise<boolean> {
    const isChanged = JSON.stringify(value) !== JSON.stringify(previous);
    if (!isChanged && this.#store.get(staleKey) === undefined) return false;
    this.#store.put(staleKey, true);
    this.#store.put(key, value);
    const turn = ++this.#turn;
    await this.#writeConf();
    if (turn === this.#turn) this.#store.delete(staleKey);
    return isChanged;
  }
}
