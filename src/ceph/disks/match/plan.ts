import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";

/** The part of an OSD that one of our partitions holds. */
export type AuxKind = "wal" | "db";

/** An allocated range of a disk, in bytes. */
export interface Extent {
  readonly start: number;
  readonly bytes: number;
}

/** A disk on which WAL and DB partitions may be created. */
export interface Carrier {
  /** The disk's stable path. */
  readonly path: string;
  readonly bytes: number;
  /**
   * `new`: the disk is empty. `append`: it has a partition table with only our partitions. `reset`: its content
   * will be wiped.
   */
  readonly action: "new" | "append" | "reset";
  /** The existing partitions that are kept. */
  readonly taken: readonly (Extent & { readonly number: number })[];
}

export interface PartitionPlan extends Extent {
  readonly kind: AuxKind;
  readonly carrier: string;
  readonly number: number;
  readonly action: Carrier["action"];
}

export interface AuxSource {
  readonly carriers: readonly Carrier[];
  readonly bytes: number;
}

export interface OsdPartitions {
  readonly osd: string;
  readonly wal: PartitionPlan | null;
  readonly db: PartitionPlan | null;
}

const mib = 2 ** 20;
/** The space that stays free at both ends of a disk, for the partition table, its backup and alignment. */
const margin = mib;
/** The number of entries in a GPT of the default size. */
const mostPartitions = 128;

/**
 * Plans the partitions of each OSD, spread evenly over the disks. Each partition goes to the disk with the
 * fewest partitions (ties by name), into the first gap that fits, aligned to 1 MiB. The order of the input does
 * not affect the plan. Throws DISK_FULL unless all partitions fit, so that no plan is carried out partially.
 */
export function planPartitions(
  osds: readonly string[],
  specs: { readonly wal: AuxSource | null; readonly db: AuxSource | null },
): OsdPartitions[] {
  const states = new Map<string, CarrierState>();
  for (const spec of [specs.wal, specs.db]) {
    for (const carrier of spec?.carriers ?? []) {
      const known = states.get(carrier.path);
      // The user's WAL and DB options may select the same disk, and only one of the options may ask to wipe it
      // (`reset`). The disk is then wiped, because the user did request the wipe.
      if (known === undefined || carrier.action === "reset") states.set(carrier.path, stateOf(carrier));
    }
  }
  const place = (kind: AuxKind, spec: AuxSource | null): PartitionPlan | null => {
    if (spec === null) return null;
    const bytes = Math.ceil(spec.bytes / mib) * mib;
    const [best] = spec.carriers
      .flatMap(({ path }) => {
        const state = states.get(path);
        const start = state === undefined ? undefined : firstGap(state, bytes);
        return state === undefined || start === undefined ? [] : [{ state, start }];
      })
      .sort(
        (a, b) =>
          a.state.taken.length - b.state.taken.length || byName(a.state.carrier.path, b.state.carrier.path),
      );
    if (best === undefined) throw noSpaceError(kind, osds.length, spec, bytes);
    const number = freeNumber(best.state);
    best.state.taken.push({ start: best.start, bytes, number });
    const { path, action } = best.state.carrier;
    return { kind, carrier: path, number, start: best.start, bytes, action };
  };
  return [...osds]
    .sort(byName)
    .map((osd) => ({ osd, wal: place("wal", specs.wal), db: place("db", specs.db) }));
}

/** Compares names in natural order, so that loop2 comes before loop10. */
export function byName(a: string, b: string): number {
  const key = (text: string): string => text.replace(/[0-9]+/g, (digits) => digits.padStart(12, "0"));
  const [left, right] = [key(a), key(b)];
  return left === right ? (a < b ? -1 : a > b ? 1 : 0) : left < right ? -1 : 1;
}

interface CarrierState {
  readonly carrier: Carrier;
  readonly taken: (Extent & { readonly number: number })[];
}

function stateOf(carrier: Carrier): CarrierState {
  return { carrier, taken: carrier.action === "append" ? [...carrier.taken] : [] };
}

/** The start of the first gap of this size; undefined if there is no such gap or no free partition number. */
function firstGap({ carrier, taken }: CarrierState, bytes: number): number | undefined {
  if (taken.length >= mostPartitions) return undefined;
  let start = margin;
  for (const extent of [...taken].sort((a, b) => a.start - b.start)) {
    if (start + bytes <= extent.start) return start;
    start = Math.max(start, Math.ceil((extent.start + extent.bytes) / mib) * mib);
  }
  return start + bytes <= carrier.bytes - margin ? start : undefined;
}

function freeNumber({ taken }: CarrierState): number {
  const used = new Set(taken.map(({ number }) => number));
  let number = 1;
  while (used.has(number)) number += 1;
  return number;
}

function noSpaceError(kind: AuxKind, osds: number, spec: AuxSource, bytes: number): MicrocephError {
  const where = spec.carriers.length === 0 ? "no disk" : spec.carriers.map(({ path }) => path).join(", ");
  return new MicrocephError(
    "DISK_FULL",
    `insufficient capacity: cannot fit ${counted(osds, `${kind.toUpperCase()} partition`)} of ${bytes / mib} MiB, one for each OSD, on ${where}`,
    { data: { kind, osds, bytes, carriers: spec.carriers.map(({ path }) => path) } },
  );
}
