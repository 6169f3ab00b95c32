import { z } from "zod";
import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { Json } from "../../ids/json.ts";
import { type AdminRequest, askAdminSocket } from "../command/admin-socket.ts";
import { parseMonStatus } from "../command/schemas.ts";
import { joiningProbeSeconds } from "../config/ceph-conf.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import { callElection, wouldLead } from "./elect-without.ts";
import { type Listens, sendsBanner } from "./listens.ts";
import { type WaitOptions, waitUntil } from "./wait-until.ts";

type DaemonType = "mon" | "mgr" | "osd";

/**
 * Timers that are right only while a cluster is being built, when every change of a map is waited for: Ceph's
 * defaults gather changes for a second, look around every five, and wait five in an election for a monitor that does
 * not know yet that it was let in. An OSD that starts closes its devices some ten times, and each time waits for the
 * next look at what they have done; monitors that elect turn it away, and so does a manager that does not know it yet.
 * They are set over a daemon's admin socket, in the layer that nothing stores, so the daemon's next start forgets them,
 * too (Ceph doc: ceph daemon config set).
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
 * How soon a monitor that joins tries another one again. Monitors that have known one at the same address keep their
 * last connection to it, and refuse each new one until as many were tried as that monitor ever had (Ceph pull request
 * 63413): by default that takes minutes or hours, as each pause is twice the last one. Measured with Ceph 20: 500 a
 * second are counted.
 */
const joiningTimers: Timers = { ms_initial_backoff: "0.002", ms_max_backoff: "0.002" };

type Timers = Readonly<Record<string, string>>;
type AdminSockets = Pick<CephPaths, "adminSocket">;

/** Let a daemon that was just started keep up with the building. False while it does not answer. */
export function useBuildTimers(paths: AdminSockets, type: DaemonType, id: string): Promise<boolean> {
  return set(paths.adminSocket(type, id), buildTimers[type]);
}

/** Let a monitor that joins try the others without a pause, as soon as it listens. */
export function shortenReconnectDelay(paths: AdminSockets, id: string, options: WaitOptions): Promise<void> {
  const socket = paths.adminSocket("mon", id);
  return onceUp(`mon.${id} listening`, () => set(socket, joiningTimers), options);
}

/** It has joined, or is no longer awaited: it pauses as usual. False when it does not answer. */
export function restoreReconnectDelay(paths: AdminSockets, id: string): Promise<boolean> {
  return unset(paths.adminSocket("mon", id), joiningTimers);
}

/** As `useBuildTimers`, as soon as a daemon that is starting listens. One that does not is for others to notice. */
export function useBuildTimersOnceUp(
  paths: AdminSockets,
  type: DaemonType,
  id: string,
  options: WaitOptions,
): Promise<void> {
  return onceUp(`${type}.${id} listening`, () => useBuildTimers(paths, type, id), options);
}

/**
 * After a boot OSDs and metadata servers need ten maps until they serve, and a monitor that starts a moment late costs
 * the others a whole election. Only rank 0 keeps a short timer for that: a peon's must not fire before its leader's.
 * Another monitor that would lead has it for one election. Ceph reads the option whenever it arms the timer
 * (Elector::reset_timer), so a lower rank that comes a moment later is waited for as long as usual.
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
      // An election that began before that has the usual five seconds.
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

/** Give a daemon its usual timers back. Idempotent. False when it does not answer: it has no others then. */
export async function restoreTimers(paths: AdminSockets, type: DaemonType, id: string): Promise<boolean> {
  const socket = paths.adminSocket(type, id);
  // Whoever waited for a monitor to join may have been killed.
  const applied = await unset(socket, { ...buildTimers[type], ...(type === "mon" ? joiningTimers : {}) });
  if (applied && type === "mon") await probeAsUsual(socket);
  return applied;
}

/** A monitor that joined has read in its ceph.conf to ask often: there is nothing to unset. */
async function probeAsUsual(socket: string): Promise<void> {
  const name = "mon_probe_timeout";
  const parsed = probeTimeout.safeParse(
    await askAdminSocket(socket, { prefix: "config get", var: name }),
  ).data;
  if (parsed?.[name] !== Number(joiningProbeSeconds)) return;
  await askAdminSocket(socket, { prefix: "config set", var: name, val: [usualProbeSeconds] });
}

const probeTimeout = z.object({ mon_probe_timeout: z.coerce.number() });
/** Ceph's default. */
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
  /** Milliseconds without a decision about Ceph after which it counts as built. */
  readonly quietMs: number;
  /** Give the daemons of this node their usual timers back. */
  readonly restoreTimers: () => Promise<unknown>;
  /** True while a failover needs short timers, which `restoreTimers` would reset too. */
  readonly isFailingOver: () => boolean;
  readonly onError: (error: unknown) => void;
}

/**
 * Knows when the building is over: no decision for a while. It holds from the daemon's start on, so that what a
 * run with build timers that was killed is put back by the next one.
 */
export class BuildPhase {
  readonly #deps: BuildPhaseDeps;
  #timer: NodeJS.Timeout | undefined;
  #seen = -1;
  #isOver = false;

  constructor(deps: BuildPhaseDeps) {
    this.#deps = deps;
  }

  /** Whether there was no decision for so long. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Told of every change of the journal, with the number of decisions in it. */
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
