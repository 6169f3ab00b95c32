import type { CephCommands } from "#ceph/command/commands.ts";
import { placementGroupsSchema } from "#ceph/command/osd-schemas.ts";
import { query } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { durationInWords } from "#ids/duration.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import type { Saved, Saving } from "../saving/make-backup.ts";

const checksPerDelay = 10;

interface ReadFileSystem {
  readonly ceph: Pick<CephCommands, "run">;
  readonly fs: string;
}

/** Why reads in the file system can wait for ever, or null. */
async function outageOf({ ceph, fs }: ReadFileSystem, signal: AbortSignal): Promise<string | null> {
  const found = (await fileSystemsOf(ceph, { signal })).find(({ name }) => name === fs);
  if (found === undefined || found.active.length < found.ranks.length)
    return "lacks an active metadata server";
  const groups = await query(ceph, ["pg", "dump", "pgs_brief"], placementGroupsSchema, { signal });
  const blocked = groups
    .filter(({ pool }) => pool === found.metadata || found.data.includes(pool))
    .find(({ state }) => !/\bactive\b/.test(state) || /stale|unfound|laggy/.test(state));
  return blocked === undefined ? null : `has a placement group in the state ${blocked.state}`;
}

/**
 * Aborts a backup of files that makes no progress during an outage of their file system, and throws BACKUP_INCOMPLETE.
 * A lack of progress alone proves nothing, because a scan or a slow target can be silent for hours.
 */
export async function unlessStalled(
  files: ReadFileSystem,
  saving: Pick<Saving, "onMessage">,
  save: (onMessage: Saving["onMessage"], signal: AbortSignal) => Promise<Saved>,
): Promise<Saved> {
  const delayMs = policyDelayMs("unreadableSource");
  const stop = new AbortController();
  let [position, checkedPosition, stalledChecks] = ["", "", 0];
  const check = async (signal: AbortSignal): Promise<void> => {
    const outage = position === checkedPosition ? await outageOf(files, signal) : null;
    checkedPosition = position;
    stalledChecks = outage === null ? 0 : stalledChecks + 1;
    if (stalledChecks < checksPerDelay) return;
    const text = `nothing could be read for ${durationInWords(delayMs)}, and the file system ${files.fs} ${outage}. The cluster's status shows the cause`;
    stop.abort(new MicrocephError("BACKUP_INCOMPLETE", text));
  };
  // Any error: a check without an answer counts neither as an outage nor as its end.
  const timer = new PeriodicTask(check, () => undefined).start(delayMs / checksPerDelay);
  return save((message) => {
    position = `${message.files_done} ${message.bytes_done}`;
    saving.onMessage(message);
  }, stop.signal).finally(() => timer.stop());
}
