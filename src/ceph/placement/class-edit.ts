import { classOfRule } from "./crush-tree.ts";
import type { Bucket, CrushMap, Rule } from "./snapshot.ts";

/** A change of device classes in the CRUSH map. `crush-source-edit.ts` makes the same change in a real map. */
export type ClassChange =
  | { readonly kind: "set-osd-class"; readonly osds: readonly number[]; readonly deviceClass: string }
  /** Renames a class in its OSDs and rules, which moves no data. `rules` maps old rule names to new ones. */
  | {
      readonly kind: "rename-class";
      readonly from: string;
      readonly to: string;
      readonly rules: Readonly<Record<string, string>>;
    }
  /**
   * Restricts rules to a device class, or lifts the restriction. A restricted rule uses per-class copies of the
   * buckets, which have other IDs. CRUSH hashes those IDs, so a restriction reshuffles the data even if all OSDs have
   * that class.
   *
   * `keepsMapping` avoids the reshuffle: every bucket swaps its ID with the ID of its copy, as in
   * `crushtool --reclassify`. With `keepsMapping`, the whole change is skipped if one of the rules has a class already,
   * because a second swap would undo the first.
   */
  | {
      readonly kind: "set-rule-class";
      readonly rules: readonly string[];
      readonly deviceClass: string | null;
      readonly keepsMapping: boolean;
    };

export function withClassChange(map: CrushMap, change: ClassChange): CrushMap {
  switch (change.kind) {
    case "set-osd-class": {
      const { osds, deviceClass } = change;
      const devices = map.devices.map((device) =>
        osds.includes(device.id) ? { ...device, deviceClass } : device,
      );
      return { ...map, devices };
    }
    case "rename-class": {
      const renamed = (name: string): string => (name === change.from ? change.to : name);
      return {
        ...map,
        devices: map.devices.map(({ id, deviceClass }) => ({
          id,
          deviceClass: deviceClass && renamed(deviceClass),
        })),
        buckets: map.buckets.map((bucket) => ({
          ...bucket,
          classIds: Object.fromEntries(
            Object.entries(bucket.classIds).map(([name, id]) => [renamed(name), id]),
          ),
        })),
        rules: map.rules.map((rule) => ({
          ...(classOfRule(rule) === change.from ? withClass(rule, change.to) : rule),
          name: change.rules[rule.name] ?? rule.name,
        })),
      };
    }
    case "set-rule-class": {
      const { deviceClass, keepsMapping } = change;
      const chosen = map.rules.filter(({ name }) => change.rules.includes(name));
      if (keepsMapping && chosen.some((rule) => classOfRule(rule) !== null)) return map;
      return {
        ...map,
        rules: map.rules.map((rule) => (chosen.includes(rule) ? withClass(rule, deviceClass) : rule)),
        buckets:
          keepsMapping && deviceClass !== null ? withSwappedIds(map.buckets, deviceClass) : map.buckets,
      };
    }
  }
}

function withClass(rule: Rule, deviceClass: string | null): Rule {
  return { ...rule, steps: rule.steps.map((step) => (step.op === "take" ? { ...step, deviceClass } : step)) };
}

function withSwappedIds(buckets: readonly Bucket[], deviceClass: string): Bucket[] {
  // A bucket that an earlier simulated change has added may have no per-class copy for this device class yet. Such a
  // bucket has no ID to swap with, and gets an unused ID instead.
  let unused = Math.min(...buckets.flatMap(({ id, classIds }) => [id, ...Object.values(classIds)]));
  const newIds = new Map(buckets.map(({ id, classIds }) => [id, classIds[deviceClass] ?? --unused]));
  return buckets.map((bucket) => ({
    ...bucket,
    id: newIds.get(bucket.id) ?? bucket.id,
    classIds: { ...bucket.classIds, [deviceClass]: bucket.id },
    items: bucket.items.map(({ id, weight }) => ({ id: newIds.get(id) ?? id, weight })),
  }));
}
