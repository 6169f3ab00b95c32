import { rm } from "node:fs/promises";
import type { QuorumStatus } from "../../ceph/command/commands.ts";
import type { EncryptionMode } from "../../ceph/config/network-encryption.ts";
import { monState, startMon, waitMonInQuorum } from "../../ceph/daemons/mon.ts";
import { type Collected, collectOsdMaps, rebuildMon, rebuiltFor } from "../../ceph/daemons/mon-rebuild.ts";
import { hostOf } from "../../ceph/plan/moves.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Entry } from "../../state/journal/types.ts";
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
import { accessAfter } from "./renumber.ts";

const lookMs = 5_000;
const quorumMs = 60_000;
const startMs = 90_000;

/** Has the OSDs of another host put what they know into this store. */
export type GatherMaps = (
  peer: PeerId,
  entry: Entry["id"],
  store: string,
  signal: AbortSignal,
) => Promise<Collected>;

export type RebuildDeps = Pick<
  ExecutorDeps,
  | "ceph"
  | "access"
  | "order"
  | "handed"
  | "restamp"
  | "cancel"
  | "current"
  | "adopt"
  | "secrets"
  | "nextSecrets"
  | "keepSecrets"
  | "alive"
>;

/**
 * One monitor is made of what the OSDs have, under another `mon.` key: with that no former monitor, should it come
 * back after all, can speak with it or take its place.
 */
export function rebuildExecutor(deps: RebuildDeps): Executor {
  const quorum = (deadlineMs: number, signal: AbortSignal): Promise<QuorumStatus | null> =>
    quorumOrNull(deps.ceph(), { deadlineMs, signal });

  /** Ended without effect, unless its agent has carried it out already. */
  async function giveUp(entry: Entry, agent: PeerId, reason: string, signal: AbortSignal): Promise<Outcome> {
    const current = deps.current(entry.id);
    if (!current.handed) return { state: "abandoned", reason, cancelAcknowledged: false };
    if (!(await deps.cancel(agent, current, signal))) {
      throw new MicrocephError(
        "RECOVERY_REFUSED",
        `the monitor has already been rebuilt, although ${reason}`,
      );
    }
    return { state: "abandoned", reason, cancelAcknowledged: true };
  }

  return async (entry, signal) => {
    const body = rebuildBody.parse(entry.body);
    const missing = (): string[] => {
      const alive = deps.alive();
      return body.hosts.flatMap(({ handle }) => (alive.has(handle) ? [] : [handle]));
    };
    if (!deps.current(entry.id).handed) {
      if ((await quorum(lookMs, signal)) !== null) {
        return giveUp(entry, body.builder, "the monitors are answering again", signal);
      }
      const gone = missing();
      if (gone.length > 0)
        return giveUp(
          entry,
          body.builder,
          `${gone.join(", ")} went offline before the rebuild started`,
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
      const gone = isMicrocephError(error, "PEER_UNREACHABLE") ? missing() : [];
      if (gone.length === 0 && !isMicrocephError(error, "RECOVERY_REFUSED")) throw error;
      return giveUp(entry, body.builder, messageOf(error), signal);
    }
    await deps.adopt(access);
    const after = await quorum(quorumMs, signal);
    if (after === null || !after.quorum.includes(body.handle)) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `the monitor ${body.handle} does not answer yet`);
    }
    const before = await deps.secrets();
    if (before.monKey !== next.monKey) await deps.keepSecrets({ ...before, monKey: next.monKey });
    return done(
      because(`the monitor ${body.handle} was rebuilt from the maps stored on the OSDs`, entry),
      result,
    );
  };
}

/** What the builder does: gathers, makes the store, and runs it. Begun again after a crash it gathers anew. */
export function rebuildStep(node: CephNode, gather: GatherMaps, encryption?: () => EncryptionMode): Step {
  const { deps, handle } = node;
  return (order, { confirm, signal, log }) =>
    node.inOrder(async () => {
      const body = rebuildBody.parse(order.body);
      const { access, monKey } = rebuildPayload.parse(order.payload);
      const own = body.monitors.find(({ name }) => name === handle);
      const address = own?.addresses[0];
      if (own === undefined || address === undefined) {
        throw new MicrocephError("USAGE", `this decision does not list ${handle} as a monitor`);
      }
      const collected: { host: string; osds: number[]; left: string[] }[] = [];
      const store = deps.paths.rebuild;
      if ((await rebuiltFor(deps, handle)) !== body.wish) {
        await refuseWhileAnswered(node, signal);
        await rm(store, { recursive: true, force: true });
        for (const host of body.hosts) {
          const { osds, left } = await gather(host.peer, order.entry, store, signal);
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
          ...{ handle, fsid, store, monKey, adminKey, addresses, signal },
          mark: body.wish,
        });
        await refuseWhileAnswered(node, signal);
        await confirm();
        await putInPlace();
      }
      node.rememberMonAddress(hostOf(address.address), order.number);
      await node.configure(access);
      node.commands?.reconnect();
      await startMon(deps, { handle, address: hostOf(address.address) });
      await waitMonInQuorum(deps, handle, { deadlineMs: startMs, signal });
      const { commands } = node;
      if (commands === null)
        throw new MicrocephError("NOT_INITIALIZED", "this node has no Ceph cluster configuration yet");
      await firstSettings(commands, signal, encryption?.());
      const fileSystems = await restoreFileSystems(commands, signal);
      await rm(store, { recursive: true, force: true });
      return { hosts: collected, fileSystems };
    });
}

/** A store that is in its place has taken effect. */
export function rebuildUndo(node: CephNode): Undo {
  return async (order) => {
    const { wish } = rebuildBody.parse(order);
    if ((await rebuiltFor(node.deps, node.handle)) === wish) return false;
    await rm(node.deps.paths.rebuild, { recursive: true, force: true });
    return true;
  };
}

/** Throws RECOVERY_REFUSED when the monitors, or this node's own one, answer. */
async function refuseWhileAnswered(node: CephNode, signal: AbortSignal): Promise<void> {
  await refuseWhileRunning(node);
  if ((await quorumOrNull(node.commands, { deadlineMs: lookMs, signal })) === null) return;
  throw new MicrocephError("RECOVERY_REFUSED", "the monitors are answering, so nothing has to be rebuilt");
}

/** Throws RECOVERY_REFUSED when this node's monitor runs: its store is worth more than what OSDs know. */
async function refuseWhileRunning(node: CephNode): Promise<void> {
  if ((await monState(node.deps, node.handle)) === undefined) return;
  throw new MicrocephError(
    "RECOVERY_REFUSED",
    `the monitor ${node.handle} is running, and its store is more complete than a rebuild from the OSDs; bring the other monitors back, or declare their hosts lost`,
  );
}

/** The part of a host of OSDs. Throws RECOVERY_REFUSED. */
export async function contributeMaps(node: CephNode, store: string, signal: AbortSignal): Promise<Collected> {
  await refuseWhileRunning(node);
  return collectOsdMaps(node.deps, store, { signal });
}
