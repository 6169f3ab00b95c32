import { isUnanswered } from "#ceph/command/arguments.ts";
import type { CephCommands, QuorumStatus } from "#ceph/command/commands.ts";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { lacksMajorityAfterMove, movedMonitors, type PlacedMonitor } from "#ceph/plan/moves.ts";
import { isMicrocephError, MicrocephError, messageOf, noCeph } from "#errors/microceph-error.ts";
import type { EntryId, Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import { bootstrapBody, kinds, monitorBody, monitorOutBody, voterBody, voterOutBody } from "../decisions.ts";
import { extendAfterTimeout } from "../engine/call-timeouts.ts";
import type { Executor, Outcome } from "../engine/controller.ts";
import { agentGone, because, done } from "../engine/done.ts";
import { type ExecutorDeps, type Executors, withinLease } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";
import { whileDesired } from "../services/still-desired.ts";
import { continueAloneExecutor } from "./continue-alone.ts";
import { renumberExecutor } from "./renumber.ts";
import { stopBeforeRemoval } from "./stop-before-removal.ts";

/**
 * How many attempts, of a minute each, a learner has to catch up. Withdrawing the decision discards the learner's data,
 * so a host that needs longer never becomes a voter.
 */
const promotionAttempts = 10;

const addressChanged = "the address of a monitor's host has changed, so the monitors are planned again";

/**
 * The executors for voters and monitors, plus those that features register. An executor is rerun from its start until
 * it returns an outcome.
 */
export function cephExecutors(
  deps: ExecutorDeps,
  registered: readonly Executors[],
): Record<string, Executor> {
  const ceph = (): CephCommands => {
    const commands = deps.ceph();
    if (!commands) throw noCeph();
    return commands;
  };

  /** Sends the entry to its agent as a task. */
  async function sendToAgent(entry: Entry, payload: Json, signal: AbortSignal): Promise<Json> {
    const agent = entry.agent;
    if (agent === null) throw new Error(`decision ${entry.id} names no agent`);
    // Check the connection before marking the entry as handed to its agent. An entry without that mark can still be
    // abandoned without the agent's acknowledgement.
    if (!deps.isConnected(agent)) {
      throw new MicrocephError(
        "PEER_UNREACHABLE",
        "the leader cannot reach the node on which this change must run",
        { data: { peer: agent } },
      );
    }
    await deps.handed(entry.id);
    return handOver(deps, entry, agent, payload, signal);
  }

  /**
   * Like `sendToAgent`, but returns null if the host is offline or goes offline meanwhile, so that another host can get
   * the role. Also returns null as soon as `isObsolete` is true.
   */
  async function sendUnlessOffline(
    entry: Entry,
    payload: Json,
    signal: AbortSignal,
    isObsolete: () => boolean = () => false,
  ): Promise<{ result: Json } | null> {
    const isOnline = (): boolean => entry.agent === null || !deps.isUnreachable(entry.agent);
    if (!isOnline()) return null;
    try {
      return await whileDesired(
        () => isOnline() && !isObsolete(),
        (until) => sendToAgent(entry, payload, until),
        signal,
      );
    } catch (error) {
      if (signal.aborted || isOnline()) throw error;
      return null;
    }
  }

  /** The last decision whose promotion etcd refused, and the number of its refused attempts. */
  let lagging: { readonly entry: EntryId; readonly attempts: number } | null = null;

  const voter: Executor = async (entry, signal) => {
    const { handle, replaces } = voterBody.parse(entry.body);
    if (entry.openedNumber.generation < deps.current(entry.id).number.generation) {
      // This decision to add a voter was opened before the cluster was recovered. The recovery created a new etcd
      // cluster, but the node was added as a learner to the old one. The node can therefore never be promoted, so
      // cancel the decision.
      await deps.voters.removeByHandle(handle, signal);
      return agentGone("cancelled, because the cluster was recovered after this decision was made");
    }
    // If etcd refuses this removal, the decision stays open. The journal counts an abandoned addition as a removal, but
    // the old member would still be a voter in etcd.
    if (replaces !== undefined) await deps.voters.remove(replaces, handle);
    const withdrawIfRefused = async (error: unknown, cause: string): Promise<Outcome> => {
      if (!isRefusal(error, signal)) throw error;
      // Without its learner the agent's work has no effect, so the agent need not acknowledge the cancellation.
      await deps.voters.removeByHandle(handle, signal);
      const reason = `${handle} did not become a voter, because ${cause} (${messageOf(error)})`;
      return { state: "abandoned", reason, cancelAcknowledged: false, agentGone: true, isRefused: true };
    };
    let members: readonly { handle: Handle; peer: PeerId }[];
    try {
      members = await deps.voters.addLearner(handle);
    } catch (error) {
      return withdrawIfRefused(
        error,
        "etcd accepts a new member only while all of its members are connected voters",
      );
    }
    const reply = await sendUnlessOffline(
      entry,
      { members: members.map((member) => ({ ...member })) },
      signal,
    );
    if (reply === null) {
      // There is no need to wait for the offline node to acknowledge the cancellation. Once the node is removed from
      // etcd it cannot vote, even if its agent has already started etcd.
      await deps.voters.removeByHandle(handle, signal);
      return agentGone(`${handle} went offline before it became a voter`);
    }
    try {
      await deps.voters.promote(handle, signal);
    } catch (error) {
      if (!isRefusal(error, signal)) throw error;
      lagging = { entry: entry.id, attempts: lagging?.entry === entry.id ? lagging.attempts + 1 : 1 };
      if (lagging.attempts < promotionAttempts) throw error;
      return withdrawIfRefused(error, "its etcd did not catch up with the voters");
    }
    return done(because(`${handle} is a voter`, entry));
  };

  const bootstrap: Executor = async (entry, signal) => {
    const { fsid } = bootstrapBody.parse(entry.body);
    const { adminKey, monKey } = await deps.secrets();
    await sendToAgent(entry, { adminKey, monKey }, signal);
    return done(`created the first monitor of the Ceph cluster ${fsid}`, { fsid });
  };

  /**
   * The monitors' status. Null if they do not answer and `hasMoved` is true of their last known map. The caller must
   * then withdraw its decision, which would block the move that restores the quorum.
   */
  async function quorumUnlessMoved(
    hasMoved: (monitors: readonly PlacedMonitor[]) => boolean,
    signal: AbortSignal,
  ): Promise<QuorumStatus | null> {
    try {
      return await ceph().quorumStatus(withinLease(deps.callMs, signal));
    } catch (error) {
      if (isUnanswered(error) && hasMoved((await deps.access(signal)).monitors)) return null;
      throw error;
    }
  }

  const monitor: Executor = async (entry, signal) => {
    const { handle, address, monmapEpoch } = monitorBody.parse(entry.body);
    // A new monitor joins by connecting to the monitors' leader, which may be the monitor whose address is gone.
    const hasMoved = (monitors: readonly PlacedMonitor[]): boolean =>
      movedMonitors([...monitors, { name: handle, addresses: monitorAddresses(address) }], deps.members())
        .length > 0;
    const status = await quorumUnlessMoved(hasMoved, signal);
    if (status === null || hasMoved(status.monMap.monitors)) return withdraw(entry, addressChanged, signal);
    const { quorum, monMap } = status;
    const joined = monMap.monitors.some((candidate) => candidate.name === handle);
    if (!joined && monMap.epoch !== monmapEpoch) {
      return withdraw(entry, `the monitor map changed from epoch ${monmapEpoch} to ${monMap.epoch}`, signal);
    }
    // Adding a monitor raises the number of monitors that a majority needs. The monitors that are in quorum now must
    // reach that number by themselves, in case the new monitor fails right after it has joined the map.
    const size = monMap.monitors.length + (joined ? 0 : 1);
    if (quorum.length * 2 <= size && !(monMap.monitors.length === 1 && quorum.length === 1)) {
      const reason = `${quorum.length} of ${monMap.monitors.length} monitors are in quorum`;
      // One of the existing monitors may be permanently lost. Withdraw the decision, so that the lost monitor can be
      // removed first.
      if (!joined) return withdraw(entry, reason, signal);
      throw new MicrocephError("NO_QUORUM", reason);
    }
    const [{ monKey }, access] = await Promise.all([deps.secrets(), deps.access(signal)]);
    const reply = await sendUnlessOffline(entry, { access, monKey }, signal, () => hasMoved(monMap.monitors));
    if (reply === null) {
      if (hasMoved(monMap.monitors)) return withdraw(entry, addressChanged, signal);
      const reason = `${handle} went offline before its monitor was created`;
      if (!joined && !deps.current(entry.id).handed) return withdraw(entry, reason, signal);
      throw new MicrocephError("PEER_UNREACHABLE", reason);
    }
    const after = await ceph().quorumStatus(withinLease(deps.callMs, signal));
    if (!after.quorum.includes(handle)) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `monitor ${handle} is not in quorum yet`);
    }
    return done(because(`monitor ${handle} is in quorum`, entry), { epoch: after.monMap.epoch });
  };

  const voterOut: Executor = async (entry, signal) => {
    const { handle } = voterOutBody.parse(entry.body);
    try {
      await deps.voters.removeByHandle(handle, signal);
    } catch (error) {
      if (!isRefusal(error, signal)) throw error;
      const reason = `${handle} remains a voter, because too few of the other voters are connected (${messageOf(error)})`;
      return { state: "abandoned", reason, cancelAcknowledged: false, isRefused: true };
    }
    return done(because(`${handle} is no longer a voter`, entry));
  };

  /** The last removal for which this leader has asked to stop the monitor. */
  let stoppedFor: EntryId | null = null;

  const monitorOut: Executor = async (entry, signal) => {
    const { handle, monmapEpoch, withoutQuorum } = monitorOutBody.parse(entry.body);
    if (withoutQuorum !== undefined)
      return continueAloneExecutor({ ceph, sendToAgent, withdraw })(entry, signal);
    const status = await quorumUnlessMoved(
      (monitors) => lacksMajorityAfterMove(monitors, deps.members()),
      signal,
    );
    if (status === null) return withdraw(entry, addressChanged, signal);
    const { quorum, monMap } = status;
    if (!monMap.monitors.some(({ name }) => name === handle)) {
      return done(because(`removed the monitor ${handle} from the map`, entry), { epoch: monMap.epoch });
    }
    if (monMap.epoch !== monmapEpoch) {
      return withdraw(entry, `the monitor map changed from epoch ${monmapEpoch} to ${monMap.epoch}`, signal);
    }
    // A host in maintenance may stop at any moment. Removing a monitor that is down can only help.
    const mayStop = (name: string): boolean =>
      quorum.includes(handle) && deps.members().some((one) => one.handle === name && one.maintained);
    const remaining = quorum.filter((name) => name !== handle && !mayStop(name)).length;
    if (remaining * 2 <= monMap.monitors.length - 1) {
      const reason = `too few of the remaining monitors would be in quorum (${remaining} of ${monMap.monitors.length - 1})${quorum.some(mayStop) ? ", because a host in maintenance counts as off" : ""}`;
      return withdraw(entry, reason, signal);
    }
    // Until the removal is committed, a stopped monitor still counts towards the size of the map.
    const canSpare = remaining * 2 > monMap.monitors.length;
    if (canSpare && stoppedFor !== entry.id) {
      stoppedFor = entry.id;
      await stopBeforeRemoval(deps, entry, quorum, signal);
      // The stop has taken seconds, so the quorum is checked again.
      return monitorOut(entry, signal);
    }
    await ceph().monRemove(handle, withinLease(deps.callMs, signal));
    const after = await ceph().quorumStatus(withinLease(deps.callMs, signal));
    if (after.monMap.monitors.some(({ name }) => name === handle)) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `the monitor ${handle} is still in the monitor map`);
    }
    return done(because(`removed the monitor ${handle} from the map`, entry), { epoch: after.monMap.epoch });
  };

  /**
   * Abandons an entry that must no longer be executed. If the entry was handed to its agent, the agent must first
   * promise not to execute it.
   */
  async function withdraw(entry: Entry, reason: string, signal: AbortSignal): Promise<Outcome> {
    const current = deps.current(entry.id);
    // A leftover learner would prevent etcd from accepting another learner.
    if (entry.kind === kinds.voter)
      await deps.voters.removeByHandle(voterBody.parse(entry.body).handle, signal);
    if (!current.handed || current.agent === null) {
      return { state: "abandoned", reason, cancelAcknowledged: false };
    }
    const promised = await deps.cancel(current.agent, current, signal);
    // A decision to purge an OSD counts as cancelled even if the agent had completed its step. The agent's step only
    // stops the OSD, and the cancellation has started the OSD again. The purge itself is a separate Ceph command, and
    // only the OSD map shows whether that command has run.
    if (promised || entry.kind === kinds.osdPurge) {
      return { state: "abandoned", reason, cancelAcknowledged: true };
    }
    return done("the decision could not be cancelled, because it had already been executed");
  }

  /**
   * Wraps an executor, so that a decision is withdrawn if the agent rejects it with STALE_DECISION although it has the
   * newest decision number. That rejection means that the agent has promised an earlier leader never to execute the
   * decision.
   */
  const orWithdraw =
    (executor: Executor): Executor =>
    async (entry, signal) => {
      const gone = entry.agent !== null && deps.isGone(entry.agent);
      if (gone) {
        // Abandoning the entry is safe even if the node is in fact alive. Before each irreversible action, the node's
        // agent confirms that the entry is still open.
        if (entry.kind === kinds.voter)
          await deps.voters.removeByHandle(voterBody.parse(entry.body).handle, signal);
        return agentGone("the node responsible for the decision was declared dead or was removed");
      }
      try {
        return await executor(entry, signal);
      } catch (error) {
        if (!isMicrocephError(error, "STALE_DECISION") || signal.aborted) throw error;
        return withdraw(
          entry,
          "the node responsible for the decision confirmed that it will not execute the decision",
          signal,
        );
      }
    };

  const executors = {
    [kinds.voter]: voter,
    [kinds.bootstrap]: bootstrap,
    [kinds.monitor]: monitor,
    [kinds.voterOut]: voterOut,
    [kinds.monitorOut]: monitorOut,
    [kinds.renumber]: renumberExecutor(deps),
  };
  for (const make of registered) Object.assign(executors, make(deps, { ceph, sendToAgent, withdraw }));
  return Object.fromEntries(
    Object.entries(executors).map(([kind, executor]) => [kind, extendAfterTimeout(orWithdraw(executor))]),
  );
}

/**
 * Whether etcd still refused a change of its members at the end of the retries. A refused change has no effect. After
 * any other error the outcome is unknown, so the decision stays open. If etcd still applies an earlier request,
 * `lateChanges` repairs that.
 */
function isRefusal(error: unknown, signal: AbortSignal): boolean {
  return isMicrocephError(error, "NOT_READY") && !signal.aborted;
}
