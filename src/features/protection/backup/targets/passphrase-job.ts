import { z } from "zod";
import { defineJob } from "#node/define-job.ts";
import { readSecrets, removeJobSecrets, storeSecrets } from "../access.ts";
import { dataBackupEndpoints, type PassphraseResult } from "../contract.ts";
import { BackupTurns, turnOf } from "../turns.ts";
import { changePassphrase, publishPassphrases, secretsOfDisks } from "./passphrase.ts";
import { DiskRotation } from "./rotation.ts";
import { disksOf, targetNamed } from "./stored-targets.ts";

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
      const rotation = daemon.resident(DiskRotation);
      const target = await rotation.useConnectedDisk(job, { name, id });
      job.report(10, `replacing the passphrase of ${target.url}`);
      const { passphrase } = await readSecrets(job, secretsId);
      const { other_keys } = await changePassphrase(job, target, passphrase, async () => {
        for (const [other, secrets] of await secretsOfDisks(job, target.otherDisks ?? [])) {
          const hasIt = secrets.passphrase === passphrase && secrets.retired_passphrases === undefined;
          await storeSecrets(job, other, { ...secrets, next_passphrase: hasIt ? undefined : passphrase });
        }
        await publishPassphrases(job, name);
      });
      await rotation.finishPassphraseChanges(job, name);
      const pending = disksOf(targetNamed(cluster, name, id))
        .filter(({ state }) => state.passphrase === "old")
        .map((disk) => disk.id);
      const result = { other_keys: [...other_keys], ...(pending.length > 0 && { pending_disks: pending }) };
      job.remember(result);
      return result;
    };
    try {
      job.report(0, `waiting for another operation on ${name}`);
      // A running operation still uses the old passphrase.
      return job.memory ?? (await daemon.resident(BackupTurns).run([turnOf(name), "restore"], change));
    } finally {
      await removeJobSecrets(job, secretsId);
    }
  },
});
