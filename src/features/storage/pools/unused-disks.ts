import type { CrushRule, OsdNode, Pool } from "#ceph/command/commands.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, say } from "#health/text.ts";
import { listedPools } from "./copy-conditions.ts";

const diskUnused = defineCondition<{ unusedClass: string; disks: readonly string[]; usedClass: string }>({
  code: "DISK_UNUSED",
  severity: "info",
  problem: ({ unusedClass, disks }) => say`no pool uses the ${unusedClass} disks (${listedPools(disks)})`,
  advice: ({ unusedClass, usedClass }) =>
    say`create a pool with --class ${unusedClass}, or give these disks the class of the existing pools with${recommend("setDiskClass", { name: usedClass })}`,
});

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
    diskUnused.raise({
      unusedClass: `${deviceClass}`,
      disks: members.map(({ name }) => name),
      usedClass: `${used[0]}`,
    }),
  );
}
