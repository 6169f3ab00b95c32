import { hash } from "node:crypto";
import { crc32 } from "node:zlib";
import { z } from "zod";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { ClusterId } from "#ids/ids.ts";
import type { LocalStore } from "../store/local-store.ts";
import { withStoreErrors } from "../store/store-errors.ts";

export const observationSchema = z.object({
  key: z.string().min(1).max(256),
  /**
   * Orders the writes of one key: the highest stamp wins. A stamp is the writer's clock in milliseconds, raised if
   * necessary to exceed the key's previous stamp.
   */
  stamp: z.int().min(0),
  /** The entry's text, or null if the entry was removed. */
  text: z.string().nullable(),
});
export type Observation = z.output<typeof observationSchema>;

/**
 * A removed entry leaves a removal marker behind. Without the marker, a member that was offline during the removal
 * would bring the entry back. This is the maximum number of markers that are kept.
 */
export const maxRemovals = 4096;

const table = `
  CREATE TABLE IF NOT EXISTS observation (
    cluster TEXT NOT NULL, key TEXT NOT NULL, stamp INTEGER NOT NULL, text TEXT, checksum INTEGER NOT NULL,
    PRIMARY KEY (cluster, key)) STRICT;
`;

interface Indexed extends Observation {
  readonly hash: string;
  readonly bucket: string;
}

type Items = ReadonlyMap<string, Indexed>;

/**
 * Stores the observations, such as the members' facts and the progress of backups. The map is durable and has no
 * history: for each key, the write with the highest timestamp wins. The keys are hashed into 256 buckets, so that two
 * members can find their differences by comparing one digest per bucket.
 */
export class Observations {
  readonly #store: LocalStore;
  readonly #cluster: ClusterId;
  #items: Items;
  /** The observations that are on disk. */
  #saved: Items;
  #digests: Record<string, string> | undefined;
  /** True if a stored row was damaged. The row is dropped, and is fetched again from another member. */
  readonly wasDamaged: boolean;

  constructor(store: LocalStore, cluster: ClusterId) {
    this.#store = store;
    this.#cluster = cluster;
    const rows = withStoreErrors(store.path, () => {
      store.db.exec(table);
      const query = store.db.prepare("SELECT key, stamp, text, checksum FROM observation WHERE cluster = ?");
      query.setReadBigInts(true);
      return query.all(cluster);
    });
    const items = new Map<string, Indexed>();
    const damaged = rows.filter((row) => {
      const item = observationSchema.safeParse({ ...row, stamp: Number(row.stamp) }).data;
      if (item === undefined || checksumOf(item) !== Number(row.checksum)) return true;
      items.set(item.key, indexed(item));
      return false;
    });
    this.#items = items;
    this.#saved = items;
    this.wasDamaged = damaged.length > 0;
    for (const { key } of damaged) withStoreErrors(store.path, () => this.#delete(String(key)));
  }

  get(key: string): Observation | undefined {
    return this.#items.get(key);
  }

  keys(): string[] {
    return [...this.#items.keys()];
  }

  /** All observations, or only the observations whose keys hash into the given buckets. */
  list(buckets?: ReadonlySet<string>): Observation[] {
    return [...this.#items.values()].flatMap(({ key, stamp, text, bucket }) =>
      buckets?.has(bucket) === false ? [] : { key, stamp, text },
    );
  }

  storedBytes(): number {
    return this.list().reduce((sum, { key, text }) => sum + key.length + (text?.length ?? 0), 0);
  }

  /** One digest for each non-empty hash bucket of observations, by bucket. */
  digests(): Readonly<Record<string, string>> {
    this.#digests ??= Object.fromEntries(
      [...Map.groupBy(this.#items.values(), ({ bucket }) => bucket)].map(([bucket, items]) => [
        bucket,
        digestOf(items.map((item) => item.hash)).slice(0, 16),
      ]),
    );
    return this.#digests;
  }

  /** One digest of all observations. Two members have the same observations if their digests are equal. */
  digest(): string {
    return digestOf(Object.values(this.digests()));
  }

  /**
   * Stores each of `items` that is newer than the stored observation with the same key. `alongside` runs in the same
   * database transaction. Returns whether any observation changed. If the method throws DISK_FULL, nothing has changed.
   */
  merge(items: readonly Observation[], alongside?: () => void): boolean {
    const next = this.#mergedWith(items);
    if (next !== this.#saved || alongside !== undefined) this.#save(next, alongside);
    return this.#adopt(next);
  }

  /**
   * Like `merge`, for observations that can be collected or fetched again after a crash. While the disk is full, they
   * are kept in memory, and the next successful write stores them. The members' facts change often, and every member
   * collects its own again at its start, so a change of facts alone does not wait for the disk.
   */
  mergeRecoverable(items: readonly Observation[]): boolean {
    const next = this.#mergedWith(items);
    if (next === this.#saved) return this.#adopt(next);
    const areFacts = newIn(next, this.#saved).every(({ key }) => key.startsWith("node/"));
    try {
      if (areFacts) this.#store.withoutFlush(() => this.#save(next));
      else this.#save(next);
    } catch (error) {
      if (!isMicrocephError(error, "DISK_FULL")) throw error;
    }
    return this.#adopt(next);
  }

  /** Returns the current map itself if nothing changes. */
  #mergedWith(items: readonly Observation[]): Items {
    const next = new Map(this.#items);
    for (const item of items.map(indexed)) {
      const known = next.get(item.key);
      if (known === undefined || newestFirst(item, known) < 0) next.set(item.key, item);
    }
    const removals = [...next.values()].filter(({ text }) => text === null);
    if (removals.length > maxRemovals)
      for (const { key } of removals.sort(newestFirst).slice(maxRemovals)) next.delete(key);
    const isSame = next.size === this.#items.size && newIn(next, this.#items).length === 0;
    return isSame ? this.#items : next;
  }

  #save(next: Items, alongside?: () => void): void {
    this.#store.transaction(() => {
      const put = this.#store.db.prepare("INSERT OR REPLACE INTO observation VALUES (?, ?, ?, ?, ?)");
      for (const item of newIn(next, this.#saved))
        put.run(this.#cluster, item.key, item.stamp, item.text, checksumOf(item));
      for (const key of this.#saved.keys()) if (!next.has(key)) this.#delete(key);
      alongside?.();
    });
    this.#saved = next;
  }

  #adopt(next: Items): boolean {
    if (next === this.#items) return false;
    this.#items = next;
    this.#digests = undefined;
    return true;
  }

  #delete(key: string): void {
    this.#store.db.prepare("DELETE FROM observation WHERE cluster = ? AND key = ?").run(this.#cluster, key);
  }
}

export function bucketOf(key: string): string {
  return (crc32(key) % 256).toString(16);
}

function indexed(item: Observation): Indexed {
  return { ...item, hash: hash("sha256", textOf(item)), bucket: bucketOf(item.key) };
}

function newIn(next: Items, before: Items): Indexed[] {
  return [...next.values()].filter((item) => before.get(item.key) !== item);
}

function newestFirst(a: Indexed, b: Indexed): number {
  return b.stamp - a.stamp || (a.hash > b.hash ? -1 : Number(a.hash < b.hash));
}

function digestOf(hashes: string[]): string {
  return hash("sha256", hashes.sort().join());
}

function checksumOf(item: Observation): number {
  return crc32(textOf(item));
}

function textOf({ key, stamp, text }: Observation): string {
  return JSON.stringify([key, stamp, text]);
}
