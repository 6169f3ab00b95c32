import { isUnanswered } from "#ceph/command/arguments.ts";
import type { CephCommands, MonMap } from "#ceph/command/commands.ts";
import {
  adminCapabilities,
  type KeyringEntry,
  mgrCapabilities,
  monCapabilities,
} from "#ceph/config/keyring.ts";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { defaultEncryption, type EncryptionMode } from "#ceph/config/network-encryption.ts";
import { useBuildTimers, useBuildTimersOnceUp } from "#ceph/daemons/build-timers.ts";
import { ensureCephDirectories, unitName } from "#ceph/daemons/deps.ts";
import { makeKeyLike } from "#ceph/daemons/key-kind.ts";
import { storedKey } from "#ceph/daemons/keyed-daemon.ts";
import { prepareMgr, startMgr } from "#ceph/daemons/mgr.ts";
import {
  bootstrapMon,
  joinQuorum,
  monState,
  prepareMon,
  removeMon,
  setMonAside,
  startMon,
  storeFsid,
  waitMonInQuorum,
} from "#ceph/daemons/mon/mon.ts";
import { listLocalOsds, osdWithUuid } from "#ceph/daemons/osd/osd.ts";
import { controlOsd, resumeOsd } from "#ceph/daemons/osd/osd-control.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { OsdId } from "#ids/ids.ts";
import type { CephNode } from "./ceph-node.ts";
import {
  bootstrapBody,
  bootstrapPayload,
  type CephAccess,
  kinds,
  monitorBody,
  monitorOutBody,
  monitorPayload,
  osdPurgeBody,
} from "./decisions.ts";
import type { Step, Undo } from "./engine/agent.ts";
import { continueAloneStep, continueAloneUndo } from "./monitors/continue-alone.ts";
import { firstSettings } from "./monitors/first-settings.ts";
import { networksStep } from "./monitors/networks.ts";
import { contributeMaps, type GatherMaps, rebuildStep, rebuildUndo } from "./monitors/rebuild.ts";
import { rekeyStep } from "./monitors/rekey.ts";
import { renumberStep, renumberUndo } from "./monitors/renumber.ts";
import { stopBeforeRemovalStep } from "./monitors/stop-before-removal.ts";
import type { ClusterState } from "./services/daemon-kind.ts";
import { deploymentStep, deploymentUndo } from "./services/step.ts";

/** The local store's key for the ID of the decision that created the store of this node's monitor. */
const storeDecisionKey = "ceph/mon-store-decision";
const quorumDeadlineMs = 90_000;
/** How long a new monitor gets to open its admin socket. After that, the step continues and waits for the quorum. */
const listenWait = { deadlineMs: 5_000, intervalMs: 20 };
/** The timeout for reading the monitor map during an undo. The leader waits ten seconds for the whole undo. */
const mapTimeoutMs = 6_000;

/** What the steps need from the rest of the node. */
export interface StepParts {
  /** By default, maps can be collected only from this node's own OSDs. */
  readonly gather?: GatherMaps;
  /** This member's copy of the cluster's state. Default: an empty one. */
  readonly cluster?: () => ClusterState;
  /** The network encryption that rebuilt monitors get. Default: off. */
  readonly encryption?: () => EncryptionMode;
}

/** What a node does for each kind of decision about Ceph. Every step can run again after a crash at any point. */
export function cephSteps(node: CephNode, parts: StepParts = {}): Record<string, Step> {
  const { gather = (_peer, _entry, store, signal) => contributeMaps(node, store, signal) } = parts;
  const {
    cluster = () => ({
      services: {},
      entries: [],
      format: 0,
      virtualIp: null,
      addressOf: () => null,
      factsOf: () => undefined,
    }),
  } = parts;
  const { deps, handle } = node;

  const bootstrap: Step = async ({ number, body, payload }, { confirm, signal }) => {
    const {
      fsid,
      address,
      publicNetwork,
      clusterNetwork,
      v2Only = false,
      secureDefaults,
    } = bootstrapBody.parse(body);
    const { adminKey, monKey } = bootstrapPayload.parse(payload);
    const monitors: CephAccess["monitors"] = [{ name: handle, addresses: monitorAddresses(address, v2Only) }];
    await ensureCephDirectories(deps.paths);
    await node.configure({ fsid, adminKey, publicNetwork, clusterNetwork, monitors });
    const keys: KeyringEntry[] = [
      { entity: "mon.", key: monKey, capabilities: monCapabilities },
      { entity: "client.admin", key: adminKey, capabilities: adminCapabilities },
    ];
    // The first manager starts together with the first monitor, whose initial keyring contains the manager's key.
    const managerKey = await firstManagerKey(node, adminKey);
    if (managerKey !== undefined) {
      await prepareMgr(deps, { handle, key: managerKey });
      keys.push({ entity: `mgr.${handle}`, key: managerKey, capabilities: mgrCapabilities });
    }
    await bootstrapMon(deps, { handle, fsid, address, monKey, v2Only, keys, signal });
    await confirm();
    node.rememberMonAddress(address, number);
    await startMon(deps, { handle, address });
    await Promise.all([
      managerKey === undefined ? null : startMgr(deps, handle),
      useBuildTimersOnceUp(deps.paths, "mon", handle, { ...listenWait, signal }),
    ]);
    await waitMonInQuorum(deps, handle, { deadlineMs: quorumDeadlineMs, signal });
    if (managerKey !== undefined) await useBuildTimers(deps.paths, "mgr", handle);
    await firstSettings(commandsOf(node), signal, secureDefaults ? defaultEncryption : "off");
    return { monitor: handle };
  };

  const monitor: Step = async ({ entry, number, body, payload }, { confirm, signal }) => {
    const { address } = monitorBody.parse(body);
    const { access, monKey } = monitorPayload.parse(payload);
    await node.configure(access);
    let running = await monState(deps, handle);
    if (!running?.quorum.includes(handle)) {
      const { fsid, monitors } = access;
      // If the monitor map does not list this monitor, move away any monitor store that an earlier decision has left on
      // this node. A monitor that was removed from the map refuses to start on its former store ("must have been
      // removed").
      if (deps.memory.get(storeDecisionKey) !== entry && monitors.every(({ name }) => name !== handle)) {
        if ((await storeFsid(deps, handle)) === fsid) {
          await confirm();
          await setMonAside(deps, handle);
          running = undefined;
        }
        deps.memory.put(storeDecisionKey, entry);
      }
      await prepareMon(deps, { handle, fsid, monitors, monKey, signal });
      // A monitor adds itself to the monitor map as soon as it starts, which cannot be undone. So check right before
      // the start that the decision is still open.
      await confirm();
      node.rememberMonAddress(address, number);
      await node.duringFirstStart(async () => {
        await startMon(deps, { handle, address });
        await useBuildTimersOnceUp(deps.paths, "mon", handle, { ...listenWait, signal });
      });
    } else await useBuildTimers(deps.paths, "mon", handle);
    const wait = { deadlineMs: quorumDeadlineMs, signal, started: running === undefined };
    const status = await joinQuorum(deps, { handle, address }, wait);
    await node.applyMonMap(status.monMap);
    return { epoch: status.monMap.epoch };
  };

  const stopPurgedOsd: Step = async ({ body }, { confirm }) => {
    const { osd, uuid } = osdPurgeBody.parse(body);
    if (!(await hasOsd(node, osd, uuid))) return null;
    await confirm();
    await controlOsd(deps, osd, "stop");
    return null;
  };

  return {
    [kinds.bootstrap]: (task, tools) => node.duringFirstStart(() => bootstrap(task, tools)),
    [kinds.monitor]: (task, tools) => node.inOrder(() => monitor(task, tools)),
    [kinds.monitorOut]: (task, tools) =>
      (monitorOutBody.parse(task.body).withoutQuorum ? continueAloneStep : stopBeforeRemovalStep)(node)(
        task,
        tools,
      ),
    [kinds.renumber]: renumberStep(node),
    [kinds.rekey]: rekeyStep(node),
    [kinds.networks]: networksStep(node),
    [kinds.rebuild]: rebuildStep(node, gather, parts.encryption),
    [kinds.daemon]: deploymentStep(node, cluster),
    [kinds.osdPurge]: stopPurgedOsd,
  };
}

/**
 * Reverts whatever an interrupted task may have begun, before the agent acknowledges its cancellation.
 * @param mustMonitorsMove whether too few monitors are left at their addresses to form a quorum
 */
export function cephUndo(
  node: CephNode,
  mustMonitorsMove: () => boolean = () => false,
): Record<string, Undo> {
  const { deps, handle } = node;
  const monitor: Undo = async (body) => {
    const { address } = monitorBody.parse(body);
    const isInMap = (map: MonMap): boolean => map.monitors.some(({ name }) => name === handle);
    const status = await monState(deps, handle);
    // If the monitor is in the map, the task has taken effect, and only another decision may remove the monitor.
    if (status && isInMap(status.monMap)) return false;
    // Stop the monitor before checking the cluster's map. A running monitor may join the map at any moment, even if it
    // does not answer here. If it joined and its store were then deleted, the other monitors could lose their quorum.
    await deps.runner.stop(unitName("mon", handle));
    try {
      const map = await node.commands?.monMap({ deadlineMs: mapTimeoutMs });
      if (map === undefined || !isInMap(map)) {
        await removeMon(deps, handle);
        return true;
      }
    } catch (error) {
      // The monitors will not answer until a renumbering has replaced their map, and the renumbering waits for this
      // cancellation. The store is kept, because it is unknown whether this monitor has joined.
      if (isUnanswered(error) && mustMonitorsMove()) {
        await setMonAside(deps, handle);
        return true;
      }
      await startAgain(address);
      throw error;
    }
    await startAgain(address);
    return false;
  };
  const startAgain = async (address: string): Promise<void> => {
    if ((await storeFsid(deps, handle)) !== undefined) await startMon(deps, { handle, address });
  };
  const startOsdAgain: Undo = async (body) => {
    const { osd, uuid } = osdPurgeBody.parse(body);
    if (await hasOsd(node, osd, uuid)) await resumeOsd(deps, osd);
    return true;
  };
  return {
    [kinds.monitor]: monitor,
    [kinds.monitorOut]: continueAloneUndo(node),
    [kinds.daemon]: deploymentUndo(node),
    [kinds.osdPurge]: startOsdAgain,
    [kinds.renumber]: renumberUndo(node),
    [kinds.rebuild]: rebuildUndo(node),
  };
}

/**
 * The Ceph key for the cluster's first manager, which goes into the first monitor's initial keyring. Returns the
 * manager's stored key if it has one, and otherwise a new key. Returns undefined if the manager has no key but the
 * monitor's store already exists, because the initial keyring can then no longer be changed.
 */
async function firstManagerKey({ deps, handle }: CephNode, adminKey: string): Promise<string | undefined> {
  const stored = await storedKey(deps, "mgr", handle);
  if (stored !== undefined || (await storeFsid(deps, handle)) !== undefined) return stored;
  return makeKeyLike(adminKey);
}

async function hasOsd(node: CephNode, osd: OsdId, uuid: string): Promise<boolean> {
  const numbered = (await listLocalOsds(node.deps)).filter((one) => one.osd === osd);
  return osdWithUuid(numbered, uuid) !== undefined;
}

function commandsOf(node: CephNode): CephCommands {
  const { commands } = node;
  if (commands === null)
    throw new MicrocephError("NOT_INITIALIZED", "this node has no Ceph cluster configuration yet");
  return commands;
}
