import { rmSync } from "node:fs";
import { open, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { z } from "zod";
import {
  type Delivery,
  type Gap,
  type Period,
  period,
} from "#features/storage/share-volumes/change-record.ts";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { ifPresent } from "#files/if-present.ts";
import { jsonIn } from "#ids/json.ts";
import { changesIn, type LoggedChange } from "./audit-log.ts";

const mostBytesAtOnce = 4 << 20;
/** With less free space, Samba's writes may fail, which it does not report. */
const leastFreeBytes = 1 << 20;

const positionSchema = z.object({
  /** The identity of each file of the log, oldest first, with the number of its bytes that were delivered, and whether it had more. */
  files: z.array(z.tuple([z.string(), z.number(), z.boolean()])),
  period: period.nullable(),
  /** The boot in which microcephd runs; null after an orderly stop. */
  boot: z.string().nullable(),
  /** A time at which everything had been delivered. */
  at: z.number(),
});
type Position = z.output<typeof positionSchema>;

export interface SpoolHost {
  readonly handle: string;
  /** Samba's log of changes. Samba renames it to `LOG.old` when it is full, and its directory has nothing else. */
  readonly log: string;
  readonly boot: string;
  readonly now: () => number;
  readonly hasGateway: () => boolean;
  readonly hasAuditing: () => Promise<boolean>;
  readonly deliver: (delivery: Delivery, signal: AbortSignal) => Promise<void>;
}

/** Copies Samba's log of changes to the record in Ceph, and notices what the log has missed. */
export class Spool {
  readonly #host: SpoolHost;
  readonly #directory: string;
  readonly #file: string;
  #position: Position | undefined;

  constructor(host: SpoolHost) {
    this.#host = host;
    this.#directory = dirname(host.log);
    this.#file = join(this.#directory, "position.json");
  }

  /** Writes nothing if there is nothing new. Must not run twice at once. */
  async deliver(signal: AbortSignal): Promise<void> {
    const hadGateway = this.#host.hasGateway();
    if (!(await exists(this.#directory))) return;
    let hasMore = true;
    while (hasMore) hasMore = await this.#deliverSome(hadGateway, signal);
    if (hadGateway || this.#host.hasGateway()) return;
    // This is synchronous, so that no gateway can start between the check and the removal.
    rmSync(this.#directory, { recursive: true, force: true });
    this.#position = undefined;
  }

  /** Records an orderly stop, so that the next boot is not reported as a gap in the record. */
  async close(): Promise<void> {
    if (this.#position !== undefined) await this.#store({ ...this.#position, boot: null });
  }

  async #deliverSome(hasGateway: boolean, signal: AbortSignal): Promise<boolean> {
    const { handle: host, boot } = this.#host;
    const now = this.#host.now();
    this.#position ??= positionSchema.safeParse(jsonIn(await readFileIfPresent(this.#file))).data;
    const last = this.#position ?? { files: [], period: null, boot: null, at: now };
    const { files, changes, hasMore } = await readLog(
      this.#host.log,
      new Map(last.files.map(([id, offset]) => [id, offset])),
    );
    const cause = hasGateway ? await this.#obstacle() : undefined;
    // A period ends only with its last delivery.
    const continues = last.period?.cause === cause || (hasMore && !hasGateway);
    const current = continues ? last.period : cause === undefined ? null : { host, since: now, cause };

    const gaps: Gap[] = [];
    if (!continues && last.period?.cause) gaps.push({ ...last.period, cause: last.period.cause, until: now });
    if (last.boot !== null && last.boot !== boot)
      gaps.push({ host, cause: "crash", since: last.at, until: now });
    const unfinished = last.files.filter(([, , hadMore], at) => hadMore || at === last.files.length - 1);
    if (unfinished.some(([former]) => !files.some(([id]) => id === former)))
      gaps.push({ host, cause: "overflow", since: last.at, until: changes[0]?.line[0] ?? now });

    const isNews = changes.length + gaps.length > 0 || !continues;
    if (isNews) {
      const byShare = Map.groupBy(changes, ({ share }) => share);
      const lines = [...byShare].map(([share, some]) => [share, some.map(({ line }) => line)] as const);
      await this.#host.deliver(
        { host, now, changes: Object.fromEntries(lines), period: current, gaps },
        signal,
      );
    }
    this.#position = { files, period: current, boot, at: hasMore ? last.at : now };
    if (isNews || last.boot !== boot || String(files) !== String(last.files))
      await this.#store(this.#position);
    return hasMore;
  }

  async #obstacle(): Promise<Period["cause"]> {
    if (!(await this.#host.hasAuditing())) return "module";
    const { bfree, bsize } = await statfs(this.#directory);
    return bfree * bsize < leastFreeBytes ? "space" : null;
  }

  #store(position: Position): Promise<void> {
    return writeFileAtomic(this.#file, JSON.stringify(position));
  }
}

async function readLog(
  log: string,
  offsets: ReadonlyMap<string, number>,
): Promise<{ files: Position["files"]; changes: LoggedChange[]; hasMore: boolean }> {
  // In this order, a rotation between the two calls hides no file that has new changes.
  await using current = await ifPresent(open(log));
  await using previous = await ifPresent(open(`${log}.old`));
  const files: Position["files"] = [];
  let changes: LoggedChange[] = [];
  for (const file of [previous, current]) {
    if (file === undefined) continue;
    const { ino, birthtimeMs, mtimeMs, size } = await file.stat();
    // A new file can get the inode of a deleted one.
    const id = `${ino} ${birthtimeMs}`;
    if (files.some(([known]) => known === id)) continue;
    const stored = offsets.get(id) ?? 0;
    // A power cut can shorten the file.
    const offset = stored > size ? 0 : stored;
    const buffer = Buffer.alloc(Math.min(size - offset, mostBytesAtOnce));
    const { bytesRead } = await file.read(buffer, 0, buffer.length, offset);
    const read = changesIn(buffer.subarray(0, bytesRead), mtimeMs);
    files.push([id, offset + read.length, bytesRead === mostBytesAtOnce && read.length > 0]);
    changes = changes.concat(read.changes);
  }
  return { files, changes, hasMore: files.some(([, , hasMore]) => hasMore) };
}
