import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import { jsonIn } from "#ids/json.ts";
import { isMisread, misreadRule } from "#ids/misread-text.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext } from "#node/node-context.ts";
import type { Credentials } from "./contract.ts";
import { requireBackupDisk } from "./disks/backup-disk.ts";
import { requireConnected, withDiskMounted } from "./disks/disk-mounts.ts";
import { Repository, type Secrets, secrets } from "./restic/repository.ts";
import { requirePrograms } from "./restic/required-programs.ts";
import { faultIn, serverFault } from "./restic/restic-errors.ts";
import { faultAdvice, type Place, spellingAdvice } from "./targets/fault-advice.ts";
import type { Location } from "./targets/location.ts";
import { keyForms, tryForms } from "./targets/passphrase-forms.ts";
import { disksIn, stateEntry, type Target } from "./targets/stored-targets.ts";

const callTimeoutMs = 15_000;

export interface NodeAccess {
  readonly daemon: Pick<NodeContext, "settings">;
  readonly signal: AbortSignal;
}

interface KeyStoreAccess {
  readonly ceph: Pick<CephCommands, "secret" | "setSecret" | "removeSecret">;
  readonly signal: AbortSignal;
}

type Storing = KeyStoreAccess & { readonly cluster: Pick<MemberContext, "document"> };

export const secretsKey = (id: string): string => `microceph/backup/${id}/credentials`;

/** The value is encoded, because the monitors' client would parse JSON. */
export function storeSecrets({ cluster, ceph, signal }: Storing, id: string, value: Secrets): Promise<void> {
  const { state } = disksIn(cluster).find((one) => one.id === id) ?? {};
  if (state) stateEntry.put(cluster.document, { ...state, secretsVersion: randomUUID() }, id);
  const encoded = Buffer.from(JSON.stringify(value)).toString("base64");
  return ceph.setSecret(secretsKey(id), encoded, { deadlineMs: callTimeoutMs, signal });
}

export function removeSecrets({ ceph, signal }: KeyStoreAccess, id: string): Promise<void> {
  return ceph.removeSecret(secretsKey(id), { deadlineMs: callTimeoutMs, signal });
}

/** Deletes the credentials that belong to a job. They are kept if the daemon is stopping, because the job then resumes. */
export async function removeJobSecrets(
  job: KeyStoreAccess & { readonly daemon: Pick<NodeContext, "log"> },
  id: string,
): Promise<void> {
  if (job.signal.aborted) return;
  await removeSecrets(job, id).catch((error: unknown) =>
    job.daemon.log.warn({ error: messageOf(error) }, "could not delete the credentials of a job"),
  );
}

/** Throws BACKUP_PASSPHRASE_WRONG if the monitors have lost them. */
export async function readSecrets({ ceph, signal }: KeyStoreAccess, id: string): Promise<Secrets> {
  const encoded = await ceph.secret(secretsKey(id), { deadlineMs: callTimeoutMs, signal });
  const stored = secrets.safeParse(jsonIn(Buffer.from(encoded ?? "", "base64").toString())).data;
  if (stored !== undefined) return stored;
  throw new MicrocephError(
    "BACKUP_PASSPHRASE_WRONG",
    // The incident of a scheduled backup shows only the message.
    "the monitors do not have the backup target's passphrase, so the target must be added again",
    {
      hint: say`add the target again with its passphrase${withCommand("open", { words: ["backup", "target", "add", "NAME", "URL"] })}`,
    },
  );
}

/** Without a key, restic would look for credentials elsewhere on the host and in the network. Throws USAGE. */
export function checkCredentials(
  { kind }: Pick<Location, "kind">,
  given: Omit<Credentials, "passphrase">,
): void {
  const refuse = (text: string): never => {
    throw new MicrocephError("USAGE", text);
  };
  if (kind === "s3" && (given.access_key === undefined || given.secret_key === undefined))
    refuse("S3 needs --access-key and a secret key");
  if (kind !== "s3" && (given.access_key ?? given.secret_key ?? given.region) !== undefined)
    refuse("--access-key, --secret-key-file and --region apply only to S3");
  if (kind !== "sftp" && given.ssh_key !== undefined) refuse("--ssh-key-file applies only to SFTP");
}

/** restic's name for this cluster. A rebuilt cluster has another one, and never deletes its predecessor's backups. */
export function hostOf({ options }: Pick<MemberContext, "options">): string {
  return `microceph-${options.cluster.id.slice(-8)}`;
}

/** Throws MISSING_PROGRAM. */
export async function useRepository<T>(
  { daemon, signal }: NodeAccess,
  access: { location: Place; secrets: Secrets; limitBytes?: number | null },
  work: (repository: Repository) => Promise<T>,
): Promise<T> {
  await requirePrograms(access.location, daemon.settings);
  return withDiskMounted({ url: access.location.url, node: daemon.settings.name, signal }, (onDisk) =>
    Repository.use({ ...access, directory: join(daemon.settings.stateDir, "backup"), signal: onDisk }, work),
  ).catch((error: unknown) => {
    throw withAdvice(error, access.location);
  });
}

function withAdvice(error: unknown, place: Place): unknown {
  const fault = faultIn(error);
  if (!isMicrocephError(error) || fault === undefined) return error;
  // An address that is being typed may have led to another port or directory than the owner meant.
  const isMisled = place.name === undefined && ["offline", "missing"].includes(fault.kind);
  const spellings = isMisled ? spellingAdvice(place.url) : null;
  const advice = faultAdvice(fault, place, say`try again`);
  if (advice === null) return error;
  const hint = spellings ? say`${advice}. The address is also ambiguous: ${spellings}` : advice;
  return new MicrocephError(error.code, error.message, { cause: error, data: error.data, hint });
}

/**
 * Like `useRepository`, for a passphrase that the operator has just entered. It tries each of the passphrase's
 * `keyForms`. `work` receives the credentials that it is tried with.
 */
export async function useEnteredRepository<T>(
  node: NodeAccess,
  { location, secrets: given }: { location: Place; secrets: Secrets },
  work: (repository: Repository, secrets: Secrets) => Promise<T>,
): Promise<T> {
  return tryForms(keyForms(given.passphrase), (passphrase) => {
    const secrets = { ...given, passphrase };
    return useRepository(node, { location, secrets }, (repository) => work(repository, secrets));
  }).catch((error: unknown) => {
    if (!isMicrocephError(error, "BACKUP_PASSPHRASE_WRONG") || !isMisread(given.passphrase)) throw error;
    const hint = `The passphrase ${misreadRule}. Save it as UTF-8, and try again.`;
    throw new MicrocephError(error.code, error.message, { hint });
  });
}

/** The target's state says nothing about another disk at the same mount point. Throws BACKUP_TARGET_UNREACHABLE. */
export async function requireSameRepository(
  { name, kind, url, repositoryId }: Target,
  repository: Repository,
): Promise<void> {
  if (repositoryId === undefined || repositoryId === (await repository.id())) return;
  if (kind !== "directory")
    throw serverFault(url, "it holds another repository than when it was added", { kind: "missing" });
  throw new MicrocephError(
    "BACKUP_TARGET_UNREACHABLE",
    `${url} holds another repository than when the backup target ${name} was added`,
    {
      hint: say`mount a disk of this target. To add this disk to the target, add the target again${withCommand("open", { words: ["backup", "target", "add", name, url] })}`,
    },
  );
}

/** See `requireBackupDisk`. A server has no disk to check. */
export async function requireDiskOf(
  { daemon: { settings } }: NodeAccess,
  { kind, url }: Pick<Location, "kind" | "url">,
): Promise<() => Promise<void>> {
  if (kind !== "directory") return async () => undefined;
  const place = { url, node: settings.name };
  const requireMounted = await withDiskMounted(place, () =>
    requireBackupDisk(url, { name: settings.name, stateDirectory: settings.stateDir }),
  );
  return async () => {
    await requireMounted();
    await requireConnected(place);
  };
}
