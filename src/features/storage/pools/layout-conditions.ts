import type { Condition } from "../../../api/contract/health.ts";
import { minDomains } from "../../../ceph/plan/failure-domain.ts";
import { fullSize } from "../../../ceph/plan/pool-profile.ts";
import {
  disksByHost,
  fitsTwoHosts,
  type LayoutFacts,
  poolsToConvert,
  twoHostTarget,
} from "../../../ceph/plan/two-hosts.ts";
import { info, warning } from "../../monitoring/status/condition.ts";
import { listedPools } from "./copy-conditions.ts";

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
    const benefit = isAtRisk
      ? "Ceph's balancer might put three of the four copies on one host, whose failure would then block I/O; to keep three copies on different hosts"
      : "to keep three copies on different hosts and free a quarter of the space that this data uses";
    const text = `${disks.size} hosts have disks, but the cluster still keeps four copies of ${wide}; ${benefit}, run: microceph pool convert --yes`;
    return [(isAtRisk ? warning : info)("POOLS_KEEP_FOUR_COPIES", text)];
  }
  // Without a third member, the monitors do not survive the loss of a host, whatever the pools do.
  if (disks.size < 2 || members < minDomains) return [];
  if (fitsTwoHosts(osds)) {
    const exposed = names(poolsToConvert("two-hosts", pools));
    if (exposed === null) return [];
    const text = `only ${[...disks.keys()].join(" and ")} have disks, and if either host fails, some data in ${exposed} becomes unavailable or is lost; to keep two copies on each host, run: microceph pool convert`;
    return [warning("POOLS_NEED_BOTH_HOSTS", text)];
  }
  const hasThreeCopies = pools.some(
    ({ internal, size, rule }) => !internal && (size === fullSize || rule === twoHostTarget.rule),
  );
  return hasThreeCopies ? [info("HOST_HAS_ONE_DISK", oneDiskText(disks))] : [];
}

/** What pools that need two copies for a write survive on two hosts, of which at least one has a single disk. */
export function oneDiskText(disks: ReadonlyMap<string, number>): string {
  const [[small = ""] = [], [large = "", count = 0] = []] = [...disks].sort(([, a], [, b]) => a - b);
  if (count === 1) {
    return `${small} and ${large} have one disk each. If one of these hosts or disks fails, reads and writes stop until it is back, but no data is lost. To keep working, add a disk to a third host, or a second disk to both hosts`;
  }
  const loss =
    count >= fullSize
      ? `. Some data has all its copies on ${large}, and is lost if the disks of ${large} are lost`
      : "";
  return `${small} has only one disk, so it cannot hold two copies. If ${large} fails, reads and writes stop until it is back${loss}. No data is lost if ${small} or any single disk fails. To survive the failure of either host, add a second disk to ${small}, or a disk to a third host`;
}
