import type { CrushTree } from "./crush-tree.ts";
import type { GroupFacts, Rule } from "./snapshot.ts";

type OsdSet = readonly (number | null)[];

/**
 * Returns a function that applies a placement group's upmaps to the result of CRUSH (`OSDMap::_apply_upmap`). The
 * function ignores the upmaps that the monitors would delete (`OSDMap::check_pg_upmaps`), which are those that:
 * - leave a shard without a usable OSD,
 * - put two replicas into one failure domain of a `chooseleaf` step, or
 * - use more buckets than a `choose` step selects.
 *
 * The monitors keep an upmap that only puts more replicas into one bucket of a `choose` step.
 */
export function upmapper(
  tree: CrushTree,
  rule: Rule,
  osdsIn: ReadonlySet<number>,
): (group: GroupFacts, raw: OsdSet) => OsdSet {
  const usable = new Set(tree.osdsOfRule(rule).filter((osd) => osdsIn.has(osd)));
  const steps = rule.steps.flatMap((step) => ("type" in step && step.type !== "osd" ? [step] : []));
  const spread = (osds: OsdSet, type: string): number =>
    new Set(osds.flatMap((osd) => (osd === null ? [] : [tree.above(osd, type)]))).size;

  return ({ upmap, upmapItems = [] }, raw) => {
    if (upmap === undefined && upmapItems.length === 0) return raw;
    const mapped = [...(upmap?.length === raw.length ? upmap : raw)];
    for (const [from, to] of upmapItems) {
      const index = mapped.indexOf(from);
      if (index >= 0 && osdsIn.has(to) && !mapped.includes(to)) mapped[index] = to;
    }
    const isValid =
      mapped.every((osd) => osd !== null && usable.has(osd)) &&
      steps.every(({ op, num, type }) =>
        op.startsWith("chooseleaf")
          ? spread(mapped, type) >= spread(raw, type)
          : num <= 0 || spread(mapped, type) <= num,
      );
    return isValid ? mapped : raw;
  };
}
