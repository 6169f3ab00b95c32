import { z } from "zod";
import type { Json } from "#ids/json.ts";
import type { KeyValueStore } from "./services/deployment-record.ts";

export const clientOptionsKey = "ceph/client-options";
/** The local store's key for a flag that is set while ceph.conf may be out of date with the stored inputs. */
const staleKey = "ceph/conf-stale";

/** The stored values that ceph.conf is rendered from, apart from the access data. */
export class ConfInputs {
  readonly #store: KeyValueStore;
  readonly #writeConf: () => Promise<void>;
  /**
   * Counts the writes of ceph.conf. If writes overlap, only the write that started last may mark the file as up to
   * date.
   */
  #turn = 0;

  constructor(store: KeyValueStore, writeConf: () => Promise<void>) {
    this.#store = store;
    this.#writeConf = writeConf;
  }

  clientOptions(): Record<string, string> {
    return z.record(z.string(), z.string()).safeParse(this.#store.get(clientOptionsKey)).data ?? {};
  }

  /**
   * Stores a value, and resolves when ceph.conf contains it. Even if the value is unchanged, ceph.conf is written again
   * if an earlier write is still in progress, has failed or was interrupted by a crash.
   * @returns whether the value differs from `previous`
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
