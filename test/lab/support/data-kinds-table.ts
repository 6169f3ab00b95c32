// Runs one operation on every kind of data, and judges each kind by what Ceph's own clients read afterwards.
import { beforeAll, describe, expect, it } from "vitest";
import type { ErrorCode } from "#errors/codes.ts";
import type { BackupHost } from "./backup-data.ts";
import { minutes } from "./cluster.ts";
import {
  allKinds,
  type DataKinds,
  type Fingerprint,
  type Kind,
  type Place,
  type Property,
  places,
} from "./data-kinds.ts";

/** The properties that a copy may omit, and the words with which the command must then say so. */
const announcements = {
  parent: "link to a template",
  mirroring: "mirroring",
  features: "features",
  striping: "striping",
  dataPool: "data pool",
  quotas: "quotas",
  layouts: "layouts",
  fileLayouts: "layouts",
  versions: "earlier versions",
  lock: "object lock",
  enabledRules: "restored as disabled",
  tags: "tags",
  acls: "ACLs",
} satisfies Partial<Record<Property, string>>;
export type Omission = keyof typeof announcements;

export type Cell =
  | { readonly outcome: "unaffected" | "removed" }
  | { readonly outcome: "kept" | "copied"; readonly omits: readonly Omission[] }
  | { readonly outcome: "refused"; readonly code: ErrorCode; readonly reason: RegExp };

/** No command can name this kind. It is unchanged after the commands for the other kinds. */
export const unaffected: Cell = { outcome: "unaffected" };
/** The command succeeds and announces these omissions, and the kind is unchanged. */
export const kept = (...omits: Omission[]): Cell => ({ outcome: "kept", omits });
/** The destination equals the original, except for these properties, which the command announces. */
export const copied = (...omits: Omission[]): Cell => ({ outcome: "copied", omits });
/** The destination existed, and is gone. */
export const removed: Cell = { outcome: "removed" };
/** The command fails with this code and reason, and the kind is unchanged. */
export const refused = (code: ErrorCode, reason: RegExp): Cell => ({ outcome: "refused", code, reason });

export interface Site {
  readonly host: BackupHost;
  readonly data: DataKinds;
}

export interface Operation {
  readonly name: string;
  readonly cells: Readonly<Record<Kind, Cell>>;
  /** It may return another cluster, which then runs the commands and holds the destinations. */
  readonly prepare?: () => Promise<Site | undefined> | Promise<void>;
  /** The arguments of `microceph`. A command that several kinds share runs once. Refused commands run first. */
  readonly command: (kind: Kind) => string;
  /** Whether the commands for images and buckets may run at the same time. */
  readonly isConcurrent?: boolean;
  /** Waits for an effect that comes after the commands. */
  readonly settle?: () => Promise<unknown>;
  /** Where the operation creates or deletes something, unless that is the kind itself. It gets the command's output. */
  readonly destination?: (kind: Kind, output: string) => Place;
  readonly cleanUp?: () => Promise<unknown>;
}

export interface Table extends Site {
  /** The fingerprints at the time of the snapshots and the backup. */
  readonly originals: Readonly<Record<Kind, Fingerprint>>;
  /** The fingerprints after the last operation. */
  latest?: Readings | undefined;
}

type Readings = Record<Kind, Fingerprint | null>;

interface Observation {
  readonly results: ReadonlyMap<string, { readonly failed: boolean; readonly output: string }>;
  readonly sources: { readonly before: Readings; readonly after: Readings };
  /** A destination is read beforehand only if it is to be removed. */
  readonly destinations: { readonly before: Partial<Readings>; readonly after: Partial<Readings> };
}

/** Declares one test for each cell. A failed cell stops neither the other cells nor the later operations. */
export function describeOperation(operation: Operation, table: () => Table): void {
  describe(operation.name, () => {
    let seen: Observation;
    beforeAll(async () => {
      seen = await observe(operation, table()).finally(operation.cleanUp);
    }, minutes(15).deadlineMs);
    for (const kind of allKinds)
      it(`${kind}: ${operation.cells[kind].outcome}`, () =>
        judge(operation, kind, seen, table().originals[kind]));
  });
}

/** Creates the kinds again that an earlier operation has removed, so that no cell passes for lack of data. */
async function completeFingerprints({ data, latest }: Table): Promise<Readings> {
  const found = latest ?? (await data.fingerprints(allKinds));
  const missing = allKinds.filter((kind) => found[kind] === null);
  return missing.length === 0 ? found : { ...found, ...(await data.create(missing)) };
}

async function observe(operation: Operation, table: Table): Promise<Observation> {
  const { cells, command, destination } = operation;
  const having = (...outcomes: Cell["outcome"][]): Kind[] =>
    allKinds.filter((kind) => outcomes.includes(cells[kind].outcome));
  let before = await completeFingerprints(table);
  table.latest = undefined;
  const site = (await operation.prepare?.()) ?? table;
  if (operation.prepare !== undefined) before = await table.data.fingerprints(allKinds);

  const results = new Map<string, { failed: boolean; output: string }>();
  const readDestinations = async (kinds: readonly Kind[]): Promise<Partial<Readings>> => {
    if (destination === undefined || kinds.length === 0) return {};
    const outputOf = (kind: Kind): string => results.get(command(kind))?.output ?? "";
    return site.data.read(Object.fromEntries(kinds.map((kind) => [kind, destination(kind, outputOf(kind))])));
  };
  const run = async (kinds: readonly Kind[]): Promise<void> => {
    for (const line of kinds.map(command)) {
      if (results.has(line)) continue;
      const output = await site.host.sh(`microceph ${line} 2>&1 || echo "failed with $?"`);
      results.set(line, { failed: /^failed with \d+$/m.test(output), output });
    }
  };
  // Two restores in place of one file system would refuse each other, so the directories share a lane.
  const laneOf = (kind: Kind, index: number): number =>
    !operation.isConcurrent || places[kind].type === "files" ? 0 : 1 + (index % 3);
  const doomed = await readDestinations(having("removed"));
  for (const kinds of [having("refused"), having("kept", "copied", "removed")])
    await Promise.all(Map.groupBy(kinds, laneOf).values().map(run));
  await operation.settle?.();
  const [after, reached] = await Promise.all([
    table.data.fingerprints(allKinds),
    readDestinations(having("copied", "removed")),
  ]);
  table.latest = after;
  return { results, sources: { before, after }, destinations: { before: doomed, after: reached } };
}

function judge(operation: Operation, kind: Kind, seen: Observation, original: Fingerprint): void {
  const cell = operation.cells[kind];
  const isInPlace = operation.destination === undefined;
  const { before, after } = isInPlace ? seen.sources : seen.destinations;
  const { failed, output = "" } = seen.results.get(operation.command(kind)) ?? {};
  if (cell.outcome === "refused") {
    expect(output).toContain(`[${cell.code}]`);
    expect(output).toMatch(cell.reason);
  }
  if (cell.outcome !== "unaffected") expect(failed, output).toBe(cell.outcome === "refused");
  if (!isInPlace || (cell.outcome !== "copied" && cell.outcome !== "removed")) {
    expect(seen.sources.before[kind], JSON.stringify(places[kind])).toHaveProperty("data");
    expect(seen.sources.after[kind]).toEqual(seen.sources.before[kind]);
  }
  if (cell.outcome === "removed") {
    expect(before[kind]).toHaveProperty("data");
    expect(after[kind]).toBeNull();
  }
  if (cell.outcome === "copied") {
    const omitted = Object.fromEntries(cell.omits.map((property) => [property, undefined]));
    if (isInPlace) expect(before[kind], "the data before the restore").not.toEqual(original);
    expect({ ...after[kind], ...omitted }).toEqual({ ...original, ...omitted });
  }
  if ("omits" in cell) for (const property of cell.omits) expect(output).toContain(announcements[property]);
}
