// Ceph's warning about pools with one copy, with the advice that suits this cluster.
import { fullSize } from "#ceph/plan/pool-profile.ts";
import { checkTraits } from "#health/ceph-checks.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, run, say, withCommand, worded } from "#health/text.ts";
import type { PoolCapacity } from "./contract.ts";

/** Advice has a limited length. The pools that a command omits are named once it has run. */
const longestNames = 600;

type SinglePool = Pick<PoolCapacity, "pool" | "places">;

const traits = { ...checkTraits("POOL_NO_REDUNDANCY"), severity: "warning" } as const;
const problem = say`a pool has a single {replica|copy}, so one disk failure loses data`;

const awaitsCopy = defineCondition<{ hasPlace: boolean }>({
  ...traits,
  problem,
  advice: ({ hasPlace }) =>
    hasPlace
      ? say`the cluster adds a copy by itself as soon as it fits. If this warning stays, add a disk${worded(say`; to see what the copy waits for, ${run("explain", { subject: "pool-copies" })}`, withCommand("addDisk"))}`
      : say`add a disk, if possible on another {host|node}; the cluster then adds a copy by itself${recommend("addDisk")}`,
});

const keepsOneCopy = defineCondition<{ pools: readonly string[]; places: number }>({
  ...traits,
  problem,
  advice: ({ pools, places }) => {
    const command = run("addCopy", { size: Math.min(fullSize, Math.max(2, places)), pools });
    return places < 2 ? say`add a disk, then ${command}` : say`to add copies, ${command}`;
  },
});

/** `rising` names the pools whose number of copies the cluster raises by itself. */
export function singleCopyFindings(pools: readonly SinglePool[], rising: readonly string[]): Condition[] {
  const fixed = pools.filter(({ pool }) => !rising.includes(pool));
  if (fixed.length === 0)
    return pools.length === 0
      ? []
      : [awaitsCopy.raise({ hasPlace: pools.every(({ places }) => places > 1) })];
  const names = fixed.map(({ pool }) => pool);
  return [
    keepsOneCopy.raise({
      pools: names.filter((_, index) => names.slice(0, index).join(" ").length < longestNames),
      places: Math.min(...fixed.map(({ places }) => places)),
    }),
  ];
}
