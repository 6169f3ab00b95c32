// The metadata server writes each task's session to the disks, so an open page would keep them awake. The manager's
// session stays open, and it reports the total of all shares with one command (docs/design/shares.md#usage-and-quotas).
import { z } from "zod";
import { readPoolWrites } from "#ceph/command/pool-writes.ts";
import { query } from "#ceph/command/schemas.ts";
import { withDeadline } from "#process/deadline.ts";
import { fewShares, type Reading, type ReadingCall, type ReadingNode, readShares } from "./readings.ts";
import type { Share } from "./share-schema.ts";
import { readSharesTotal } from "./subvolumes.ts";

/** After this time, the sizes are read without the totals. The commands keep the caller's deadline, because a timeout restarts the `ceph` process. */
const totalTimeoutMs = 1_000;

const fileSystems = z.array(z.object({ name: z.string(), data_pool_ids: z.array(z.int()) }));

export interface DatedReadings {
  readonly readings: readonly Reading[];
  /** The time of an earlier reading that was reused, in RFC 3339. */
  readonly readAt?: string;
}

const lastReadings = new WeakMap<ReadingNode, Required<DatedReadings> & { readonly totals: string }>();

/** Like `readShares`, but it reuses this node's last reading until the shares' total changes or their pools are written. */
export async function readSharesIfChanged(
  node: ReadingNode,
  shares: readonly Share[],
  call: ReadingCall,
): Promise<DatedReadings> {
  // The totals are read first, so a change during the reading causes another reading.
  const totals = shares.length > fewShares ? await totalsOf(node, shares, call) : null;
  const last = lastReadings.get(node);
  if (last?.totals === totals) return last;
  const readAt = new Date().toISOString();
  const readings = await readShares(node, shares, call);
  if (totals !== null && !readings.includes(undefined)) lastReadings.set(node, { readings, readAt, totals });
  return { readings };
}

/** Null if a total is unknown, as with Ceph 16 before 16.2.11. */
async function totalsOf(
  { commands }: ReadingNode,
  shares: readonly Share[],
  call: ReadingCall,
): Promise<string | null> {
  if (commands === null) return null;
  const read = async (): Promise<string> => {
    const all = await query(commands, ["fs", "ls"], fileSystems, call);
    const used = all.filter(({ name }) => shares.some(({ fs }) => fs === name));
    // A move from one share to another leaves the total as it was.
    const writes = (await readPoolWrites(commands, call))(used.flatMap((one) => one.data_pool_ids));
    const totals = await Promise.all(used.map(({ name }) => readSharesTotal(commands, name, call)));
    return JSON.stringify([writes, totals, shares.map(({ fs, path }) => [fs, path])]);
  };
  // Any error: the shares are then read again, and that reading reports its own failure.
  return withDeadline({ deadlineMs: totalTimeoutMs }, "reading the total of the shares", read).catch(
    () => null,
  );
}
