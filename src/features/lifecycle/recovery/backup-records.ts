import { configuredFor } from "#ceph/command/status-schemas.ts";
import { kernelEntity, kernelUses } from "#ceph/config/kernel-keyring.ts";
import { type EncryptionMode, encryptionChanges, encryptionOf } from "#ceph/config/network-encryption.ts";
import { desiredEncryption } from "#control/monitors/desired-encryption.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isRevokedBetween } from "#features/cluster/config/revoked-keys.ts";
import { formerDaemonUsers } from "#features/lifecycle/host-rollback/revoked-members.ts";
import { type CephRecords, unpack } from "#features/protection/state-backup/contents.ts";
import { openBackup, unseal } from "#features/protection/state-backup/sealed-file.ts";
import type { Call } from "#node/call.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";

/** Omits the records with these names, and the options of an encryption mode that the owner has left since. */
export function withoutOutdated(
  { auth, settings, keyStore }: CephRecords,
  outdated: readonly string[],
  encryption: EncryptionMode,
): CephRecords {
  const options = settings.map((one) => ({ section: configuredFor(one), key: one.name, value: one.value }));
  const changed = encryptionOf(options) === "custom" ? [] : encryptionChanges(options, encryption);
  // The key store also holds each option, under this name.
  const omitted = new Set([...outdated, ...changed.map(({ section, key }) => `config/${section}/${key}`)]);
  // Each entry takes a process, and the history of the options has hundreds of entries.
  const isNeeded = (path: string): boolean => !omitted.has(path) && !path.startsWith("config-history/");
  return {
    auth: auth.filter(({ entity }) => !omitted.has(entity)),
    settings: settings.filter((one) => !omitted.has(`config/${configuredFor(one)}/${one.name}`)),
    keyStore: Object.fromEntries(Object.entries(keyStore).filter(([path]) => isNeeded(path))),
  };
}

/**
 * The monitors' records in a backup of this cluster, except the records that the document or the journal shows to have
 * been replaced or revoked since. Throws BACKUP_REFUSED, USAGE.
 */
export async function currentRecordsIn(
  { path, passphrase }: { readonly path: string; readonly passphrase: string },
  { cluster, daemon }: Pick<Call, "cluster" | "daemon">,
): Promise<CephRecords> {
  await using file = await openBackup(path);
  const { name, ceph, document } = await unpack(await unseal(file, passphrase));
  const entries = cluster.journal.entries();
  const refusal = (why: string): MicrocephError =>
    new MicrocephError("BACKUP_REFUSED", `${path} ${why}`, {
      hint: "Name another backup, or omit --backup.",
    });
  if (ceph?.access.fsid !== fsidOf(entries)) throw refusal(`is a backup of another cluster, named ${name}`);
  if (ceph.records === null)
    throw refusal("was written while the monitors did not respond, so it lacks their records");
  const { services, settings } = cluster.document.view();
  const current = daemon.monitorRecords(services);
  const atBackup = cluster.document.readSaved(document);
  const replaced = daemon
    .monitorRecords(atBackup.services)
    .filter((saved) => !current.some((one) => one.name === saved.name && one.version === saved.version));
  // The hosts register the keys of their present daemons themselves.
  const removed = [...cluster.journal.tombstones().values()].map(({ handle }) => handle);
  const handles = [...removed, ...[...cluster.journal.members().values()].map(({ handle }) => handle)];
  const outdated = [
    ...replaced.map((record) => record.name),
    ...ceph.records.auth.flatMap(({ entity }) =>
      isRevokedBetween(atBackup.settings, settings, entity) ? entity : [],
    ),
    ...handles.flatMap((handle) => formerDaemonUsers(entries, daemon.kinds, handle)),
    ...removed.flatMap((handle) => kernelUses.map((use) => kernelEntity(use, handle))),
  ];
  return withoutOutdated(ceph.records, outdated, desiredEncryption(entries, settings));
}
