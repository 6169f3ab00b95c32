import { z } from "zod";
import type { MaybeUnchanged } from "#api/contract/outcome.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { mayRun, say, worded } from "#health/text.ts";
import { begunMemory, defineJob, type MemberWork, type Remembers } from "#node/define-job.ts";
import { type NamedMember, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import {
  type ShutdownReport,
  type ShutdownStep,
  shutdownEndpoints,
  shutdownRequest,
  shutdownStep,
} from "./contract.ts";
import { MemberShutdown } from "./member-shutdown.ts";
import { setNoout } from "./noout.ts";

const stepTimeoutMs = 15 * 60_000;

export function reachableMembers(cluster: KnowsMembers): NamedMember[] {
  return namedMembers(cluster).filter(({ id }) => presenceOf(cluster, id) !== "failed");
}

export function unreachableNames(cluster: KnowsMembers): string[] {
  return namedMembers(cluster).flatMap(({ id, name }) =>
    presenceOf(cluster, id) === "failed" ? [name] : [],
  );
}

/** A job is resumed when its host starts again. A shutdown must then not power the cluster off a second time. */
function refuseResumption(work: MemberWork & Remembers<z.infer<typeof begunMemory>>): void {
  if (work.isResumed) {
    throw new MicrocephError("CANCELLED", "The shutdown was interrupted by a restart of microcephd", {
      hint: say`to complete it, ${worded(mayRun("open", { words: ["cluster", "shutdown", "--yes"] }), say`shut the cluster down`)} again. To undo it, ${mayRun("cancelShutdown")}`,
    });
  }
  work.remember({ begun: true });
}

/** One step on one member. Its result is true if the host is powering off, or if there was nothing to cancel. */
export const shutdownStepJob = defineJob({
  kind: "cluster.shutdown-step",
  topic: null,
  request: shutdownStep,
  result: shutdownEndpoints.shutdownStep.result,
  memory: begunMemory,
  needs: "member",
  run: async ({ step }, work): Promise<boolean> => {
    refuseResumption(work);
    const shutdown = work.daemon.resident(MemberShutdown);
    if (step === "power-off") return shutdown.powerOff();
    if (step === "cancel") return !(await shutdown.cancel());
    if (step === "prepare") shutdown.prepare();
    else if (step === "leave") await shutdown.leave();
    else await shutdown.stopDaemons();
    return false;
  },
});

/** Runs a step on several members at once. A failure on one member does not hold up the others. */
async function onMembers(
  members: readonly NamedMember[],
  step: ShutdownStep,
  { cluster, signal }: MemberWork,
) {
  const request = requestFor("shutdownStep", { step });
  // A battery may be running out, so nobody waits for a member that has fallen silent.
  return Promise.all(
    members.map((member) =>
      runJobOn(cluster, member.id, request, { deadlineMs: stepTimeoutMs, patienceMs: 0, signal }).then(
        (result) => ({ member, result, problem: null }),
        (error: unknown) => ({ member, result: null, problem: `${member.name}: ${messageOf(error)}` }),
      ),
    ),
  );
}

/** This must work on a failing battery, so it needs neither a leader nor a monitor quorum. */
export const shutdownJob = defineJob({
  kind: "cluster.shutdown",
  request: shutdownRequest,
  result: shutdownEndpoints.shutDownCluster.result,
  memory: begunMemory,
  needs: "member",
  run: async ({ keep_power }, work): Promise<ShutdownReport> => {
    refuseResumption(work);
    const { cluster, signal } = work;
    const warnings = unreachableNames(cluster).map((name) => `${name} is unreachable and was not shut down.`);

    work.report(10, "preparing the members");
    const prepared = await onMembers(reachableMembers(cluster), "prepare", work);
    const problems = prepared.flatMap(({ problem }) => problem ?? []);
    const members = prepared.flatMap(({ member, problem }) => (problem === null ? [member] : []));

    if (problems.length > 0) {
      // The operator may not see this job's result, because this host powers off.
      work.daemon.log.warn(
        { problems },
        "some members cannot take part in the shutdown and will keep running",
      );
    }

    work.report(20, "setting noout, so that Ceph moves no data while hosts are off");
    await setNoout(cluster, signal).catch((error: unknown) => {
      warnings.push(
        `Ceph's noout flag could not be set (${messageOf(error)}). Power all hosts on within ten minutes of each other.`,
      );
    });

    // This host is the last, because its power-off ends this job.
    const poweringOff: NamedMember[] = [];
    const groups = Map.groupBy(keep_power ? [] : members, ({ id }) => id === cluster.self);
    for (const group of [groups.get(false), groups.get(true)]) {
      work.report(30, "powering the hosts off");
      const outcomes = await onMembers(group ?? [], "power-off", work);
      poweringOff.push(...outcomes.flatMap(({ member, result }) => (result === true ? [member] : [])));
    }

    work.report(40, "stopping the gateways, metadata servers, OSDs and monitors, in that order");
    const others = members.filter((member) => !poweringOff.includes(member));
    const stopped = await onMembers(others, "stop", work);
    problems.push(...stopped.flatMap(({ problem }) => problem ?? []));
    if (problems.length > 0) {
      throw new MicrocephError(
        "PROGRAM_FAILED",
        `The shutdown failed on some members and continues on the others. Run \`poweroff\` on these members: ${problems.join("; ")}`,
      );
    }
    const names = (some: readonly NamedMember[]): string[] => some.map(({ name }) => name).sort();
    return { powering_off: names(poweringOff), stopped: names(others), warnings };
  },
});

export const cancelShutdownJob = defineJob({
  kind: "cluster.shutdown-cancel",
  request: z.object({}),
  result: shutdownEndpoints.cancelShutdown.result,
  needs: "member",
  run: async (_, work): Promise<MaybeUnchanged | null> => {
    work.report(10, "starting the daemons on all members");
    const outcomes = await onMembers(reachableMembers(work.cluster), "cancel", work);
    const problems = outcomes.flatMap(({ problem }) => problem ?? []);
    if (problems.length === 0)
      return outcomes.every(({ result }) => result === true) ? { unchanged: true } : null;
    throw new MicrocephError(
      "PROGRAM_FAILED",
      `The daemons could not be started on some members. Restart these members: ${problems.join("; ")}`,
    );
  },
});
