import { type Condition, defineCondition } from "../../../health/condition.ts";
import { run, say } from "../../../health/text.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { returnTimeoutMinutes } from "./member-return.ts";
import { shutdownRecords } from "./records.ts";

const shutDown = defineCondition<string>({
  code: "CLUSTER_SHUT_DOWN",
  severity: "warning",
  problem: (names) => say`The cluster is being shut down, so Ceph is stopping or has stopped on ${names}`,
  advice: say`To start Ceph again without a reboot, ${run("cancelShutdown")}`,
});

const starting = defineCondition<string>({
  code: "CLUSTER_STARTING",
  severity: "warning",
  problem: (names) =>
    say`The cluster is starting after a shutdown, and waits for these {members or their OSDs|nodes or their disks}: ${names}`,
  advice: say`Power them on. If they have not returned within ${returnTimeoutMinutes} minutes after the {monitors have|cluster has} started, {Ceph restores their replicas|the cluster restores their copies} elsewhere.`,
});

export function shutdownConditions({ cluster }: NodeContext): Condition[] {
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
  if (stopped.length > 0) return [shutDown.raise(names(stopped))];
  return absent.length === 0 ? [] : [starting.raise(names(absent))];
}
