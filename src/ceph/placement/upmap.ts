import { type CrushTree, domainsOf } from "./crush-tree.ts";
import type { GroupFacts, Rule } from "./snapshot.ts";

type OsdSet = readonly (number | null)[];

/**
 * Returns a function that applies a group's upmap exceptions to the result of CRUSH (`OSDMap::_apply_upmap`). The
 * monitors delete an exception that leads to an OSD which the rule cannot use, or that puts more replicas into one
 * failure domain (`OSDMap::check_pg_upmaps`), so such an exception is ignored.
 */
export function upmapper(
  tree: CrushTree,
  rule: Rule,
  osdsIn: ReadonlySet<number>,
): (group: GroupFacts, raw: OsdSet) => OsdSet {
  const usable = new Set(tree.osdsOfRule(rule).filter((osd) => osdsIn.has(osd)));
  const domains = domainsOf(rule);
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
      mapped.every((osd) => osd === null || usable.has(osd)) &&
      domains.every((type) => spread(mapped, type) >= spread(raw, type));
    return isValid ? mapped : raw;
  };
}
