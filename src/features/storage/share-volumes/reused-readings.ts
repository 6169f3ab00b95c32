// The metadata server writes each task's session to the disks, so an open page would keep them awake. The manager's
// session stays open, and it reports the total of all shares with one command (docs/design/shares.md#usage-and-quotas).
import { fewShares, type Reading, type ReadingCall, type ReadingNode, readShares } from "./readings.ts";
import type { Share } from "./share-schema.ts";
import { readSharesTotal } from "./subvolumes.ts";

/** The command waits in the queue of all Ceph commands. After this time, the task is the quicker way. */
const totalTimeoutMs = 1_000;

export interface DatedReadings {
  readonly readings: readonly Reading[];
  /** The time of an earlier reading that was reused, in RFC 3339. */
  readonly readAt?: string;
}

const lastReadings = new WeakMap<ReadingNode, Required<DatedReadings> & { readonly totals: string }>();

/** Like `readShares`, but it reuses this node's last reading of the same shares while their total is the same. */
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
  reading: ReadingCall,
): Promise<string | null> {
  if (commands === null) return null;
  const names = [...new Set(shares.map(({ fs }) => fs))];
  const call = { ...reading, deadlineMs: totalTimeoutMs };
  // Any error: the shares are then read again, and that reading reports its own failure.
  return Promise.all(names.map((fs) => readSharesTotal(commands, fs, call))).then(
    (totals) => JSON.stringify([totals, shares.map(({ fs, path }) => [fs, path])]),
    () => null,
  );
}
