import { isDeepStrictEqual } from "node:util";
import type { Outlook } from "#api/contract/outlook.ts";
import type { Shape } from "#api/contract/shape.ts";
import { isMicrocephError, MicrocephError, messageOf, type OwnAdvice } from "#errors/microceph-error.ts";
import { openPermits } from "#features/cluster/permits/entries.ts";
import { checkStop } from "#features/cluster/permits/facts.ts";
import { adviceOf, type Obstacle, textOf, type Verdict } from "#features/cluster/permits/judge.ts";
import { Permit } from "#features/cluster/permits/permit.ts";
import { restartDelays } from "#features/cluster/services/restart-delays.ts";
import { pageAdvice } from "#health/report.ts";
import { begunMemory, defineJob, type MemberWork } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import { type NamedMember, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import { isMaintained, type Maintained, maintainedOf } from "#node/member/maintained.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { outlookOf } from "#node/outlook.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { virtualIpOf } from "#node/services/placed-report.ts";
import {
  type MaintenanceReport,
  type MaintenanceStep,
  maintenanceEndpoints,
  maintenanceParams,
  maintenanceRequest,
} from "./contract.ts";
import { handOverCephDaemons, handOverGateways } from "./hand-over.ts";
import { nooutOf } from "./noout.ts";
import { adviceFor, uncheckedAdvice } from "./obstacle-advice.ts";
import { maintenanceWarnings } from "./outage-warnings.ts";
import { markMaintained, storeMaintenance } from "./planned-outage.ts";

export type MaintenanceRequest = Shape<typeof maintenanceRequest> & { readonly node: string };

const callMs = 60_000;
const stopMs = 120_000;

/** One thing to do; `run` throws what keeps it from being done. */
interface Step {
  readonly name: string;
  readonly check: boolean;
  /** True if `--force` continues after a failure of this step, as it does after a failed check. */
  readonly isOptional?: boolean;
  run(): Promise<void>;
}

const check = (name: string, run: Step["run"]): Step => ({ name, check: true, run });
const change = (name: string, run: Step["run"]): Step => ({ name, check: false, run });

/** If a host was reinstalled during its maintenance, two members have its name, and `exit` means the earlier one. */
function requestedMember({ node, status }: MaintenanceRequest, cluster: MemberWork["cluster"]): NamedMember {
  const members = namedMembers(cluster);
  const inMaintenance = members.filter(({ name, handle }) => name === node && isMaintained(cluster, handle));
  return resolveNode(node, status !== "maintenance" && inMaintenance.length > 0 ? inMaintenance : members);
}

/** Throws NOT_FOUND, USAGE. */
export const maintenance: Handler<"maintenance"> = (request, { cluster, start }) => {
  requestedMember(request, cluster);
  if (request.check_only && request.ignore_check) {
    throw new MicrocephError("USAGE", "--check-only and --ignore-check cannot be used together");
  }
  return start(maintenanceJob, request);
};

/**
 * The job of `cluster maintenance enter` and `exit`. Each step looks before it acts, and what is to be put back is
 * written down before it is changed: run again after a crash it ends where it should. `force` goes on past checks.
 */
export const maintenanceJob = defineJob({
  kind: "cluster.maintenance",
  request: maintenanceParams.extend(maintenanceRequest.shape),
  result: maintenanceEndpoints.maintenance.result,
  memory: begunMemory,
  needs: "member",
  topic: ({ dry_run, check_only }) => (dry_run || check_only ? null : {}),
  run: async (request, tools): Promise<MaintenanceReport> => {
    const member = requestedMember(request, tools.cluster);
    const work = maintenanceOf(member, tools);
    const enter = request.status === "maintenance";
    // A job that resumes may have ended the maintenance itself.
    const wasMaintained = tools.isResumed || isMaintained(tools.cluster, member.handle);
    if (!enter && wasMaintained) tools.remember({ begun: true });
    const steps = (enter ? work.entering(request) : work.leaving()).filter(({ check }) =>
      check ? !request.ignore_check : !request.check_only,
    );
    const delays = enter
      ? await restartDelays(tools.cluster, (host) => host === member.id, tools.signal)
      : [];
    const outcomes: MaintenanceStep[] = [];
    let refused = false;
    for (const [index, { name, check, isOptional = check, run }] of steps.entries()) {
      tools.report(Math.floor((100 * index) / steps.length), request.dry_run ? `dry run: ${name}` : name);
      let error = "";
      let advice: OwnAdvice = {};
      // Checks change nothing: a dry run is refused as the command would be.
      if (check || !request.dry_run) {
        try {
          await run();
        } catch (failure) {
          if (tools.signal.aborted) throw failure;
          error = messageOf(failure);
          if (isMicrocephError(failure)) advice = failure.ownAdvice;
          if (check && !isMicrocephError(failure, "STOP_REFUSED"))
            advice = { ...advice, advice: pageAdvice(uncheckedAdvice(member.name)) };
        }
      }
      outcomes.push({ name, error, ...advice });
      refused ||= error !== "" && !(isOptional && request.force);
      if (refused && !request.dry_run) break;
    }
    const hasLeft = !enter && !refused && !request.dry_run && !request.check_only;
    const isOffline = !namedMembers(tools.cluster).some(({ id, alive }) => id === member.id && alive);
    return {
      node: member.name,
      done: !refused,
      steps: outcomes,
      warnings: enter ? [...maintenanceWarnings(tools.cluster, member), ...delays] : [],
      ...(request.dry_run && work.predicted),
      ...(hasLeft && isOffline && { offline: true }),
      ...(hasLeft && !wasMaintained && { unchanged: true }),
    };
  },
});

/** The steps into and out of one member's maintenance. */
function maintenanceOf(member: NamedMember, { cluster, signal, id: holder, atEnd }: MemberWork) {
  const { id, handle, name } = member;
  const call = { deadlineMs: callMs, signal };
  const osds = osdsOf(cluster, id).map(({ osd }) => osd);
  const noout = nooutOf(cluster, member, call);
  /** Filled by the check of the OSDs. */
  const predicted: { outlook?: Outlook } = {};
  const failedStarts = new Map<number, string>();
  const scope = { kind: "host", peer: id } as const;
  const permit = new Permit(cluster, {
    holder,
    member: cluster.self,
    purpose: `the maintenance of ${name}`,
    scope,
  });
  // The permit lasts as long as the maintenance, whose record in the document can reach other members late.
  atEnd(async () => (isMaintained(cluster, handle) ? undefined : permit.release(signal)));
  const judgeNow = (isFinal = false): Promise<Verdict> =>
    checkStop(cluster, { scope, holder, isFinal }, call);

  /** Throws STOP_REFUSED if there is an obstacle, or one of the given kind. */
  function refuse(obstacles: readonly Obstacle[], kind?: Obstacle["about"], note = ""): void {
    const found = obstacles.filter(({ about }) => kind === undefined || about === kind);
    if (found.length === 0) return;
    throw new MicrocephError("STOP_REFUSED", textOf(found) + note, {
      hint: adviceOf(found),
      advice: pageAdvice(adviceFor(name, found)),
    });
  }

  function entering({ set_noout, stop_osds, force, ignore_check }: MaintenanceRequest): Step[] {
    const isForced = force || ignore_check;
    let first: Promise<Verdict> | undefined;
    const checkOf = (about: Obstacle["about"]) => async (): Promise<void> => {
      first ??= judgeNow();
      const verdict = await first;
      if (verdict.forecast !== null) predicted.outlook = outlookOf(verdict.forecast);
      refuse(verdict.obstacles, about);
    };
    const moveGateways: Step = {
      ...change(`Move the virtual IP and its gateways away from node '${name}'.`, () =>
        handOverGateways(cluster, member, signal),
      ),
      isOptional: true,
    };
    const steps: Step[] = [
      check(`Check if osds [${osds.join(" ")}] in node '${name}' are ok-to-stop.`, checkOf("data")),
      check(
        `Check if there are at least a majority of mon services, 1 mds service, and 1 mgr service in the cluster besides those in node '${name}'.`,
        checkOf("daemons"),
      ),
      change(`Mark node '${name}' as being in maintenance mode.`, async () => {
        if (!isForced && !isMaintained(cluster, handle)) refuse(await permit.request({}, call));
        markMaintained(cluster, member, { noout: set_noout && !(await noout.isSet()) });
      }),
      ...(set_noout ? nooutSteps("set") : []),
      ...(virtualIpOf(cluster) === null ? [] : [moveGateways]),
      change(`Fail over the active manager and metadata server of node '${name}'.`, () =>
        handOverCephDaemons(cluster, member, call),
      ),
    ];
    if (stop_osds) {
      steps.push(
        change(`Stop osd service in node '${name}'.`, async () => {
          if (!isForced) {
            // This catches up with the leader. A simultaneous request that has lost holds a permit for a moment.
            await permit.confirm(signal);
            // Moving the services has taken a while, in which another disk may have failed.
            refuse(
              (await judgeNow(true)).obstacles,
              "data",
              `. ${name} stays in maintenance, and its OSDs keep running`,
            );
            await permit.confirm(signal);
          }
          const { nodes } = cluster.document.view();
          const running = (nodes[id]?.osds ?? [])
            .filter(({ osd, state }) => osds.includes(osd) && state !== "stopped")
            .map(({ osd }) => osd);
          const memory = maintainedOf(cluster.document, handle);
          if (memory) {
            const stopped = [...new Set([...memory.stopped, ...running])].sort((a, b) => a - b);
            remember({ ...memory, stopped });
            try {
              for (const osd of running) {
                if (!isMaintained(cluster, handle)) break;
                if (!isForced && osd !== running[0]) await permit.confirm(signal);
                await stop(osd);
              }
              if (isMaintained(cluster, handle)) return;
            } finally {
              // If a simultaneous exit has deleted the record, restore it, so that the next exit starts these OSDs.
              if (!isMaintained(cluster, handle)) remember({ ...memory, noout: false, stopped });
            }
            await start(running);
            remember(null);
          }
          reportFailedStarts();
          throw new MicrocephError(
            "CANCELLED",
            `another command has ended the maintenance of ${name}, so its OSDs keep running. To stop them, run this command again`,
          );
        }),
      );
    }
    return steps;
  }

  function leaving(): Step[] {
    const memory = maintainedOf(cluster.document, handle);
    const stopped = (memory?.stopped ?? []).filter((osd) => osds.includes(osd));
    const which = stopped.length > 0 ? "" : " (nothing to start: no OSD was stopped for the maintenance)";
    const steps = [change(`Start osd service in node '${name}'${which}.`, () => start(stopped))];
    // Scripts for MicroCeph expect both steps in every plan.
    const skipped = ["Run `ceph osd unset noout`", "Assert osd has 'noout' flag unset"].map((step) =>
      change(`${step} (skipped: the maintenance has not set that flag).`, async () => undefined),
    );
    steps.push(...(memory?.noout ? nooutSteps("unset") : skipped));
    steps.push(
      change(`Mark node '${name}' as no longer being in maintenance mode.`, async () => {
        // A simultaneous `enter --stop-osds` may have stopped OSDs since the first step.
        const isStopped = (osd: number): boolean =>
          osdsOf(cluster, id).some(
            (one) => one.osd === osd && (one.state === "stopped" || !stopped.includes(osd)),
          );
        await start((maintainedOf(cluster.document, handle)?.stopped ?? []).filter(isStopped));
        remember(null);
        // A maintenance that has not begun yet keeps its permit.
        for (const held of memory === null ? [] : openPermits(cluster)) {
          if (held.member !== null && isDeepStrictEqual(held.scope, scope))
            await new Permit(cluster, held).release(signal);
        }
        reportFailedStarts();
      }),
    );
    return steps;
  }

  function reportFailedStarts(): void {
    if (failedStarts.size === 0) return;
    throw new MicrocephError(
      "CEPH_DAEMON_DOWN",
      `the maintenance of ${name} has ended, but ${[...failedStarts.values()].join("; ")}. The cluster's status shows what to do`,
    );
  }

  function nooutSteps(verb: "set" | "unset"): Step[] {
    return [
      change(
        `Run \`ceph osd ${verb} noout\` for this host only (${verb}-group noout ${noout.targets.join(" ")}).`,
        () => noout.change(verb),
      ),
      change(`Assert osd has 'noout' flag ${verb} in node '${name}'.`, () => noout.assert(verb === "set")),
    ];
  }

  function remember(memory: Maintained | null): void {
    storeMaintenance(cluster, member, memory);
  }

  async function stop(osd: number): Promise<void> {
    const request = requestFor("stopOsd", { osdid: osd, holder });
    await runJobOn(cluster, id, request, { deadlineMs: stopMs, signal });
  }

  /** A disk that has died must neither keep the other OSDs stopped, nor prolong the maintenance that blocks its replacement. */
  async function start(some: readonly number[]): Promise<void> {
    for (const osd of some.filter((one) => !failedStarts.has(one))) {
      try {
        // A large disk may take long to start. The job on the member fails if the OSD cannot start at all.
        await runJobOn(cluster, id, requestFor("startOsd", { osdid: osd }), {
          deadlineMs: Number.POSITIVE_INFINITY,
          signal,
        });
      } catch (error) {
        if (!isMicrocephError(error, "PROGRAM_FAILED")) throw error;
        failedStarts.set(osd, error.message);
      }
    }
  }

  return { entering, leaving, predicted };
}
