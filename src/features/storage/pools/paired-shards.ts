import type { CrushRule, OsdNode, Pool } from "#ceph/command/commands.ts";
import { inClass, ruleShape } from "#ceph/plan/rule-names.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { listedPools } from "./copy-conditions.ts";

const secondDiskNeeded = defineCondition<{ host: string; disk: string; pools: string }>({
  code: "SECOND_DISK_NEEDED",
  severity: "warning",
  problem: ({ host, disk, pools }) =>
    say`with only one ${disk} on ${host}, {Ceph|the cluster} cannot place all {shards|chunks} of ${pools}, because each {host|node} stores two; the failure of a {host|node} can then stop {I/O|all access}`,
  advice: ({ host, disk }) => say`add a second ${disk} to ${host}`,
});

interface RuledPool {
  readonly name: string;
  readonly rule: string;
  /** The class from which the rule takes disks; null for all disks. */
  readonly deviceClass: string | null;
}

/**
 * A rule that puts two shards on each host also chooses a host that has only one disk, and then finds no place for the
 * second shard. Returns one condition for each such host and device class.
 */
export function secondDiskConditions(
  pools: readonly RuledPool[],
  disks: readonly Pick<OsdNode, "host" | "deviceClass">[],
): Condition[] {
  const paired = pools.filter(({ rule }) => ruleShape(rule)?.pairs !== undefined);
  return [...Map.groupBy(paired, ({ deviceClass }) => deviceClass)].flatMap(([deviceClass, members]) => {
    const names = listedPools(members.map(({ name }) => name));
    const disk = deviceClass === null ? "disk" : `${deviceClass} disk`;
    return [...Map.groupBy(inClass(disks, deviceClass), ({ host }) => host)]
      .filter(([host, own]) => host !== null && own.length === 1)
      .map(([host]) => secondDiskNeeded.raise({ host: `${host}`, disk, pools: names }));
  });
}

export interface ShardMaps {
  readonly pools: readonly Pick<Pool, "name" | "crushRule">[];
  readonly rules: readonly Pick<CrushRule, "id" | "name" | "deviceClass">[];
  readonly osds: readonly Pick<OsdNode, "host" | "deviceClass" | "crushWeight">[];
}

export function singleDiskConditions({ pools, rules, osds }: ShardMaps): Condition[] {
  const ruled = pools.flatMap(({ name, crushRule }): RuledPool[] => {
    const rule = rules.find(({ id }) => id === crushRule);
    return rule === undefined ? [] : [{ name, rule: rule.name, deviceClass: rule.deviceClass ?? null }];
  });
  const disks = osds.filter(({ crushWeight }) => crushWeight > 0);
  return secondDiskConditions(ruled, disks);
}
