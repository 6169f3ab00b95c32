import { z } from "zod";
import type { QuorumStatus } from "#ceph/command/commands.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import { injectMonMap, monState, readMonMap, startMon, storeFsid } from "#ceph/daemons/mon/mon.ts";
import { hostOf, lacksMajorityAfterMove, type PlacedMonitor } from "#ceph/plan/moves.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { ofKinds } from "#ids/derived.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import type { DecisionNumber, Entry } from "#state/journal/types.ts";
import { type CephNode, formerKey, monDecisionKey } from "../ceph-node.ts";
import {
  type CephAccess,
  cephAccess,
  kinds,
  plainMonitors,
  type RenumberBody,
  renumberBody,
  renumberPayload,
} from "../decisions.ts";
import type { Step, Undo } from "../engine/agent.ts";
import type { Executor, Outcome } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import type { ExecutorDeps } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";
import { decisionNumber, isLater } from "../engine/numbers.ts";
import { quorumOrNull } from "./quorum-or-null.ts";

/** The kinds of decisions whose bodies list all monitors. */
export const wholeMaps: readonly string[] = [kinds.renumber, kinds.rebuild];

/** A completed decision that lists all monitors. */
export interface Renumbering extends RenumberBody {
  readonly entry: string;
  readonly number: DecisionNumber;
}

/** The last completed decision that lists all monitors, with their addresses and networks. */
export function renumberingOf(entries: readonly Entry[]): Renumbering | null {
  const last = ofKinds(entries, ...wholeMaps).findLast(({ state }) => state === "done");
  const body = last === undefined ? undefined : renumberBody.safeParse(last.body).data;
  return last === undefined || body === undefined
    ? null
    : { ...body, entry: last.id, number: last.openedNumber };
}

/**
 * Whether a decision that moves the monitors to new addresses is open. While it is open, ceph.conf on the monitors'
 * hosts may already contain the new addresses, although the journal's completed decisions still give the old addresses.
 */
export function isRenumbering(entries: readonly Entry[]): boolean {
  const latest = ofKinds(entries, ...wholeMaps).findLast(({ state }) => state !== "abandoned");
  return latest?.kind === kinds.renumber && latest.state === "open";
}

/** The access data for reaching Ceph once this decision has moved the monitors. */
export function accessAfter(access: CephAccess, body: RenumberBody): CephAccess {
  const { publicNetwork, clusterNetwork } = body;
  const monitors = plainMonitors(body.monitors);
  return { ...access, publicNetwork, clusterNetwork, monitors };
}

/** The timeouts for checking whether the monitors answer, and for their election with the new map. */
const probeTimeoutMs = 5_000;
const electionTimeoutMs = 20_000;

/** What an executor needs to replace the whole monitor map. */
export type WholeMapDeps = Pick<
  ExecutorDeps,
  "ceph" | "access" | "sendTask" | "handed" | "restamp" | "cancel" | "current" | "adopt"
>;
type RenumberDeps = WholeMapDeps & Pick<ExecutorDeps, "addressesOf" | "members">;

/**
 * Makes every online monitor host inject the same monitor map, with the new addresses. The decision is done when a
 * majority has formed a quorum with that map. Before that, the decision is abandoned in two cases: the hosts' addresses
 * have changed again, or a majority answers at its old addresses and no operator has requested the move.
 */
export function renumberExecutor(deps: RenumberDeps): Executor {
  /**
   * Abandons the decision once every reachable agent has promised not to execute it. Returns null if the decision has
   * already taken effect on any agent.
   */
  async function abandon(
    entry: Entry,
    peers: readonly PeerId[],
    why: string,
    signal: AbortSignal,
  ): Promise<Outcome | null> {
    const { handed } = deps.current(entry.id);
    const promises = handed
      ? await Promise.all(
          peers.map((peer) => deps.cancel(peer, deps.current(entry.id), signal).catch(() => null)),
        )
      : [];
    if (promises.includes(false)) return null;
    // An agent that was unreachable cannot execute the decision later. Before it injects the map, the agent checks the
    // decision, and finds that the decision is closed.
    return { state: "abandoned", reason: why, cancelAcknowledged: true };
  }

  return async (entry, signal) => {
    const body = renumberBody.parse(entry.body);
    const targets = body.monitors.flatMap(({ peer, addresses }) => {
      const own = peer === null ? null : deps.addressesOf(peer);
      if (peer === null || own === null) return [];
      return [{ peer, isThere: addresses.some(({ address }) => own.includes(hostOf(address))) }];
    });
    const peers = targets.map(({ peer }) => peer);
    const seen = await quorumOrNull(deps.ceph(), { deadlineMs: probeTimeoutMs, signal });
    if (seen !== null && matches(seen.monMap, body)) return finished(entry, seen);
    // Monitors that answer are moved only on the operator's request, or if their quorum depends on a monitor whose
    // address is gone. They are never moved if the set of monitors has changed since the move was planned.
    const isNeedless =
      seen !== null &&
      (!hasSameNames(seen.monMap, body) ||
        (body.wish === undefined && !lacksMajorityAfterMove(seen.monMap.monitors, deps.members())));
    if (isNeedless || targets.some(({ isThere }) => !isThere)) {
      const why = isNeedless
        ? "the monitors are answering at their old addresses"
        : "the addresses of the monitor hosts changed again";
      const ended = await abandon(entry, peers, why, signal);
      if (ended !== null) return ended;
    }
    const access = accessAfter(await deps.access(signal), body);
    await deps.handed(entry.id);
    const results = await Promise.allSettled(
      peers.map((peer) => handOver(deps, entry, peer, { access }, signal)),
    );
    const moved = results.filter(({ status }) => status === "fulfilled").length;
    if (moved * 2 <= body.monitors.length) {
      const [why] = results.flatMap((each) => (each.status === "rejected" ? [messageOf(each.reason)] : []));
      throw new MicrocephError(
        "NO_QUORUM",
        `only ${moved} of ${body.monitors.length} monitors have received their new addresses${why === undefined ? "" : `: ${why}`}`,
      );
    }
    await deps.adopt(access);
    const after = await quorumOrNull(deps.ceph(), { deadlineMs: electionTimeoutMs, signal });
    if (after === null || !matches(after.monMap, body)) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        "the monitors have not formed a quorum at their new addresses yet",
      );
    }
    return finished(entry, after);
  };
}

function finished(entry: Entry, { quorum, monMap }: QuorumStatus): Outcome {
  return done(because(`the monitors formed a quorum at the new addresses (${quorum.join(", ")})`, entry), {
    epoch: monMap.epoch,
  });
}

function hasSameNames(map: { readonly monitors: readonly PlacedMonitor[] }, body: RenumberBody): boolean {
  const names = new Set<string>(body.monitors.map(({ name }) => name));
  return map.monitors.length === names.size && map.monitors.every(({ name }) => names.has(name));
}

/** Whether the map is the one in the decision. */
function matches(map: { readonly monitors: readonly PlacedMonitor[] }, body: RenumberBody): boolean {
  if (map.monitors.length !== body.monitors.length) return false;
  return body.monitors.every(({ name, addresses }) => {
    const now = map.monitors.find((monitor) => monitor.name === name);
    return now !== undefined && JSON.stringify(now.addresses) === JSON.stringify(addresses);
  });
}

/**
 * The step of a monitor's host: stops the monitor, injects the map into its store, and starts it at its new address.
 */
export function renumberStep(node: CephNode): Step {
  const { deps, handle } = node;
  return (task, { confirm, signal }) =>
    node.inOrder(async () => {
      const body = renumberBody.parse(task.body);
      const { access } = renumberPayload.parse(task.payload);
      const own = body.monitors.find(({ name }) => name === handle)?.addresses[0];
      if (own === undefined)
        throw new MicrocephError("USAGE", `the requested change does not make ${handle} a monitor`);
      const address = hostOf(own.address);
      storeFormer(node, task.entry);
      await node.configure(access);
      const status = await monState(deps, handle);
      if (status === undefined || !matches(status.monMap, body)) {
        const before = node.monAddress();
        await deps.runner.stop(unitName("mon", handle), { removeAlso: true });
        try {
          await confirm();
        } catch (error) {
          if (before !== null) await startMon(deps, { handle, address: before });
          throw error;
        }
        storeFormerMap(node, await readMonMap(deps, handle, { signal }));
        await injectMonMap(deps, { handle, monitors: body.monitors, signal });
        node.rememberMonAddress(address, task.number);
        // Write ceph.conf again, because another task may have restored the old networks in the meantime. With the old
        // networks, the monitor would report every OSD as unreachable.
        await node.configure(access);
      }
      await startMon(deps, { handle, address });
      return { address };
    });
}

/**
 * Moves this node's monitor to its new address, if this host was offline during a renumbering of the monitors. This
 * monitor does not know the other monitors' new addresses, so it cannot fetch the new monitor map from them. The map
 * from the renumbering decision is therefore injected into its store.
 * @returns whether the monitor had to be moved
 */
export function catchUp(node: CephNode, done: Renumbering, isLast: () => boolean): Promise<boolean> {
  const { deps, handle } = node;
  return node.inOrder(async () => {
    const own = done.monitors.find(({ name }) => name === handle)?.addresses[0];
    const before = node.monAddress();
    if (own === undefined || before === null || !isLast()) return false;
    const address = hostOf(own.address);
    // There is nothing to do in two cases. If the monitor already uses the address from the renumbering decision, it
    // has the new map, because that decision moved it or it was created later. If the host no longer has that address,
    // the monitor must wait for the next renumbering.
    if (address === before || !deps.hasAddress(address)) return false;
    // A host that still has its monitor's old address normally needs no move. But a renumbering that the operator
    // requested can move monitors whose old addresses still work. In that case, the monitor has missed the renumbering
    // if the decision that gave the monitor its current address is older than the renumbering.
    const placedBy = decisionNumber.safeParse(deps.memory.get(monDecisionKey)).data;
    const missedRequest =
      done.wish !== undefined && (placedBy === undefined || isLater(done.number, placedBy));
    if (deps.hasAddress(before) && !missedRequest) return false;
    const status = await monState(deps, handle);
    if (status === undefined || !matches(status.monMap, done)) {
      await deps.runner.stop(unitName("mon", handle), { removeAlso: true });
      await injectMonMap(deps, { handle, monitors: done.monitors });
    }
    node.rememberMonAddress(address, done.number);
    await startMon(deps, { handle, address });
    return true;
  });
}

/**
 * Reverts a move of the monitors to new addresses, unless they have already formed a quorum with the new map. If the
 * new map was injected but has no quorum, the previous map is injected again. This is needed because the hosts'
 * addresses may have changed again before a majority was online.
 */
export function renumberUndo(node: CephNode): Undo {
  const { deps, handle } = node;
  return (task, entry) =>
    node.inOrder(async () => {
      const body = renumberBody.parse(task);
      const status = await monState(deps, handle);
      if (status !== undefined && matches(status.monMap, body) && status.quorum.length > 0) return false;
      if ((await storeFsid(deps, handle)) === undefined) return true;
      const former = formerOf(node);
      const isOurs = former?.entry === entry;
      if (isOurs && (status === undefined || matches(status.monMap, body))) {
        await deps.runner.stop(unitName("mon", handle), { removeAlso: true });
        if (former.monitors !== null && matches({ monitors: await readMonMap(deps, handle) }, body)) {
          await injectMonMap(deps, { handle, monitors: former.monitors });
        }
        if (former.address !== null) node.moveMonitorBack(former.address);
      }
      if (isOurs && former.access !== null && node.access !== null) {
        const { adminKey } = node.access;
        await node.configure({ ...former.access, adminKey });
        node.commands?.reconnect();
      }
      const address = node.monAddress();
      if (address !== null) await startMon(deps, { handle, address });
      return isOurs ? "reverted" : true;
    });
}

const formerSchema = z.object({
  /** The ID of the renumbering decision. The other fields describe this node as it was before that decision. */
  entry: z.string(),
  access: cephAccess.nullable(),
  /** The address on which the monitor ran. */
  address: z.string().nullable(),
  /** The map in the monitor's store; null until it has been read. */
  monitors: cephAccess.shape.monitors.nullable(),
});
type Former = z.infer<typeof formerSchema>;

function formerOf({ deps }: CephNode): Former | undefined {
  return formerSchema.safeParse(deps.memory.get(formerKey)).data;
}

/**
 * Saves this node's access data and monitor address from before the decision. They are saved only once for each
 * decision, because a step that runs again after a crash would otherwise save its own changes.
 */
function storeFormer(node: CephNode, entry: EntryId): void {
  if (formerOf(node)?.entry === entry) return;
  const former: Former = { entry, access: node.access, address: node.monAddress(), monitors: null };
  node.deps.memory.put(formerKey, former);
}

function storeFormerMap(node: CephNode, monitors: readonly PlacedMonitor[]): void {
  const former = formerOf(node);
  if (former === undefined || former.monitors !== null) return;
  node.deps.memory.put(formerKey, { ...former, monitors: plainMonitors(monitors) });
}
