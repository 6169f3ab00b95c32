import { MicrocephError } from "#errors/microceph-error.ts";
import { publicJobOf } from "#node/call.ts";
import type { Feature, Handler } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { rollbackEndpoints } from "./contract.ts";
import { haltSetting, publishedWitnesses } from "./halt-record.ts";
import { MonitorGuard } from "./monitor-guard.ts";
import { osdEpochs } from "./osd-epochs.ts";
import { rollbackJob } from "./rollback-job.ts";
import { rollbackConditions, rollbackPlan } from "./rollback-plan.ts";
import { rollbackMembers, surveyJournal, undeclared } from "./survey.ts";

const recoverFromRollback: Handler<"recoverFromRollback"> = async (request, call) => {
  const { cluster, daemon, signal } = call;
  const survey = await surveyJournal(cluster, signal);
  const { refused, rebuildsMonitor } = rollbackPlan(rollbackMembers(cluster), survey);
  if (refused !== null)
    throw new MicrocephError("RECOVERY_REFUSED", refused, { hint: "Run `microceph doctor`." });
  const lost = request.lost.map((name) => resolveNode(name, namedMembers(cluster), "dead").name);
  const answering = lost.find((name) => !survey.unreachable.includes(name));
  if (answering !== undefined) {
    throw new MicrocephError("RECOVERY_REFUSED", `${answering} is online, so it cannot be declared lost`);
  }
  const [missing] = undeclared(survey, lost);
  if (missing !== undefined) {
    throw new MicrocephError(
      "RECOVERY_REFUSED",
      `${missing} is unreachable, and it might have the newest cluster changes and data`,
      { hint: `Bring ${missing} online. If it is permanently lost, add \`--lost ${missing}\`.` },
    );
  }
  if (!request.confirm) {
    throw new MicrocephError("RECOVERY_UNCONFIRMED", "the recovery cannot be undone", {
      hint: "To confirm, run the command again with `--yes-i-really-mean-it`.",
    });
  }
  const running = daemon.jobs
    .list()
    .find(({ kind, state }) => kind === rollbackJob.kind && state === "running");
  return running === undefined
    ? call.start(rollbackJob, { rebuildsMonitor, lost })
    : publicJobOf(rollbackJob, running);
};

/** Reports and repairs a monitor's host that was restored to a snapshot while the other hosts went on. */
export const feature: Feature<typeof rollbackEndpoints> = {
  endpoints: rollbackEndpoints,
  operationSettings: [haltSetting],
  jobs: [rollbackJob],
  resident: MonitorGuard,
  conditions: ({ cluster }) => {
    if (cluster === null) return [];
    const isHalted = publishedWitnesses(cluster) !== null;
    const hasEvidence =
      isHalted || Object.values(cluster.document.view().nodes).some(({ rollback }) => rollback);
    return hasEvidence ? rollbackConditions(rollbackMembers(cluster), isHalted) : [];
  },
  handlers: {
    osdEpochs,
    planRollbackRecovery: async (_, { cluster, signal }) =>
      rollbackPlan(rollbackMembers(cluster), await surveyJournal(cluster, signal)),
    recoverFromRollback,
  },
};
