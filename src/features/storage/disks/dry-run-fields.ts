import { formatBytes } from "#ids/byte-size.ts";
import type { DiskReport, PlannedPartition } from "./contract.ts";

/** A dry run in the fields of MicroCeph's reply. `gap` separates a size from its unit. */
export function dryRunFields({ dryRun }: Pick<DiskReport, "dryRun">, gap: "" | " "): object {
  const { devices = [], plan = [], hasAuxMatch = false } = dryRun ?? {};
  const partition = (one: PlannedPartition): object => ({
    kind: one.kind,
    parent_path: one.parent,
    partition: one.number,
    size: formatBytes(one.sizeBytes, gap),
    ...(one.action === "reset" ? { reset_before_use: true } : {}),
  });
  const hasPartitions = plan.some(({ wal, db }) => wal !== null || db !== null);
  const planned = plan.map(({ path, wal, db }) => ({
    osd_path: path,
    ...(wal === null ? {} : { wal: partition(wal) }),
    ...(db === null ? {} : { db: partition(db) }),
  }));
  const listed = devices.map(({ path, model, vendor, type, sizeBytes }) => ({
    path,
    model,
    size: formatBytes(sizeBytes, gap),
    type,
    vendor,
  }));
  return {
    validation_error: "",
    ...(hasPartitions || hasAuxMatch ? { dry_run_plan: planned } : {}),
    ...(hasPartitions ? {} : { dry_run_devices: listed }),
  };
}
