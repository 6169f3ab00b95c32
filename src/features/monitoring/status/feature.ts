import type { ConditionReport } from "#api/contract/health.ts";
import { deferredText, isDeferred } from "#control/monitors/origin.ts";
import { withFailedSystemDisks } from "#features/cluster/services/system-disk/watch.ts";
import { currentIncidents } from "#features/monitoring/incidents/current.ts";
import { protectionOf } from "#features/protection/backup/checking/protection.ts";
import { mirrorsOf } from "#features/protection/replication/stored-state.ts";
import { headroomOf } from "#features/storage/capacity/capacity-watch.ts";
import type { Condition } from "#health/condition.ts";
import { conditionReport } from "#health/report.ts";
import { peerId } from "#ids/ids.ts";
import type { Feature } from "#node/feature.ts";
import { configuredDisks } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { meshStatusOf, waitingFor } from "#node/mesh-status.ts";
import type { NodeContext } from "#node/node-context.ts";
import { specOf } from "#node/services/placed-report.ts";
import { shownHealth } from "#node/shown-health.ts";
import { runningBuild } from "#version/build.ts";
import { productVersion } from "#version/version.ts";
import { statusConditions } from "./conditions.ts";
import { type Readiness, type Service, statusEndpoints } from "./contract.ts";

/** The time between two checks while a request waits for the node to become ready. An event ends the wait sooner. */
const readyPollMs = 100;

/** The cluster's status and its journal. */
export const feature: Feature<typeof statusEndpoints> = {
  endpoints: statusEndpoints,
  conditions: statusConditions,
  handlers: {
    server: (_, { daemon }) => ({
      name: daemon.settings.name,
      version: productVersion,
      build: runningBuild,
      cephVersion: daemon.versions.ceph || null,
      api_version: "1.0",
      api_extensions: ["mesh", "jobs", "events", "journal"],
      state: daemon.membership.status().state,
    }),
    ready: async ({ timeout, storage }, { daemon, signal }) => {
      const end = performance.now() + timeout * 1000;
      const first = readiness(daemon);
      for (;;) {
        const now = readiness(daemon);
        const isReady = now.ready && (now.storage || !storage);
        const left = end - performance.now();
        if (isReady || left <= 0 || now.waitingFor !== first.waitingFor) return now;
        const event = daemon.events.next(signal, Math.min(left, readyPollMs));
        await (daemon.cluster ? Promise.race([event, daemon.cluster.cephView.nextPoll()]) : event);
      }
    },
    status: (_, { daemon }) => {
      const mesh = withFailedSystemDisks(daemon, meshStatusOf(daemon));
      const { cluster } = daemon;
      const conditions = daemon.conditions(mesh);
      // The health is read once, because it turns into NO_ANSWER as soon as a request to Ceph is overdue.
      const health = cluster?.cephView.health ?? null;
      const incidents = currentIncidents(daemon, mesh, conditions, health);
      return {
        ...mesh,
        health: shownHealth(health, conditions, incidents),
        ...headroomOf(daemon),
        ...protectionOf(cluster?.document.view().services ?? {}, cluster?.cephView.maps.pools ?? []),
        ...mirrorsOf(cluster?.document.view().services ?? {}),
        disks: cluster === null ? [] : configuredDisks(cluster),
        services: services(daemon, cluster),
        conditions: reported(daemon, conditions),
        incidents,
      };
    },
    health: (_, { daemon }) => ({ conditions: reported(daemon, daemon.conditions(meshStatusOf(daemon))) }),
    services: (_, { cluster, daemon }) => services(daemon, cluster),
    journal: ({ limit }, { cluster }) =>
      cluster.journal
        .entries()
        .slice(-limit)
        .map(({ id, number, kind, state, reason, agent, openedAt, closedAt }) => ({
          id,
          number,
          kind,
          state,
          reason,
          agent,
          openedAt,
          closedAt,
        })),
  },
};

function reported({ settings }: NodeContext, conditions: readonly Condition[]): ConditionReport[] {
  return conditions.map((condition) => conditionReport(condition, settings.snap));
}

function readiness(daemon: NodeContext): Readiness {
  const { cluster, membership } = daemon;
  if (isDeferred(cluster?.journal.entries() ?? [])) {
    return { ready: false, storage: false, deferred: true, waitingFor: deferredText };
  }
  const ready = cluster?.cephView.answers ?? false;
  return {
    ready,
    storage: ready && (cluster?.cephView.storageReady ?? false),
    waitingFor: ready
      ? null
      : (waitingFor(daemon, membership.status()) ?? "Ceph's monitors do not answer yet"),
  };
}

function services(daemon: NodeContext, cluster: KnowsMembers | null): Service[] {
  const groupOf = (type: string, peer: string): string => {
    const kind = daemon.kinds.services.find((one) => one.type === type);
    const spec = kind === undefined || cluster === null ? null : specOf(cluster, kind);
    return (spec && kind?.group?.(kind.configFor(spec, peerId(peer)))) ?? "";
  };
  return meshStatusOf(daemon).members.flatMap((member) =>
    member.services.map((service) => ({
      service,
      location: member.name,
      info: "",
      group_id: groupOf(service, member.id),
    })),
  );
}
