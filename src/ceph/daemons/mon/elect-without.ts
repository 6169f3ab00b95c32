import { setTimeout as pause } from "node:timers/promises";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import type { AdminRequest } from "../../command/admin-socket.ts";
import type { MonStatus } from "../../command/commands.ts";
import { parseMonStatus } from "../../command/schemas.ts";
import { answersAt, type Listens, sendsBanner } from "../listens.ts";
import type { PaxosInterval } from "./paxos-interval.ts";

/**
 * The Ceph option that sets how long an election waits for a missing monitor, by default five seconds. A crash of
 * microcephd cannot leave the option shortened permanently. The option is also listed in `buildTimers`, and microcephd
 * resets all of those options after each start.
 */
const electionTimeout = "mon_election_timeout";

/**
 * How long the election timeout stays short. A monitor with a slow disk cannot answer within the short timeout, so its
 * election succeeds only when the default applies again.
 */
const shortElectionsMs = 4_000;

type Monitor = MonStatus["monMap"]["monitors"][number];

export interface ElectDeps {
  /** Sends a request to the admin socket of this node's monitor. */
  readonly ask: (request: AdminRequest) => Promise<Json>;
  /** Without it, the monitors batch their changes as usual after the election. */
  readonly paxosInterval?: PaxosInterval;
  /** Probes whether a daemon answers at an address. The default opens a real connection. */
  readonly listens?: Listens;
  /**
   * Whether other members can reach the unresponsive host, which means that only this node's link to that host is
   * broken. Default: false.
   */
  readonly isReached?: () => Promise<boolean>;
  /** How long the short timers stay in effect, in milliseconds. */
  readonly takeOverMs?: number;
  readonly signal: AbortSignal;
}

/**
 * Makes this node's monitor call an election when the host of the monitor `failed` stops answering. On their own, the
 * monitors take ten seconds to notice the failure and five seconds to elect. No map can change in that time, so Ceph
 * cannot fail over the host's other daemons. Does nothing if the monitor `failed` answers or has already left the
 * quorum. Returns true if a quorum formed without that monitor.
 */
export async function electWithout(failed: string, deps: ElectDeps): Promise<boolean> {
  const { ask, signal, listens = sendsBanner, takeOverMs = 20_000 } = deps;
  const status = async (): Promise<MonStatus> => parseMonStatus(await ask({ prefix: "mon_status" }));
  const before = await status();
  const other = before.monMap.monitors.find(({ name }) => name === failed);
  if (other === undefined || isWithout(before, failed)) return false;
  const [answers, leads] = await Promise.all([lives(other, listens), wouldLead(before, listens, failed)]);
  if (answers) return false;
  // Do nothing if the unreachable monitor could win an election against this monitor, and other members can still reach
  // its host. Both monitors would then shorten their timers, and would keep restarting each other's elections.
  if ((!before.electsByRank || other.rank < before.rank) && (await deps.isReached?.())) return false;
  const wait = (ms: number): Promise<void> =>
    pause(ms, undefined, { signal, ref: false }).catch(() => undefined);
  const elect = async (): Promise<void> => {
    const now = await status();
    // An election that is already running still has the long timeout, so the future leader restarts it.
    if (now.quorum.includes(failed) || (leads && now.state === "electing")) await callElection(ask);
  };
  const electQuickly = async (): Promise<void> => {
    try {
      await ask({ prefix: "config set", var: electionTimeout, val: ["1"] });
      await elect();
      await wait(Math.min(shortElectionsMs, takeOverMs));
    } finally {
      await ask({ prefix: "config unset", var: electionTimeout });
    }
    await wait(Math.max(0, takeOverMs - shortElectionsMs));
  };
  // Only the future leader shortens its timer. A peon with a shorter timer than its leader would abandon each election
  // before the leader has completed it.
  if (leads) await (deps.paxosInterval?.shortenDuring(electQuickly) ?? electQuickly());
  else await elect().then(() => wait(takeOverMs));
  return isWithout(await status(), failed);
}

/** Makes a monitor start an election with its current timeout. */
export async function callElection(ask: ElectDeps["ask"]): Promise<void> {
  await ask({ prefix: "quorum enter" }).catch((error: unknown) => {
    // The monitor replies in plain text, which `askAdminSocket` reports as CEPH_REFUSED.
    if (!isMicrocephError(error, "CEPH_REFUSED")) throw error;
  });
}

function isWithout({ quorum }: MonStatus, failed: string): boolean {
  return quorum.length > 0 && !quorum.includes(failed);
}

/**
 * Whether this monitor would win an election, because no monitor with a lower rank answers. With the
 * connectivity strategy, any monitor may win. The monitor `failed` is not probed.
 */
export async function wouldLead(status: MonStatus, listens: Listens, failed?: string): Promise<boolean> {
  if (!status.electsByRank) return true;
  const rivals = rankedBefore(status).filter(({ name }) => name !== failed);
  return !(await anyLives(rivals, listens));
}

/**
 * Whether this monitor and the monitor `missed`, which it cannot reach, would keep restarting each other's elections.
 * That happens if no third monitor with a lower rank than both is running.
 */
export async function electionsConflict(
  status: MonStatus,
  missed: Pick<Monitor, "rank">,
  listens: Listens = sendsBanner,
): Promise<boolean> {
  const lower = status.monMap.monitors.filter(({ rank }) => rank < Math.min(status.rank, missed.rank));
  return status.electsByRank && !(await anyLives(lower, listens));
}

async function anyLives(monitors: readonly Monitor[], listens: Listens): Promise<boolean> {
  return (await Promise.all(monitors.map((monitor) => lives(monitor, listens)))).includes(true);
}

export function lives({ addresses }: Monitor, listens: Listens): Promise<boolean> {
  return answersAt(addresses[0]?.address ?? "", listens);
}

/**
 * The monitors that would beat this one, because the lowest rank wins (Ceph: ElectionLogic.cc). During an
 * election the quorum is empty, and every monitor is a candidate.
 */
function rankedBefore({ monMap, quorum, name: own }: MonStatus): Monitor[] {
  const ownRank = monMap.monitors.find(({ name }) => name === own)?.rank ?? Number.POSITIVE_INFINITY;
  return monMap.monitors.filter(
    ({ name, rank }) => rank < ownRank && (quorum.length === 0 || quorum.includes(name)),
  );
}
