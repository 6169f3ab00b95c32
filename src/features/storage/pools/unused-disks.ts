import type { Condition } from "../../../api/contract/health.ts";
import type { CrushRule, OsdNode, Pool } from "../../../ceph/command/commands.ts";
import { info } from "../../monitoring/status/condition.ts";
import { listedPools } from "./copy-conditions.ts";

export interface DiskUse {
  readonly pools: readonly Pick<Pool, "crushRule">[];
  readonly rules: readonly Pick<CrushRule, "id" | "deviceClass">[];
  readonly osds: readonly Pick<OsdNode, "name" | "deviceClass" | "crushWeight">[];
}

/** Reports the disks that stay empty because every pool is restricted to another class. */
export function unusedDiskConditions({ pools, rules, osds }: DiskUse): Condition[] {
  const used = pools.map(({ crushRule }) => rules.find(({ id }) => id === crushRule)?.deviceClass);
  if (used.length === 0 || used.includes(undefined)) return [];
  const unused = osds.filter(
    ({ deviceClass, crushWeight }) => crushWeight > 0 && deviceClass !== null && !used.includes(deviceClass),
  );
  return [...Map.groupBy(unused, ({ deviceClass }) => deviceClass)].map(([deviceClass, members]) =>
    info(
      "DISK_UNUSED",
      `no pool uses the ${deviceClass} disks (${listedPools(members.map(({ name }) => name))}); create a pool with --class ${deviceClass}, or give these disks the class of the existing pools with: microceph disk set-class OSD --class ${used[0]}`,
    ),
  );
}
