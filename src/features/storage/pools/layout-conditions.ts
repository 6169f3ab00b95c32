import { minDomains } from "#ceph/plan/failure-domain.ts";
import { fullSize } from "#ceph/plan/pool-profile.ts";
import {
  disksByHost,
  fitsTwoHosts,
  type LayoutFacts,
  poolsToConvert,
  twoHostTarget,
} from "#ceph/plan/two-hosts.ts";
import { exposedToFailure } from "#health/ceph-checks.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { listedPools } from "./copy-conditions.ts";

const fourCopies = defineCondition<{ hosts: number; pools: string; isAtRisk: boolean }>({
  code: "POOLS_KEEP_FOUR_COPIES",
  severity: ({ isAtRisk }) => (isAtRisk ? "warning" : "info"),
  problem: ({ hosts, pools, isAtRisk }) =>
    say`${hosts} {hosts|nodes} have disks, but the cluster still keeps four copies of ${pools}${isAtRisk ? say`; {Ceph's balancer|it} might put three of the four copies on one {host|node}, whose failure would then block {I/O|access}` : ""}`,
  advice: ({ isAtRisk }) =>
    say`to keep three copies on different {hosts|nodes}${isAtRisk ? "" : " and free a quarter of the space that this data uses"}, ${run("convertPools", { yes: true })}`,
});

const needBothHosts = defineCondition<{ hosts: readonly string[]; pools: string }>({
  code: "POOLS_NEED_BOTH_HOSTS",
  severity: "warning",
  causes: exposedToFailure,
  problem: ({ hosts, pools }) =>
    say`only ${hosts.join(" and ")} have disks, and if either {host|node} fails, some data in ${pools} becomes unavailable or is lost`,
  advice: say`to keep two copies on each {host|node}, ${run("convertPools", { yes: false })}`,
});

/** Two hosts, of which `small` has one disk and `large` has `count` disks. */
interface UnevenHosts {
  readonly small: string;
  readonly large: string;
  readonly count: number;
}

const oneDiskEach = defineCondition<UnevenHosts>({
  code: "HOST_HAS_ONE_DISK",
  severity: "info",
  problem: ({ small, large }) =>
    say`${small} and ${large} have one disk each. If one of these {hosts|nodes} or disks fails, reads and writes stop until it is back, but no data is lost`,
  advice: say`To keep working, add a disk to a third {host|node}, or a second disk to both {hosts|nodes}`,
});

const oneDiskOnOneHost = defineCondition<UnevenHosts>({
  code: "HOST_HAS_ONE_DISK",
  severity: "info",
  problem: ({ small, large, count }) => {
    const loss =
      count >= fullSize
        ? `. Some data has all its copies on ${large}, and is lost if the disks of ${large} are lost`
        : "";
    return say`${small} has only one disk, so it cannot hold two copies. If ${large} fails, reads and writes stop until it is back${loss}. No data is lost if ${small} or any single disk fails`;
  },
  advice: ({ small }) =>
    say`To survive the failure of either {host|node}, add a second disk to ${small}, or a disk to a third {host|node}`,
});

/** Reports pools whose layout does not suit the hosts that have disks. Ceph's own pools alone are not worth a report. */
export function layoutConditions({
  members,
  osds,
  pools,
}: Pick<LayoutFacts, "members" | "osds" | "pools">): Condition[] {
  const disks = disksByHost(osds);
  const names = (chosen: LayoutFacts["pools"]): string | null =>
    chosen.every(({ internal }) => internal) ? null : listedPools(chosen.map(({ name }) => name));

  if (disks.size >= minDomains) {
    const wide = names(poolsToConvert("three-replicas", pools));
    if (wide === null) return [];
    // Ceph's balancer takes the replicas to be in pairs. Next to a single replica, it may add a third one to a pair.
    const isAtRisk = [...disks.values()].includes(1);
    return [fourCopies.raise({ hosts: disks.size, pools: wide, isAtRisk })];
  }
  // Without a third member, the monitors do not survive the loss of a host, whatever the pools do.
  if (disks.size < 2 || members < minDomains) return [];
  if (fitsTwoHosts(osds)) {
    const exposed = names(poolsToConvert("two-hosts", pools));
    if (exposed === null) return [];
    return [needBothHosts.raise({ hosts: [...disks.keys()], pools: exposed })];
  }
  const hasThreeCopies = pools.some(
    ({ internal, size, rule }) => !internal && (size === fullSize || rule === twoHostTarget.rule),
  );
  return hasThreeCopies ? [oneDisk(disks)] : [];
}

/** What pools that need two copies for a write survive on two hosts, of which at least one has a single disk. */
export function oneDiskText(disks: ReadonlyMap<string, number>): string {
  return oneDisk(disks).text;
}

function oneDisk(disks: ReadonlyMap<string, number>): Condition {
  const [[small = ""] = [], [large = "", count = 0] = []] = [...disks].sort(([, a], [, b]) => a - b);
  return (count === 1 ? oneDiskEach : oneDiskOnOneHost).raise({ small, large, count });
}
