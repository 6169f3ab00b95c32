import type { DomainSpec } from "./crush-spec.ts";
import { domainOfRule, minDomains } from "./failure-domain.ts";
import { fullSize, minSizeFor, replicaLimit } from "./pool-profile.ts";
import { inClass, ruleShape } from "./rule-names.ts";
import { type PoolTarget, twoHostTarget } from "./two-hosts.ts";

export interface RiseFacts {
  /** All OSDs that can hold data, also those that are down or out. */
  readonly osds: readonly {
    readonly up: boolean;
    readonly reweight: number;
    readonly host: string | null;
    readonly rack: string | null;
    readonly deviceClass?: string | null;
  }[];
  readonly defaultClass: string | null;
  readonly level: DomainSpec["level"];
  /** True if new pools keep two copies on each of two hosts, and no third host is expected to add its disks. */
  readonly hasTwoHostLayout: boolean;
}

/**
 * The layout with one more copy for a pool whose number of copies the cluster chooses; null if the pool has all copies
 * that the disks allow. The placement model checks separately that the copy fits.
 */
export function nextCopy(
  { rule, size }: Pick<PoolTarget, "rule" | "size">,
  facts: RiseFacts,
): PoolTarget | null {
  const shape = ruleShape(rule);
  if (shape === null || shape.erasure) return null;
  if (size >= fullSize)
    return size === fullSize && facts.hasTwoHostLayout && domainOfRule(rule) !== null ? twoHostTarget : null;
  const all = inClass(facts.osds, shape.deviceClass ?? facts.defaultClass);
  const osds = all.filter(({ up, reweight }) => up && reweight > 0);
  // Another copy on any disk could take the space that the pool needs for a copy on each host. A host that is
  // down counts, because an outage must cause no lasting change.
  const awaitsWidening =
    shape.domain === "osd" &&
    facts.level !== "osd" &&
    new Set(all.map(({ host }) => host)).size >= minDomains;
  if (awaitsWidening || size >= Math.min(osds.length, replicaLimit(rule, osds))) return null;
  return { rule, size: size + 1, minSize: minSizeFor(size + 1) };
}
