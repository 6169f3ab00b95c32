import { z } from "zod";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { jsonIn } from "#ids/json.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { Repository } from "../restic/repository.ts";

const lock = z.object({ time: z.string(), exclusive: z.boolean() });

/** restic replaces its lock every five minutes, so a lock that is twice as old belongs to a process that has died. */
const lockLifetimeMs = 600_000;
const pollIntervalMs = 2_000;
const readTimeoutMs = 240_000;

interface Waiting {
  readonly now: () => number;
  readonly signal: AbortSignal;
  readonly onWait: () => void;
}

/**
 * Waits while restic holds an exclusive lock, as it does during a deletion. A deletion moves data that is still in use,
 * so a restore that read the index before its end would not find that data.
 */
export async function untilDeletionEnds(
  repository: Pick<Repository, "read">,
  { now, signal, onWait }: Waiting,
): Promise<void> {
  const firstSeenAt = new Map<string, number>();
  const read = (...args: string[]): Promise<string> =>
    repository.read(args, readTimeoutMs).catch((error: unknown) => {
      // A lock can vanish or be damaged, and a copy of a repository can lack the directory for locks.
      if (!isMicrocephError(error, "PROGRAM_FAILED")) throw error;
      return "";
    });
  const isDeleting = async (): Promise<boolean> => {
    for (const id of (await read("list", "locks")).match(/[0-9a-f]{64}/g) ?? []) {
      const isNew = !firstSeenAt.has(id);
      if (isNew) firstSeenAt.set(id, now());
      const held = lock.safeParse(jsonIn(await read("cat", "lock", id))).data;
      // The lock may just have been replaced, so the list is read once more.
      if (held === undefined && isNew) return true;
      if (held?.exclusive !== true) continue;
      // The clock of the lock's host may be ahead.
      if (now() - Math.min(Date.parse(held.time), firstSeenAt.get(id) ?? 0) < lockLifetimeMs) return true;
    }
    return false;
  };
  const poll = async (): Promise<true | undefined> => {
    if (!(await isDeleting())) return true;
    onWait();
    return undefined;
  };
  await waitUntil("the deletion of old backups to end", poll, {
    deadlineMs: Number.POSITIVE_INFINITY,
    intervalMs: pollIntervalMs,
    signal,
  });
}
