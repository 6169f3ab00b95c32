import type { SharedHosts } from "#ceph/plan/shared-hosts.ts";
import { exposedToFailure } from "#health/ceph-checks.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, run, say, type Text } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";

/** Pools that are named; more are counted. */
const named = 3;

const shareHost = { code: "COPIES_SHARE_HOST", causes: exposedToFailure } as const;
const sharing = (pools: readonly string[]): Text =>
  say`copies of ${listedPools(pools)} might be stored on the same {host|node}`;

const tooFewHosts = defineCondition<SharedHosts>({
  ...shareHost,
  severity: "info",
  problem: ({ pools, hosts }) =>
    say`all ${sharing(pools)}${hosts === 2 ? say` and be lost if that {host|node} fails` : ""}`,
  advice: ({ hosts }) =>
    hosts === 2 ? say`add disks on a third {host|node} to keep the copies apart` : null,
});

const classOnFewHosts = defineCondition<SharedHosts>({
  ...shareHost,
  severity: "warning",
  problem: ({ pools, hosts }) =>
    say`${sharing(pools)}, because their device class is on only ${hosts} {host|node}${hosts === 1 ? "" : "s"}`,
  advice: say`add disks of that class to other {hosts|nodes}, or let the pools of the default class use all disks${recommend("useAllClasses")}`,
});

const ruleTooNarrow = defineCondition<SharedHosts>({
  ...shareHost,
  severity: "warning",
  problem: ({ pools, hosts }) => say`${sharing(pools)}, although ${hosts} {hosts|nodes} have disks`,
  advice: ({ pools: [pool = "POOL", other], mendedBy }) => {
    if (typeof mendedBy === "string") return say`to fix this, ${run("widenFailureDomain", { yes: false })}`;
    const words = [other === undefined ? pool : "POOL", "crush_rule", mendedBy.rule ?? "RULE"];
    return say`to fix this, ${run("ceph", { calls: [`osd pool set ${words.map(shellWord).join(" ")}`] })}`;
  },
});

/** Copies that a lost host may take together, with what keeps them apart. */
export function copyConditions(found: readonly SharedHosts[]): Condition[] {
  return found.map((shared) => {
    if (shared.mendedBy === "hosts") return tooFewHosts.raise(shared);
    return (shared.mendedBy === "class" ? classOnFewHosts : ruleTooNarrow).raise(shared);
  });
}

export function listedPools(pools: readonly string[]): string {
  return shortList(pools, named);
}
