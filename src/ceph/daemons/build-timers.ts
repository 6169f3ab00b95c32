import { z } from "zod";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { type WaitOptions, waitUntil } from "#process/wait-until.ts";
import { type AdminRequest, askAdminSocket } from "../command/admin-socket.ts";
import { parseMonStatus } from "../command/schemas.ts";
import { joiningProbeSeconds } from "../config/ceph-conf.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import { type Listens, sendsBanner } from "./listens.ts";
import { callElection, wouldLead } from "./mon/elect-without.ts";

type DaemonType = "mon" | "mgr" | "osd";

/**
 * Short timers that apply while a cluster is being set up, when each step waits for a map change. By default:
 * - The monitors batch changes for a second, and tick every five seconds.
 * - An election waits five seconds for a new monitor that does not know yet that it was added.
 * - A starting OSD closes its devices about ten times, and each close waits for the next I/O poll.
 * - An OSD waits before it reconnects. Monitors refuse it during an election, and a manager refuses it until the
 *   manager has learned of the OSD.
 *
 * The timers are set through a daemon's admin socket, which stores nothing. A restart of the daemon therefore resets
 * them too (Ceph doc: ceph daemon config set).
 */
const buildTimers: Readonly<Record<DaemonType, Readonly<Record<string, string>>>> = {
  mon: {
    paxos_propose_interval: "0.02",
    paxos_min_wait: "0.02",
    mon_tick_interval: "1",
    mon_election_timeout: "0.25",
  },
  mgr: { mgr_tick_period: "1", mgr_stats_period: "1" },
  osd: {
    bdev_aio_poll_ms: "2",
    ms_initial_backoff: "0.02",
    ms_max_backoff: "0.1",
    mgr_connect_retry_interval: "0.1",
  },
};

/**
 * The reconnect delay of a joining monitor. If an earlier monitor had the same address, the other monitors remember
 * their last connection to that address. They refuse the new monitor until it has made as many connection attempts as
 * the earlier monitor ever made (Ceph pull request 63413). With the default exponential back-off, those attempts take
 * minutes or hours. With these timers, Ceph 20 was measured to make 500 attempts a second.
 */
const joiningTimers: Timers = { ms_initial_backoff: "0.002", ms_max_backoff: "0.002" };

type Timers = Readonly<Record<string, string>>;
type AdminSockets = Pick<CephPaths, "adminSocket">;

/** Gives a daemon that was just started the build timers. Returns false if the daemon does not answer. */
export function useBuildTimers(paths: AdminSockets, type: DaemonType, id: string): Promise<boolean> {
  return set(paths.adminSocket(type, id), buildTimers[type]);
}

/** Makes a joining monitor reconnect to the other monitors without delay, as soon as its admin socket answers. */
export function shortenReconnectDelay(paths: AdminSockets, id: string, options: WaitOptions): Promise<void> {
  const socket = paths.adminSocket("mon", id);
  return onceUp(`mon.${id} listening`, () => set(socket, joiningTimers), options);
}

/**
 * Restores a monitor's reconnect delay once it has joined or the wait has ended. Returns false if the monitor
 * does not answer.
 */
export function restoreReconnectDelay(paths: AdminSockets, id: string): Promise<boolean> {
  return unset(paths.adminSocket("mon", id), joiningTimers);
}

/**
 * Like `useBuildTimers`, but waits until the starting daemon answers. A timeout is ignored, because other code
 * reports a daemon that does not start.
 */
export function useBuildTimersOnceUp(
  paths: AdminSockets,
  type: DaemonType,
  id: string,
  options: WaitOptions,
): Promise<void> {
  return onceUp(`${type}.${id} listening`, () => useBuildTimers(paths, type, id), options);
}

/**
 * Shortens a monitor's timers after the host has booted. OSDs and metadata servers then need ten map changes before
 * they serve clients. In addition, a monitor that starts slightly late delays the other monitors by a whole election.
 * Only the monitor of rank 0 keeps the short election timeout, because a peon's timer must not fire before its leader's
 * timer. A monitor of another rank gets the short timeout only if it would win the current election, and only for that
 * election. Ceph reads the timeout whenever it starts the timer (Elector::reset_timer). The next election therefore
 * waits the usual time, which lets a late monitor of lower rank take part.
 */
export function useBootTimers(
  paths: AdminSockets,
  id: string,
  { listens = sendsBanner, ...options }: WaitOptions & { readonly listens?: Listens },
): Promise<void> {
  const socket = paths.adminSocket("mon", id);
  const ask = (request: AdminRequest): Promise<Json> => askAdminSocket(socket, request);
  const readStatus = () => ask({ prefix: "mon_status" }).then(parseMonStatus, () => undefined);
  const isElecting = async (): Promise<boolean> => (await readStatus())?.state === "electing";
  let hasTimers = false;
  const applied = async (): Promise<boolean> => {
    const status = await readStatus();
    if (status === undefined || status.rank < 0) return false;
    const leads = status.rank === 0 && status.electsByRank;
    hasTimers ||= await set(socket, { ...bootTimers, ...(leads && shortElection) });
    if (!hasTimers) return false;
    if (!status.electsByRank) return true;
    if (leads) {
      // An election that is already running still has the five-second timeout, so it is restarted.
      if (await isElecting()) await callElection(ask);
      return true;
    }
    if (status.state !== "electing") return status.state === "leader" || status.state === "peon";
    if (!(await wouldLead(status, listens)) || !(await isElecting())) return true;
    try {
      if (await set(socket, shortElection)) await callElection(ask);
    } finally {
      await unset(socket, shortElection);
    }
    return true;
  };
  return onceUp(`mon.${id} electing`, applied, options);
}

const bootTimers: Timers = { paxos_propose_interval: "0.02", paxos_min_wait: "0.02" };
const shortElection: Timers = { mon_election_timeout: "1" };

async function onceUp(what: string, applied: () => Promise<boolean>, options: WaitOptions): Promise<void> {
  try {
    await waitUntil(what, async () => (await applied()) || undefined, options);
  } catch (error) {
    if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
  }
}

/**
 * Restores a daemon's default timers. Idempotent. Returns false if the daemon does not answer, in which case
 * its next start resets them.
 */
export async function restoreTimers(paths: AdminSockets, type: DaemonType, id: string): Promise<boolean> {
  const socket = paths.adminSocket(type, id);
  // `joiningTimers` are unset too. A monitor still has them if microcephd was killed while it waited for that monitor
  // to join.
  const applied = await unset(socket, { ...buildTimers[type], ...(type === "mon" ? joiningTimers : {}) });
  if (applied && type === "mon") await probeAsUsual(socket);
  return applied;
}

/**
 * Restores the default `mon_probe_timeout` of a monitor that has joined the cluster. The monitor read its short timeout
 * from ceph.conf, and `config unset` does not remove a value that came from that file. The default value is therefore
 * set explicitly.
 */
async function probeAsUsual(socket: string): Promise<void> {
  const name = "mon_probe_timeout";
  const parsed = probeTimeout.safeParse(
    await askAdminSocket(socket, { prefix: "config get", var: name }),
  ).data;
  if (parsed?.[name] !== Number(joiningProbeSeconds)) return;
  await askAdminSocket(socket, { prefix: "config set", var: name, val: [usualProbeSeconds] });
}

const probeTimeout = z.object({ mon_probe_timeout: z.coerce.number() });
/** Ceph's default for `mon_probe_timeout`. */
const usualProbeSeconds = "2";

function set(socket: string, timers: Timers): Promise<boolean> {
  return sendAll(socket, timers, (name, value) => ({ prefix: "config set", var: name, val: [value] }));
}

function unset(socket: string, timers: Timers): Promise<boolean> {
  return sendAll(socket, timers, (name) => ({ prefix: "config unset", var: name }));
}

async function sendAll(
  socket: string,
  timers: Timers,
  request: (name: string, value: string) => AdminRequest,
): Promise<boolean> {
  try {
    for (const [name, value] of Object.entries(timers)) await askAdminSocket(socket, request(name, value));
    return true;
  } catch (error) {
    if (isMicrocephError(error, "CEPH_DAEMON_DOWN") || isMicrocephError(error, "DEADLINE_EXCEEDED")) {
      return false;
    }
    throw error;
  }
}

export interface BuildPhaseDeps {
  /** After this many milliseconds without a decision, the cluster's setup counts as finished. */
  readonly quietMs: number;
  /** Restores the default timers of this node's daemons. */
  readonly restoreTimers: () => Promise<unknown>;
  /**
   * True while Ceph's timers are shortened for a failover. `restoreTimers` must not run during that time, because it
   * would also reset the failover's timers.
   */
  readonly isFailingOver: () => boolean;
  readonly onError: (error: unknown) => void;
}

/**
 * Restores the daemons' default timers when the cluster's setup has finished, which is when no decision has been made
 * for `quietMs`. This also happens after every start of microcephd, in case the previous process was killed while the
 * timers were short.
 */
export class BuildPhase {
  readonly #deps: BuildPhaseDeps;
  #timer: NodeJS.Timeout | undefined;
  #seen = -1;
  #isOver = false;

  constructor(deps: BuildPhaseDeps) {
    this.#deps = deps;
  }

  /** Whether no decision has been made for `quietMs`. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Call this on every change of the journal, with the number of decisions in the journal. */
  noteDecisions(decisions: number): void {
    if (decisions === this.#seen) return;
    this.#seen = decisions;
    this.#isOver = false;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.#deps.isFailingOver()) return void this.#timer?.refresh();
      this.#isOver = true;
      this.#deps.restoreTimers().catch(this.#deps.onError);
    }, this.#deps.quietMs);
    this.#timer.unref();
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}
