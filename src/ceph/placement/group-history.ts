import { z } from "zod";
import type { PlacementSnapshot } from "./snapshot.ts";

/** The OSDs that had all objects of a placement group at an epoch of the OSD map. */
const readingSchema = z.object({ epoch: z.number(), complete: z.array(z.number()) });
type Reading = z.infer<typeof readingSchema>;

const storedSchema = z.object({
  epoch: z.number().nullable(),
  pools: z.array(z.tuple([z.number(), z.array(readingSchema.nullable())])),
});

/**
 * Remembers the last report of each placement group. A new manager knows a group only after the group's primary has
 * reported it, which a hung primary never does.
 */
export class GroupHistory {
  #epoch: number | null;
  /** By the pool's ID, and then by the group's number. */
  #pools: Map<number, (Reading | null)[]>;

  /** @param stored an earlier result of `toStored`. Any other value gives an empty history. */
  constructor(stored?: unknown) {
    const { epoch = null, pools = [] } = storedSchema.safeParse(stored).data ?? {};
    this.#epoch = epoch;
    this.#pools = new Map(pools);
  }

  toStored(): z.infer<typeof storedSchema> {
    return { epoch: this.#epoch, pools: [...this.#pools] };
  }

  record({ epoch, osds, pools }: PlacementSnapshot): void {
    // A pool that is newer than the previous snapshot was empty then, so no OSD lacked any of its objects.
    const empty = this.#epoch === null ? [] : [{ epoch: this.#epoch, complete: osds.map(({ id }) => id) }];
    this.#pools = new Map(
      pools.map(({ id, groups }) => {
        const before = this.#pools.get(id) ?? empty;
        const readings: (Reading | null)[] = [];
        for (const [index, { state, complete }] of groups.entries()) {
          // A group that is newer than the previous snapshot has the objects of the group from which it was split.
          const isNew = before.length > 0 && index >= before.length;
          const inherited = isNew ? readings[parentOf(index)] : before[index];
          readings.push(
            /\b(unknown|peering)\b/.test(state) ? (inherited ?? null) : { epoch, complete: [...complete] },
          );
        }
        return [id, readings];
      }),
    );
    this.#epoch = epoch;
  }

  /** The OSDs that had all objects of a group at its last report, and have been up ever since. */
  stillComplete({ osds }: PlacementSnapshot, pool: number, index: number): number[] {
    const reading = this.#pools.get(pool)?.[index] ?? null;
    if (reading === null) return [];
    return osds.flatMap(({ id, up, upFrom = Infinity }) =>
      up && upFrom <= reading.epoch && reading.complete.includes(id) ? id : [],
    );
  }
}

/** The group from which a group was split. A split sets a new highest bit. Group 0 has no parent. */
function parentOf(index: number): number {
  return index - 2 ** (31 - Math.clz32(index));
}
