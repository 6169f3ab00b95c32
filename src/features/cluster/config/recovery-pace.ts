// Adapts the speed of recovery on this host to its clients (docs/design/ceph.md#rebuilds).
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { askAdminSocket } from "../../../ceph/command/admin-socket.ts";
import { listLocalOsds } from "../../../ceph/daemons/osd/osd.ts";
import { isGuest } from "../../../control/monitors/origin.ts";
import type { ReconcilerFactory } from "../../../node/member/reconciler.ts";
import { setRecoveryLimit } from "./recovery-limit.ts";

const sampleMs = 500;
/** Clients are idle when every one of the latest samples has fewer bytes. Creating one file must exceed them. */
const idle = { read: 16 * 1024, written: 1024, samples: 4, groups: 6 };
/** Clients write in bulk when one of the latest samples has this many written bytes. */
const bulk = { bytes: 4 * 2 ** 20, samples: 3, groups: 1 };
/** Lowering the limit interrupts placement groups, so clients that often pause get the configured limit instead. */
const changes = { most: 10, samples: 1200 };
/** An unchanged limit is applied again after this many samples, in case of a restarted OSD or an owner's new setting. */
const refreshSamples = 20;

/** The bytes of clients, including their replicas. Recovery is not counted. */
interface Traffic {
  readonly read: number;
  readonly written: number;
}

/** Chooses the limit for each sample of traffic. Null stands for the configured limit. */
export class RecoveryPace {
  #sample = 0;
  #lastActive = 0;
  #lastBulk = Number.NEGATIVE_INFINITY;
  #groups: number | null = null;
  /** The recent samples at which a limit other than the configured one began. */
  #changes: readonly number[] = [];

  next({ read, written }: Traffic): number | null {
    this.#sample += 1;
    const now = this.#sample;
    if (read >= idle.read || written >= idle.written) this.#lastActive = now;
    if (written >= bulk.bytes) this.#lastBulk = now;
    const desired = this.#desired();
    if (desired === this.#groups) return desired;
    const recent = this.#changes.filter((sample) => now - sample < changes.samples);
    this.#groups = recent.length < changes.most ? desired : null;
    if (this.#groups !== null) this.#changes = [...recent, now];
    return this.#groups;
  }

  #desired(): number | null {
    if (this.#sample - this.#lastBulk < bulk.samples) return bulk.groups;
    return this.#sample - this.#lastActive < idle.samples ? null : idle.groups;
  }
}

const perfDump = z.object({
  osd: z.object({ op_in_bytes: z.number(), op_out_bytes: z.number(), subop_w_in_bytes: z.number() }),
});

/** The traffic of these OSDs since their previous `totals`, which are updated. */
async function readTraffic(sockets: readonly string[], totals: Map<string, Traffic>): Promise<Traffic> {
  const sum = { read: 0, written: 0 };
  await Promise.allSettled(
    sockets.map(async (socket) => {
      const request = { prefix: "perf dump", logger: "osd" };
      const { osd } = perfDump.parse(await askAdminSocket(socket, request, { deadlineMs: sampleMs }));
      const total = { read: osd.op_out_bytes, written: osd.op_in_bytes + osd.subop_w_in_bytes };
      const before = totals.get(socket) ?? total;
      totals.set(socket, total);
      // The counters begin at zero after a restart.
      sum.read += Math.max(0, total.read - before.read);
      sum.written += Math.max(0, total.written - before.written);
    }),
  );
  return sum;
}

/**
 * Adapts the limit while `hasWork` is true, and then restores it. All OSDs of the host have one limit, because they
 * share its network. An OSD that does not answer is skipped, as it is often the reason for the recovery.
 * @returns whether every OSD has its configured limit again
 */
async function paceOsds(listSockets: () => Promise<string[]>, hasWork: () => boolean): Promise<boolean> {
  let sockets = await listSockets();
  const apply = (groups: number | null): Promise<PromiseSettledResult<void>[]> =>
    Promise.allSettled(sockets.map((socket) => setRecoveryLimit(socket, groups)));
  const pace = new RecoveryPace();
  const totals = new Map<string, Traffic>();
  let applied: number | null = null;
  for (let sample = 1; hasWork(); sample += 1) {
    const isRefresh = sample % refreshSamples === 0;
    if (isRefresh) sockets = await listSockets();
    const groups = pace.next(await readTraffic(sockets, totals));
    if (groups !== applied || isRefresh) await apply(groups);
    applied = groups;
    await delay(sampleMs);
  }
  return (await apply(null)).every(({ status }) => status === "fulfilled");
}

/** One run lasts for as long as data is degraded or moving. */
export const paceRecovery: ReconcilerFactory = (member) => {
  // The previous microcephd may have left a limit behind.
  let isRestored = false;
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephNode } = member.deps;
    const hasWork = (): boolean =>
      !signal.aborted && member.cephView.groupStates.some((state) => /degraded|recover|backfill/.test(state));
    if (cephNode.access === null || (isRestored && !hasWork()) || isGuest(member.journal.entries())) return;
    const { paths } = cephNode.deps;
    const listSockets = async (): Promise<string[]> =>
      (await listLocalOsds({ paths })).map(({ osd }) => paths.adminSocket("osd", osd));
    isRestored = false;
    isRestored = await paceOsds(listSockets, hasWork);
  };
  return [
    { triggers: [], failureMessage: "could not adapt the speed of Ceph's recovery to its clients", run },
  ];
};
