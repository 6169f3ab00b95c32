import type { CrushRule } from "../command/commands.ts";
import { type FailureDomain, ourRules } from "./failure-domain.ts";

/** The properties of a managed CRUSH rule. The rule's name encodes all of these properties. */
export interface RuleShape {
  readonly erasure: boolean;
  readonly domain: FailureDomain;
  /** The number of hosts that hold two shards each. Absent if every failure domain holds one replica or shard. */
  readonly pairs?: number;
  /**
   * The rule's device class. Null means that the rule uses the same disks as the default rules: all disks, or the class
   * to which the default rules have been restricted.
   */
  readonly deviceClass: string | null;
}

const namePattern = /^microceph_(auto|erasure)_(?:(osd|host|rack)|([2-9])x2)(?:_(hdd|ssd|nvme))?$/;

/** For example `microceph_auto_host`, `microceph_auto_host_ssd` or `microceph_erasure_3x2_hdd`. */
export function ruleName({ erasure, domain, pairs, deviceClass }: RuleShape): string {
  const spread = pairs === undefined ? domain : `${pairs}x2`;
  return `microceph_${erasure ? "erasure" : "auto"}_${spread}${deviceClass === null ? "" : `_${deviceClass}`}`;
}

/**
 * Parses the name of a managed CRUSH rule. Returns null for the two-host rule, and for every rule that is not managed.
 */
export function ruleShape(name: string): RuleShape | null {
  const [, kind, level, pairs, deviceClass = null] = namePattern.exec(name) ?? [];
  if (kind === undefined || (kind === "auto" && pairs !== undefined)) return null;
  const domain = level === "osd" || level === "rack" ? level : "host";
  return {
    erasure: kind === "erasure",
    domain,
    deviceClass,
    ...(pairs !== undefined && { pairs: Number(pairs) }),
  };
}

/** The same managed rule with another failure domain. Null if the rule is not managed. */
export function ruleAtLevel(name: string, domain: FailureDomain): string | null {
  const shape = ruleShape(name);
  return shape && ruleName({ erasure: shape.erasure, deviceClass: shape.deviceClass, domain });
}

/**
 * The device class to which the default rules are restricted; null if they use all disks. One rule is enough to check,
 * because all default rules always have the same class.
 */
export function defaultClassOf(rules: readonly Pick<CrushRule, "name" | "deviceClass">[]): string | null {
  return rules.find(({ name }) => name === ourRules.osd)?.deviceClass ?? null;
}

/** The OSDs of a device class; all OSDs if no class is given. */
export function inClass<Osd extends { readonly deviceClass?: string | null }>(
  osds: readonly Osd[],
  deviceClass: string | null | undefined,
): readonly Osd[] {
  return deviceClass == null ? osds : osds.filter((osd) => osd.deviceClass === deviceClass);
}
