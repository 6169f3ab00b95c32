import { rm } from "node:fs/promises";
import type { EncryptionMode } from "#ceph/config/network-encryption.ts";
import { monState, startMon, waitMonInQuorum } from "#ceph/daemons/mon/mon.ts";
import { type Collected, collectOsdMaps, rebuildMon, rebuiltFor } from "#ceph/daemons/mon/mon-rebuild.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CephNode } from "../ceph-node.ts";
import { rebuildBody, rebuildPayload } from "../decisions.ts";
import type { Step, Undo } from "../engine/agent.ts";
import type { Executor, Outcome } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import type { ExecutorDeps } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";
import { restoreFileSystems } from "./file-systems.ts";
import { firstSettings } from "./first-settings.ts";
import { quorumOrNull } from "./quorum-or-null.ts";
import { accessAfter, type WholeMapDeps } from "./renumber.ts";

const probeTimeoutMs = 5_000;
const quorumTimeoutMs = 60_000;
const startTimeoutMs = 90_000;

/** Asks a host to add the cluster maps from its OSDs to the monitor store at the path `store`. */
export type GatherMaps = (
  peer: PeerId,
  entry: Entry["id"],
  store: string,
  signal: AbortSignal,
) => Promise<Collected>;

export type RebuildDeps = WholeMapDeps &
  Pick<ExecutorDeps, "secrets" | "nextSecrets" | "storeSecrets" | "alive">;

/**
 * Rebuilds one monitor from the OSDs. The rebuilt monitor gets a new `mon.` key, so that a former monitor that comes
 * back can neither communicate with the rebuilt monitor nor replace it.
 */
export function rebuildExecutor(deps: RebuildDeps): Executor {
  /** Abandons the decision. Throws RECOVERY_REFUSED if its agent has already executed it. */
  async function abandon(entry: Entry, agent: PeerId, reason: string, signal: AbortSignal): Promise<Outcome> {
    const current = deps.current(entry.id);
    if (!current.handed) return { state: "abandoned", reason, cancelAcknowledged: false };
    if (!(await deps.cancel(agent, current, signal))) {
      throw new MicrocephError(
        "RECOVERY_REFUSED",
        `${reason}, but the rebuild cannot be withdrawn because the monitor has already been rebuilt`,
      );
    }
    return { state: "abandoned", reason, cancelAcknowledged: true };
  }

  return async (entry, signal) => {
    const body = rebuildBody.parse(entry.body);
    const offlineHosts = (): string[] => {
      const alive = deps.alive();
      return body.hosts.flatMap(({ handle }) => (alive.has(handle) ? [] : [handle]));
    };
    if (!deps.current(entry.id).handed) {
      if ((await quorumOrNull(deps.ceph(), { deadlineMs: probeTimeoutMs, signal })) !== null) {
        return abandon(entry, body.builder, "the monitors are answering again", signal);
      }
      const offline = offlineHosts();
      if (offline.length > 0)
        return abandon(
          entry,
          body.builder,
          `${offline.join(", ")} went offline before the rebuild started`,
          signal,
        );
    }
    const next = await deps.nextSecrets(entry);
    const access = accessAfter(await deps.access(signal), body);
    await deps.handed(entry.id);
    let result: Json;
    try {
      result = await handOver(deps, entry, body.builder, { access, monKey: next.monKey }, signal);
    } catch (error) {
      signal.throwIfAborted();
      const offline = isMicrocephError(error, "PEER_UNREACHABLE") ? offlineHosts() : [];
      if (offline.length === 0 && !isMicrocephError(error, "RECOVERY_REFUSED")) throw error;
      return abandon(entry, body.builder, messageOf(error), signal);
    }
    await deps.adopt(access);
    const after = await quorumOrNull(deps.ceph(), { deadlineMs: quorumTimeoutMs, signal });
    if (after === null || !after.quorum.includes(body.handle)) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `the monitor ${body.handle} does not answer yet`);
    }
    const before = await deps.secrets();
    if (before.monKey !== next.monKey) await deps.storeSecrets({ ...before, monKey: next.monKey });
    return done(
      because(`the monitor ${body.handle} was rebuilt from the maps stored on the OSDs`, entry),
      result,
    );
  };
}

/**
 * The step of the member that rebuilds the monitor. It collects the cluster maps from the OSDs, builds a monitor store
 * from them, and starts the monitor. After a crash, the step collects the maps again unless the new store is already in
 * place.
 */
export function rebuildStep(node: CephNode, gather: GatherMaps, encryption?: () => EncryptionMode): Step {
  const { deps, handle } = node;
  return (task, { confirm, signal, log }) =>
    node.inOrder(async () => {
      const body = rebuildBody.parse(task.body);
      const { access, monKey } = rebuildPayload.parse(task.payload);
      const own = body.monitors.find(({ name }) => name === handle);
      const address = own?.addresses[0];
      if (own === undefined || address === undefined) {
        throw new MicrocephError("USAGE", `the requested change does not make ${handle} a monitor`);
      }
      const collected: { host: string; osds: number[]; left: string[] }[] = [];
      const store = deps.paths.rebuild;
      if ((await rebuiltFor(deps, handle)) !== body.wish) {
        await refuseWhileAnswered(node, signal);
        await rm(store, { recursive: true, force: true });
        for (const host of body.hosts) {
          const { osds, left } = await gather(host.peer, task.entry, store, signal);
          log.info({ host: host.handle, osds, left }, "collected the cluster maps from the OSDs of a host");
          collected.push({ host: host.handle, osds: [...osds], left: [...left] });
        }
        if (collected.every(({ osds }) => osds.length === 0)) {
          const why = collected.flatMap(({ left }) => left).join("; ");
          throw new MicrocephError(
            "RECOVERY_REFUSED",
            `no OSD provided a cluster map: ${why || "no OSD was found"}`,
          );
        }
        const { fsid, adminKey } = access;
        const { addresses } = own;
        const putInPlace = await rebuildMon(deps, {
          handle,
          fsid,
          store,
          monKey,
          adminKey,
          addresses,
          signal,
          mark: body.wish,
        });
        await refuseWhileAnswered(node, signal);
        await confirm();
        await putInPlace();
      }
      node.rememberMonAddress(hostOf(address.address), task.number);
      await node.configure(access);
      node.commands?.reconnect();
      await startMon(deps, { handle, address: hostOf(address.address) });
      await waitMonInQuorum(deps, handle, { deadlineMs: startTimeoutMs, signal });
      const { commands } = node;
      if (commands === null)
        throw new MicrocephError("NOT_INITIALIZED", "this node has no Ceph cluster configuration yet");
      await firstSettings(commands, signal, encryption?.());
      const fileSystems = await restoreFileSystems(commands, signal);
      await rm(store, { recursive: true, force: true });
      return { hosts: collected, fileSystems };
    });
}

/** Reverts an interrupted rebuild. It cannot be reverted once the new store is in place. */
export function rebuildUndo(node: CephNode): Undo {
  return async (task) => {
    const { wish } = rebuildBody.parse(task);
    if ((await rebuiltFor(node.deps, node.handle)) === wish) return false;
    await rm(node.deps.paths.rebuild, { recursive: true, force: true });
    return true;
  };
}

/** Throws RECOVERY_REFUSED if the monitors have a quorum, or if this node's own monitor answers. */
async function refuseWhileAnswered(node: CephNode, signal: AbortSignal): Promise<void> {
  await refuseWhileRunning(node);
  if ((await quorumOrNull(node.commands, { deadlineMs: probeTimeoutMs, signal })) === null) return;
  throw new MicrocephError("RECOVERY_REFUSED", "the monitors are answering, so nothing has to be rebuilt");
}

/**
 * Throws RECOVERY_REFUSED if this node's monitor is running, because its store is more complete than the OSDs' maps.
 */
async function refuseWhileRunning(node: CephNode): Promise<void> {
  if ((await monState(node.deps, node.handle)) === undefined) return;
  throw new MicrocephError(
    "RECOVERY_REFUSED",
    `the monitor ${node.handle} is still running, and it has more complete data than a rebuild from the OSDs could recover. Bring the other monitors back, or declare their hosts lost`,
  );
}

/** Adds the maps of this node's OSDs to a store. Throws RECOVERY_REFUSED. */
export async function contributeMaps(node: CephNode, store: string, signal: AbortSignal): Promise<Collected> {
  await refuseWhileRunning(node);
  return collectOsdMaps(node.deps, store, { signal });
}
