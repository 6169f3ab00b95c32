import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, HasClocks, KnowsMembers, WritesDocument } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { askMember, readFrom, requestFor } from "#node/member-job.ts";
import { dueOperation } from "./schedule.ts";
import { runnerEntry, type Target, targetsIn } from "./targets/stored-targets.ts";

// One member, the runner, writes to a target. A directory is reached only by its own member. For a server, the leader
// takes the role over when the runner has failed, and a runner that is cut off stops before that.

/** A runner without a quorum stops after this time. */
export const isolationMs = 15_000;
const takeoverMs = 2 * isolationMs;
const requestTimeoutMs = 5_000;

interface KnowsQuorum {
  readonly quorum: Pick<MemberContext["quorum"], "report" | "lostSince">;
}

/** Throws LEASE_LOST if this member may not work on the target now. */
export function confirmRunner(
  cluster: Pick<KnowsMembers, "self" | "document"> & KnowsQuorum & HasClocks,
  { id, name }: Pick<Target, "id" | "name">,
): void {
  const target = targetsIn(cluster).find((one) => one.id === id);
  const { lostSince } = cluster.quorum;
  const stop = (reason: string): never => {
    throw new MicrocephError(
      "LEASE_LOST",
      `the operation on the backup target ${name} has stopped, because ${reason}`,
    );
  };
  if (target === undefined) stop("the backup target was removed, or now uses another disk");
  else if (target.runner !== cluster.self) stop("another member has taken over the target");
  else if (target.kind !== "directory" && lostSince !== null && cluster.deps.now() - lostSince > isolationMs)
    stop("this member cannot reach a majority of the voters");
}

/** The first runner of a server: a voter that answers, because it has the cluster's keys. */
export async function chooseRunner(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<PeerId> {
  const voters = cluster.voters();
  for (const peer of voters.includes(cluster.self) ? [] : voters) {
    const answer = readFrom(cluster, peer, "backupTargets", { deadlineMs: requestTimeoutMs, signal });
    if ((await answer.catch(() => null)) !== null) return peer;
  }
  return cluster.self;
}

/** On the leader: takes over the targets whose runner has failed, or no longer has the cluster's keys. */
export function takeOverTargets(
  cluster: KnowsMembers & Pick<WritesDocument, "document"> & KnowsQuorum & HasClocks,
  unfitSince: Map<string, number>,
): void {
  const { holder, ok } = cluster.quorum.report();
  if (!ok || holder !== cluster.self) {
    unfitSince.clear();
    return;
  }
  const isFit = (peer: PeerId | null): boolean =>
    peer !== null && cluster.voters().includes(peer) && presenceOf(cluster, peer) === "alive";
  for (const { id, kind, runner } of targetsIn(cluster)) {
    const since = unfitSince.get(id) ?? cluster.deps.steadyNow();
    if (kind === "directory" || isFit(runner)) unfitSince.delete(id);
    else if (cluster.deps.steadyNow() - since < takeoverMs) unfitSince.set(id, since);
    else runnerEntry.put(cluster.document, { node: cluster.self }, id);
  }
}

/** Asks this member's own API for the operations that are due, so that they become ordinary jobs. */
async function startDueOperations(
  cluster: KnowsMembers & CallsMembers & KnowsQuorum & HasClocks,
  signal: AbortSignal,
): Promise<void> {
  for (const target of targetsIn(cluster)) {
    if (target.runner !== cluster.self || (target.kind !== "directory" && !cluster.quorum.report().ok))
      continue;
    const operation = dueOperation(target, cluster.deps.now());
    if (operation === null) continue;
    const route = operation === "backup" ? "runBackup" : "verifyBackup";
    const request = requestFor(route, { name: target.name, origin: "schedule" });
    await askMember(cluster, cluster.self, request, { deadlineMs: requestTimeoutMs, signal }).catch(
      (error: unknown) => {
        // The operation has ended in the meantime.
        if (!isMicrocephError(error, "NOT_READY")) throw new Error(`${target.name}: ${messageOf(error)}`);
      },
    );
  }
}

export const reconcileBackups: ReconcilerFactory = (member) => {
  const unfitSince = new Map<string, number>();
  return [
    {
      triggers: [],
      failureMessage: "could not start a scheduled backup",
      run: async (signal) => {
        takeOverTargets(member, unfitSince);
        await startDueOperations(member, signal);
      },
    },
  ];
};
