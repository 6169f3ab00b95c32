import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";

const cephDefaultBytes = 2 ** 40;
/**
 * The limit of ext4. It is no higher, because a metadata server sends one request for every 4 MiB of a file, holes
 * included, when it deletes the file or recovers its size after a writer has died. Smaller files cost nothing extra.
 */
export const largestFileBytes = 16 * 2 ** 40;

const fileSystem = z.object({
  id: z.int(),
  mdsmap: z.object({ created: z.string(), max_file_size: z.number() }),
});

/**
 * Raises Ceph's default limit on the size of a file. A marker in the monitors' key store records that, so an operator
 * can later choose any limit, including Ceph's default. Idempotent.
 */
export async function allowLargeFiles(
  ceph: Pick<CephCommands, "run">,
  name: string,
  call: CallOptions,
): Promise<void> {
  const answer = await ceph.run(["fs", "get", name], call).catch(tolerate("ENOENT"));
  if (answer === undefined) return;
  const { id, mdsmap } = parseAnswer("fs get", fileSystem, answer);
  // A cluster that is rebuilt from a backup has the old markers, and uses the IDs again.
  const marker = `microceph/file-size-limit/${id}/${mdsmap.created}`;
  const stored = await ceph.run(["config-key", "dump", marker], call);
  if (marker in parseAnswer("config-key dump", z.record(z.string(), z.string()), stored)) return;
  if (mdsmap.max_file_size === cephDefaultBytes)
    await ceph.run(["fs", "set", name, "max_file_size", String(largestFileBytes)], call);
  await ceph.run(["config-key", "set", marker, "yes"], call);
}

/** Covers the shares that an earlier version has created. Each voter checks each file system once after its start. */
export const allowLargeFilesInShares: ReconcilerFactory = (member) => {
  const checked = new Set<string>();
  const run = async (signal: AbortSignal): Promise<void> => {
    if (!member.voter.votes || !member.cephView.answers) return;
    for (const { fs } of sharesOf(member.document.view().services)) {
      if (checked.has(fs) || isGuest(member.journal.entries())) continue;
      await allowLargeFiles(commandsOf(member), fs, { deadlineMs: 30_000, signal });
      checked.add(fs);
    }
  };
  return [{ triggers: [], failureMessage: "could not raise the limit on the size of files in shares", run }];
};
