import { setTimeout as delay } from "node:timers/promises";
import { kinds } from "#control/decisions.ts";
import type { Executor } from "#control/engine/controller.ts";
import { messageOf } from "#errors/microceph-error.ts";
import {
  beginOutage,
  endOutage,
  servicesLostWith,
  watchPauses,
} from "#features/cluster/maintenance/planned-outage.ts";
import { checkWhole } from "#features/cluster/permits/facts.ts";
import { Permit } from "#features/cluster/permits/permit.ts";
import { wholeCluster } from "#features/cluster/permits/whole-cluster.ts";
import { awaitWritersOn } from "#features/cluster/services/restart-delays.ts";
import { recordOnlyExecutor } from "#node/member/admission/expulsions.ts";
import { memberById, type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import { maintainedOf } from "#node/member/maintained.ts";
import type { Decisions, MemberContext } from "#node/member/member-context.ts";
import { hasOtherLiveVoter } from "#node/member/voting/other-voter.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { virtualIpHolders } from "#node/services/placed-report.ts";
import { automaticPlanner } from "./automatic.ts";
import { agentReply, rolloutKind, stopKind, turnBody } from "./decisions.ts";
import { readHostState } from "./host-state.ts";
import { isTurnOwner, outageOwnerOf } from "./outage-owner.ts";
import { nextTurn } from "./progress.ts";
import { record } from "./record.ts";
import { restartDaemons } from "./restart-daemons.ts";
import { stepTitle } from "./step-title.ts";
import { HostTurn, type TurnPorts } from "./turn.ts";
import { activitySubject, competitors, isStopped, pollIntervalMs, type TurnWork } from "./turn-work.ts";

/** The leader's planners and executors for rollouts. */
export const decisions: Decisions = (cluster, leader) => {
  /** The last turn for which this voter has resigned. It resigns only once, in case no other voter takes the lease. */
  const resigned = { entry: "" };
  return {
    planners: {
      rollout: async (signal) => {
        await endStrayOutages(cluster, signal);
        return nextTurn(cluster.journal.entries(), virtualIpHolders(cluster));
      },
      automaticUpdate: automaticPlanner(cluster),
    },
    executors: (deps, tools) => {
      const turnExecutor: Executor = async (entry, signal) => {
        const turn = turnBody.parse(entry.body);
        const work = { cluster, leader, deps, tools, entry, turn, signal };
        try {
          const { action } = turn;
          if (action === "restart-daemons") return await restartDaemons(work);
          return await new HostTurn(entry.id, { ...turn, action }, portsOf(work, resigned)).run();
        } finally {
          leader.explain(activitySubject, []);
        }
      };
      return {
        [rolloutKind]: recordOnlyExecutor,
        [stopKind]: recordOnlyExecutor,
        [kinds.turn]: turnExecutor,
      };
    },
  };
};

function portsOf(work: TurnWork, resigned: { entry: string }): TurnPorts {
  const { cluster, leader, deps, tools, entry, turn, signal } = work;
  const host = (): NamedMember | undefined => memberById(cluster, turn.peer);
  const outageOwner = outageOwnerOf(turn.action);
  const call = { deadlineMs: 60_000, signal };
  const isInstallation = turn.action === "install";
  const permit = new Permit(cluster, {
    holder: entry.id,
    member: null,
    purpose: `the step "${stepTitle(turn.action, turn.name)}"`,
    scope: { kind: isInstallation ? "voter" : "host", peer: turn.peer ?? "" },
  });
  const requestPermit = async (member: NamedMember): Promise<string[]> => {
    // Only a reboot stops the host's storage on purpose. The other steps merely give way to other operations.
    const accepts = turn.action !== "reboot" || turn.interrupts ? "any" : undefined;
    const lost = accepts ? [] : servicesLostWith(cluster, member);
    if (lost.length > 0) return lost;
    const obstacles = await permit.request({ accepts }, call);
    return obstacles.map(({ text }) => text);
  };
  /** An error of a check, such as a timeout of Ceph, is a reason to wait like any other. */
  const reasons = (check: Promise<readonly string[]> | undefined): Promise<readonly string[]> =>
    (check ?? Promise.resolve([`${turn.name} is not a member`])).catch((error: unknown) => {
      signal.throwIfAborted();
      return [messageOf(error)];
    });
  const onHost = <T>(act: (member: NamedMember) => Promise<T>): Promise<T> | undefined => {
    signal.throwIfAborted();
    const member = host();
    return member && act(member);
  };
  return {
    now: cluster.deps.now,
    pause: () => delay(pollIntervalMs, undefined, { signal }),
    report: (activity) => leader.explain(activitySubject, [activity]),
    isStopped: () => isStopped(work),
    stopRollout: (fault) => record(cluster, { stop: { rollout: turn.rollout, fault } }),
    isHanded: () => deps.current(entry.id).handed,
    isHostRemoved: () => entry.agent === null || host() === undefined || deps.isGone(entry.agent),
    hostState: async () =>
      (await onHost(({ id }) => readHostState(cluster, id, signal).catch(() => null))) ?? null,
    startDownload: () =>
      reasons(
        onHost(async ({ id }) => {
          const request = requestFor("downloadSystemUpdates", { turn: entry.id });
          await askMember(cluster, id, request, { deadlineMs: 10_000, signal });
          return [];
        }),
      ),
    competitors: () => reasons(competitors(work)),
    whyNotWhole: async () => [
      ...(await checkWhole(cluster, wholeCluster, call)).map(({ text }) => text),
      ...(turn.osds ?? []).flatMap((osd) =>
        cluster.cephView.osds?.get(osd)?.up === false ? [`osd.${osd} on ${turn.name} is down`] : [],
      ),
    ],
    requestPermit: () => reasons(onHost(requestPermit)),
    releasePermit: () => permit.release(signal),
    yieldLease: () => {
      if (turn.peer !== cluster.self || !hasOtherLiveVoter(cluster) || resigned.entry === entry.id)
        return false;
      resigned.entry = entry.id;
      leader.handOver();
      return true;
    },
    outageSince: () => {
      const outage = maintainedOf(cluster.document, host()?.handle ?? "");
      return outage?.owner === outageOwner ? Date.parse(outage.at) : null;
    },
    beginOutage: async () =>
      onHost(async (member) => {
        const onWait = (reason: string): void =>
          leader.explain(activitySubject, [`waiting, because ${reason}`]);
        await beginOutage(cluster, member, outageOwner, signal, onWait);
        if (turn.action === "reboot")
          await awaitWritersOn(cluster, member.id, signal, () => onWait("clients are writing files"));
      }),
    endOutage: async () => onHost((member) => endOutage(cluster, member, outageOwner, signal)),
    watchPauses: () => watchPauses(cluster, signal),
    sendTask: async () => agentReply.parse(await tools.sendToAgent(entry, null, signal)).refusal,
    withdraw: (reason) => tools.withdraw(entry, reason, signal),
  };
}

/** A deposed leader may begin an outage after its successor has closed the turn. */
async function endStrayOutages(cluster: MemberContext, signal: AbortSignal): Promise<void> {
  for (const member of namedMembers(cluster)) {
    const owner = maintainedOf(cluster.document, member.handle)?.owner;
    if (!isTurnOwner(owner)) continue;
    const hasTurn = cluster.journal
      .openEntries()
      .some(({ kind, agent }) => kind === kinds.turn && agent === member.id);
    if (!hasTurn) await endOutage(cluster, member, owner, signal);
  }
}
