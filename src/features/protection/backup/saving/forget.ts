import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import { defineJob } from "#node/define-job.ts";
import { hostOf, readSecrets, requireDiskOf, requireSameRepository, useRepository } from "../access.ts";
import { type Entry, matches } from "../catalog.ts";
import { shareStates } from "../checking/protection.ts";
import { dataBackupEndpoints } from "../contract.ts";
import {
  assignCopies,
  type History,
  keyOf,
  lastCopies,
  readHistory,
  sourceIdOf,
  storedCopies,
} from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import { isAmong } from "../restic/tags.ts";
import { deleteUnlessRestoring, isBeingRestoredFrom } from "../restoring/active-restores.ts";
import { copyText } from "../restoring/restore-notes.ts";
import { confirmRunner } from "../runner.ts";
import { inventoryOf } from "../sources/inventory.ts";
import { DiskRotation } from "../targets/rotation.ts";
import { changeState, type Target } from "../targets/stored-targets.ts";
import { BackupTurns, turnOf } from "../turns.ts";
import { deleteSnapshots } from "./delete-expired.ts";
import type { Inventory } from "./make-backup.ts";

/** All copies of the deleted or excluded sources that match. Throws NOT_FOUND. */
export function copiesToForget(
  { copies, snapshots }: History,
  { sources, failures, absent = [] }: Pick<Inventory, "sources" | "failures" | "absent">,
  patterns: readonly string[],
): Entry[] {
  const assigned = storedCopies(assignCopies(copies, sources, [...failures, ...absent]), snapshots);
  const removed = lastCopies(assigned).filter((one) => one.removed);
  const ids = patterns.flatMap((pattern) => {
    const found = removed.filter(({ source }) => matches(source, pattern));
    if (found.length > 0) return found.map(sourceIdOf);
    throw new MicrocephError(
      "NOT_FOUND",
      // No button: only a command forgets a source.
      `this cluster's backups have no deleted or excluded source that matches ${pattern}. To see the sources, run \`microceph backup list --backup ID\``,
    );
  });
  const forgotten = new Set(ids);
  return assigned.filter((one) => forgotten.has(sourceIdOf(one)));
}

const { result } = dataBackupEndpoints.forgetBackupSources;
const choice = result.extend({ keys: z.array(z.string()), disk: z.string() });

export const forgetJob = defineJob({
  kind: "backup.forget",
  request: z.object({
    name: z.string(),
    id: z.string(),
    sources: z.array(z.string()),
    confirmed: z.boolean(),
  }),
  result,
  // A source that is deleted after the confirmation is not forgotten when the job resumes.
  memory: choice,
  needs: "ceph",
  run: ({ name, id, sources, confirmed }, job) => {
    const { cluster, daemon } = job;
    const choose = async (history: History, target: Target): Promise<z.output<typeof choice>> => {
      const inventory = await inventoryOf(job, target, "", history.newest?.catalog);
      const copies = copiesToForget(history, inventory, sources);
      const forgotten = lastCopies(copies).map(({ source, at, bytes }) => ({ source, at, bytes }));
      if (confirmed) return { forgotten, keys: copies.map(keyOf), disk: target.id };
      const names = forgotten.map((one) => `${one.source} (${copyText(one)})`).join(", ");
      throw new MicrocephError(
        "DATA_LOSS_UNCONFIRMED",
        `this would delete every copy of ${counted(forgotten.length, "source")} from ${name}: ${names}`,
      );
    };
    const forget = async (repository: Repository, target: Target): Promise<z.output<typeof result>> => {
      await requireSameRepository(target, repository);
      const history = await readHistory(repository, await repository.snapshots(), hostOf(cluster));
      const chosen = job.memory ?? (await choose(history, target));
      job.remember(chosen);
      const keys = new Set(chosen.keys);
      const entries = history.newest?.catalog.entries.filter(({ removed }) => !removed) ?? [];
      changeState(cluster, target.id, (state) => {
        const gone = entries.filter((one) => keys.has(keyOf(one)) || state.forgotten?.includes(one.snapshot));
        const rest = entries.filter((one) => !gone.includes(one));
        return { ...shareStates({ entries: rest }, state), forgotten: gone.map(({ snapshot }) => snapshot) };
      });
      job.report(30, "deleting the copies");
      const doomed = history.snapshots.filter((one) => isAmong(keys, one));
      const reason = await deleteUnlessRestoring(
        () => isBeingRestoredFrom(cluster.document.view().services, target.url, daemon.now()),
        job.signal,
        // The owner probably needs the space. The next backup repacks what is left.
        (signal) => deleteSnapshots(repository, doomed, { isFull: true, signal }),
      );
      const others = (target.otherDisks ?? []).map((disk) => disk.id);
      if (reason === null)
        return { forgotten: chosen.forgotten, ...(others.length > 0 && { other_disks: others }) };
      throw new MicrocephError("BACKUP_TARGET_LOCKED", `the copies could not be deleted: ${reason}`);
    };
    job.report(0, `waiting for another operation on ${name}`);
    return daemon.resident(BackupTurns).run([turnOf(name)], async () => {
      const target = await daemon.resident(DiskRotation).useConnectedDisk(job, { name, id });
      if (target.id !== (job.memory?.disk ?? target.id))
        throw new MicrocephError(
          "BACKUP_TARGET_UNREACHABLE",
          `the disk of ${name} was swapped during the deletion; run the command again for each disk`,
        );
      job.report(0, `opening ${target.url}`);
      confirmRunner(cluster, target);
      if (target.state.damage !== null)
        throw new MicrocephError("BACKUP_DAMAGED", `nothing is deleted from ${name} until it is repaired`);
      await requireDiskOf(job, target);
      const secrets = await readSecrets(job, target.id);
      return useRepository(job, { location: target, secrets }, (repository) => forget(repository, target));
    });
  },
});
