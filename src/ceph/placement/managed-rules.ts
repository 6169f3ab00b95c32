import { ourRules, twoHostRule } from "../plan/failure-domain.ts";
import { type RuleShape, ruleShape } from "../plan/rule-names.ts";
import { ourRoot } from "../plan/topology.ts";
import type { CrushEdit } from "./changes.ts";
import { classOfRule, replicatedSteps } from "./crush-tree.ts";
import type { CrushMap, Rule } from "./snapshot.ts";

/** The class to which the default rules are restricted; null if they use all disks. */
export function defaultClassIn({ rules }: CrushMap): string | null {
  const rule = rules.find(({ name }) => name === ourRules.osd);
  return rule === undefined ? null : classOfRule(rule);
}

/**
 * The edit that adds a managed rule; none for any other name. A rule whose name has no device class gets
 * `defaultClass`.
 */
export function ruleChanges(name: string, defaultClass: string | null = null): CrushEdit[] {
  if (name === twoHostRule) return [{ kind: "add-rule", name, steps: twoHostSteps(defaultClass) }];
  const shape = ruleShape(name);
  if (shape === null) return [];
  const deviceClass = shape.deviceClass ?? defaultClass;
  return shape.erasure
    ? [{ kind: "add-rule", name, type: "erasure", steps: erasureSteps({ ...shape, deviceClass }) }]
    : [{ kind: "add-rule", name, steps: replicatedSteps(shape.domain, deviceClass) }];
}

/**
 * CRUSH keeps the first four OSDs that it finds. It may choose a third host, so a pool still has four replicas if a host
 * with one disk joins. The extra tries find the second disk of a host whose disks differ greatly in size. The search
 * for hosts gets more tries only where it needs them (`triesNeeded`), because clients spend all of them on the third host.
 */
export function twoHostSteps(deviceClass: string | null): Rule["steps"] {
  return [
    { op: "take", bucket: ourRoot, deviceClass },
    { op: "choose_firstn", num: 3, type: "host" },
    { op: "set_choose_tries", num: 1000 },
    { op: "choose_firstn", num: 2, type: "osd" },
    { op: "emit" },
  ];
}

/**
 * Only classic steps, because no kernel client can map an MSR rule. Ceph's own rule has 100 tries, which leaves shards
 * without an OSD if the pool needs every host and one host is much smaller than the others.
 */
function erasureSteps({ domain, pairs, deviceClass }: RuleShape): Rule["steps"] {
  const choices: Rule["steps"] =
    pairs === undefined
      ? [{ op: domain === "osd" ? "choose_indep" : "chooseleaf_indep", num: 0, type: domain }]
      : [
          { op: "choose_indep", num: pairs, type: domain },
          { op: "choose_indep", num: 2, type: "osd" },
        ];
  return [
    { op: "set_chooseleaf_tries", num: 5 },
    { op: "set_choose_tries", num: 500 },
    { op: "take", bucket: ourRoot, deviceClass },
    ...choices,
    { op: "emit" },
  ];
}
