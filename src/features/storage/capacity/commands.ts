import { type CliCommand, command } from "#cli/command.ts";
import { parseDuration } from "#cli/duration.ts";
import { confirmOption } from "#cli/option-values.ts";
import type { Paint } from "#cli/render/paint.ts";
import { alignedTable } from "#cli/render/table.ts";
import { bytes, line, moment, naturally } from "#cli/render/words.ts";
import { labelled } from "#features/cluster/mesh/status-text.ts";
import type { Capacity, CapacityPlan, HostCapacity, PoolCapacity } from "./contract.ts";
import { headroomRows } from "./headroom-text.ts";
import { heldSnapshotsText, listed, percent } from "./words.ts";

export const commands: CliCommand[] = [
  command(
    "capacity",
    "Show free space and which failures the cluster survives; --add NODE=SIZE predicts the effect of a new disk",
  ),

  command(
    "capacity [show]",
    "Show which failures the cluster survives and how much each pool can still store",
  )
    .option(
      "--add <node=size>",
      "show how much space a new disk would add, for example n2=4T or n2=2x500GiB:ssd; T and TB are powers of ten, as on a disk's label; repeat the option for more disks",
      (disk: string, before: readonly string[] = []) => [...before, disk],
    )
    .run(({ client, print, paint }, { add }) =>
      add === undefined
        ? print(client.capacity(), (report) => capacityText(report, new Date().toISOString(), paint))
        : print(client.planCapacity({ add }), (plan) => planText(plan, paint)),
    ),

  command(
    "capacity raise-full-ratio",
    "Raise Ceph's full ratio for a limited time, so that you can delete data from a full cluster",
  )
    .option("--for <duration>", "time until the ratio is restored, at most 4h (default: 30m)", parseDuration)
    .option(confirmOption, "allow a ratio above 97 %; an OSD that then runs out of space may not start again")
    .run(({ client, print }, { for: seconds, yesIReallyMeanIt: confirmed }) =>
      print(
        client.raiseFullRatio({ seconds, confirmed }),
        ({ original, raised, until }) =>
          line(`Raised the full ratio from ${percent(original)} to ${percent(raised)}. Delete data now.`) +
          line("The cluster also starts to free the space of any deleted S3 objects.") +
          line("Keep all programs that write to the cluster stopped, or they will use up the extra space.") +
          line(`The ratio is restored as soon as enough is deleted, or at ${moment(until)} UTC.`),
      ),
    ),

  command("capacity restore-full-ratio", "Restore the full ratio now, after it was raised temporarily").run(
    ({ client, print }) =>
      print(client.restoreFullRatio(), ({ ratio }) => line(`Restored the full ratio to ${percent(ratio)}.`)),
  ),
];

export function capacityText(report: Capacity, now: string, paint: Paint): string {
  const pools = report.pools.filter(({ internal }) => !internal);
  const rows = pools.map((pool) => [
    pool.pool,
    size(pool.storedBytes),
    snapshotText(pool),
    size(pool.writableBytes),
    pool.limit,
    fullText(pool),
    pool.survives.hosts === null ? "unknown" : pool.survives.text,
  ]);
  const notes = [
    ...(pools.some(({ snapshotBytes }) => snapshotBytes)
      ? [
          "IN SNAPSHOTS is part of STORED. It is an estimate, because Ceph reports the number of objects in snapshots but not their size.",
        ]
      : []),
    ...(report.heldShares ? [`${heldSnapshotsText(report.heldShares)}.`] : []),
    ...(report.recycledBytes
      ? [`The recycle bins of the shares hold ${size(report.recycledBytes)}, which is part of STORED.`]
      : []),
    ...(report.deletedObjectBytes
      ? [`Deleted S3 objects still use about ${size(report.deletedObjectBytes)}, which is part of STORED.`]
      : []),
    ...(pools.length > 1
      ? ["Pools share the disks, so each WRITABLE figure assumes that no other pool grows."]
      : []),
    ...(pools.some((pool) => fullText(pool) === "unknown")
      ? ["The column FULL BY shows a forecast after usage has been recorded for one day."]
      : []),
  ];
  return [
    labelled(headroomRows(report, now), paint),
    table(["POOL", "STORED", "IN SNAPSHOTS", "WRITABLE", "LIMIT", "FULL BY", "SURVIVES"], rows, paint) +
      notes.map(line).join(""),
    hostTable(report.hosts, paint),
  ]
    .filter((part) => part !== "")
    .join("\n");
}

function snapshotText({ snapshotBytes = null }: PoolCapacity): string {
  return snapshotBytes ? `about ${size(snapshotBytes)}` : size(snapshotBytes);
}

function fullText({ writableBytes, fullAt, growthBytesPerDay }: PoolCapacity): string {
  if (writableBytes === 0) return "now";
  if (fullAt !== null) return fullAt.slice(0, 10);
  return growthBytesPerDay === null || writableBytes === null ? "unknown" : "not in sight";
}

export function planText(
  { disks, pools, survives, hosts, movedBytes, adds, notes }: CapacityPlan,
  paint: Paint,
): string {
  const added = disks.map(
    ({ host, sizeBytes, deviceClass }) =>
      `${Number((sizeBytes / 1e12).toPrecision(3))} TB = ${size(sizeBytes)}${deviceClass === null ? "" : ` (${deviceClass})`} in ${host}`,
  );
  const rows = pools.map(({ before, after }) => {
    const gain = (after.writableBytes ?? Number.NaN) - (before.writableBytes ?? Number.NaN);
    const gainText = Number.isNaN(gain) ? "unknown" : `${gain < 0 ? "-" : "+"}${size(Math.abs(gain))}`;
    return [
      before.pool ?? "(a new pool)",
      size(before.writableBytes),
      size(after.writableBytes),
      gainText,
      after.limit,
    ];
  });
  const summary: [string, string][] = [
    ["Adding", `${listed(added)}; nothing was changed`],
    ["Moves", size(movedBytes)],
    ["Survives", survives.text],
  ];
  return [
    labelled(summary, paint) + [adds?.text ?? [], notes].flat().map(line).join(""),
    table(["POOL", "WRITABLE", "WITH DISKS", "GAIN", "LIMIT"], rows, paint),
    hostTable(hosts, paint),
  ].join("\n");
}

function hostTable(hosts: readonly HostCapacity[], paint: Paint): string {
  const rows = hosts
    .toSorted((a, b) => naturally(a.host, b.host))
    .map(({ host, sizeBytes, usedBytes, strandedBytes }) => [
      host,
      size(sizeBytes),
      size(usedBytes),
      size(strandedBytes),
    ]);
  const note = "STRANDED space cannot be used, because a smaller host or a fuller disk fills up first.\n";
  return rows.length === 0 ? "" : table(["HOST", "SIZE", "USED", "STRANDED"], rows, paint) + note;
}

function table(header: readonly string[], rows: readonly (readonly string[])[], paint: Paint): string {
  const cells = rows.map((row) => row.map((text) => ({ text })));
  return rows.length === 0 ? "" : alignedTable(header, cells, paint);
}

function size(count: number | null): string {
  return count === null ? "unknown" : bytes(count, " ");
}
