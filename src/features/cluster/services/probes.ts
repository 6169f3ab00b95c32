import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { Shape } from "#api/contract/shape.ts";
import { type DaemonDeps, unitName } from "#ceph/daemons/deps.ts";
import { lastLoggedError } from "#ceph/daemons/last-error.ts";
import { httpModules } from "#ceph/plan/http-modules.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { probeModule } from "#features/cluster/mgr-modules/probe.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { failedProbesFact } from "#node/member/facts/crash-loops.ts";
import { isMaintained } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler, ReconcilerFactory } from "#node/member/reconciler.ts";
import { runtimeOverride } from "#process/runtime.ts";
import type { FailedProbe, NodeFacts } from "#state/document/cluster-document.ts";
import type { serviceEndpoints } from "./contract.ts";
import { type Observation, ServiceWatch } from "./service-watch.ts";

type Member = Pick<MemberContext, "handle" | "deps" | "document" | "journal" | "cephView" | "reconcilers">;

/** While Ceph has one of these health checks, a gateway may be waiting for storage, and a restart would only add an outage. */
const storageTrouble =
  /^(?:PG_AVAILABILITY|OSD_FULL|POOL_FULL|OSDMAP_FLAGS|SLOW_OPS|OBJECT_UNFOUND|MDS_(?!INSUFFICIENT)|FS_)/;

/** A mirror or a manager module serves no user data, so it is probed only at every third run while it answers. */
const backgroundRestMs = 25_000;

const notExpected: Observation = { pid: null, failure: null, mayRestart: false, mayStartSlowly: true };

/** Probes this node's services every ten seconds, publishes those that do not answer, and restarts one that hangs. */
export const probeServices: ReconcilerFactory = (member) => {
  const { cephNode } = member.deps;
  const failed = new Map<string, FailedProbe>();
  return [
    ...cephNode.kinds.services.map((kind) =>
      watchTask(member, failed, {
        service: kind.type,
        daemon: kind.type,
        restMs: kind.url === undefined ? backgroundRestMs : 0,
        observe: (signal) => observeService(member, kind, signal),
      }),
    ),
    ...httpModules.map((mgrModule) =>
      watchTask(member, failed, {
        service: mgrModule,
        daemon: "mgr",
        restMs: backgroundRestMs,
        // A manager loads its modules again without a new pid, and a restart would fail over the whole manager.
        observe: async (signal) => ({
          ...notExpected,
          failure: await probeModule(mgrModule, member, signal),
        }),
      }),
    ),
  ];
};

interface Watched {
  readonly service: string;
  /** The type of the daemon that provides the service. */
  readonly daemon: string;
  /** The shortest time between a probe without a failure and the next probe. */
  readonly restMs: number;
  readonly observe: (signal: AbortSignal) => Promise<Observation>;
}

function watchTask(
  member: Member,
  failed: Map<string, FailedProbe>,
  { service, daemon, restMs, observe }: Watched,
): Reconciler {
  const { cephNode, steadyNow, log } = member.deps;
  const watch = new ServiceWatch();
  let nextProbeAt = Number.NEGATIVE_INFINITY;
  return {
    triggers: [],
    failureMessage: `could not probe the ${service} service`,
    run: async (signal) => {
      const probedAt = steadyNow();
      if (probedAt < nextProbeAt) return;
      // While an update tries a new version of the daemon, the update probes it and handles its failure.
      const isExcused = isMaintained(member, member.handle) || runtimeOverride(daemon) !== undefined;
      const observation = isExcused ? notExpected : await observe(signal);
      if (signal.aborted) return;
      if (observation !== notExpected && observation.failure === null) nextProbeAt = steadyNow() + restMs;
      const before = watch.problem;
      const restart = watch.observe(observation, steadyNow(), probedAt);
      const { problem } = watch;
      if (problem !== before) {
        log[problem === null ? "info" : "warn"](
          { service, problem },
          problem === null ? "a service is answering again" : "a service does not answer",
        );
        const lastError =
          problem === null ? null : await currentError(cephNode.deps, unitName(daemon, member.handle));
        if (problem === null) failed.delete(service);
        else failed.set(service, { service, problem, lastError });
        member.reconcilers.report(failedProbesFact, [...failed.values()]);
      }
      if (!restart) return;
      log.warn({ service, problem }, "restarting a service that does not answer");
      await cephNode.daemons.of(cephNode.kinds.daemon(daemon)).restart({ report: () => undefined, signal });
    },
  };
}

/** The error of an earlier process does not explain why the running one fails, and would lead to the wrong remedy. */
async function currentError(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  unit: string,
): Promise<string | null> {
  const status = await deps.runner.status(unit);
  return lastLoggedError(deps, unit, status?.state === "running" ? status.since : 0);
}

/** Whether Ceph answers, and reports nothing that could make a gateway wait. */
export function hasWorkingStorage({ cephView: { answers, health } }: Pick<Member, "cephView">): boolean {
  return answers && health?.checks.every(({ code }) => !storageTrouble.test(code)) === true;
}

export const notRunning = "is not running";

async function observeService(member: Member, kind: ServiceKind, signal: AbortSignal): Promise<Observation> {
  const { cephNode } = member.deps;
  const isDeployed = placedDaemons(member.journal.entries()).some(
    ({ type, handle, open }) => type === kind.type && handle === member.handle && !open,
  );
  if (!isDeployed) return notExpected;
  const isStorageWell = hasWorkingStorage(member);
  const mayStartSlowly = kind.url === undefined || !isStorageWell;
  const status = await cephNode.deps.runner.status(unitName(kind.type, member.handle));
  if (status?.state !== "running") {
    // The supervisor restarts a daemon that has exited, and nothing starts one that the operator has stopped.
    return { pid: null, failure: { problem: notRunning }, mayRestart: false, mayStartSlowly };
  }
  const failure = (await cephNode.daemons.of(kind).probe?.(signal)) ?? null;
  return {
    pid: status.pid,
    // If Ceph reports why storage is unavailable, that health check is the cause, and the service is not at fault.
    failure: failure?.lacksStorage && !isStorageWell ? null : failure,
    mayRestart: kind.cephx === null || isStorageWell,
    mayStartSlowly,
  };
}

export type ProbeReply = Shape<typeof serviceEndpoints.probeService.reply>;

/** Probes one of this node's services, also during a maintenance. Throws NOT_FOUND. */
export async function probeNow(member: Member, service: string, signal: AbortSignal): Promise<ProbeReply> {
  const { kinds, daemons } = member.deps.cephNode;
  const kind = kinds.services.find(({ type }) => type === service);
  if (kind === undefined) {
    // Managers and metadata servers have no probe here, but a request that disables one waits until it has stopped.
    const present = daemons.all().find((one) => one.kind.type === service)?.daemon.isHere;
    if (present === undefined) throw new MicrocephError("NOT_FOUND", `there is no service named ${service}`);
    return { problem: present ? null : "is not deployed", delay: null, present };
  }
  const observation = await observeService(member, kind, signal);
  const problem = observation === notExpected ? "is not deployed" : (observation.failure?.problem ?? null);
  const daemon = daemons.of(kind);
  const delay = problem === null ? ((await daemon.clientDelay?.()) ?? null) : null;
  return { problem, delay, ...(daemon.isHere === undefined ? {} : { present: daemon.isHere }) };
}

const notAnswering = defineCondition<FailedProbe & { member: MemberRef; title: string }>({
  code: "SERVICE_NOT_ANSWERING",
  severity: "warning",
  healthCheck: "a service does not answer",
  subject: ({ member, service }) => ({ member, service }),
  logLines: ({ lastError }) => (lastError === null ? undefined : [lastError]),
  problem: ({ member, title, problem }) => say`the ${title} on ${member.name} ${problem}`,
  advice: ({ service }) => say`for details, ${run("explain", { subject: service })}`,
});

/** The services that online members report as not answering. */
export function probeConditions(
  kinds: readonly Pick<ServiceKind, "type" | "title">[],
  members: readonly Pick<MemberStatus, "id" | "name" | "presence">[],
  nodes: Readonly<Record<string, Pick<NodeFacts, "notAnswering">>>,
): Condition[] {
  return members
    .filter(({ presence }) => presence === "alive")
    .flatMap(({ id, name }) =>
      (nodes[id]?.notAnswering ?? []).map((probe) => {
        const title = kinds.find(({ type }) => type === probe.service)?.title ?? `${probe.service} module`;
        return notAnswering.raise({ ...probe, member: { id, name }, title });
      }),
    );
}
