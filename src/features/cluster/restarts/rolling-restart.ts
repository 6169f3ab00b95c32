import type { DraftOf } from "#api/contract/endpoint.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { RunningDaemon } from "#ceph/plan/rolling.ts";
import { failOver } from "#control/services/fail-over.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { handOverMetadataServer } from "#features/cluster/maintenance/hand-over.ts";
import { checkWhole } from "#features/cluster/permits/facts.ts";
import { adviceOf, hasCause, textOf } from "#features/cluster/permits/judge.ts";
import { jobPermit, type Permit } from "#features/cluster/permits/permit.ts";
import { stopRequestOf } from "#features/cluster/permits/series.ts";
import { backlogOf } from "#features/cluster/permits/single-restart.ts";
import { type Need, wholeCeph } from "#features/cluster/permits/whole-cluster.ts";
import { untilServicesAnswer } from "#features/cluster/services/answers.ts";
import type { Endpoints } from "#features/routes.ts";
import type { MemberWork } from "#node/define-job.ts";
import { type NamedMember, namedMembers, osdHosts } from "#node/member/cluster-report.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { holdTurn, rollingPurpose } from "./restart-turn.ts";

export type RestartedService = DraftOf<Endpoints["restartService"]>["service"];

const callMs = 30_000;
/** Milliseconds that one daemon has to come back. An OSD has no limit: its own job fails if it cannot start. */
const restartMs = 300_000;
/** Milliseconds that the cluster has to become whole between two steps, counted from the last progress of recovery. */
const calmMs = 600_000;
/** As above, where it was said to go on all the same. */
const forcedCalmMs = 60_000;
/** Milliseconds for which Ceph must say that an OSD cannot be spared, while all data is whole. */
const neededMs = 30_000;

type Restarted = Pick<RunningDaemon, "type" | "id" | "host">;

interface RollingOptions {
  /** In which respects the cluster must be whole before a step other than the restart of an OSD. */
  readonly needs?: readonly Need[];
  readonly acceptsDowntime?: boolean;
  /** True if the data may become whole only through the restart, so that the permit alone decides. */
  readonly repairs?: boolean;
  /** True if the restarts must not wait for a rolling restart whose member is offline. */
  readonly isUrgent?: boolean;
  /** True if each daemon tries the runtime of an unfinished update. The trial has its own time limits. */
  readonly isTrial?: boolean;
}

/**
 * Restarts one daemon after the other, each only while all data is whole and stays served without it. The restart of an
 * OSD tolerates no fault.
 */
export function rollingOf(
  tools: MemberWork,
  force: boolean,
  warnings: string[],
  { acceptsDowntime, repairs, isUrgent = false, isTrial, needs = wholeCeph }: RollingOptions = {},
) {
  const { cluster, daemon, signal } = tools;
  const ceph = (): CephCommands => commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };

  /**
   * Waits until nothing is out of quorum and all data is whole. If `next` is a monitor or an OSD, it also waits for the
   * permit to stop that daemon, and returns the permit.
   */
  async function calm(
    percent: number,
    before: string,
    next?: Pick<Restarted, "type" | "id">,
  ): Promise<Permit | undefined> {
    const stop =
      next && stopRequestOf(next, next.type === "mon" ? !needs.includes("monitors") : acceptsDowntime);
    const permit = stop && jobPermit(tools, rollingPurpose(tools), stop.scope);
    let end = performance.now() + (force ? forcedCalmMs : calmMs);
    let neededSince: number | null = null;
    let fewestLeft = Number.POSITIVE_INFINITY;
    const stepNeeds = repairs && permit ? [] : next?.type === "osd" ? wholeCeph : needs;
    for (;;) {
      if (tools.isCancelled?.())
        throw new MicrocephError("CANCELLED", `the restarts stopped before ${before}`);
      const obstacles = permit
        ? await permit.attempt({ accepts: stop.accepts, needs: stepNeeds }, call)
        : await checkWhole(cluster, stepNeeds, call, { isFinal: true });
      // The check can wait for the manager's next report.
      if (tools.isCancelled?.()) continue;
      if (obstacles.length === 0) return permit;
      const lasting = next?.type === "mon" && !force ? obstacles.filter(({ isLasting }) => isLasting) : [];
      if (lasting.length > 0)
        throw new MicrocephError("UPGRADE_BLOCKED", textOf(lasting), { hint: adviceOf(lasting) });
      const left = backlogOf(cluster);
      if (left > 0 && left < fewestLeft && !force) {
        fewestLeft = left;
        end = performance.now() + calmMs;
      }
      const endsByItself =
        hasCause(obstacles, "permit") ||
        obstacles.some(({ about }) => about === "recovery" || about === "unknown");
      neededSince = endsByItself ? null : (neededSince ?? performance.now());
      const why = textOf(obstacles);
      // With all data whole that changes by itself only where a manager has not heard of everything yet.
      const isNeeded = neededSince !== null && performance.now() - neededSince > neededMs;
      if (isNeeded || performance.now() > end) {
        if (!force)
          throw new MicrocephError("UPGRADE_BLOCKED", `gave up waiting before ${before}: ${why}`, {
            hint: adviceOf(obstacles),
          });
        warnings.push(`continued despite a problem before ${before}: ${why}`);
        return permit;
      }
      await permit?.queue(signal);
      tools.report(percent, `waiting before ${before}: ${why}`);
      await daemon.events.next(signal, 1_000);
    }
  }

  /** Undefined if the daemon is gone. An OSD may have been removed since the plan was made, or replaced on another host. */
  async function presentHostOf({ type, id, host }: Restarted): Promise<NamedMember | undefined> {
    const members = namedMembers(cluster);
    const planned = members.find(({ handle }) => handle === host);
    if (type !== "osd") return planned;
    const osd = (await ceph().osdDump(call)).osds.find((one) => String(one.id) === id && !one.destroyed);
    return osd && (members.find((member) => member.id === osdHosts(cluster).get(osd.uuid)) ?? planned);
  }

  /** Once it is calm. `rekey`: the entity that gets another key. A member that does not know how throws NOT_FOUND. */
  async function restart(percent: number, { type, id, host }: Restarted, rekey?: string): Promise<void> {
    await holdTurn(tools, force || isUrgent, percent);
    const permit = await calm(percent, `restarting ${rekey ?? `${type}.${id}`}`, { type, id });
    // The wait may have been long. A daemon's own permit has just proved that the job may continue.
    if (permit === undefined) await holdTurn(tools, force || isUrgent, percent);
    const member = await presentHostOf({ type, id, host });
    if (member === undefined) return permit?.release(signal);
    tools.report(percent, `restarting ${type}.${id} on ${member.name}${rekey ? " with a new key" : ""}`);
    if (type === "mgr") await failOver(ceph(), type, host, call);
    if (type === "mds") await handOverMetadataServer(cluster, host, call);
    const verb = rekey ? "rekey" : "restart";
    const deadlineMs = type === "osd" || isTrial ? Number.POSITIVE_INFINITY : restartMs;
    const body = permit ? { holder: tools.id, force } : {};
    // The cast is safe, because the receiving member refuses a service that it cannot restart.
    const request = isTrial
      ? requestFor("tryDaemon", { type, id, ...body })
      : type === "osd"
        ? requestFor(`${verb}Osd`, { osdid: Number(id), ...body })
        : requestFor(`${verb}Service`, { service: type as RestartedService, ...body });
    // A job replaces each key once, also if it resumes after a crash.
    const start = rekey ? { ...request, jobKey: `${tools.id}/restart/${rekey}` } : request;
    await runJobOn(cluster, member.id, start, { deadlineMs, signal }, (step) => {
      if (type === "osd" && tools.isCancelled?.())
        throw new MicrocephError("CANCELLED", `the restarts stopped while osd.${id} was starting`);
      tools.report(percent, `${member.name}: ${step}`);
    });
    await permit?.release(signal);
  }

  /** Waits until these services answer through their own protocols; by default, all services. Throws NOT_READY. */
  async function answering(percent: number, kinds?: readonly ServiceKind[]): Promise<void> {
    const onWait = (problems: string): void => {
      if (tools.isCancelled?.())
        throw new MicrocephError("CANCELLED", `stopped waiting for the services: ${problems}`);
      tools.report(percent, `waiting for the services to answer: ${problems}`);
    };
    await untilServicesAnswer(cluster, signal, { ...(kinds && { kinds }), onWait });
  }

  return { answering, calm, restart };
}
