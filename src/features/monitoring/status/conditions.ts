import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { isElecting } from "#features/cluster/mesh/election.ts";
import { publishedWitnesses } from "#features/lifecycle/host-rollback/halt-record.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import type { WithLogLines } from "#health/log-quote.ts";
import { recommend, run, say, thisNode, withCommand } from "#health/text.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { NodeContext } from "#node/node-context.ts";
import { documentConditions } from "./document-conditions.ts";
import { etcdConditions, voterChangeConditions } from "./etcd-conditions.ts";

const electing = defineCondition({
  code: "QUORUM_LOST",
  severity: "warning",
  problem: say`the voters are electing a leader, so changes wait for a few seconds`,
  advice: say`no action is needed`,
});

const quorumLost = defineCondition<string | null>({
  code: "QUORUM_LOST",
  severity: "error",
  problem: (since) =>
    say`a majority of the voters is unreachable${since === null ? "" : ` since ${since}`}, so the cluster cannot make changes`,
  advice: say`if those voters are permanently lost, ${run("previewRecovery")}`,
});

const monitorsSilent = defineCondition({
  code: "MONITORS_SILENT",
  severity: "error",
  problem: say`the Ceph monitors do not respond, although the voters have quorum`,
  advice: say`if the monitor stores are lost on every {host|node}, ${run("previewMonitorRebuild")}`,
});

const healthUnknown = defineCondition({
  code: "HEALTH_UNKNOWN",
  severity: "info",
  isLocal: true,
  problem: say`the health of the cluster is not known yet, because {microcephd|the software} has only just started on ${thisNode}`,
  advice: say`check again in half a minute`,
});

const voterStopped = defineCondition<{ reason: string } & WithLogLines>({
  code: "VOTER_STOPPED",
  severity: "error",
  isLocal: true,
  logLines: ({ logLines }) => logLines,
  problem: ({ reason }) => say`${thisNode} has stopped voting: ${reason}`,
  advice: say`correct the cause if one is named, and keep the other voters online. If the voter's data is lost, the other voters replace it; if there is no other voter, restore a backup on a fresh node${withCommand("restoreState")}`,
});

const voterSilent = defineCondition({
  code: "VOTER_SILENT",
  severity: "warning",
  isLocal: true,
  problem: say`etcd on ${thisNode} does not respond, so this voter counts as offline`,
  advice: say`restart microcephd on ${thisNode}${recommend("restartDaemon")}`,
});

const eventLoopSlow = defineCondition({
  code: "EVENT_LOOP_SLOW",
  severity: "warning",
  isLocal: true,
  problem: say`microcephd on ${thisNode} is overloaded or short of CPU time, so it is slow to respond and slow to detect failures`,
  advice: say`find the process that is overloading this {host|node}'s CPUs`,
});

/** Askings of Ceph in a row without an answer: an election ends sooner. */
const missesShown = 4;

/** Whether anything can be decided, by Ceph too, and how this daemon itself is. */
export function statusConditions({ cluster, loop }: NodeContext, mesh: MeshStatus): Condition[] {
  const { lease } = mesh;
  const found: Condition[] = [];
  const hasCeph = cluster !== null && fsidOf(cluster.journal.entries()) !== null;
  const isJustStarted = cluster?.cephView.isJustStarted === true;
  const awaitsCeph = isJustStarted && hasCeph && cluster.cephView.health === null;
  const awaitsQuorum = isJustStarted && isQuorumUnknown(mesh);
  if (awaitsCeph || awaitsQuorum) found.push(healthUnknown.raise());
  if (lease.quorum === "lost" && !awaitsQuorum)
    found.push(isElecting(mesh) ? electing.raise() : quorumLost.raise(lease.lostSince ?? null));
  if (
    lease.quorum === "ok" &&
    hasCeph &&
    !awaitsCeph &&
    cluster.cephView.misses >= missesShown &&
    publishedWitnesses(cluster) === null
  ) {
    found.push(monitorsSilent.raise());
  }
  const lost = cluster?.voter.lost ?? cluster?.voter.refused ?? null;
  if (lost !== null) found.push(voterStopped.raise({ reason: lost, logLines: cluster?.voter.lostLogLines }));
  if (lost === null && cluster?.quorum.ownSilent === true) found.push(voterSilent.raise());
  if (cluster !== null) found.push(...etcdConditions(cluster));
  if (cluster !== null && lease.quorum === "ok") found.push(...voterChangeConditions(cluster, lease.holder));
  if (loop.slow) found.push(eventLoopSlow.raise());
  return cluster === null ? found : [...found, ...documentConditions(cluster)];
}

/** True if this node has not seen a leader yet, and has not seen so many voters fail that there can be none. */
function isQuorumUnknown({ lease, members }: MeshStatus): boolean {
  const voters = members.filter(({ voter }) => voter);
  const possible = voters.filter(({ presence }) => presence === "alive" || presence === "suspect");
  return lease.quorum === "lost" && lease.epoch === null && possible.length * 2 > voters.length;
}
