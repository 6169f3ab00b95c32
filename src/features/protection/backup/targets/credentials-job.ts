import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import {
  readSecrets,
  removeJobSecrets,
  requireSameRepository,
  storeSecrets,
  useRepository,
} from "../access.ts";
import { dataBackupEndpoints } from "../contract.ts";
import type { Secrets } from "../restic/repository.ts";
import { faultIn } from "../restic/restic-errors.ts";
import { BackupTurns, turnOf } from "../turns.ts";
import { changeState, type Target, type TargetState, targetNamed } from "./stored-targets.ts";

const { result } = dataBackupEndpoints.setBackupCredentials;

/** It runs on the target's runner and in the target's turn, because a change of the passphrase rewrites the same secret. */
export const credentialsJob = defineJob({
  kind: "backup.credentials",
  topic: null,
  /** New keys are in the monitors' key store under `secretsId`, because a job's request is stored on disk. */
  request: z.object({
    name: z.string(),
    id: z.string(),
    secretsId: z.string(),
    hostKey: z.string().optional(),
  }),
  result,
  memory: result,
  needs: "ceph",
  run: async ({ name, id, secretsId, hostKey }, job) => {
    const change = async (): Promise<z.output<typeof result>> => {
      const { passphrase: _, ...keys } = await readSecrets(job, secretsId);
      const target = targetNamed(job.cluster, name, id);
      job.report(10, `connecting to ${name}`);
      const changed = await replaceCredentials(job, target, keys, hostKey);
      job.remember({ name, changed });
      return { name, changed };
    };
    try {
      job.report(0, `waiting for another operation on ${name}`);
      return job.memory ?? (await job.daemon.resident(BackupTurns).run([turnOf(name)], change));
    } finally {
      await removeJobSecrets(job, secretsId);
    }
  },
});

/**
 * Stores `keys` only if they open the target's repository. A host key is stored as soon as the server has shown it,
 * because a reinstalled server usually has further faults. Returns false if the target had these credentials already.
 */
async function replaceCredentials(
  work: Pick<CephWork, "cluster" | "ceph" | "daemon" | "signal">,
  target: Target,
  keys: Omit<Secrets, "passphrase">,
  fingerprint: string | undefined,
): Promise<boolean> {
  const { cluster } = work;
  const { name, id } = target;
  let stored = await readSecrets(work, id);
  let changed = false;
  const store = async (secrets: Secrets): Promise<void> => {
    if (JSON.stringify(secrets) === JSON.stringify(stored)) return;
    // This throws if the target was removed, so that its credentials do not return.
    targetNamed(cluster, name, id);
    await storeSecrets(work, id, secrets);
    [stored, changed] = [secrets, true];
    changeState(cluster, id, withoutFaults);
  };
  if (fingerprint !== undefined) {
    const access = { location: target, secrets: stored };
    const offered = await useRepository(work, access, async ({ ssh }) => ssh?.offeredHostKey(fingerprint));
    if (offered === undefined) {
      throw new MicrocephError(
        "BACKUP_TARGET_UNREACHABLE",
        `the server of ${name} does not answer with the host key ${fingerprint}, so that key was not accepted`,
        { hint: "Check that the server is running. To see its present key, start a backup." },
      );
    }
    await store({ ...stored, host_keys: offered });
  }
  const secrets = { ...stored, ...keys };
  try {
    const server = await useRepository(work, { location: target, secrets }, async (repository) => {
      await repository.id();
      await requireSameRepository(target, repository);
      return repository.describeServer();
    });
    await store(secrets);
    changeState(cluster, id, () => ({ unreachable: null, ...server }));
    return changed;
  } catch (error) {
    const fault = faultIn(error);
    if (changed && fault !== undefined)
      changeState(cluster, id, () => ({ unreachable: messageOf(error), unreachableFault: fault }));
    if (!changed || !isMicrocephError(error)) throw error;
    throw new MicrocephError(error.code, `${name} now trusts the new host key, but ${error.message}`, {
      ...error.ownAdvice,
      cause: error,
      data: error.data,
    });
  }
}

/** Keeps the recorded failures, but removes their causes, because the advice for those causes concerned the former credentials. */
function withoutFaults({ lastBackup, lastVerify }: TargetState): Partial<TargetState> {
  return {
    unreachable: null,
    lastBackup: lastBackup && { at: lastBackup.at, error: lastBackup.error },
    lastVerify: lastVerify && { at: lastVerify.at, error: lastVerify.error },
  };
}
