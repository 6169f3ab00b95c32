import type { DiskInfo, SurveyedDisk } from "#ceph/disks/disks.ts";
import { matches, type PatternTest } from "#ceph/disks/match/evaluate.ts";
import { parseMatch } from "#ceph/disks/match/parse.ts";
import { type AuxSource, type Carrier, type PartitionPlan, planPartitions } from "#ceph/disks/match/plan.ts";
import { allOurs, type PartitionTable } from "#ceph/disks/partitions.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { DiskReport } from "../contract.ts";
import { type FailedDisk, failedDisk } from "../failed-disk.ts";
import type { AddRequest, AuxRequest } from "./add-request.ts";
import type { DesiredAux, DesiredCarrier, DesiredDisks, DesiredOsd } from "./desired-disks.ts";

export type DiskResult = DiskReport["report"][number];

export interface ChooseDeps {
  readonly newUuid: () => string;
  /** Reads the facts of a device. Throws if there is no such block device. */
  readonly inspect: (path: string) => Promise<DiskInfo>;
  /** All whole disks of this node. */
  readonly survey: () => Promise<readonly SurveyedDisk[]>;
  /** Why another job needs the disk with this stable path; null if none does. */
  readonly reservationOf?: (path: string) => string | null;
  readonly readTable: (path: string) => Promise<PartitionTable | undefined>;
  readonly patternTest: PatternTest;
  /** The short name of this node, which `@host` matches. */
  readonly host: string;
}

/** A disk that an expression or `--all-available` chose. */
type ChosenDisk = NonNullable<DiskReport["dryRun"]>["devices"][number];

export interface Choice extends DesiredDisks {
  /** The disks that an expression chose, for a dry run. */
  readonly devices: readonly ChosenDisk[];
}

/**
 * Chooses the OSDs and partitions to create, without writing anything. Throws USAGE, DISK_IN_USE or DISK_FULL if the
 * request as a whole cannot be fulfilled.
 */
export async function chooseDisks(request: AddRequest, deps: ChooseDeps): Promise<Choice> {
  if (request.osdMatch !== null) return chooseMatching(request, request.osdMatch, deps);
  if (request.allAvailable) {
    const free = (await surveyWithReservations(deps)).filter(({ reasons }) => reasons.length === 0);
    const wanted = free.map((disk) => fromSurvey(disk, deps.newUuid()));
    return { wanted, refused: [], carriers: [], devices: [] };
  }
  const wanted: DesiredOsd[] = [];
  const refused: FailedDisk[] = [];
  const { carriers, ...partitions } = await inheritedPartitions(request, deps);
  const wal = partitions.wal ?? (await namedAux(request.wal, deps));
  const db = partitions.db ?? (await namedAux(request.db, deps));
  for (const spec of request.specs) {
    try {
      if (spec.kind === "loop") {
        for (let n = 0; n < spec.count; n += 1) {
          const source = { kind: "loop" as const, bytes: spec.bytes };
          wanted.push({ uuid: deps.newUuid(), osd: null, spec: spec.spec, source, wal: null, db: null });
        }
      } else {
        const { path, bytes, disk, backingFile } = await inspectUnreserved(spec.path, deps);
        if (wanted.some(({ source }) => source.kind === "device" && source.path === path)) {
          throw new MicrocephError("DISK_IN_USE", `${spec.path} is specified twice`, { data: { path } });
        }
        const source = { kind: "device" as const, path, bytes, disk, backingFile };
        wanted.push({ uuid: deps.newUuid(), osd: request.replaces, spec: spec.spec, source, wal, db });
      }
    } catch (error) {
      refused.push(failedDisk(spec.spec, error));
    }
  }
  return { wanted, refused, carriers, devices: [] };
}

/** Throws DISK_IN_USE. */
async function inspectUnreserved(named: string, deps: ChooseDeps): Promise<DiskInfo> {
  const info = await deps.inspect(named);
  const reason = deps.reservationOf?.(info.path);
  if (reason == null) return info;
  throw new MicrocephError("DISK_IN_USE", `${named} ${reason}`, { data: { path: info.path } });
}

async function surveyWithReservations(deps: ChooseDeps): Promise<SurveyedDisk[]> {
  return (await deps.survey()).map((disk) => {
    const reason = deps.reservationOf?.(disk.device.stablePath);
    return reason == null ? disk : { ...disk, reasons: [reason], wipeable: false, partitioned: false };
  });
}

/** Plans the new OSD's WAL and DB partitions on the disks that held the old OSD's partitions. Throws DISK_FULL. */
export async function inheritedPartitions(
  request: Pick<AddRequest, "wal" | "db">,
  deps: Pick<ChooseDeps, "inspect" | "readTable" | "newUuid">,
): Promise<Pick<DesiredOsd, "wal" | "db"> & { carriers: DesiredCarrier[] }> {
  const sourceOf = async (aux: AuxRequest | null): Promise<AuxSource | null> => {
    if (aux?.from.kind !== "carrier") return null;
    const [{ path, bytes }, table] = await Promise.all([
      deps.inspect(aux.from.path),
      deps.readTable(aux.from.path),
    ]);
    const carrier: Carrier = {
      path,
      bytes,
      action: table ? "append" : "new",
      taken: table?.partitions ?? [],
    };
    return { carriers: [carrier], bytes: aux.from.bytes };
  };
  const [plan] = planPartitions([""], { wal: await sourceOf(request.wal), db: await sourceOf(request.db) });
  const carriers = new Map<string, DesiredCarrier>();
  const [wal, db] = [plan?.wal, plan?.db].map((part) => desiredPartition(part ?? null, carriers, deps));
  return { wal: wal ?? null, db: db ?? null, carriers: [...carriers.values()] };
}

/** Gives a planned partition its UUID, and adds its disk to `carriers`. */
function desiredPartition(
  part: PartitionPlan | null,
  carriers: Map<string, DesiredCarrier>,
  deps: Pick<ChooseDeps, "newUuid">,
): DesiredAux | null {
  if (part === null) return null;
  const { carrier, action, number, start, bytes } = part;
  if (!carriers.has(carrier)) carriers.set(carrier, { path: carrier, action, table: deps.newUuid() });
  return { kind: "partition", carrier, number, start, bytes, uuid: deps.newUuid() };
}

function fromSurvey({ device }: SurveyedDisk, uuid: string): DesiredOsd {
  const { stablePath, bytes, name, backingFile } = device;
  const source = { kind: "device" as const, path: stablePath, bytes, disk: name, backingFile };
  return { uuid, osd: null, spec: stablePath, source, wal: null, db: null };
}

/** The device that the request names for the WAL or the database of its single OSD. */
async function namedAux(request: AuxRequest | null, deps: ChooseDeps): Promise<DesiredAux | null> {
  if (request?.from.kind !== "device") return null;
  return { kind: "device", path: (await inspectUnreserved(request.from.path, deps)).path };
}

async function chooseMatching(request: AddRequest, osdMatch: string, deps: ChooseDeps): Promise<Choice> {
  const disks = await surveyWithReservations(deps);
  const usable = ({ reasons, wipeable }: SurveyedDisk, wipe: boolean): boolean =>
    reasons.length === 0 || (wipe && wipeable);
  const matched = matching(osdMatch, disks, request.wipe, deps);
  const osds = matched.filter((disk) => usable(disk, request.wipe));
  const wal = await auxSource(request.wal, "wal", disks, osds, deps);
  const db = await auxSource(request.db, "db", disks, osds, deps);
  const plans = planPartitions(
    osds.map(({ device }) => device.stablePath),
    { wal: wal.source, db: db.source },
  );
  const wanted: DesiredOsd[] = [];
  const carriers = new Map<string, DesiredCarrier>();
  const devices: ChosenDisk[] = [];
  for (const plan of plans) {
    const disk = osds.find(({ device }) => device.stablePath === plan.osd);
    if (disk === undefined) continue;
    wanted.push({
      ...fromSurvey(disk, deps.newUuid()),
      wal: desiredPartition(plan.wal, carriers, deps),
      db: desiredPartition(plan.db, carriers, deps),
    });
    const { stablePath: path, model, vendor, type, bytes: sizeBytes } = disk.device;
    devices.push({ path, model, vendor, type, sizeBytes });
  }
  const isAuxIgnored = osds.length === 0 && (request.wal ?? request.db) !== null;
  // Scripts for MicroCeph search the output for these texts.
  const warnings = [
    ...(["wal", "db"] as const).flatMap((kind) =>
      [...new Set(plans.flatMap(({ [kind]: part }) => (part?.action === "reset" ? part.carrier : [])))].map(
        (path) => `${kind.toUpperCase()} carrier ${path} will be wiped/reset before partitioning`,
      ),
    ),
    ...(isAuxIgnored
      ? ["WAL/DB settings ignored because no new OSDs are being added"]
      : [...wal.warnings, ...db.warnings]),
    ...matched
      .filter((disk) => disk.wipeable && !osds.includes(disk))
      .map(
        ({ device, reasons }) =>
          `${device.stablePath} was skipped because it is not pristine: it ${reasons.join(", ")}`,
      ),
  ];
  return { wanted, refused: [], carriers: [...carriers.values()], devices, warnings };
}

function matching(
  expression: string,
  disks: readonly SurveyedDisk[],
  wipe: boolean,
  deps: ChooseDeps,
): SurveyedDisk[] {
  const parsed = parseMatch(expression);
  return disks.filter(({ device: { type, vendor, model, bytes, stablePath, path }, wipeable }) =>
    matches(
      parsed,
      {
        type,
        vendor,
        model,
        size: bytes,
        devnode: stablePath,
        kernelPath: path,
        wouldErase: wipe && wipeable,
        host: deps.host,
      },
      deps.patternTest,
    ),
  );
}

async function auxSource(
  request: AuxRequest | null,
  kind: "wal" | "db",
  disks: readonly SurveyedDisk[],
  osds: readonly SurveyedDisk[],
  deps: ChooseDeps,
): Promise<{ readonly source: AuxSource | null; readonly warnings: readonly string[] }> {
  if (request?.from.kind !== "match") return { source: null, warnings: [] };
  const role = kind.toUpperCase();
  const found = matching(request.from.expression, disks, request.wipe, deps);
  const both = found.filter((disk) => osds.includes(disk)).map(({ device }) => device.stablePath);
  if (both.length > 0)
    throw new MicrocephError("USAGE", `OSD and ${role} match sets overlap: ${both.join(", ")}`);
  const carriers: Carrier[] = [];
  const why: string[] = [];
  for (const disk of found) {
    const carrier = await carrierOf(disk, request.wipe, deps);
    if (typeof carrier === "string") why.push(carrier);
    else carriers.push(carrier);
  }
  if (carriers.length > 0) return { source: { carriers, bytes: request.from.bytes }, warnings: [] };
  // An OSD never gets its WAL or DB later, so a fault that may be temporary must not decide this.
  if (osds.length > 0 && found.some(({ isTemporary }) => isTemporary)) {
    throw new MicrocephError(
      "DISK_IN_USE",
      `--${kind}-match matches no disk that can be partitioned now: ${why.join("; ")}`,
      {
        data: { kind, why },
      },
    );
  }
  // The OSDs are still created, so that one expression suits hosts with and without a free fast disk.
  const warnings = [
    `${role} match expression resolved to no devices; proceeding without ${role}`,
    ...why.map((reason) => `--${kind}-match skipped a disk: ${reason}`),
  ];
  return { source: null, warnings };
}

/** Describes a disk as a carrier of partitions, or returns the reason why it cannot be one. */
async function carrierOf(
  { device, reasons, wipeable, partitioned }: SurveyedDisk,
  wipe: boolean,
  deps: ChooseDeps,
): Promise<Carrier | string> {
  const { stablePath: path, bytes } = device;
  if (reasons.length === 0) return { path, bytes, action: "new", taken: [] };
  if (wipe && wipeable) return { path, bytes, action: "reset", taken: [] };
  const table = partitioned ? await deps.readTable(device.path) : undefined;
  if (table !== undefined && allOurs(table) && !device.readOnly) {
    return { path, bytes, action: "append", taken: table.partitions };
  }
  return `${path} ${reasons.join(", ")}`;
}
