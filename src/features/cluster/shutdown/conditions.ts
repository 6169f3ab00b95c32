import type { Condition } from "../../../api/contract/health.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { warning } from "../../monitoring/status/condition.ts";
import { returnTimeoutMinutes } from "./member-return.ts";
import { shutdownRecords } from "./records.ts";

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
  if (stopped.length > 0) {
    const text = `The cluster is being shut down, so Ceph is stopping or has stopped on ${names(stopped)}. To start Ceph again without a reboot, run: microceph cluster shutdown --cancel`;
    return [warning("CLUSTER_SHUT_DOWN", text)];
  }
  if (absent.length === 0) return [];
  const text = `The cluster is starting after a shutdown, and waits for these members or their OSDs: ${names(absent)}. Power them on. If they have not returned within ${returnTimeoutMinutes} minutes after the monitors have started, Ceph restores their replicas elsewhere.`;
  return [warning("CLUSTER_STARTING", text)];
}
