import { hash } from "node:crypto";
import { join } from "node:path";
import { isRefusal } from "#ceph/command/arguments.ts";
import { adminCapabilities, renderKeyring } from "#ceph/config/keyring.ts";
import { monState } from "#ceph/daemons/mon/mon.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { authKey } from "#control/renew-key.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import type { NodeContext } from "#node/node-context.ts";
import { policyDelayMs } from "#process/policy-delays.ts";

const entity = "client.admin";
const callTimeoutMs = 15_000;
/** The exit statuses of `ceph` for ENOENT and EEXIST. */
const noSuchEntity = 2;
const hasAnotherKey = 17;
/** This setting holds the fingerprint of the last admin key that was deleted and restored. */
export const restoredSetting = "recovery.restored-admin-key";

const fingerprintOf = (key: string): string => hash("sha256", key).slice(0, 16);

/**
 * Without `client.admin` no command works, so after `ceph auth rm` a monitor's host restores it with the monitors' own
 * key. The secret stays the same: a new one would restart all monitors, and would not protect the other keys, which
 * the holder of the old one could read. A warning asks for a rotation of all keys instead.
 */
export const restoreAdminKey: ReconcilerFactory = (member) => {
  const { cephNode, log, steadyNow } = member.deps;
  const { deps, handle } = cephNode;
  let checkedAt = steadyNow();
  /** A session with a monitor outlives the deletion of its key, so an answer from Ceph does not prove that the key exists. */
  const mayBeDeleted = async (signal: AbortSignal): Promise<boolean> => {
    if (member.cephView.misses >= 2) return true;
    if (cephNode.commands === null || steadyNow() - checkedAt < policyDelayMs("adminKeyCheck")) return false;
    checkedAt = steadyNow();
    const call = { deadlineMs: callTimeoutMs, signal };
    return authKey(cephNode.commands, entity, call).then(
      () => false,
      (error: unknown) => isRefusal(error, "ENOENT"),
    );
  };
  return [
    {
      triggers: [],
      failureMessage: "could not check whether the monitors have the admin key",
      level: "debug",
      run: async (signal) => {
        const key = cephNode.access?.adminKey;
        if (key === undefined || isGuest(member.journal.entries())) return;
        if (cephNode.monAddress() === null || !(await mayBeDeleted(signal))) return;
        if (!(await monState(deps, handle))?.quorum.includes(handle)) return;
        const keyring = join(deps.paths.dataDir("mon", handle), "keyring");
        const auth = ["-c", deps.paths.cephConf, "-n", "mon.", "--keyring", keyring, "auth"];
        const options = { deadlineMs: callTimeoutMs, signal, secrets: [key] };
        const found = await deps.run("ceph", [...auth, "get", entity], {
          ...options,
          okCodes: [0, noSuchEntity],
        });
        if (found.exitCode === 0) return;
        // The record comes first, so that a crash never leaves the secret valid without the warning.
        member.document.setSetting(restoredSetting, fingerprintOf(key));
        // Unlike `auth import`, `auth add` never replaces a key that was created in the meantime.
        const added = await deps.run("ceph", [...auth, "add", entity, "-i", "-"], {
          ...options,
          input: renderKeyring([{ entity, key, capabilities: adminCapabilities }]),
          okCodes: [0, hasAnotherKey],
        });
        if (added.exitCode === hasAnotherKey) {
          member.document.setSetting(restoredSetting, null);
          return;
        }
        log.warn("restored the deleted key of client.admin");
        cephNode.commands?.reconnect();
        member.cephView.refresh();
      },
    },
  ];
};

const keyRestored = defineCondition({
  code: "ADMIN_KEY_RESTORED",
  severity: "warning",
  problem: say`The key of client.admin was deleted from Ceph. The cluster needs this key and has restored it, so every copy of the key is valid again`,
  advice: say`To replace the key, ${run("rotateKeys")}`,
});

/** The warning lasts for as long as the cluster uses the secret that was deleted. */
export function adminKeyConditions({ cluster }: Pick<NodeContext, "cluster">): Condition[] {
  const restored = cluster?.document.view().settings[restoredSetting];
  if (restored === undefined) return [];
  const key = cluster?.deps.cephNode.access?.adminKey;
  if (key === undefined || fingerprintOf(key) !== restored) return [];
  return [keyRestored.raise()];
}
