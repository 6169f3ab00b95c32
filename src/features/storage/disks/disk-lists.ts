import type { ConfiguredDisk, InventoryDisk, NodeInventory } from "#api/contract/disks.ts";
import { borderedTable, type Table } from "#cli/render/table.ts";
import { bytes, naturally } from "#cli/render/words.ts";
import { isOsdDisk } from "#health/stored-sentences.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { DiskReport } from "./contract.ts";
import { dryRunFields } from "./dry-run-fields.ts";

interface ListedDisk {
  readonly Model: string;
  readonly Size: string;
  readonly Type: string;
  readonly Path: string;
}

interface JudgedDisk extends ListedDisk {
  readonly Location: string;
  readonly Reasons: readonly string[];
  /** With `--wipe` it could be added. */
  readonly Wipeable: boolean;
}

/** `microceph disk list`: the first two keys are what MicroCeph's `--json` carries. */
export interface DiskList {
  readonly ConfiguredDisks: readonly ConfiguredDisk[];
  /** Of the asked node only, as in MicroCeph: a script adds these by their paths. */
  readonly AvailableDisks: readonly ListedDisk[];
  /** Of the other members. */
  readonly RemoteDisks: readonly (ListedDisk & { readonly Location: string })[];
  readonly UnavailableDisks: readonly JudgedDisk[];
  /** The unused partitions of all members, which no other field lists. Omitted if there are none. */
  readonly Partitions?: readonly (JudgedDisk & { readonly Available: boolean })[];
  /** The devices of removed OSDs whose data is still readable. Omitted if there are none. */
  readonly UnerasedDisks?: readonly {
    readonly Location: string;
    /** Null if the node has lost its list of such devices. */
    readonly Osd: number | null;
    readonly Path: string;
    readonly State: string;
  }[];
  /** The disks without recent SMART data, by their kernel names. Omitted if there are none. */
  readonly DisksOfUnknownHealth?: readonly { readonly Location: string; readonly Name: string }[];
}

/** The first of the inventories is that of the asked node. */
export function diskList(
  configured: readonly ConfiguredDisk[],
  inventories: readonly NodeInventory[],
  hostOnly: boolean,
): DiskList {
  const [own, ...others] = inventories;
  const shown = hostOnly ? inventories.slice(0, 1) : inventories;
  const unknown = shown.flatMap(({ location, unknownHealth = [] }) =>
    unknownHealth.toSorted(naturally).map((Name) => ({ Location: location, Name })),
  );
  const UnerasedDisks = shown.flatMap(({ location, unerased = [] }) =>
    unerased.map(({ osd, path, job, reason }) => ({
      ...{ Location: location, Osd: osd, Path: path },
      State:
        reason === undefined
          ? `being erased by the job ${job.slice(0, 8)}`
          : `${osd === null ? "possibly " : ""}not erased, because ${reason}`,
    })),
  );
  const Partitions = shown.flatMap(({ location, partitions = [] }) =>
    partitions
      .toSorted((a, b) => naturally(a.path, b.path))
      .map((partition) => ({ ...judged(partition, location), Available: partition.available })),
  );
  return {
    ConfiguredDisks: configured
      .filter(({ location }) => !hostOnly || location === own?.location)
      .sort((a, b) => a.osd - b.osd),
    AvailableDisks: ordered(own?.disks ?? [], true).map(listed),
    RemoteDisks: (hostOnly ? [] : others).flatMap(({ location, disks }) =>
      ordered(disks, true).map((disk) => ({ ...listed(disk), Location: location })),
    ),
    UnavailableDisks: shown.flatMap(({ location, disks }) =>
      // What is an OSD stands among the configured ones.
      ordered(disks, false)
        .filter(({ reasons }) => !isOsdDisk(reasons))
        .map((disk) => judged(disk, location)),
    ),
    ...(Partitions.length > 0 && { Partitions }),
    ...(UnerasedDisks.length > 0 && { UnerasedDisks }),
    ...(unknown.length > 0 && { DisksOfUnknownHealth: unknown }),
  };
}

function ordered(disks: readonly InventoryDisk[], available: boolean): InventoryDisk[] {
  return disks.filter((disk) => disk.available === available).sort((a, b) => naturally(a.path, b.path));
}

function listed({ model, sizeBytes, type, path }: InventoryDisk): ListedDisk {
  return { Model: model, Size: bytes(sizeBytes), Type: type, Path: path };
}

function judged(disk: InventoryDisk, location: string): JudgedDisk {
  return { ...listed(disk), Location: location, Reasons: [...disk.reasons], Wipeable: disk.wipeable };
}

/** MicroCeph's text of it, then what MicroCeph does not tell, where there is something to tell. */
export function diskListText(list: DiskList): string {
  const table = (title: string, header: string[], rows: string[][]): string =>
    `${title}:\n${borderedTable(header, rows)}`;
  const ifAny: typeof table = (title, header, rows) =>
    rows.length === 0 ? "" : `\n${table(title, header, rows)}`;
  const columns = ["MODEL", "CAPACITY", "TYPE", "PATH"];
  const cells = ({ Model, Size, Type, Path }: ListedDisk): string[] => [Model, Size, Type, Path];
  const configured = list.ConfiguredDisks.map(({ osd, location, path }) => [String(osd), location, path]);
  const remote = list.RemoteDisks.map((disk) => [disk.Location, ...cells(disk)]);
  const { Partitions = [] } = list;
  const partitions = Partitions.filter(({ Available }) => Available).map((one) => [
    one.Location,
    ...cells(one),
  ]);
  const refused = [...list.UnavailableDisks, ...Partitions.filter(({ Available }) => !Available)];
  const unavailable = refused.map(({ Location, Size, Path, Reasons, Wipeable }) => [
    ...[Location, Size, Path, `${Reasons.join("; ")}${Wipeable ? " (--wipe discards it)" : ""}`],
  ]);
  const troubled = list.ConfiguredDisks.flatMap(
    ({ osd, location, state, reason, logLines = [], awaitsZone }) => {
      // No button: the page cannot set a zone.
      const waits = `stores no data until its node is in a zone; run: microceph cluster zone set ${shellWord(location)} ZONE --yes`;
      const reasons = [
        ...(reason === undefined ? [] : [reason]),
        ...logLines,
        ...(awaitsZone ? [waits] : []),
      ];
      if (reasons.length === 0 && (state ?? "running") === "running") return [];
      return [[String(osd), location, state ?? "", reasons.join("; ")]];
    },
  );
  const unknown = (list.DisksOfUnknownHealth ?? []).map(({ Location, Name }) => [Location, Name]);
  // The first table has MicroCeph's columns, which scripts read.
  const encryption = list.ConfiguredDisks.some(({ encrypted }) => encrypted)
    ? list.ConfiguredDisks.map((disk) => [String(disk.osd), disk.location, encryptionText(disk)])
    : [];
  return [
    table("Disks configured in MicroCeph", ["OSD", "LOCATION", "PATH"], configured),
    table("\nAvailable unpartitioned disks on this system", columns, list.AvailableDisks.map(cells)),
    ifAny("Available disks on other members", ["LOCATION", ...columns], remote),
    ifAny(
      "Available partitions (`disk add` uses one only if you name it)",
      ["LOCATION", ...columns],
      partitions,
    ),
    ifAny("Disks that are not available", ["LOCATION", "CAPACITY", "PATH", "WHY"], unavailable),
    ifAny(
      "Removed disks whose data is still readable",
      ["LOCATION", "FORMER OSD", "LAST PATH", "STATE"],
      (list.UnerasedDisks ?? []).map(({ Location, Osd, Path, State }) => [
        Location,
        String(Osd ?? "unknown"),
        Path,
        State,
      ]),
    ),
    ifAny("Encryption", ["OSD", "LOCATION", "ENCRYPTED"], encryption),
    ifAny("Disks of unknown health (no recent SMART data)", ["LOCATION", "DISK"], unknown),
    ifAny("OSDs that need attention", ["OSD", "LOCATION", "STATE", "REASON"], troubled),
  ].join("");
}

function encryptionText({ encrypted, unencrypted }: ConfiguredDisk): string {
  if (!encrypted) return "no";
  return unencrypted === undefined
    ? "yes"
    : `yes, except its ${unencrypted.map((part) => part.toUpperCase()).join(" and ")}`;
}

/** What became of the disks of one `disk add`. */
export function diskReportTable({ report }: DiskReport): Table {
  return { header: ["PATH", "STATUS"], rows: report.map(({ path, report: status }) => [path, status]) };
}

/** A dry run as the CLI prints it in JSON. */
export function dryRunData(report: DiskReport): object {
  const { warnings } = report;
  return { report: [...report.report], ...(warnings ? { warnings } : {}), ...dryRunFields(report, "") };
}

export function dryRunText({ dryRun }: DiskReport): string {
  const { devices, plan } = dryRun ?? { devices: [], plan: [] };
  const kinds = (["wal", "db"] as const).filter((kind) => plan.some((one) => one[kind] !== null));
  if (devices.length === 0 && plan.length === 0) return "No devices matched the expression.\n";
  if (kinds.length === 0 && !dryRun?.hasAuxMatch) {
    return borderedTable(
      ["PATH", "MODEL", "SIZE", "TYPE"],
      devices.map(({ path, model, sizeBytes, type }) => [path, model, bytes(sizeBytes), type]),
    );
  }
  const header = kinds.flatMap((kind) => {
    const name = kind.toUpperCase();
    return [`${name} PARENT`, `${name} PART#`, `${name} SIZE`, `${name} ACTION`];
  });
  const table = borderedTable(
    ["OSD", ...header],
    plan.map((one) => [
      one.path,
      ...kinds.flatMap((kind) => {
        const part = one[kind];
        return part === null
          ? ["", "", "", ""]
          : [part.parent, String(part.number), bytes(part.sizeBytes, " "), part.action];
      }),
    ]),
  );
  return `Planned OSD/WAL/DB provisioning:\n${table}`;
}
