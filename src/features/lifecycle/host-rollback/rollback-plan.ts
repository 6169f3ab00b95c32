import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, type Text } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import type { RollbackPlan } from "./contract.ts";

export interface RollbackMember {
  readonly name: string;
  readonly isSelf: boolean;
  readonly voter: boolean;
  readonly monitor: boolean;
  /** The newest epoch of its OSDs, if they are ahead of the monitors. */
  readonly osdEpoch: number | undefined;
  /** It has found that the voter's etcd lacks decisions of the current generation. */
  readonly missesDecisions: boolean;
}

/** What the other members' copies of the journal show. */
export interface JournalFindings {
  readonly unreachable: readonly string[];
  /** The members contradict each other. */
  readonly conflict: boolean;
  /** The reasons of the decisions that only this node has, and that contradict the other members' decisions. */
  readonly dropped: readonly string[];
}

/** The member whose OSDs are furthest ahead of the monitors. */
export function newestMaps(
  members: readonly RollbackMember[],
): { readonly name: string; readonly osdEpoch: number } | undefined {
  return members
    .flatMap(({ name, osdEpoch }) => (osdEpoch === undefined ? [] : [{ name, osdEpoch }]))
    .sort((a, b) => b.osdEpoch - a.osdEpoch)[0];
}

/** The member that is both the only voter and the only monitor, if there is one. */
function soleHost(members: readonly RollbackMember[]): RollbackMember | undefined {
  const hosts = members.filter(({ voter, monitor }) => voter || monitor);
  return hosts.length === 1 ? hosts[0] : undefined;
}

/** The remedy in a cluster that `cluster recover --rolled-back` cannot repair. */
function undoRollback(members: readonly RollbackMember[]): string {
  const hosts = members.flatMap(({ name, voter, monitor }) => (voter || monitor ? name : []));
  return `power off the monitors' hosts (${hosts.join(", ")}), and return each host to the state that it had just before the rollback`;
}

function repair(members: readonly RollbackMember[]): Text {
  const host = soleHost(members);
  return host === undefined ? say`${undoRollback(members)}` : say`on ${host.name}, ${run("recoverRollback")}`;
}

const monitorRolledBack = defineCondition<{
  members: readonly RollbackMember[];
  name: string;
  osdEpoch: number;
  isHalted: boolean;
}>({
  code: "MONITOR_ROLLED_BACK",
  severity: "error",
  healthCheck: "the monitors have older maps than the OSDs",
  // The usual advice for these checks blames hosts and disks, which are not at fault.
  causes: [
    "NO_ANSWER",
    "PG_AVAILABILITY",
    "PG_DEGRADED",
    "OSD_DOWN",
    "OSD_HOST_DOWN",
    "SLOW_OPS",
    "MDS_SLOW_METADATA_IO",
  ],
  problem: ({ members, name, osdEpoch, isHalted }) =>
    say`the {OSDs|disks} of ${name} have a newer cluster map (epoch ${osdEpoch}) than the monitors, so ${soleHost(members)?.name ?? "every monitor's host"} was probably rolled back to a snapshot${isHalted ? ". Its monitor was stopped to protect the newer data" : ""}`,
  advice: ({ members, isHalted }) =>
    isHalted
      ? say`To bring Ceph back, keep all {hosts|nodes} running, and ${repair(members)}`
      : say`to keep your data, stop all clients, change nothing in Ceph, and do the following before the monitors reach that epoch: ${repair(members)}`,
});

const voterRolledBack = defineCondition<RollbackMember>({
  code: "VOTER_ROLLED_BACK",
  severity: "error",
  problem: ({ name }) =>
    say`the only voter, ${name}, is missing recent cluster changes that another {member|node} has recorded, so ${name} was probably rolled back to a snapshot`,
  advice: (host) => say`to let the cluster make changes again, ${repair([host])}`,
});

/** `isHalted` is true if the only monitor has been stopped because of the rollback. */
export function rollbackConditions(members: readonly RollbackMember[], isHalted: boolean): Condition[] {
  const maps = newestMaps(members);
  if (maps !== undefined) return [monitorRolledBack.raise({ ...maps, members, isHalted })];
  const host = soleHost(members);
  if (host === undefined || !members.some(({ missesDecisions }) => missesDecisions)) return [];
  return [voterRolledBack.raise(host)];
}

export function rollbackPlan(members: readonly RollbackMember[], journal: JournalFindings): RollbackPlan {
  const maps = newestMaps(members);
  const { unreachable, dropped } = journal;
  const droppedSteps = [
    `drop the ${counted(dropped.length, "decision")} that this node made on its own after the rollback (${dropped.slice(0, 5).join("; ")}); the cluster makes these decisions again if they are still needed`,
  ];
  const rebuildSteps = [
    "save the monitor's users, settings and disk encryption keys, and move its store aside",
    `stop each OSD briefly, and build a new monitor from the maps on the OSDs (epoch ${maps?.osdEpoch})`,
    "start this node's OSDs last, so that they copy the newer data from the other hosts",
    "restore the saved users, settings and keys, and recover the file systems from their pools; clients must mount them again",
    "check that the restored keys open every encrypted OSD, and take newer keys from the hosts that still have them",
    "NOT recovered: changes to users (`ceph auth`), settings (`ceph config`) and Ceph keys since the snapshot, data whose only replicas were on this node, and data that was written after the rollback",
  ];
  return {
    refused: refusal(members, journal),
    rebuildsMonitor: maps !== undefined,
    lost: unreachable,
    steps: [
      "copy from the other members the cluster changes (decisions) that were made since the snapshot",
      ...(dropped.length === 0 ? [] : droppedSteps),
      ...(maps === undefined ? [] : rebuildSteps),
      ...unreachable.map(
        (name) => `NOT recovered: cluster changes and data that exist only on the unreachable member ${name}`,
      ),
    ],
  };
}

export const conflictingMembers =
  "the members have two conflicting histories of cluster changes: one from before the rollback, and one from after it. Choose one history. Power off the members that have the other history, declare them lost with --lost, and remove them after the recovery";

function refusal(members: readonly RollbackMember[], { conflict }: JournalFindings): string | null {
  if (members.every(({ osdEpoch, missesDecisions }) => osdEpoch === undefined && !missesDecisions)) {
    return "no member has found signs of a rollback. If a host has just started, try again in a minute";
  }
  const host = soleHost(members);
  if (host === undefined) {
    return `--rolled-back works only if the cluster has a single voter and a single monitor, both on the same host. To repair this cluster, ${undoRollback(members)}`;
  }
  if (!host.isSelf) return `the recovery must run on the monitor's host; run the command on ${host.name}`;
  return conflict ? conflictingMembers : null;
}
