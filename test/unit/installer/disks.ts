import type { Content } from "#ceph/disks/signature.ts";
import type { Area, DiskFacts } from "#installer/decision.ts";

export function area(number: number | null, kind: Content["kind"] | null, ...clusterState: string[]): Area {
  return { path: `/dev/sda${number ?? ""}`, number, content: kind && { kind, text: kind }, clusterState };
}

/** A blank internal SSD, unless `more` says otherwise. */
export function disk(name: string, gb: number, more: Partial<DiskFacts> = {}): DiskFacts {
  return {
    path: `/dev/${name}`,
    model: "Model",
    serial: name.toUpperCase(),
    bytes: gb * 1e9,
    medium: "SSD",
    isInternal: true,
    fault: null,
    areas: [area(null, null)],
    hasHiddenPartitions: false,
    hasOwnLayout: false,
    installation: null,
    ...more,
  };
}

/** An earlier installation with a monitor, and with an OSD in its third partition. */
export const installed: Partial<DiskFacts> = {
  hasOwnLayout: true,
  installation: "finished",
  areas: [area(null, "partition-table"), area(1, "other"), area(2, "other", "a monitor"), area(3, "osd")],
};
