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
 * The edit that adds the managed rule with this name; empty if the name is not that of a managed rule. If the name
 * contains no device class, the rule is restricted to `defaultClass`.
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
 * The steps of the CRUSH rule for the two-host layout. The rule chooses two OSDs on each of up to three hosts, and
 * CRUSH keeps the first four OSDs that it finds. The third host is allowed so that a pool keeps four replicas if a host
 * with only one disk joins.
 * `set_choose_tries` gives CRUSH enough tries to find the second disk of a host whose disks differ greatly in size.
 * That step comes after the choice of hosts. Otherwise clients would spend all of those tries searching for a third
 * host that does not exist. The number of tries for hosts is raised separately, and only where necessary (see
 * `triesNeeded`).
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
 * The steps of an erasure-coding rule. They are classic CRUSH steps, because no kernel client supports Ceph's newer MSR
 * (multi-step retry) rules. The rule makes more tries than the 100 of Ceph's own rule. With 100 tries, some shards get
 * no OSD if the pool needs every host and one host is much smaller than the others.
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
