import { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";

/** The key-value part of a node's store, on a disk that can be full. */
export class MemoryStore {
  readonly values = new Map<string, Json>();
  isFull = false;

  get<T extends Json>(key: string): T | undefined {
    return this.values.get(key) as T | undefined;
  }
  put(key: string, value: Json): void {
    if (this.isFull) throw new MicrocephError("DISK_FULL", "the disk is full");
    this.values.set(key, JSON.parse(JSON.stringify(value)));
  }
  delete(key: string): void {
    this.values.delete(key);
  }
  list(prefix: string): [string, Json][] {
    return [...this.values].filter(([key]) => key.startsWith(prefix));
  }
}
