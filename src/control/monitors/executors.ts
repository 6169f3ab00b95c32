import type { CephCommands } from "../../ceph/command/commands.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import type { Json } from "../../ids/json.ts";
import type { Entry } from "../../state/journal/types.ts";
import { bootstrapBody, kinds, monitorBody, monitorOutBody, voterBody, voterOutBody } from "../decisions.ts";
import type { Executor, Outcome } from "../engine/controller.ts";
import { agentGone, because, done } from "../engine/done.ts";
import type { ExecutorDeps, Executors } from "../engine/executor-deps.ts";
import { handOver } from "../engine/hand-over.ts";
import { whileWanted } from "../services/still-wanted.ts";
import { continueAloneExecutor } from "./continue-alone.ts";
import { renumberExecutor } from "./renumber.ts";

/** The executors of votes and monitors, with those that features register; each is run again from its start until it has ended. */
export function cephExecutors(
  deps: ExecutorDeps,
  registered: readonly Executors[],
): Record<string, Executor> {
  const ceph = (): CephCommands => {
    const commands = deps.ceph();
    if (!commands) throw new MicrocephError("NOT_INITIALIZED", "Ceph is not bootstrapped yet");
    return commands;
  };

  /** Hand the entry to its agent. */
  async function give(entry: Entry, payload: Json, signal: AbortSignal): Promise<Json> {
    const agent = entry.agent;
    if (agent === null) throw new Error(`decision ${entry.id} names no agent`);
    // What was never sent can be given up without its agent's promise.
    if (!deps.isConnected(agent)) {
      throw new MicrocephError(
        "PEER_UNREACHABLE",
        "the node that must carry out the decision is not connected",
        { data: { peer: agent } },
      );
    }
    await deps.handed(entry.id);
    return handOver(deps, entry, agent, payload, signal);
  }

  /** As `give`, for a vote or a monitor: null when its host went away, before or meanwhile. Then it is for another one. */
  async function giveUnlessAway(
    entry: Entry,
    payload: Json,
    signal: AbortSignal,
  ): Promise<{ result: Json } | null> {
    const isThere = (): boolean => entry.agent === null || !deps.isAway(entry.agent);
    if (!isThere()) return null;
    try {
      return await whileWanted(isThere, (until) => give(entry, payload, until), signal);
    } catch (error) {
      if (signal.aborted || isThere()) throw error;
      return null;
    }
  }

  const voter: Executor = async (entry, signal) => {
    const { handle, replaces } = voterBody.parse(entry.body);
    if (entry.openedNumber.generation < deps.current(entry.id).number.generation) {
      // Its learner was one of an etcd that is gone: what its agent did, or does, gives it no vote.
      await deps.voters.takeOut(handle, signal);
      return agentGone("the decision was started before the cluster was recovered");
    }
    if (replaces !== undefined) await deps.voters.remove(replaces, handle);
    const members = await deps.voters.addLearner(handle);
    const given = await giveUnlessAway(entry, { members: members.map((member) => ({ ...member })) }, signal);
    if (given === null) {
      // Out of etcd it has no vote, whatever its agent has begun.
      await deps.voters.takeOut(handle, signal);
      return agentGone(`${handle} went offline before it became a voter`);
    }
    await deps.voters.promote(handle, signal);
    return done(because(`${handle} is a voter`, entry));
  };

  const bootstrap: Executor = async (entry, signal) => {
    const { fsid } = bootstrapBody.parse(entry.body);
    const { adminKey, monKey } = await deps.secrets();
    await give(entry, { adminKey, monKey }, signal);
    return done(`Ceph ${fsid} has its first monitor`, { fsid });
  };

  const monitor: Executor = async (entry, signal) => {
    const { handle, monmapEpoch } = monitorBody.parse(entry.body);
    const { quorum, monMap } = await ceph().quorumStatus({ deadlineMs: deps.callMs(), signal });
    const joined = monMap.monitors.some((candidate) => candidate.name === handle);
    if (!joined && monMap.epoch !== monmapEpoch) {
      return withdraw(entry, `the monitor map changed from epoch ${monmapEpoch} to ${monMap.epoch}`, signal);
    }
    // With the newcomer in the map, those in quorum now must still be a majority should it fail.
    const size = monMap.monitors.length + (joined ? 0 : 1);
    if (quorum.length * 2 <= size && !(monMap.monitors.length === 1 && quorum.length === 1)) {
      const few = `${quorum.length} of ${monMap.monitors.length} monitors are in quorum`;
      // One of them may be gone for good, and has to go first.
      if (!joined) return withdraw(entry, few, signal);
      throw new MicrocephError("NO_QUORUM", few);
    }
    const [{ monKey }, access] = await Promise.all([deps.secrets(), deps.access(signal)]);
    const given = await giveUnlessAway(entry, { access, monKey }, signal);
    if (given === null) {
      const reason = `${handle} went offline before its monitor was created`;
      if (!joined && !deps.current(entry.id).handed) return withdraw(entry, reason, signal);
      throw new MicrocephError("PEER_UNREACHABLE", reason);
    }
    const after = await ceph().quorumStatus({ deadlineMs: deps.callMs(), signal });
    if (!after.quorum.includes(handle)) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `monitor ${handle} is not in quorum yet`);
    }
    return done(because(`monitor ${handle} is in quorum`, entry), { epoch: after.monMap.epoch });
  };

  const voterOut: Executor = async (entry, signal) => {
    const { handle } = voterOutBody.parse(entry.body);
    await deps.voters.takeOut(handle, signal);
    return done(because(`${handle} is no longer a voter`, entry));
  };

  const monitorOut: Executor = async (entry, signal) => {
    const { handle, monmapEpoch, withoutQuorum } = monitorOutBody.parse(entry.body);
    if (withoutQuorum !== undefined) return continueAloneExecutor({ ceph, give, withdraw })(entry, signal);
    const { quorum, monMap } = await ceph().quorumStatus({ deadlineMs: deps.callMs(), signal });
    if (!monMap.monitors.some(({ name }) => name === handle)) {
      return done(because(`removed the monitor ${handle} from the map`, entry), { epoch: monMap.epoch });
    }
    if (monMap.epoch !== monmapEpoch) {
      return withdraw(entry, `the monitor map changed from epoch ${monmapEpoch} to ${monMap.epoch}`, signal);
    }
    const left = quorum.filter((name) => name !== handle).length;
    if (left * 2 <= monMap.monitors.length - 1) {
      const reason = `too few of the remaining monitors would be in quorum (${left} of ${monMap.monitors.length - 1})`;
      return withdraw(entry, reason, signal);
    }
    await ceph().monRemove(handle, { deadlineMs: deps.callMs(), signal });
    const after = await ceph().quorumStatus({ deadlineMs: deps.callMs(), signal });
    if (after.monMap.monitors.some(({ name }) => name === handle)) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `the monitor ${handle} is still in the monitor map`);
    }
    return done(because(`removed the monitor ${handle} from the map`, entry), { epoch: after.monMap.epoch });
  };

  /** End an entry that must no longer be carried out: only with its agent's promise, once handed. */
  async function withdraw(entry: Entry, reason: string, signal: AbortSignal): Promise<Outcome> {
    const current = deps.current(entry.id);
    // A learner that is left would keep etcd from taking another.
    if (entry.kind === kinds.voter) await deps.voters.takeOut(voterBody.parse(entry.body).handle, signal);
    if (!current.handed || current.agent === null) {
      return { state: "abandoned", reason, cancelAcknowledged: false };
    }
    const promised = await deps.cancel(current.agent, current, signal);
    // Of a purge the agent's part is only to stop the OSD, and it has started it again now, whether it had done
    // its part or not. That the OSD is out is for Ceph's map to say.
    if (promised || entry.kind === kinds.osdPurge) {
      return { state: "abandoned", reason, cancelAcknowledged: true };
    }
    return done("the decision was carried out before it could be withdrawn");
  }

  /**
   * An agent that calls the entry overtaken under its newest number too has promised, under an earlier holder,
   * never to carry it out: then it is withdrawn.
   */
  const orWithdraw =
    (executor: Executor): Executor =>
    async (entry, signal) => {
      const gone = entry.agent !== null && deps.isGone(entry.agent);
      if (gone) {
        // Should it live after all: its agent asks before each step whether the entry is open.
        if (entry.kind === kinds.voter) await deps.voters.takeOut(voterBody.parse(entry.body).handle, signal);
        return agentGone("the node that had to carry out the decision was declared dead or removed");
      }
      try {
        return await executor(entry, signal);
      } catch (error) {
        if (!isMicrocephError(error, "STALE_DECISION") || signal.aborted) throw error;
        return withdraw(
          entry,
          "the responsible node confirmed that it will not carry out the decision",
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
  for (const make of registered) Object.assign(executors, make(deps, { ceph, give, withdraw }));
  return Object.fromEntries(
    Object.entries(executors).map(([kind, executor]) => [kind, orWithdraw(executor)]),
  );
}
