import { setTimeout as pause } from "node:timers/promises";
import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { Json } from "../../ids/json.ts";
import type { AdminRequest } from "../command/admin-socket.ts";
import type { MonStatus } from "../command/commands.ts";
import { parseMonStatus } from "../command/schemas.ts";
import { answersAt, type Listens, sendsBanner } from "./listens.ts";
import type { PaxosInterval } from "./paxos-interval.ts";

/**
 * How long an election waits for a missing monitor, which is five seconds by default. This is also a build timer, so the
 * next run of microcephd restores it after a crash.
 */
const electionTimeout = "mon_election_timeout";

type Monitor = MonStatus["monMap"]["monitors"][number];

export interface ElectDeps {
  /** Ask this node's monitor over its admin socket. */
  readonly ask: (request: AdminRequest) => Promise<Json>;
  readonly paxosInterval: PaxosInterval;
  /** Whether a daemon answers there; default by trying. */
  readonly listens?: Listens;
  /** Whether others reach the silent host: then only the link to it is broken. Default: no. */
  readonly isReached?: () => Promise<boolean>;
  /** Milliseconds after which later elections take as long as usual. */
  readonly takeOverMs?: number;
  readonly signal: AbortSignal;
}

/**
 * Have this node's monitor elect when another one's host is silent. By themselves monitors notice it after ten
 * seconds and elect for five; until then no map changes, and nothing takes over what else died there. Nothing is done
 * when the other monitor answers, or has left the quorum. True when there is a quorum without it in the end.
 */
export async function electWithout(failed: string, deps: ElectDeps): Promise<boolean> {
  const { ask, signal, listens = sendsBanner, takeOverMs = 20_000 } = deps;
  const status = async (): Promise<MonStatus> => parseMonStatus(await ask({ prefix: "mon_status" }));
  const before = await status();
  const other = before.monMap.monitors.find(({ name }) => name === failed);
  if (other === undefined || isWithout(before, failed)) return false;
  const [answers, leads] = await Promise.all([lives(other, listens), wouldLead(before, listens, failed)]);
  if (answers) return false;
  // It lives, and wins against this one: two that hurry would undo each other's elections.
  if ((!before.electsByRank || other.rank < before.rank) && (await deps.isReached?.())) return false;
  const elect = async (): Promise<boolean> => {
    const now = await status();
    // An election that began before the timer was shortened is called again.
    if (now.quorum.includes(failed) || (leads && now.state === "electing")) await callElection(ask);
    await pause(takeOverMs, undefined, { signal, ref: false }).catch(() => undefined);
    return isWithout(await status(), failed);
  };
  // A peon with a shorter timer than its leader gives up on each election before the leader ends it.
  if (!leads) return elect();
  try {
    await ask({ prefix: "config set", var: electionTimeout, val: ["1"] });
    return await deps.paxosInterval.shortenDuring(elect);
  } finally {
    await ask({ prefix: "config unset", var: electionTimeout });
  }
}

/** Have a monitor begin an election, with the timer that it has now. */
export async function callElection(ask: ElectDeps["ask"]): Promise<void> {
  await ask({ prefix: "quorum enter" }).catch((error: unknown) => {
    // It says so in a sentence, not in JSON.
    if (!isMicrocephError(error, "CEPH_REFUSED")) throw error;
  });
}

function isWithout({ quorum }: MonStatus, failed: string): boolean {
  return quorum.length > 0 && !quorum.includes(failed);
}

/** Whether no monitor answers that would win against this one; by connectivity any may win. `failed` is not tried. */
export async function wouldLead(status: MonStatus, listens: Listens, failed?: string): Promise<boolean> {
  if (!status.electsByRank) return true;
  const rivals = rankedBefore(status).filter(({ name }) => name !== failed);
  return !(await anyLives(rivals, listens));
}

/** Whether this monitor and one that it misses undo each other's elections: they do if one of them would lead. */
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

function lives({ addresses }: Monitor, listens: Listens): Promise<boolean> {
  return answersAt(addresses[0]?.address ?? "", listens);
}

/** The lowest rank wins (Ceph: ElectionLogic.cc). During an election nobody is in the quorum, and all may stand. */
function rankedBefore({ monMap, quorum, name: own }: MonStatus): Monitor[] {
  const ownRank = monMap.monitors.find(({ name }) => name === own)?.rank ?? Number.POSITIVE_INFINITY;
  return monMap.monitors.filter(
    ({ name, rank }) => rank < ownRank && (quorum.length === 0 || quorum.includes(name)),
  );
}
