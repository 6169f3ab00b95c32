// A job can wait for hours before it writes to its new disk, which meanwhile looks empty to a scan.
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { InventoryDisk } from "#api/contract/disks.ts";
import type { JobRecord } from "#node/jobs.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";
import { addRequest } from "./adding/add-request.ts";
import { addDisksJob } from "./disk-jobs.ts";
import { reservedBy, reservedReason } from "./replacing/reservations.ts";

const mostReserved = 64;

/** `replaces` is the number of the old OSD, or null if the disk is only added. */
const reservation = z.object({ path: z.string().max(4096), replaces: z.int().nullable() });
type Reservation = z.output<typeof reservation>;

export const reservedDisksFact: FactKind<Reservation[]> = {
  key: "reservedDisks",
  schema: z.array(reservation).max(mostReserved),
};

export function reservationsOf(
  jobs: readonly Pick<JobRecord, "kind" | "state" | "request">[],
): Reservation[] {
  const reservations = jobs.flatMap(({ kind, state, request }): Reservation[] => {
    if (state !== "running" || kind !== addDisksJob.kind) return reservedBy({ kind, state, request });
    const addition = addRequest.safeParse(request).data;
    // An expression binds every disk that it might choose.
    if (addition === undefined || addition.dryRun || addition.specs.length === 0) return [];
    return (addition.disks ?? []).map(({ path }) => ({ path, replaces: null }));
  });
  return reservations.slice(0, mostReserved);
}

export function withReservations(
  disks: readonly InventoryDisk[],
  reservations: readonly Reservation[],
): InventoryDisk[] {
  return disks.map((disk) => {
    const found = reservations.find(({ path }) => path === disk.path);
    if (found === undefined || !(disk.available || disk.wipeable)) return disk;
    const reason = found.replaces === null ? "is being added" : reservedReason(found.replaces);
    return { ...disk, available: false, wipeable: false, reasons: [reason] };
  });
}

/** Publishes the disks that this member's jobs are about to use. */
export class ReservedDisks implements Resident {
  readonly #node: NodeContext;
  readonly #unsubscribe: () => void;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#unsubscribe = node.events.on((event) => {
      if (event.type === "job.changed") void this.follow();
    });
  }

  async follow(): Promise<void> {
    const { cluster, jobs } = this.#node;
    if (cluster === null) return;
    const reserved = reservationsOf(jobs.list());
    const published = readFact(reservedDisksFact, cluster.document.view().nodes[cluster.self]) ?? [];
    if (!isDeepStrictEqual(reserved, published)) cluster.reconcilers.report(reservedDisksFact, reserved);
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
  }
}
