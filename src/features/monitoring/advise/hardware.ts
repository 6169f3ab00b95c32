import type { InventoryDisk } from "#api/contract/disks.ts";
import type { DaemonGroup } from "#ceph/plan/memory-budget.ts";

export interface Disk {
  readonly deviceClass: string;
  readonly bytes: number;
  /** True for an OSD whose database is on another device. */
  readonly hasDb?: boolean | undefined;
}

export interface HostHardware {
  readonly name: string;
  readonly osds: readonly Disk[];
  /** The disks that are available for new OSDs. */
  readonly free: readonly Pick<InventoryDisk, "path" | "sizeBytes" | "type" | "rotational">[];
  /** Undefined if the host's memory is unknown. */
  readonly memory?: { readonly budgetBytes: number; readonly daemons: readonly DaemonGroup[] } | undefined;
}

/** Everything that the advice follows from. */
export interface Hardware {
  readonly hosts: readonly HostHardware[];
  /** The users' pools, with the class of each; null means all disks alike. */
  readonly pools: readonly {
    readonly name: string;
    readonly deviceClass: string | null;
    /** Set for the metadata pool of a file system. */
    readonly holdsMetadata?: true | undefined;
  }[];
}

export function totalBytes(disks: readonly Pick<Disk, "bytes">[]): number {
  return disks.reduce((sum, { bytes }) => sum + bytes, 0);
}
