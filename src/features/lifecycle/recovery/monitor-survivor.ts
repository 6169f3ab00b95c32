import { findBrokenPair, type MonitorReport } from "#ceph/plan/quorum-survivor.ts";
import { kinds, lanes } from "#control/decisions.ts";
import type { Planner } from "#control/engine/controller.ts";
import type { PlannedMember, PlannerDeps } from "#control/engine/planner-deps.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { recordedEpoch } from "#control/monitors/recorded-epoch.ts";
import { wholeMaps } from "#control/monitors/renumber.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";

/** How long the other monitor must be gone. A monitor or a daemon that only restarts is back sooner. */
const goneMs = 30_000;
const pollIntervalMs = 5_000;
const subject = "monitor-quorum";

export interface MonitorSurvivorDeps
  extends Pick<PlannerDeps, "ceph" | "entries" | "members" | "voters" | "later" | "explain" | "now"> {
  /** Whether Ceph's monitors failed to answer this node's last question. */
  readonly isCephSilent: () => boolean;
  /** Asks a member about its monitor. Rejects if the member is unreachable. */
  readonly report: (peer: PeerId, signal: AbortSignal) => Promise<MonitorReport | null>;
}

/**
 * A cluster that grows from one monitor to three, or shrinks to one, has two monitors for a while, and Ceph needs both.
 * If one of them fails, this planner has the other one continue alone. The planner `seats` then adds monitors again.
 */
export function monitorSurvivorPlanner(deps: MonitorSurvivorDeps): Planner {
  /** The broken pair, since when it is known, and how many entries the journal had then. */
  let watched: { readonly key: string; readonly since: number; readonly entries: number } | null = null;

  async function askMonitors(
    members: readonly PlannedMember[],
    signal: AbortSignal,
  ): Promise<Map<string, MonitorReport | null>> {
    const voters = await deps.voters();
    const decided = decidedMonitors(deps.entries());
    const ordered = deps.entries().flatMap(({ kind, agent }) => (kind === kinds.monitor ? [agent] : []));
    const hosts = members.filter(
      ({ peer, handle, alive }) =>
        alive && (decided.has(handle) || voters.includes(peer) || ordered.includes(peer)),
    );
    const answers = await Promise.allSettled(
      hosts.map(async ({ peer, handle }) => [handle, await deps.report(peer, signal)] as const),
    );
    return new Map(answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : [])));
  }

  const rest = (): [] => {
    if (watched !== null) deps.explain(subject, []);
    watched = null;
    return [];
  };

  return async (signal) => {
    if (deps.ceph() === null || !deps.isCephSilent()) return rest();
    deps.later(pollIntervalMs);
    const members = deps.members();
    const reports = await askMonitors(members, signal);
    const entries = deps.entries();
    const isRewritten = ({ kind, state, agent }: Entry): boolean =>
      state === "open" && (wholeMaps.includes(kind) || (kind === kinds.monitorOut && agent !== null));
    if (entries.some(isRewritten)) return [];
    const pair = findBrokenPair({ members, reports, recordedEpoch: recordedEpoch(entries) });
    if (pair === null) return rest();
    const { survivor, lost, epoch, declaredDead } = pair;
    const key = JSON.stringify(pair);
    if (watched?.key !== key) watched = { key, since: deps.now(), entries: entries.length };
    const refused = entries
      .slice(watched.entries)
      .findLast(
        ({ kind, state, agent }) => kind === kinds.monitorOut && state === "abandoned" && agent !== null,
      );
    const failure = `${lost.handle} ran one of two monitors and has failed, so Ceph has no quorum`;
    if (refused !== undefined) {
      deps.explain(subject, [failure, refused.reason]);
      return [];
    }
    const reason = `${failure}; the monitor ${survivor.handle} continues alone`;
    deps.explain(subject, [`${reason} unless ${lost.handle} is back within ${goneMs / 1000} s`]);
    if (!declaredDead && deps.now() - watched.since < goneMs) return [];
    const body = {
      peer: lost.peer,
      handle: lost.handle,
      monmapEpoch: epoch,
      withoutQuorum: { declaredDead },
    };
    return [{ kind: kinds.monitorOut, body, agent: survivor.peer, reason, lane: lanes.rebuild }];
  };
}
