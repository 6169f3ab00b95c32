import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import { isMountKey } from "#ceph/command/cephfs-mount.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { configuredFor } from "#ceph/command/status-schemas.ts";
import { cephKeyKind, isCephKey, renderKeyring } from "#ceph/config/keyring.ts";
import { isDiskKeyPath } from "#ceph/daemons/osd/osd-encryption.ts";
import { ourRules } from "#ceph/plan/failure-domain.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import { defaultRuleName } from "#control/crush/pool-layout.ts";
import { kinds } from "#control/decisions.ts";
import { isFirstSetting } from "#control/monitors/first-settings.ts";
import { acceptOlderKeys } from "#control/renew-key.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { holdKeyPrefix } from "#features/storage/capacity/holds/records.ts";
import type { Json } from "#ids/json.ts";
import { lastRebuildOf } from "#node/member/cluster-facts.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { restoredRecordsKey } from "#node/member/recovery/restored-disk-keys.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { type CephRecords, cephRecords } from "./contents.ts";

const callTimeoutMs = 30_000;

/** `nextRebuildAfter` is the last rebuild so far, if the records are meant only for the next one. */
const waitingRecords = cephRecords.extend({ nextRebuildAfter: z.string().nullable().optional() });

export function putRecords(store: LocalStore, records: z.infer<typeof waitingRecords>): void {
  store.put(restoredRecordsKey, records as unknown as Json);
}

/** Restores the Ceph records of a backup that this node has read, as soon as the monitors answer. */
export const restoreCephRecords: ReconcilerFactory = (member) => [
  {
    triggers: ["journal"],
    failureMessage: "could not restore the backup's Ceph keys and settings to the monitors yet",
    run: async (signal) => {
      const { cephNode, store, log } = member.deps;
      if (cephNode.commands === null || !member.cephView.answers) return;
      const records = waitingRecords.safeParse(store.get(restoredRecordsKey)).data;
      if (records === undefined) return;
      if (records.nextRebuildAfter === lastRebuildOf(member.journal.entries())) {
        // If no rebuild is running, the former monitors are back, and must not get what was deleted since the backup.
        if (!member.journal.openEntries().some(({ kind }) => kind === kinds.rebuild))
          store.delete(restoredRecordsKey);
        return;
      }
      const placed = placedKeys(member).map(({ entity }) => entity);
      const { given, refused } = await giveBack(cephNode.commands, records, placed, signal);
      store.delete(restoredRecordsKey);
      log.info({ given, refused }, "restored the backup's Ceph keys and settings to the monitors");
    },
  },
];

/** The keys of Ceph's own daemons come from their nodes, or from the decision that created the monitors. */
const ours = /^(?:mon\.|client\.admin$|osd\.|mgr\.|mds\.)/;

/** The Ceph users in a backup whose keys outside machines may have. */
export function clientUsersOf({ auth }: CephRecords): string[] {
  return auth.map(({ entity }) => entity).filter((entity) => !ours.test(entity) && !isMountKey(entity));
}

/**
 * Restores a backup's client keys, settings and key store to rebuilt monitors. Anything that the monitors already have
 * is kept, so an interrupted run can be repeated.
 * @param placed the Ceph users of placed daemons. Their hosts register the current keys, which may be newer than the
 * backup.
 * @returns the number of restored records, and the records that Ceph refused
 */
export async function giveBack(
  ceph: CephCommands,
  { auth, settings, keyStore }: CephRecords,
  placed: readonly string[],
  signal: AbortSignal,
): Promise<{ readonly given: number; readonly refused: readonly string[] }> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const refused: string[] = [];
  let given = 0;
  const unlessRefused = async (what: string, act: () => Promise<unknown>): Promise<void> => {
    try {
      await act();
      given += 1;
    } catch (error) {
      if (!(error instanceof MicrocephError) || !["CEPH_REFUSED", "USAGE"].includes(error.code)) throw error;
      refused.push(what);
    }
  };
  // Each entry takes a process. Disk keys go first, because their hosts would soon report them as lost.
  const rank = ([key]: readonly [string, string]): number => (isDiskKeyPath(key) ? 0 : 1);
  for (const [key, value] of Object.entries(keyStore).sort((a, b) => rank(a) - rank(b))) {
    // A hold may have ended since the backup, and the same flag may now be the owner's.
    if (key.startsWith(holdKeyPrefix) || (await ceph.secret(key, call)) !== undefined) continue;
    await unlessRefused(`config-key ${key}`, () => ceph.setSecret(key, value, call));
  }
  const clients = auth.filter(
    ({ entity, key }) => !ours.test(entity) && !placed.includes(entity) && isCephKey(key),
  );
  // Rebuilt monitors may accept only the newer key type.
  if (clients.some(({ key }) => cephKeyKind(key) === olderKind)) await acceptOlderKeys(ceph, call);
  for (const { entity, key, caps } of clients) {
    const known = await ceph.run(["auth", "get", entity], call).catch(tolerate("ENOENT"));
    if (known !== undefined) continue;
    await unlessRefused(`auth ${entity}`, () =>
      ceph.runWithInput(["auth", "import"], renderKeyring([{ entity, key, capabilities: caps }]), call),
    );
  }
  for (const { name, value, ...target } of settings) {
    const section = configuredFor(target);
    const present = await ceph.configGet(section, name, call);
    // Rebuilt monitors start with our initial settings, and with our narrowest rule as the default. Nobody chose those.
    const isInitial =
      (present !== undefined && isFirstSetting(section, name, present)) ||
      (name === "osd_pool_default_crush_rule" && (await defaultRuleName(ceph, call)) === ourRules.osd);
    if (present === value || (present !== undefined && !isInitial)) continue;
    await unlessRefused(`config ${section} ${name}`, () => ceph.configSet(section, name, value, call));
  }
  return { given, refused };
}
