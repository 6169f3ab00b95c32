import { connectedClients } from "#features/cluster/config/connected-clients.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Feature } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { NodeContext } from "#node/node-context.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import { shutdownEndpoints } from "./contract.ts";
import { returnTimeoutMinutes } from "./member-return.ts";
import { MemberShutdown, stageOf } from "./member-shutdown.ts";
import { nooutSetting, recordPrefix, shutdownRecords } from "./records.ts";
import {
  cancelShutdownJob,
  reachableMembers,
  shutdownJob,
  shutdownStepJob,
  unreachableNames,
} from "./shutdown-jobs.ts";

const shutDown = defineCondition<string>({
  code: "CLUSTER_SHUT_DOWN",
  severity: "warning",
  problem: (names) => say`The cluster is being shut down, so Ceph is stopping or has stopped on ${names}`,
  advice: say`To start Ceph again without a reboot, ${run("cancelShutdown")}`,
});

const starting = defineCondition<{ names: string; running: string }>({
  code: "CLUSTER_STARTING",
  severity: "warning",
  causes: ["OSDMAP_FLAGS"],
  problem: ({ names }) =>
    say`The cluster is starting after a shutdown, and waits for these {members or their OSDs|nodes or their disks}: ${names}`,
  advice: ({ running }) =>
    running !== ""
      ? say`If you have just powered on ${running}, wait. Otherwise, to start Ceph there without a reboot, ${run("cancelShutdown")}`
      : say`Power on any of them that are still off. If they have not returned within ${returnTimeoutMinutes} minutes after the {monitors have|cluster has} started, {Ceph restores their replicas|the cluster restores their copies} elsewhere.`,
});

function shutdownConditions(node: NodeContext): Condition[] {
  const { cluster } = node;
  if (cluster === null) return [];
  const records = shutdownRecords(cluster.document);
  if (records.size === 0) return [];
  const absent = namedMembers(cluster).filter(({ handle }) => records.has(handle));
  const stopped = absent.filter(({ handle, alive }) => alive && !records.get(handle)?.returned);
  const names = (members: typeof absent): string =>
    members
      .map(({ name }) => name)
      .sort()
      .join(", ");
  // A member that has just started is online before its record says so. Only this member's own state is certain.
  if (stopped.length > 0 && node.resident(MemberShutdown).stage !== null)
    return [shutDown.raise(names(stopped))];
  return absent.length === 0 ? [] : [starting.raise({ names: names(absent), running: names(stopped) })];
}

/** Shuts the whole cluster down in order, and ends the shutdown when the hosts have started again. */
export const feature: Feature<typeof shutdownEndpoints> = {
  endpoints: shutdownEndpoints,
  operationSettings: [recordPrefix, nooutSetting],
  jobs: [shutdownJob, shutdownStepJob, cancelShutdownJob],
  resident: MemberShutdown,
  conditions: shutdownConditions,
  handlers: {
    planShutdown: async (_, { cluster, signal }) => {
      const { users } = await connectedClients(cluster, signal);
      // The shutdown itself stops the cluster's gateways.
      const own = new Set(placedKeys(cluster).map(({ entity }) => entity));
      const clients = users.filter(({ entity }) => !own.has(entity));
      const reachable = reachableMembers(cluster);
      const answers = await Promise.allSettled(reachable.map(({ id }) => stageOf(cluster, id, signal)));
      const namesThat = (status: "fulfilled" | "rejected"): string[] =>
        reachable.flatMap(({ name }, index) => (answers[index]?.status === status ? [name] : []));
      return {
        members: namesThat("fulfilled").sort(),
        unreachable: [...unreachableNames(cluster), ...namesThat("rejected")].sort(),
        clients: [...new Set(clients.map(({ client, entity }) => `${client} (${entity})`))].sort(),
      };
    },
    shutDownCluster: (request, { join }) => join(shutdownJob, request),
    cancelShutdown: (_, { join }) => join(cancelShutdownJob, {}),
    shutdownStage: (_, { daemon }) => ({ stage: daemon.resident(MemberShutdown).stage }),
    shutdownStep: (request, { join }) => join(shutdownStepJob, request),
  },
};
