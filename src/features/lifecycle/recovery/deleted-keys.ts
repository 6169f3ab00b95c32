import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { KeyringEntry } from "#ceph/config/keyring.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import { controlOsd } from "#ceph/daemons/osd/osd-control.ts";
import type { CephNode } from "#control/ceph-node.ts";
import { type OwnKey, ownOsdKeys, ownServiceKeys } from "#control/own-keys.ts";
import { storeKey } from "#control/renew-key.ts";
import { mayStopOsd } from "#features/cluster/permits/facts.ts";
import { osdId } from "#ids/ids.ts";
import { catchUpWithLeader } from "#node/member/ask-leader.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { leavingNow } from "#node/member/member-labels.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import { owesKeysToMonitors } from "./daemon-keys-reconciler.ts";
import { type KeyedUnit, KeyRepair } from "./key-repair.ts";

/** A running daemon needs its key again only when its tickets expire, after an hour. */
const checkIntervalMs = 300_000;
const pendingRestartsKey = "ceph/restarts-for-keys";

/** Runs `KeyRepair` periodically, and whenever a daemon has exited: one without a valid key exits at each start. */
export const repairDaemonKeys: ReconcilerFactory = (member) => {
  const { cephNode, store, log, steadyNow } = member.deps;
  const repair = new KeyRepair({
    units: async () => {
      const placed = placedKeys(member).filter(({ host, reachable }) => host === member.handle && reachable);
      return cephNode.commands === null ? [] : startedUnits(member, cephNode.commands, placed);
    },
    catchUp: async (signal) => {
      if (!(await catchUpWithLeader(member, signal))) return false;
      const isStaying = member.journal.members().has(member.self) && leavingNow(member)(member.self) === null;
      return isStaying && !owesKeysToMonitors(member.journal.entries(), store);
    },
    pendingRestarts: {
      read: () => store.get<string[]>(pendingRestartsKey) ?? [],
      write: (entities) => store.put(pendingRestartsKey, [...entities]),
    },
    log,
    now: steadyNow,
  });
  let last: { readonly at: number; readonly restarts: number } | null = { at: steadyNow(), restarts: 0 };
  return [
    {
      triggers: [],
      failureMessage: "could not check whether the monitors have the keys of this node's daemons",
      level: "debug",
      run: async (signal) => {
        if (cephNode.commands === null || !member.cephView.answers) return;
        const restarts = (await cephNode.deps.runner.list()).reduce((sum, unit) => sum + unit.restarts, 0);
        if (restarts === last?.restarts && steadyNow() - last.at < checkIntervalMs) return;
        last = (await repair.check(cephNode.commands, signal)) ? { at: steadyNow(), restarts } : null;
      },
    },
  ];
};

/** An operator who removes an OSD step by step stops it first. A new key would then block its number. */
async function startedUnits(
  member: MemberContext,
  ceph: CephCommands,
  placed: readonly { readonly entity: string }[],
): Promise<KeyedUnit[]> {
  const node = member.deps.cephNode;
  const units = await node.deps.runner.list();
  const isStarted = (name: string): boolean =>
    units.some(({ unit, state }) => unit === name && state !== "stopped");
  const services = (await ownServiceKeys(node)).filter(
    ({ type, entity }) =>
      isStarted(unitName(type, node.handle)) && placed.some((one) => one.entity === entity),
  );
  const osds = (await ownOsdKeys(node, ceph)).filter(({ entity }) => isStarted(entity));
  return [...services.map((own) => serviceUnit(node, own)), ...osds.map((own) => osdUnit(member, ceph, own))];
}

function serviceUnit(node: CephNode, own: OwnKey): KeyedUnit {
  const { type, entity } = own;
  return {
    ...own,
    maySafelyRestart: async () => true,
    storeKey: (key) => storeKey(node, type, { entity, key }),
    restart: (signal) =>
      node.daemons.of(node.kinds.daemon(type)).restart({ report: () => undefined, signal }),
  };
}

function osdUnit(member: MemberContext, ceph: CephCommands, own: KeyringEntry): KeyedUnit {
  const node = member.deps.cephNode;
  const { entity } = own;
  const osd = osdId(Number(entity.slice("osd.".length)));
  const isUp = async (call: CallOptions): Promise<boolean> =>
    (await ceph.osdDump(call)).osds.some(({ id, up }) => id === osd && up);
  return {
    ...own,
    // OSDs have this command from Ceph 18 on.
    deliverKey: async (key, call) =>
      (await isUp(call)) &&
      ceph.runWithInput(["tell", entity, "rotate-key"], key, call).then(
        () => true,
        () => false,
      ),
    maySafelyRestart: async (call) => !(await isUp(call)) || mayStopOsd(member, osd, call),
    storeKey: (key) => storeKey(node, osd, { entity, key }),
    restart: (signal) => controlOsd(node.deps, osd, "restart", { signal }),
  };
}
