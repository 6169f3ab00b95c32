import { hash } from "node:crypto";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { shortestPassphrase } from "#features/protection/state-backup/sealed-file.ts";
import { inTerminal, mayRun, recommend, say, worded } from "#health/text.ts";
import { isMisread, misreadRule, typedAndNormalised } from "#ids/misread-text.ts";
import { secretFormatOf } from "#ids/secret-formats.ts";
import type { Call } from "#node/call.ts";
import { readSecrets, requireDiskOf, requireSameRepository, storeSecrets, useRepository } from "../access.ts";
import type { PassphraseProof, PassphraseResult } from "../contract.ts";
import type { Repository, Secrets } from "../restic/repository.ts";
import { composed, keyForms, tryForms } from "./passphrase-forms.ts";
import { changeState, type Disk, disksOf, type Target, targetNamed } from "./stored-targets.ts";

export type DiskWork = Pick<Call, "cluster" | "ceph" | "daemon" | "signal">;

/** restic strips white space from a passphrase that it reads from a file. Throws USAGE. */
export function checkPassphrase(passphrase: string): void {
  if (passphrase.length >= shortestPassphrase && passphrase === passphrase.trim()) return;
  const rule = `at least ${shortestPassphrase} characters, and must not begin or end with a space`;
  throw new MicrocephError("USAGE", `the passphrase must have ${rule}`);
}

/** Refuses a passphrase before a repository is opened, unless another of its forms may be valid. Throws USAGE. */
export function checkEnteredPassphrase(passphrase: string): void {
  // The decomposed form is the longest.
  if (!isMisread(passphrase)) checkPassphrase(passphrase.normalize("NFD"));
}

/** Checks a passphrase that is about to become a key of a repository, and returns the key's form. Throws USAGE. */
export function checkNewPassphrase(given: string): string {
  if (isMisread(given)) {
    throw new MicrocephError("USAGE", `the passphrase ${misreadRule}`, {
      hint: "Nothing was changed. Save the file or script as UTF-8, or set the terminal to UTF-8, and run the command again.",
    });
  }
  const passphrase = composed(given);
  checkPassphrase(passphrase);
  const format = secretFormatOf(passphrase);
  if (format === undefined) return passphrase;
  throw new MicrocephError("USAGE", `the passphrase is the first line of ${format}`, {
    hint: say`nothing was changed. Choose another passphrase${inTerminal(say`. If a backup target already has this passphrase, replace it with${recommend("setBackupPassphrase", { name: "NAME" })}`)}`,
  });
}

export interface PassphraseWork {
  /** The stored credentials, which an interrupted change may already have updated. */
  readonly secrets: Secrets;
  readonly passphrase: string;
  readonly store: (secrets: Secrets) => Promise<void>;
  /** Runs once the new passphrase opens the repository, while the old passphrase is still the stored one. */
  readonly beforeCommit?: (() => Promise<void>) | undefined;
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
  beforeCommit,
}: PassphraseWork): Promise<PassphraseResult> {
  const { retired_passphrases: unfinished = [], ...current } = secrets;
  const renewed = { ...current, passphrase, next_passphrase: undefined };
  const keyOf = async (one: string): Promise<string | undefined> =>
    (await open({ ...current, passphrase: one }, (repository) => repository.keys()))?.opened;
  if ((await keyOf(passphrase)) === undefined) {
    // If this change is abandoned, the next change removes the key that it has added.
    await store({ ...current, retired_passphrases: [...unfinished, passphrase] });
    await open(current, (repository) => repository.addKey(passphrase));
  }
  const retired = [...new Set([...unfinished, current.passphrase])].filter((one) => one !== passphrase);
  await beforeCommit?.();
  const next = current.next_passphrase && passphrase;
  await store({ ...renewed, retired_passphrases: retired, next_passphrase: next });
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

/** A handler for `catch`, for a passphrase that is wrong or not stored. */
export function ignoreWrongPassphrase(error: unknown): undefined {
  if (!isMicrocephError(error, "BACKUP_PASSPHRASE_WRONG")) throw error;
}

/** Runs `replacePassphrase` on one disk. The caller holds the target's turn, and the turn of restores. */
export async function changePassphrase(
  work: DiskWork,
  disk: Target,
  passphrase: string,
  beforeCommit?: () => Promise<void>,
): Promise<PassphraseResult> {
  const confirmDisk = await requireDiskOf(work, disk);
  const open: PassphraseWork["open"] = async (secrets, act) => {
    await confirmDisk();
    return useRepository(work, { location: disk, secrets }, act);
  };
  const store = (secrets: Secrets): Promise<void> => {
    // This throws if the disk was removed, so that its credentials do not return.
    targetNamed(work.cluster, disk.name, disk.id);
    return storeSecrets(work, disk.id, secrets);
  };
  const secrets = await readSecrets(work, disk.id);
  // The owner may already have set the new passphrase with restic, and its form is then kept.
  const opening = await tryForms([secrets.passphrase, ...typedAndNormalised(passphrase)], async (form) => {
    await open({ ...secrets, passphrase: form }, (one) => requireSameRepository(disk, one));
    return form;
  });
  const next = opening === secrets.passphrase ? passphrase : opening;
  return replacePassphrase({ secrets, passphrase: next, store, open, beforeCommit });
}

/** The credentials by the ID of their disk. A disk whose removal was interrupted has none. */
export async function secretsOfDisks(work: DiskWork, disks: readonly Disk[]): Promise<Map<string, Secrets>> {
  const stored = new Map<string, Secrets>();
  for (const { id } of disks) {
    const secrets = await readSecrets(work, id).catch(ignoreWrongPassphrase);
    if (secrets !== undefined) stored.set(id, secrets);
  }
  return stored;
}

/** Derives `passphrase` in the state of each disk from the stored credentials. */
export async function publishPassphrases(
  work: DiskWork,
  name: string,
  justRead?: ReadonlyMap<string, Secrets>,
): Promise<void> {
  const disks = disksOf(targetNamed(work.cluster, name));
  const stored = justRead ?? (await secretsOfDisks(work, disks));
  const desired = disks.map(({ id }) => stored.get(id)?.next_passphrase ?? stored.get(id)?.passphrase);
  const settled = new Set(desired.map((one) => one && composed(one))).size === 1 ? "shared" : "separate";
  for (const { id, state } of disks) {
    const passphrase = stored.get(id)?.next_passphrase === undefined ? settled : "old";
    if (passphrase !== (state.passphrase ?? "shared")) changeState(work.cluster, id, () => ({ passphrase }));
  }
}

/** The time that a comparison of digests takes reveals nothing about the passphrase. */
function isTyped(stored: string, typed: string): boolean {
  return keyForms(typed.trim()).some((one) => hash("sha256", one) === hash("sha256", stored));
}

/**
 * Lets the removal of a target, or of its disk `disk`, delete the cluster's last copy of a passphrase only if the owner
 * has a copy too. A target's state does not show all backups in its repository, so every repository counts.
 * Throws DATA_LOSS_UNCONFIRMED, BACKUP_PASSPHRASE_WRONG.
 */
export async function requireOwnCopy(
  work: DiskWork,
  request: PassphraseProof & { readonly name: string; readonly disk?: string },
): Promise<void> {
  const { name, disk, passphrase: typed, confirmed } = request;
  if (confirmed) return;
  const stored = [...(await secretsOfDisks(work, disksOf(targetNamed(work.cluster, name))))];
  const kept = stored.flatMap(([id, { passphrase }]) => ((disk ?? id) === id ? [] : passphrase));
  const lost = stored.filter(([, { passphrase }]) => !kept.includes(passphrase));
  const unproven = lost.filter(([, { passphrase }]) => typed === undefined || !isTyped(passphrase, typed));
  const [other] = unproven.map(([id]) => id);
  if (other === undefined) return;
  if (unproven.length < lost.length) {
    throw new MicrocephError(
      "BACKUP_PASSPHRASE_WRONG",
      `the disk ${other} of ${name} has another passphrase`,
      {
        hint: say`nothing was changed. First remove that disk with its own passphrase: ${mayRun("removeBackupDisk", { name, disk: other })}`,
      },
    );
  }
  const subject = `${disk === undefined ? "" : `the disk ${disk} of `}the backup target ${name}`;
  const ifLost = say`If you have lost the passphrase, first set a new one while the backups are connected to the {member|node} that runs them: ${mayRun("setBackupPassphrase", { name })}. To abandon the backups instead, ${worded(say`add --yes-i-really-mean-it`, say`tick the box in this dialog`)}`;
  if (typed !== undefined) {
    throw new MicrocephError("BACKUP_PASSPHRASE_WRONG", `this is not the passphrase of ${subject}`, {
      hint: say`nothing was changed. ${ifLost}`,
    });
  }
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `the removal deletes the cluster's copy of the passphrase of ${subject}, without which nobody can read those backups`,
    {
      hint: say`enter your own copy of the passphrase${inTerminal(say`, or use --passphrase-file FILE`)}. ${ifLost}`,
    },
  );
}

/**
 * Compares a passphrase with the stored ones, so it also answers for a disk that is in another building. Returns the IDs
 * of the disks that need another passphrase. Throws BACKUP_PASSPHRASE_WRONG if all of them do.
 */
export async function testPassphrase(work: DiskWork, name: string, typed: string): Promise<string[]> {
  const disks = disksOf(targetNamed(work.cluster, name));
  const others: string[] = [];
  for (const { id } of disks) {
    const { passphrase } = await readSecrets(work, id);
    if (!isTyped(passphrase, typed)) others.push(id);
  }
  if (others.length < disks.length) return others;
  throw new MicrocephError(
    "BACKUP_PASSPHRASE_WRONG",
    `this is not the passphrase of the backup target ${name}`,
    {
      hint: say`check what you have typed. If your copy is wrong, set a new passphrase now, while the cluster can still open the backups: ${mayRun("setBackupPassphrase", { name })} on a node`,
    },
  );
}
