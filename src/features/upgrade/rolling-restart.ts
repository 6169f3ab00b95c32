import type { RequestContext } from "../../api/handlers.ts";
import type { CephCommands } from "../../ceph/command/commands.ts";
import type { RunningDaemon } from "../../ceph/plan/rolling.ts";
import { failOver } from "../../control/fail-over.ts";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { MemberWork } from "../../node/define-job.ts";
import { namedMembers } from "../../node/member/cluster-report.ts";
import { finishOn } from "../../node/member-job.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { areSpare } from "../maintenance/spare-osds.ts";

const callMs = 30_000;
/** Milliseconds that one daemon has to come back. */
const restartMs = 300_000;
/** Milliseconds that the cluster has to become whole between two steps. */
const calmMs = 600_000;
/** As above, where it was said to go on all the same. */
const forcedCalmMs = 60_000;
/** Milliseconds for which Ceph must say that an OSD cannot be spared, while all data is whole. */
const neededMs = 30_000;

/** Restarts one daemon after the other, each only while all data is whole and stays served without it. */
export class Rolling {
  readonly #force: boolean;
  readonly #tools: MemberWork;
  readonly #warnings: string[];

  constructor(tools: MemberWork, force: boolean, warnings: string[]) {
    this.#force = force;
    this.#tools = tools;
    this.#warnings = warnings;
  }

  get #ceph(): CephCommands {
    return commandsOf(this.#tools.cluster);
  }

  #call(): RequestContext {
    return { deadlineMs: callMs, signal: this.#tools.signal };
  }

  /** Wait until nothing is out of quorum, all data is whole, and it stays served without this OSD. */
  async calm(percent: number, before: string, osd: number | null): Promise<void> {
    const end = performance.now() + (this.#force ? forcedCalmMs : calmMs);
    let neededSince: number | null = null;
    for (;;) {
      if (this.#tools.isCancelled?.())
        throw new MicrocephError("CANCELLED", `the restarts stopped before ${before}`);
      const restless = await this.#restless().catch((error: unknown) => {
        if (this.#tools.signal.aborted) throw error;
        return [messageOf(error)];
      });
      const needed =
        restless.length === 0 &&
        osd !== null &&
        !(await areSpare(this.#tools.daemon, this.#ceph, [osd], this.#call()));
      if (restless.length === 0 && !needed) return;
      neededSince = needed ? (neededSince ?? performance.now()) : null;
      const why = needed ? `data is not served while osd.${osd} restarts` : restless.join("; ");
      // With all data whole that changes by itself only where a manager has not heard of everything yet.
      const isNeeded = neededSince !== null && performance.now() - neededSince > neededMs;
      if (isNeeded || performance.now() > end) {
        if (!this.#force) throw new MicrocephError("UPGRADE_BLOCKED", `before ${before}: ${why}`);
        this.#warnings.push(`before ${before}: ${why}`);
        return;
      }
      this.#tools.report(percent, `before ${before}: ${why}`);
      await this.#tools.daemon.events.next(this.#tools.signal, 1_000);
    }
  }

  async #restless(): Promise<string[]> {
    const [{ quorum, monMap }, status] = await Promise.all([
      this.#ceph.quorumStatus(this.#call()),
      this.#ceph.status(this.#call()),
    ]);
    const out = monMap.monitors.map(({ name }) => name).filter((name) => !quorum.includes(name));
    const { pgs } = status;
    const clean = Object.entries(pgs.states)
      .filter(([state]) => state.startsWith("active+clean"))
      .reduce((sum, [, count]) => sum + count, 0);
    return [
      ...(out.length > 0 ? [`the monitor of ${out.join(", ")} is out of quorum`] : []),
      ...(status.mgr.available ? [] : ["no manager is active"]),
      ...(clean < pgs.total
        ? [`${pgs.total - clean} of ${pgs.total} placement groups are not active+clean`]
        : []),
    ];
  }

  /** `rekey`: with another key. A member that does not know how throws NOT_FOUND. */
  async restart(
    percent: number,
    step: Pick<RunningDaemon, "type" | "id" | "host">,
    { rekey = false } = {},
  ): Promise<void> {
    const { type, id, host } = step;
    const member = namedMembers(this.#tools.cluster).find(({ handle }) => handle === host);
    if (member === undefined) return;
    this.#tools.report(
      percent,
      `${type}.${id} on ${member.name} is restarted${rekey ? " with another key" : ""}`,
    );
    if (type === "mgr" || type === "mds") await failOver(this.#ceph, type, host, this.#call());
    const verb = rekey ? "rekey" : "restart";
    const path = type === "osd" ? `/1.0/disks/${id}/${verb}` : `/1.0/services/${type}/${verb}`;
    await finishOn(this.#tools.cluster, member.id, path, {
      deadlineMs: restartMs,
      signal: this.#tools.signal,
    });
  }
}
