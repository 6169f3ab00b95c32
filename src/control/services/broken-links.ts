import type { CallOptions, CephCommands, MdsStat } from "#ceph/command/commands.ts";
import { runConfirmed } from "#ceph/command/confirmed.ts";
import type { Entry } from "#state/journal/types.ts";
import type { Planner } from "../engine/controller.ts";
import type { PlannedMember, PlannerDeps } from "../engine/planner-deps.ts";
import { freezeOnly } from "./frozen-standbys.ts";
import { deployedDaemons } from "./placed-daemons.ts";
import { TakeoverWatch } from "./takeover-watch.ts";

const callTimeoutMs = 10_000;
const pollIntervalMs = 1_000;
/**
 * The window of two rate limits. Within one window, the planner fails over a metadata server at most `maxMoves` times,
 * and hands the leader's lease to another voter at most once.
 */
const moveIntervalMs = 30_000;
const maxMoves = 3;
/** The longest time that Ceph is expected to need to promote a standby metadata server after `mds fail`. */
const promotionMs = 10_000;
/**
 * The interval at which all standby metadata servers are unfrozen (see `freezeOnly`). This is repeated, because an
 * `mds freeze` command that has timed out may still take effect later.
 */
const unfreezeIntervalMs = 60_000;
/**
 * How long the next metadata server may wait for a session before the session counts as abandoned. A live client may
 * first have to replace a monitor beyond the broken link, and Ceph retries a connection at least every 15 s.
 */
const sessionGraceMs = 20_000;

type Host = Pick<PlannedMember, "peer" | "handle" | "unreached" | "virtualIps">;

interface Ceph extends Pick<CephCommands, "run"> {
  mdsStat(call: CallOptions): Promise<Pick<MdsStat, "active" | "standby" | "takingOver" | "waiting">>;
}

export interface BrokenLinksDeps
  extends Pick<PlannerDeps, "self" | "kinds" | "entries" | "isUnreachable" | "handOver" | "later" | "now"> {
  readonly members: () => readonly Host[];
  readonly ceph: () => Ceph | null;
}

/**
 * Fails over an active metadata server that a gateway cannot reach because the link between their hosts is broken. The
 * monitors still hear from that server, so Ceph would leave it in place, and all clients of the gateway would wait.
 *
 * The leader also hands over its lease if it cannot reach a host that it must send a task to. That host is either the
 * agent of an open decision, or the holder of the virtual IP, to which the gateways must move.
 */
export function brokenLinksPlanner(deps: BrokenLinksDeps): Planner {
  let moves: number[] = [];
  let nextHandOverAt = 0;
  /**
   * The lease epoch and the time at which this planner last unfroze all standby metadata servers, so that Ceph may
   * promote them. Each new leader unfreezes them, because the previous leader may have died after running `mds freeze`.
   */
  let unfrozen: { readonly epoch: number; readonly at: number } | null = null;
  const takeover = new TakeoverWatch(deps.now, sessionGraceMs);
  return async (signal, epoch) => {
    const ceph = deps.ceph();
    // Do not filter by `alive` here. A member to which only this node's link is broken is not `alive` from this node's
    // view, but other members still reach it, so it counts as online.
    const online = deps.members().filter(({ peer }) => !deps.isUnreachable(peer));
    const gateways = deps.kinds.services
      .filter(({ cephx, listensAt }) => cephx?.mountsCephFs && listensAt !== undefined)
      .flatMap((kind) => deployedDaemons(kind, deps.entries()).map(({ handle }) => handle));
    const ownUnreached = online.find(({ peer }) => peer === deps.self)?.unreached ?? [];
    const needsOtherLeader = ({ peer, handle, virtualIps = [] }: Host): boolean =>
      ownUnreached.includes(peer) && virtualIps.length > 0 && !gateways.includes(handle);
    const isStuck = ({ state, agent }: Entry): boolean =>
      state === "open" && agent !== null && ownUnreached.includes(agent);
    const cannotAct = (gateways.length > 0 && online.some(needsOtherLeader)) || deps.entries().some(isStuck);
    if (cannotAct && deps.now() >= nextHandOverAt) {
      nextHandOverAt = deps.now() + moveIntervalMs;
      deps.handOver();
      return [];
    }
    const brokenLinksOf = (host: Host): Host[] => online.filter((other) => isBroken(host, other));
    const unreachable: string[] = online
      .filter(({ handle }) => gateways.includes(handle))
      .flatMap((host) => brokenLinksOf(host).map(({ handle }) => handle));
    if (ceph === null || gateways.length === 0) return [];
    const call = { deadlineMs: callTimeoutMs, signal, urgent: unreachable.length > 0 };
    if (unfrozen?.epoch !== epoch || deps.now() - unfrozen.at >= unfreezeIntervalMs) {
      await freezeOnly(ceph, () => false, call);
      unfrozen = { epoch, at: deps.now() };
    }
    if (unreachable.length === 0 && !takeover.isActive) return [];
    if (unreachable.length > 0) deps.later(pollIntervalMs);
    moves = moves.filter((at) => deps.now() - at < moveIntervalMs);

    const { active, standby, takingOver, waiting } = await ceph.mdsStat(call);
    const isConnected = (name: string): boolean =>
      online.some((host) => host.handle === name && brokenLinksOf(host).length === 0);
    // A metadata server with a broken link also waits for live sessions, which must not be evicted.
    if (!takingOver.every(isConnected)) takeover.end();
    if (takingOver.length > 0) deps.later(pollIntervalMs);
    const hasJustMoved = moves.some((at) => deps.now() - at < promotionMs);
    const server = active.find((name) => {
      if (!takingOver.includes(name)) return unreachable.includes(name);
      // This metadata server is still taking over a rank. Fail it over if its host has a broken link, because it would
      // wait 45 seconds for the clients that it cannot reach. But leave it alone if it has been replaying its MDS
      // journal for a while, because its successor would have to start the replay again.
      return (hasJustMoved || waiting.includes(name)) && !isConnected(name);
    });
    const mayMove = unreachable.length > 0 && moves.length < maxMoves && standby.some(isConnected);
    if (server === undefined || !mayMove) {
      await takeover.check({ waiting, takingOver }, ceph, call);
      return [];
    }
    // The successor must reach all clients, so the standbys on hosts with a broken link are frozen, which keeps Ceph
    // from promoting them. The planner's next run unfreezes them.
    unfrozen = null;
    await freezeOnly(ceph, (name) => !isConnected(name), call);
    moves.push(deps.now());
    takeover.begin();
    await runConfirmed(ceph, ["mds", "fail", server], call);
    return [];
  };
}

function isBroken(a: Host, b: Host): boolean {
  return a.unreached?.includes(b.peer) === true || b.unreached?.includes(a.peer) === true;
}
