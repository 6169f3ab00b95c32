import { isFollowing } from "#control/services/follow-virtual-ip.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { clientDelayOf } from "#features/cluster/services/answers.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { placedOn, specOf, virtualIpOf } from "#node/services/placed-report.ts";
import { PeriodicTask } from "#process/periodic-task.ts";

/** This is also the shortest pause that can be reported. */
const intervalMs = 500;
/** Probes overlap, so that one that waits for a vanished host does not delay the first answer of its successor. */
const maxPendingProbes = 4;

interface Target {
  readonly answers: (signal: AbortSignal) => Promise<boolean>;
  pending: number;
  answeredAt: number | null;
}

/**
 * Measures the longest time in milliseconds for which a share's gateway did not answer this member or was in its grace
 * period, or a file system had no active metadata server. Without shares, the monitors take the place of the gateways.
 * The probes read no file, so they miss a client's own delay in reconnecting, and placement groups that are peering.
 * `stop` returns null if nothing has ever answered.
 */
export function watchPauses(cluster: MemberContext, signal: AbortSignal): { stop(): Promise<number | null> } {
  const { steadyNow, cephNode } = cluster.deps;
  const gateways = cephNode.kinds.services.filter((kind) => kind.probeAt && specOf(cluster, kind) !== null);
  /** The file systems that were offline from the start, and so have not paused. */
  let offline: readonly string[] | undefined;
  let isServed = true;
  let longestMs: number | null = null;

  async function fileSystemsAnswer(signal: AbortSignal): Promise<boolean> {
    const { unserved } = await commandsOf(cluster).mdsStat({ signal });
    offline ??= unserved;
    isServed = unserved.every((name) => offline?.includes(name));
    // The clients of shares do not wait for an election of the monitors.
    return gateways.length === 0 && isServed;
  }

  const targets = [
    fileSystemsAnswer,
    ...gateways.map(
      (kind) => async (signal: AbortSignal) => (await gatewayAnswers(cluster, kind, signal)) && isServed,
    ),
  ].map((answers): Target => ({ answers, pending: 0, answeredAt: null }));

  function endPause(target: Target): void {
    const now = steadyNow();
    longestMs = Math.max(longestMs ?? 0, Math.round(now - (target.answeredAt ?? now)));
    target.answeredAt = now;
  }

  async function probe(target: Target, signal: AbortSignal): Promise<void> {
    if (target.pending >= maxPendingProbes) return;
    target.pending += 1;
    if (await target.answers(signal).catch(() => false)) endPause(target);
    target.pending -= 1;
  }

  const task = new PeriodicTask(async (stopped) => {
    for (const target of targets) void probe(target, stopped);
  });
  const onAbort = (): void => void task.stop();
  if (!signal.aborted) task.start(intervalMs);
  signal.addEventListener("abort", onAbort, { once: true });
  return {
    async stop() {
      signal.removeEventListener("abort", onAbort);
      await task.stop();
      // A pause that is still going on counts, too. No later answer or call may extend it.
      for (const target of targets.splice(0)) if (target.answeredAt !== null) endPause(target);
      return longestMs;
    },
  };
}

/** Probes a gateway at the virtual IP if it follows that address, and otherwise each instance on its own host. */
async function gatewayAnswers(
  cluster: MemberContext,
  kind: ServiceKind,
  signal: AbortSignal,
): Promise<boolean> {
  const follows = isFollowing(cluster.deps.cephNode.kinds, kind.type, cluster.document.view().services);
  const probes = placedOn(cluster, kind).flatMap(([{ id }, daemon]) => {
    const listener = daemon && kind.listensAt?.(daemon.config);
    const host = follows ? virtualIpOf(cluster)?.address : (listener?.address ?? cluster.publicAddress(id));
    const port = listener?.ports[0];
    return host == null || port === undefined ? [] : [kind.probeAt?.(host, port, signal)];
  });
  if (probes.length === 0 || (await Promise.all(probes)).some((failure) => failure !== null)) return false;
  const canDelay = cluster.deps.cephNode.daemons.of(kind).clientDelay !== undefined;
  return !canDelay || (await clientDelayOf(cluster, kind, signal)) === null;
}
