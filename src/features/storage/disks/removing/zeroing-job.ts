import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { UnerasedDisk } from "#api/contract/disks.ts";
import { systemDeps } from "#ceph/disks/disks.ts";
import { MarkedDevice } from "#ceph/disks/zeroing/marked-device.ts";
import type { Zeroing } from "#ceph/disks/zeroing/zeroings.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { defineJob, type NodeWork } from "#node/define-job.ts";
import type { JobRecord } from "#node/jobs.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { waitAtMost } from "#node/wait-at-most.ts";
import { readFact } from "#state/document/fact-kind.ts";
import { formerDisk, lostListText } from "./former-disk.ts";
import { mostUnerased, unerasedFact } from "./unerased-fact.ts";

const retryMs = 5_000;
/** A disk can appear late after a boot, so an obstacle is published only after this many attempts. */
const quietAttempts = 12;

/** Zeroes one marked device. The record decides what happens, and the job displays it, so a lost job costs nothing. */
export const zeroingJob = defineJob({
  kind: "disk.erase",
  request: z.object({ id: z.string() }),
  result: z.object({ osd: z.int(), path: z.string() }),
  needs: "node",
  cancellable: true,
  // DISK_NOT_ERASED reports a failure.
  topic: null,
  run: async ({ id }, work) => {
    const { zeroings, disks } = work.daemon;
    await zeroUntilEnded(id, work);
    void disks.refresh();
    const record = zeroings.get(id);
    if (record === undefined) throw new MicrocephError("CANCELLED", "a later job has taken this disk over");
    if (record.osd === null) throw new MicrocephError("DISK_NOT_ERASED", lostListText(record.reason));
    if (record.state === "zeroed") return { osd: record.osd, path: record.path };
    throw new MicrocephError(
      work.isCancelled?.() || record.state === "reused" ? "CANCELLED" : "DISK_NOT_ERASED",
      `${formerDisk(record)} was not erased, because ${record.reason}; its data is still readable`,
    );
  },
});

/** Never waits for the disk, which can hang: a cancellation and a shutdown take effect at once. */
async function zeroUntilEnded(id: string, work: NodeWork): Promise<void> {
  const { zeroings } = work.daemon;
  const isEnded = (): boolean => zeroings.get(id)?.state !== "marked" || work.isCancelled?.() === true;
  const report = (doneBytes: number, obstacle?: string): void => {
    const record = zeroings.get(id);
    if (record?.state !== "marked" || work.signal.aborted) return;
    const verb = obstacle === undefined ? "erasing" : "waiting to erase";
    const step = `${verb} ${formerDisk(record)}, whose data is still readable`;
    work.report(
      Math.floor((99 * doneBytes) / (record.device?.bytes ?? 1)),
      obstacle ? `${step}: ${obstacle}` : step,
    );
  };
  let attempts = 0;
  const onProgress = (doneBytes: number): void => {
    attempts = 0;
    zeroings.setObstacle(id, undefined);
    report(doneBytes);
  };
  const device = new MarkedDevice(id, { ...systemDeps, zeroings, onProgress });
  const stop = new AbortController();
  const storedBytes = (): number => zeroings.get(id)?.doneBytes ?? 0;
  report(storedBytes());
  try {
    while (!isEnded()) {
      const woken = Promise.withResolvers<void>();
      let obstacle: string | null | undefined;
      void device
        .advance(stop.signal)
        .catch(messageOf)
        .then((found) => {
          obstacle = found;
          woken.resolve();
        });
      while (obstacle === undefined && !isEnded()) {
        await Promise.race([woken.promise, work.daemon.events.next(work.signal, 1_000)]);
        work.signal.throwIfAborted();
      }
      if (!obstacle) continue;
      report(storedBytes(), obstacle);
      attempts += 1;
      if (attempts > quietAttempts) zeroings.setObstacle(id, obstacle);
      await waitAtMost(retryMs, isEnded, work);
    }
  } finally {
    stop.abort();
  }
  if (zeroings.get(id)?.state === "marked")
    await zeroings.update(id, ["marked"], { state: "stopped", reason: "its erasure was cancelled" });
}

/** An operation that has ended a zeroing may fail, may use only a part of the device, or may encrypt without overwriting. */
function isReadable({ state, isInherited }: Zeroing): boolean {
  return state === "marked" || state === "stopped" || (state === "reused" && !isInherited);
}

/** Gives every unfinished zeroing a job, also on a node that was removed or reset, and publishes those zeroings. */
export class ZeroingJobs implements Resident {
  readonly #node: NodeContext;
  readonly #unsubscribe: () => void;
  /** A zeroing gets at most one new job in each run of the daemon. */
  readonly #started = new Set<string>();
  #unerased: UnerasedDisk[] = [];

  constructor(node: NodeContext) {
    this.#node = node;
    this.#unsubscribe = node.zeroings.onChange(() => void this.follow());
  }

  /** The devices of this node that still have readable data of a removed OSD. */
  get unerased(): readonly UnerasedDisk[] {
    return this.#unerased;
  }

  async follow(): Promise<void> {
    const { zeroings, cluster, log } = this.#node;
    try {
      const readable = zeroings.all.filter(isReadable);
      const jobs = readable.length === 0 ? [] : this.#node.jobs.list();
      const listed = readable.map((record) => ({ record, job: this.#jobOf(record, jobs) }));
      const dismissed = listed.filter(
        ({ record, job }) => record.state !== "marked" && job?.notice === "dismissed",
      );
      this.#unerased = listed
        .filter((one) => !dismissed.includes(one))
        .map(({ record, job }) => ({
          ...{ osd: record.osd, part: record.part, path: record.path.slice(0, 400), job: job?.id ?? "" },
          ...this.#standstill(record),
        }));
      const disks = this.#unerased.slice(-mostUnerased);
      const published = cluster && readFact(unerasedFact, cluster.document.view().nodes[cluster.self]);
      if (!isDeepStrictEqual({ disks }, published)) cluster?.reconcilers.report(unerasedFact, { disks });
      for (const { record } of dismissed) {
        if (record.state === "stopped") await zeroings.update(record.id, ["stopped"], { state: "dismissed" });
      }
    } catch (error) {
      log.warn({ error: messageOf(error) }, "could not start or publish the erasure of a removed disk");
    }
  }

  #standstill({ id, state, reason = "", isUnexpected }: Zeroing): Pick<UnerasedDisk, "reason" | "fault"> {
    if (state !== "marked")
      return {
        reason: reason.slice(0, 400),
        ...(state === "stopped" && isUnexpected && { fault: "stopped" }),
      };
    const obstacle = this.#node.zeroings.obstacleOf(id);
    return obstacle === undefined ? {} : { reason: obstacle.slice(0, 400), fault: "waiting" };
  }

  /** A zeroing that has stopped gets a job that fails at once, so that `jobs list` shows it even after a reset. */
  #jobOf({ id, state }: Zeroing, jobs: readonly JobRecord[]): JobRecord | undefined {
    const job = jobs.findLast(
      ({ kind, request }) => kind === zeroingJob.kind && isDeepStrictEqual(request, { id }),
    );
    if (job !== undefined && (state !== "marked" || job.state === "running" || this.#started.has(id)))
      return job;
    this.#started.add(id);
    return this.#node.jobs.start(zeroingJob.kind, { id });
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
  }
}
