import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { z } from "zod";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { withDeadline } from "#process/deadline.ts";
import { oneAtATime } from "#process/one-at-a-time.ts";
import { readPersisted } from "../../daemons/persisted-settings.ts";
import { diskTimeoutMs } from "../device-reads.ts";

const zeroing = z.object({
  /** The ID in the device's mark. */
  id: z.uuid(),
  /** Null in the record that stands for all records of a damaged file. */
  osd: z.int().nullable(),
  uuid: z.string(),
  part: z.enum(["data", "wal", "db"]),
  /** The path that the device had last. It is only displayed. */
  path: z.string(),
  /** As in `DiskIdentity`; null for a file, and for a device that was not found. */
  device: z.object({ connection: z.string(), serial: z.string().nullable(), bytes: z.int() }).nullable(),
  doneBytes: z.int(),
  /** Only a `marked` device is written to. A `reused` one was given to another operation before it was zero. */
  state: z.enum(["marked", "zeroed", "stopped", "reused", "dismissed"]),
  /** Why the zeroing has stopped. */
  reason: z.string().optional(),
  /** Whether the zeroing has stopped although the owner was told that it would happen. */
  isUnexpected: z.boolean().optional(),
  /** Whether an unencrypted OSD has all of a `reused` device. That OSD's removal zeroes the device. */
  isInherited: z.boolean().optional(),
});
/** What has become of one device of a purged OSD. */
export type Zeroing = Readonly<z.infer<typeof zeroing>>;

/**
 * Whether a record is of the device at `path`, or of one of its partitions. It compares only names, so it never
 * authorises a write.
 */
export function liesOn(record: Pick<Zeroing, "path">, path: string): boolean {
  const partitionSuffix = /\d$/.test(path) ? /^(?:-part|p)\d+$/ : /^(?:-part)?\d+$/;
  return (
    record.path === path ||
    (record.path.startsWith(path) && partitionSuffix.test(record.path.slice(path.length)))
  );
}

/** Whether `outer` is known to be the device of a record, or the disk around it, whatever their names are. */
export function contains(outer: Zeroing["device"], { device: inner }: Pick<Zeroing, "device">): boolean {
  if (outer === null || inner === null || inner.bytes > outer.bytes) return false;
  // A connection ends with the device's start on its disk, and a serial with that start and the size.
  const [start, innerStart] = [outer, inner].map(({ connection }) => connection.split(" ").at(-1));
  const isSame = (a: string | null, b: string | null, end: RegExp): boolean =>
    a !== null && a.replace(end, "") === b?.replace(end, "");
  return (
    (start === "0" || start === innerStart) &&
    (isSame(outer.connection, inner.connection, / \d*$/) || isSame(outer.serial, inner.serial, / \d* \d+$/))
  );
}

const storedSchema = z.object({ v: z.literal(1), zeroings: z.array(zeroing) });
const mostEnded = 64;

/** The records of this node's zeroings. They have a file of their own, because a reset deletes the local store. */
export class Zeroings {
  readonly #path: string;
  readonly #inOrder = oneAtATime();
  readonly #listeners = new Set<() => void>();
  readonly #writers = new Map<string, { readonly stop: AbortController; readonly ended: Promise<unknown> }>();
  readonly #unmarked = new Set<string>();
  readonly #obstacles = new Map<string, string>();
  #all: readonly Zeroing[] = [];

  constructor(stateDir: string) {
    this.#path = join(stateDir, "zeroings.json");
  }

  /** If the file cannot be read, this throws, and one stopped record reports the loss until it is dismissed. */
  async open(): Promise<void> {
    try {
      this.#all = (await readPersisted(this.#path, storedSchema))?.zeroings ?? [];
    } catch (error) {
      const unknown = { osd: null, uuid: "", part: "data", path: "", device: null, doneBytes: 0 } as const;
      const reason = `the list of erasures in ${this.#path} could not be read`;
      this.#all = [{ id: randomUUID(), ...unknown, state: "stopped", reason, isUnexpected: true }];
      throw error;
    }
  }

  /** Oldest first. A record is omitted while its mark is being written. */
  get all(): readonly Zeroing[] {
    return this.#all.filter(({ id }) => !this.#unmarked.has(id));
  }

  get(id: string): Zeroing | undefined {
    return this.#all.find((one) => one.id === id);
  }

  /** Why a marked device has not been written to for some time. It is not stored. */
  obstacleOf(id: string): string | undefined {
    return this.#obstacles.get(id);
  }

  setObstacle(id: string, obstacle: string | undefined): void {
    if (this.#obstacles.get(id) === obstacle) return;
    if (obstacle === undefined) this.#obstacles.delete(id);
    else this.#obstacles.set(id, obstacle);
    this.#notify();
  }

  /** Returns the function that ends the subscription. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Stores a record, and only then runs `mark`, so that no crash leaves a mark without a record. The record replaces that
   * of an earlier attempt, and that of an unfinished zeroing that it covers.
   */
  async add(added: Zeroing, mark?: () => Promise<void>): Promise<void> {
    const isReplaced = (one: Zeroing): boolean =>
      (one.uuid === added.uuid && one.part === added.part) ||
      (one.state === "reused" &&
        (contains(added.device, one) || (one.isInherited === true && liesOn(one, added.path))));
    this.#unmarked.add(added.id);
    try {
      await this.#change((all) => [...all.filter((one) => !isReplaced(one)), added]);
      await mark?.();
    } finally {
      this.#unmarked.delete(added.id);
      this.#notify();
    }
  }

  /** Changes a record only if it has one of the given states, so that an ended zeroing never resumes. */
  update(id: string, from: readonly Zeroing["state"][], change: Partial<Zeroing>): Promise<void> {
    return this.#change((all) =>
      all.map((one) => (one.id === id && from.includes(one.state) ? { ...one, ...change } : one)),
    );
  }

  /** Runs work that writes to a marked device, unless its zeroing has ended. `release` aborts the work. */
  async write(id: string, signal: AbortSignal, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    if (this.get(id)?.state !== "marked") return;
    const stop = new AbortController();
    const working = work(AbortSignal.any([signal, stop.signal]));
    this.#writers.set(id, { stop, ended: Promise.allSettled([working]) });
    await working.finally(() => this.#writers.delete(id));
  }

  /** Ends a zeroing for good, and waits until nothing writes to its device. Throws DEADLINE_EXCEEDED. */
  async release(id: string): Promise<void> {
    if (this.get(id) === undefined) return;
    const reason = "another operation began to use it";
    await this.update(id, ["marked", "stopped", "dismissed"], { state: "reused", reason });
    const writer = this.#writers.get(id);
    if (writer === undefined) return;
    writer.stop.abort();
    await withDeadline({ deadlineMs: diskTimeoutMs }, "ending the erasure of the disk", () => writer.ended);
  }

  #change(change: (all: readonly Zeroing[]) => readonly Zeroing[]): Promise<void> {
    return this.#inOrder(async () => {
      const changed = change(this.#all);
      const dropped = ["zeroed", "stopped", "reused", "dismissed"].flatMap((state) =>
        changed.filter((one) => one.state === state).slice(0, -mostEnded),
      );
      const zeroings = changed.filter((one) => !dropped.includes(one));
      await writeFileAtomic(this.#path, `${JSON.stringify({ v: 1, zeroings })}\n`);
      this.#all = zeroings;
      this.#notify();
    });
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
