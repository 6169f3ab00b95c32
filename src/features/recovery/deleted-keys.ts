import { join } from "node:path";
import type { CephCommands } from "../../ceph/command/commands.ts";
import { tolerate } from "../../ceph/command/words.ts";
import { adminCapabilities, type KeyringEntry, renderKeyring } from "../../ceph/config/keyring.ts";
import { monState } from "../../ceph/daemons/mon.ts";
import { isGuest } from "../../control/monitors/origin.ts";
import { importKeys, ownOsdKeys, ownServiceKeys } from "../../control/own-keys.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { leavingNow } from "../../node/member/member-labels.ts";
import type { Upkeep, UpkeepTask } from "../../node/member/upkeep-task.ts";
import { placedKeys } from "../../node/services/placed-keys.ts";

const callTimeoutMs = 15_000;
/** A running daemon needs its key again only when its tickets expire, after an hour. */
const checkIntervalMs = 300_000;
/** The exit status of `ceph` for ENOENT. */
const noSuchEntity = 2;

/** After `ceph auth rm`, the monitors get back the keys that this node's daemons still have on disk. */
export const restoreDeletedKeys: Upkeep = (member) => [restoreDaemonKeys(member), restoreAdminKey(member)];

function restoreDaemonKeys(member: MemberContext): UpkeepTask {
  const { cephNode, log, steadyNow } = member.deps;
  let last = { at: steadyNow(), restarts: 0 };
  return {
    follows: [],
    trouble: "could not check whether the monitors have the keys of this node's daemons",
    level: "debug",
    run: async (signal) => {
      const ceph = cephNode.commands;
      if (ceph === null || !member.cephView.answers) return;
      // A daemon without a key exits at each start.
      const units = await cephNode.deps.runner.list();
      const restarts = units.reduce((sum, unit) => sum + unit.restarts, 0);
      if (restarts === last.restarts && steadyNow() - last.at < checkIntervalMs) return;
      const services = await missing(ceph, await ownServiceKeys(cephNode), signal);
      // An operator who removes an OSD step by step stops it first. A leftover key would block its number.
      const started = (await ownOsdKeys(cephNode, ceph)).filter(({ entity }) =>
        units.some(({ unit, state }) => unit === entity && state !== "stopped"),
      );
      const osds = await missing(ceph, started, signal);
      if (services.length + osds.length > 0) {
        // The cluster deletes the key of a daemon that it removes, and records that decision first.
        if (!(await catchUpWithLeader(member, signal))) return;
        const placed = placedKeys(member).filter(({ host }) => host === member.handle);
        const wanted = services.filter(({ entity }) => placed.some((one) => one.entity === entity));
        // `osd purge` deletes the key too, and may have run since the map was read.
        const mapped = (await ownOsdKeys(cephNode, ceph)).filter(({ entity }) =>
          osds.some((one) => one.entity === entity),
        );
        const entities = await importKeys(ceph, [...wanted, ...mapped]);
        if (entities.length > 0) log.warn({ entities }, "restored the deleted keys of this node's daemons");
      }
      last = { at: steadyNow(), restarts };
    },
  };
}

async function missing<Key extends KeyringEntry>(
  ceph: CephCommands,
  keys: readonly Key[],
  signal: AbortSignal,
): Promise<Key[]> {
  const found: Key[] = [];
  for (const key of keys) {
    const asked = ceph.run(["auth", "get", key.entity], { deadlineMs: callTimeoutMs, signal });
    if ((await asked.catch(tolerate("ENOENT"))) === undefined) found.push(key);
  }
  return found;
}

/** @returns whether this node's journal now has every decision that was made before the call, and none removes this node */
async function catchUpWithLeader(member: MemberContext, signal: AbortSignal): Promise<boolean> {
  const { ok, holder } = member.quorum.report();
  if (!ok || holder === null) return false;
  const unreached = { generation: Number.MAX_SAFE_INTEGER, revision: Number.MAX_SAFE_INTEGER };
  if (holder !== member.self) await member.journalSync.reach(holder, unreached, signal);
  return member.journal.members().has(member.self) && leavingNow(member)(member.self) === null;
}

/** Without `client.admin` no command works, so a monitor's host restores it with the monitors' own key. */
function restoreAdminKey(member: MemberContext): UpkeepTask {
  const { cephNode, log } = member.deps;
  const { deps, handle } = cephNode;
  return {
    follows: [],
    trouble: "could not check whether the monitors have the admin key",
    level: "debug",
    run: async (signal) => {
      const key = cephNode.access?.adminKey;
      if (key === undefined || member.cephView.misses < 2 || isGuest(member.journal.entries())) return;
      if (!(await monState(deps, handle))?.quorum.includes(handle)) return;
      const keyring = join(deps.paths.dataDir("mon", handle), "keyring");
      const asMonitor = ["-c", deps.paths.cephConf, "-n", "mon.", "--keyring", keyring];
      const options = { deadlineMs: callTimeoutMs, signal, secrets: [key] };
      const entry = { entity: "client.admin", key, capabilities: adminCapabilities };
      const { exitCode } = await deps.run("ceph", [...asMonitor, "auth", "get", entry.entity], {
        ...options,
        okCodes: [0, noSuchEntity],
      });
      if (exitCode === 0) return;
      const input = renderKeyring([entry]);
      await deps.run("ceph", [...asMonitor, "auth", "import", "-i", "-"], { ...options, input });
      log.warn("restored the deleted key of client.admin");
      cephNode.commands?.reconnect();
      member.cephView.refresh();
    },
  };
}
