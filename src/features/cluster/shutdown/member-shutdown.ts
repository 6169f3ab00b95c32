import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "#errors/microceph-error.ts";
import { beginOutage } from "#features/cluster/maintenance/planned-outage.ts";
import type { PeerId } from "#ids/ids.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import { namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import { rebootOwner } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { runnerOf, runtimeOf } from "#node/runtime-of.ts";
import { runProgram } from "#process/run-program.ts";
import { type Stage, shutdownStage, stages } from "./contract.ts";
import { MemberReturn } from "./member-return.ts";
import { RebootReturn } from "./reboot-return.ts";
import { enterShutdown } from "./records.ts";

/** Managers stop with the gateways because they mount file systems, too. */
const stageOfType: Readonly<Record<string, Stage>> = {
  mds: "metadata-servers",
  osd: "osds",
  mon: "monitors",
};

/** Each stage begins when all members have finished the one before it, or when the wait for them has timed out. */
const sequence: readonly { readonly after: Stage; readonly timeoutMs: number; readonly stage: Stage }[] = [
  // Hosts may be shutting down virtual machines, for which libvirt allows five minutes.
  { after: "clients", timeoutMs: 330_000, stage: "gateways" },
  { after: "gateways", timeoutMs: 30_000, stage: "metadata-servers" },
  { after: "metadata-servers", timeoutMs: 30_000, stage: "osds" },
  { after: "osds", timeoutMs: 70_000, stage: "monitors" },
];

/** The host is going down in any case, perhaps on a battery, so its hand-over has a short limit. */
const handOverTimeoutMs = 90_000;

/** A stage also stops the units of earlier stages, because the leader may have deployed one since then. */
export function isStoppedBy(stage: Stage, unit: string): boolean {
  return stages.indexOf(stageOfType[unit.replace(/\..*/, "")] ?? "gateways") <= stages.indexOf(stage);
}

async function stopStage({ deps }: Pick<MemberContext, "deps">, stage: Stage): Promise<void> {
  const runner = runnerOf({ deps });
  const units = (await runner.list()).filter(({ unit }) => isStoppedBy(stage, unit));
  await Promise.all(units.map(({ unit }) => runner.suspend(unit)));
}

interface Participation {
  readonly abort: AbortController;
  stage: Stage;
  stopping?: Promise<void>;
}

/** Asks a member how far it has come. */
export async function stageOf(
  cluster: CallsMembers,
  peer: PeerId,
  signal: AbortSignal,
): Promise<Stage | null> {
  const reply = await readFrom(cluster, peer, "shutdownStage", { deadlineMs: 5_000, signal });
  return shutdownStage.parse(reply).stage;
}

/** A member that takes no part, or that has failed or already powered off, is not waited for. */
export async function isBehind(
  cluster: KnowsMembers & CallsMembers,
  peer: PeerId,
  wanted: Stage,
  signal: AbortSignal,
): Promise<boolean> {
  if (isOffline(presenceOf(cluster, peer))) return false;
  try {
    const stage = await stageOf(cluster, peer, signal);
    return stage !== null && stages.indexOf(stage) < stages.indexOf(wanted);
  } catch {
    // Any error: a member whose stage is unknown may still be behind.
    return true;
  }
}

/**
 * This member's part in a shutdown of the cluster. Whether it takes part is deliberately held in memory only: after a
 * power cut or a restart of microcephd, a member always starts Ceph, and never continues an earlier shutdown.
 */
export class MemberShutdown implements Resident {
  readonly #node: NodeContext;
  readonly #return = new MemberReturn();
  readonly #rebootReturn = new RebootReturn();
  readonly #closed = new AbortController();
  #current: Participation | null = null;
  /** Set once this host has begun to shut down alone. */
  #departure: Omit<Participation, "stage"> | null = null;

  constructor(node: NodeContext) {
    this.#node = node;
  }

  get stage(): Stage | null {
    return this.#current?.stage ?? null;
  }

  async follow(): Promise<void> {
    const { cluster, log } = this.#node;
    if (cluster === null || this.#current !== null || this.#departure !== null) return;
    const { signal } = this.#closed;
    await Promise.all([
      this.#return.reconcile(cluster, signal),
      this.#rebootReturn.reconcile(cluster, signal),
    ]).catch((error: unknown) =>
      log.warn(
        { error: messageOf(error) },
        "could not return the cluster to normal operation after its shutdown",
      ),
    );
  }

  async stop(): Promise<void> {
    this.#closed.abort();
    await this.#interrupt();
  }

  async #interrupt(): Promise<void> {
    for (const work of [this.#current, this.#departure]) {
      work?.abort.abort();
      await work?.stopping?.catch(() => undefined);
    }
  }

  /** Take part in a shutdown. This stops nothing yet. Idempotent. */
  prepare(): void {
    if (this.#current !== null) return;
    const { document, handle } = runtimeOf(this.#node);
    this.#return.reset();
    // This comes first, because a change of the document calls `follow`.
    this.#current = { abort: new AbortController(), stage: "prepared" };
    enterShutdown(document, handle, new Date(this.#node.now()).toISOString());
  }

  /**
   * Have systemd power the host off. systemd first stops the host's own clients, and then microcephd-shutdown.service
   * calls `stopDaemons`.
   * @returns false if this installation cannot power the host off
   */
  async powerOff(): Promise<boolean> {
    if (this.#current === null || this.#node.settings.runner !== "systemd") return false;
    try {
      await runProgram("systemctl", ["poweroff", "--no-block", "--check-inhibitors=no"], {
        deadlineMs: 20_000,
      });
      return true;
    } catch (error) {
      this.#node.log.warn({ error: messageOf(error) }, "could not power the host off");
      return false;
    }
  }

  /** Stop this member's daemons in step with the other members. Does nothing unless `prepare` was called. */
  async stopDaemons(): Promise<void> {
    const current = this.#current;
    if (current === null) return;
    current.stopping ??= this.#stopInOrder(runtimeOf(this.#node), current).catch((error: unknown) => {
      delete current.stopping;
      throw error;
    });
    await current.stopping;
  }

  /**
   * Hands this member's services over, and then stops its daemons in order, so that each OSD can still tell the monitors
   * that it stops. Does nothing during a shutdown of the cluster, or if nobody is there to take over.
   */
  async leave(): Promise<void> {
    const cluster = runtimeOf(this.#node);
    const members = namedMembers(cluster);
    const self = members.find(({ id }) => id === cluster.self);
    const isAlone = members.every((member) => member === self || !member.alive);
    if (self === undefined || isAlone || this.#current !== null || !cluster.cephView.answers) return;
    this.#departure ??= { abort: new AbortController() };
    const { signal } = this.#departure.abort;
    const handOverAndStop = async (): Promise<void> => {
      const limit = AbortSignal.any([signal, AbortSignal.timeout(handOverTimeoutMs)]);
      await beginOutage(cluster, self, rebootOwner, limit).catch((error: unknown) =>
        this.#node.log.warn(
          { error: messageOf(error) },
          "could not hand all services over before the shutdown of this host",
        ),
      );
      for (const { stage } of sequence) {
        signal.throwIfAborted();
        await stopStage(cluster, stage);
      }
    };
    this.#departure.stopping ??= handOverAndStop();
    await this.#departure.stopping;
  }

  /** Starts the stopped daemons again. Returns false if this member was not shutting down. */
  async cancel(): Promise<boolean> {
    const wasStopping = this.#current !== null || this.#departure !== null;
    await this.#interrupt();
    this.#current = null;
    this.#departure = null;
    await runnerOf(runtimeOf(this.#node)).resume();
    return wasStopping;
  }

  async #stopInOrder(
    cluster: KnowsMembers & Pick<MemberContext, "deps" | "forward">,
    current: Participation,
  ): Promise<void> {
    const { signal } = current.abort;
    current.stage = "clients";
    for (const { after, timeoutMs, stage } of sequence) {
      await this.#waitForMembers(cluster, after, timeoutMs, signal);
      await stopStage(cluster, stage);
      current.stage = stage;
      this.#node.log.info({ stage }, "stopped daemons for the shutdown of the cluster");
    }
  }

  async #waitForMembers(
    cluster: KnowsMembers & CallsMembers,
    stage: Stage,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const end = this.#node.steadyNow() + timeoutMs;
    let behind = namedMembers(cluster).filter(({ id }) => id !== cluster.self);
    for (;;) {
      const answers = await Promise.all(behind.map(({ id }) => isBehind(cluster, id, stage, signal)));
      signal.throwIfAborted();
      behind = behind.filter((_, index) => answers[index]);
      if (behind.length === 0) return;
      if (this.#node.steadyNow() > end) {
        const members = behind.map(({ name }) => name);
        this.#node.log.warn(
          { members, stage },
          "some members did not finish a stage of the shutdown in time; continuing without them",
        );
        return;
      }
      await delay(250, undefined, { signal });
    }
  }
}
