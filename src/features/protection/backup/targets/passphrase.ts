import { z } from "zod";
import { MicrocephError, messageOf } from "../../../../errors/microceph-error.ts";
import { isMisread, misreadRule } from "../../../../ids/misread-text.ts";
import { defineJob } from "../../../../node/define-job.ts";
import { shortestPassphrase } from "../../state-backup/sealed-file.ts";
import { readSecrets, removeSecrets, requireDiskOf, storeSecrets, useRepository } from "../access.ts";
import { dataBackupEndpoints, type PassphraseResult } from "../contract.ts";
import { BackupTurns } from "../operations.ts";
import type { Repository, Secrets } from "../restic/repository.ts";
import { targetNamed } from "./stored-targets.ts";

/** restic strips white space from a passphrase that it reads from a file. Throws USAGE. */
export function checkPassphrase(passphrase: string): void {
  if (passphrase.length >= shortestPassphrase && passphrase === passphrase.trim()) return;
  const rule = `at least ${shortestPassphrase} characters, and must not begin or end with a space`;
  throw new MicrocephError("USAGE", `the passphrase must have ${rule}`);
}

/** Checks a passphrase that is about to become a key of a repository. Throws USAGE. */
export function checkNewPassphrase(passphrase: string): void {
  checkPassphrase(passphrase);
  if (!isMisread(passphrase)) return;
  throw new MicrocephError("USAGE", `the passphrase ${misreadRule}`, {
    hint: "Nothing was changed. Save the file or script as UTF-8, or set the terminal to UTF-8, and run the command again.",
  });
}

export interface PassphraseWork {
  /** The stored credentials, which an interrupted change may already have updated. */
  readonly secrets: Secrets;
  readonly passphrase: string;
  readonly store: (secrets: Secrets) => Promise<void>;
  readonly open: <T>(secrets: Secrets, work: (repository: Repository) => Promise<T>) => Promise<T>;
}

/**
 * Adds a key for the new passphrase, stores that passphrase, and only then removes the old keys. After a crash at any
 * point, the stored passphrase opens the repository, and the stored credentials list every key that is left to remove.
 */
export async function replacePassphrase({
  secrets,
  passphrase,
  store,
  open,
}: PassphraseWork): Promise<PassphraseResult> {
  const { retired_passphrases: unfinished = [], ...current } = secrets;
  const renewed = { ...current, passphrase };
  const keyOf = async (one: string): Promise<string | undefined> =>
    (await open({ ...current, passphrase: one }, (repository) => repository.keys()))?.opened;
  if ((await keyOf(passphrase)) === undefined) {
    // If this change is abandoned, the next change removes the key that it has added.
    await store({ ...current, retired_passphrases: [...unfinished, passphrase] });
    await open(current, (repository) => repository.addKey(passphrase));
  }
  const retired = [...new Set([...unfinished, current.passphrase])].filter((one) => one !== passphrase);
  await store({ ...renewed, retired_passphrases: retired });
  for (const old of retired) {
    // Several keys can have the same passphrase.
    for (let key = await keyOf(old); key !== undefined; key = await keyOf(old)) {
      const id = key;
      await open(renewed, (repository) => repository.removeKey(id));
    }
  }
  await store(renewed);
  const keys = await open(renewed, (repository) => repository.keys());
  return { other_keys: keys?.others ?? [] };
}

export const passphraseJob = defineJob({
  kind: "backup.passphrase",
  /** The new passphrase is in the monitors' key store under `secretsId`, because a job's request is stored on disk. */
  request: z.object({ name: z.string(), id: z.string(), secretsId: z.string() }),
  result: dataBackupEndpoints.setBackupPassphrase.result,
  memory: dataBackupEndpoints.setBackupPassphrase.result,
  needs: "ceph",
  run: async ({ name, id, secretsId }, job): Promise<PassphraseResult> => {
    const { cluster, daemon } = job;
    const change = async (): Promise<PassphraseResult> => {
      const target = targetNamed(cluster, name, id);
      job.report(10, `replacing the passphrase of ${target.url}`);
      await requireDiskOf(job, target);
      const result = await replacePassphrase({
        secrets: await readSecrets(job, id),
        passphrase: (await readSecrets(job, secretsId)).passphrase,
        store: (secrets) => storeSecrets(job, targetNamed(cluster, name, id).id, secrets),
        open: (secrets, work) => useRepository(job, { location: target, secrets }, work),
      });
      job.remember({ other_keys: [...result.other_keys] });
      return result;
    };
    try {
      job.report(0, `waiting for another operation on ${name}`);
      // A running operation still uses the old passphrase.
      return job.memory ?? (await daemon.resident(BackupTurns).run([id, "restore"], change));
    } finally {
      // A stopping daemon resumes the job at its next start.
      if (!job.signal.aborted) {
        await removeSecrets(job, secretsId).catch((error: unknown) =>
          daemon.log.warn({ error: messageOf(error) }, "could not delete the copy of a new passphrase"),
        );
      }
    }
  },
});
