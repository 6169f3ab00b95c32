import type { Condition } from "../../../api/contract/health.ts";
import type { CrushRule, OsdNode, Pool } from "../../../ceph/command/commands.ts";
import { inClass, ruleShape } from "../../../ceph/plan/rule-names.ts";
import { warning } from "../../monitoring/status/condition.ts";
import { listedPools } from "./copy-conditions.ts";

interface RuledPool {
  readonly name: string;
  readonly rule: string;
  /** The class from which the rule takes disks; null for all disks. */
  readonly deviceClass: string | null;
}

/**
 * A rule that puts two shards on each host also chooses a host that has only one disk, and then finds no place for the
 * second shard. Returns one sentence for each such host and device class.
 */
export function singleDiskWarnings(
  pools: readonly RuledPool[],
  disks: readonly Pick<OsdNode, "host" | "deviceClass">[],
): string[] {
  const paired = pools.filter(({ rule }) => ruleShape(rule)?.pairs !== undefined);
  return [...Map.groupBy(paired, ({ deviceClass }) => deviceClass)].flatMap(([deviceClass, members]) => {
    const names = listedPools(members.map(({ name }) => name));
    const disk = deviceClass === null ? "disk" : `${deviceClass} disk`;
    return [...Map.groupBy(inClass(disks, deviceClass), ({ host }) => host)]
      .filter(([host, own]) => host !== null && own.length === 1)
      .map(
        ([host]) =>
          `with only one ${disk} on ${host}, Ceph cannot place all shards of ${names}, because each host stores two; the failure of a host can then stop I/O; add a second ${disk} to ${host}`,
      );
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
  return singleDiskWarnings(ruled, disks).map((text) => warning("SECOND_DISK_NEEDED", text));
}
