import { MicrocephError } from "#errors/microceph-error.ts";
import { restartDelays } from "#features/cluster/services/restart-delays.ts";
import { releaseConditions } from "#features/lifecycle/releases/conditions.ts";
import { plannedRelease } from "#features/lifecycle/releases/planned-release.ts";
import type { Feature } from "#node/feature.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { shownRefusal } from "#node/refusal.ts";
import { agentSteps } from "./agent-step.ts";
import { isRejected } from "./automatic.ts";
import { rolloutConditions } from "./conditions.ts";
import { rolloutEndpoints } from "./contract.ts";
import {
  automaticJob,
  cancelJob,
  cancellable,
  packageJob,
  preparations,
  rebootJob,
  undoJob,
  updateJob,
} from "./jobs.ts";
import { decisions } from "./leader.ts";
import { openTurnOf, reportOf, rolloutsOf } from "./progress.ts";
import { record } from "./record.ts";
import { restartJob } from "./restart-job.ts";
import { chosenNode, survey } from "./survey.ts";
import { activitySubject } from "./turn-work.ts";

const answerTimeoutMs = 1_500;

/** What the open turn is doing according to the leader; empty if the leader does not answer at once. */
async function leadersActivity(cluster: MemberContext, signal: AbortSignal): Promise<string> {
  const { holder } = cluster.quorum.report();
  if (holder === null) return "waiting for a leader";
  const reply = await askMember(cluster, holder, requestFor("rolloutStatus", { local: "true" }), {
    deadlineMs: answerTimeoutMs,
    signal,
  }).catch(() => null);
  const steps = rolloutEndpoints.rolloutStatus.reply.safeParse(reply).data?.rollout?.steps;
  return steps?.find(({ state }) => state === "running")?.detail ?? "";
}

/** Installs a package or reboots on one host at a time, under the leader's control. */
export const feature: Feature<typeof rolloutEndpoints> = {
  endpoints: rolloutEndpoints,
  jobs: [updateJob, packageJob, undoJob, rebootJob, automaticJob, cancelJob, restartJob],
  decisions,
  agentSteps,
  conditions: (node) => {
    const { cluster } = node;
    if (cluster === null) return [];
    // An installation that has failed without a rollback, for example on a full disk, says nothing against its build.
    const rollouts = rolloutsOf(cluster.journal.entries()).filter(
      ({ turns }) =>
        !turns.some(({ turn, result }) => turn.action === "install" && result?.outcome === "failed"),
    );
    const hasFailed = (build: string): boolean => isRejected(rollouts, build);
    return [...releaseConditions(cluster, node.now(), hasFailed), ...rolloutConditions(cluster, node.now())];
  },
  handlers: {
    rolloutStatus: async ({ local }, { cluster, signal }) => {
      const rollout = rolloutsOf(cluster.journal.entries()).at(-1);
      if (rollout === undefined || openTurnOf(rollout) === undefined) {
        const report = rollout === undefined ? null : reportOf(rollout, "");
        if (local || report?.state === "running") return { rollout: report };
        const [job] = await preparations(cluster, signal, answerTimeoutMs);
        return { rollout: report, ...(job && { preparation: { node: job.on, step: job.step } }) };
      }
      const own = cluster.voter.reasons().get(activitySubject)?.[0] ?? "";
      return { rollout: reportOf(rollout, local ? own : await leadersActivity(cluster, signal)) };
    },
    planRollout: async ({ update, path, ...request }, { cluster, signal }) => {
      if (update && request.node !== undefined)
        throw new MicrocephError("USAGE", "an update covers all members, so its plan cannot name a node");
      const intent = { ...request, node: chosenNode(cluster, request.node) };
      const build = update ? ({ unknown: true } as const) : null;
      const { steps, absent, downtime, refusal } = await survey(cluster, { ...intent, build }, signal);
      const isAffected = (host: string): boolean =>
        steps.some(({ action, peer }) => action !== "install" && (peer === null || peer === host));
      return {
        steps: steps.map(({ action, name }) => ({ action, node: name })),
        absent: absent.map(({ name }) => name),
        downtime,
        delays: await restartDelays(cluster, isAffected, signal),
        ...(update && (await plannedRelease(cluster, path, signal))),
        refusal: refusal && [refusal.message, refusal.hint?.replace(/\.$/, "")].filter(Boolean).join(". "),
        refused: shownRefusal(refusal),
      };
    },
    runUpdate: (request, { join }) => join(updateJob, request),
    rollOutPackage: (request, { join }) => join(packageJob, request),
    undoUpdate: (_, { join }) => join(undoJob, {}),
    rebootCluster: (request, { cluster, join }) =>
      join(rebootJob, { ...request, node: chosenNode(cluster, request.node) }),
    runAutomaticUpdate: (request, { join }) => join(automaticJob, request),
    restartForRollout: (request, { join }) => join(restartJob, request),
    cancelRollout: (_, { cluster, join }) =>
      join(cancelJob, { rollout: cancellable(rolloutsOf(cluster.journal.entries())) }),
    recordRollout: async (request, { cluster }) => {
      await record(cluster, request);
      return {};
    },
  },
};
