import type { OsdNode } from "../command/commands.ts";
import { twoHostRule } from "./failure-domain.ts";
import { inClass } from "./rule-names.ts";

/** How often CRUSH looks for a place of a copy unless it is told otherwise. */
export const defaultTries = 50;
/** What it is told instead: few values, so that few changes of the map follow as a cluster grows. */
const raised = [200, 1_000, 5_000] as const;
/** One placement group in a million may stay without a copy. */
const tolerated = 1e-6;

type WeightedOsd = Pick<OsdNode, "name" | "host" | "rack" | "crushWeight" | "reweight"> &
  Partial<Pick<OsdNode, "deviceClass">>;

/** Copies that lie in different places of one kind. */
export interface SpreadPool {
  readonly size: number;
  /** `osd`, `host` or `rack`. */
  readonly over: string | null;
  /** The name of the pool's CRUSH rule. */
  readonly rule?: string;
  /** The device class to which the rule is restricted. */
  readonly deviceClass?: string | null;
}

/** The two-host rule chooses two or three hosts. It sets its own number of tries for the OSDs within a host. */
const twoHostSpreads: readonly SpreadPool[] = [
  { size: 2, over: "host" },
  { size: 3, over: "host" },
];

/**
 * How often CRUSH must look for a place of each copy. It draws places by their weight and draws again when it meets
 * one that has a copy: of three hosts that weigh 10, 3 and 1, the small one is drawn once in fourteen times, and with
 * Ceph's fifty tries two groups of a hundred would never find it.
 */
export function triesNeeded(osds: readonly WeightedOsd[], pools: readonly SpreadPool[]): number {
  const spreads = pools.flatMap((pool) =>
    pool.rule === twoHostRule ? twoHostSpreads.map((spread) => ({ ...pool, ...spread })) : [pool],
  );
  const needed = Math.max(
    0,
    ...spreads.map(({ size, over, deviceClass }) =>
      triesFor(placesOf(inClass(osds, deviceClass), over), size),
    ),
  );
  if (needed <= defaultTries) return defaultTries;
  return raised.find((tries) => tries >= needed) ?? raised[raised.length - 1] ?? defaultTries;
}

/** Weights of the places in which an OSD takes data, the heaviest first, and what all weigh. */
interface Places {
  readonly usable: readonly number[];
  readonly total: number;
}

function placesOf(osds: readonly WeightedOsd[], over: string | null): Places {
  const usable = new Map<string, number>();
  let total = 0;
  for (const osd of osds) {
    const place = over === "host" ? osd.host : over === "rack" ? osd.rack : osd.name;
    if (place === null) continue;
    total += osd.crushWeight;
    // One that is out is drawn, too, and refused.
    const weight = osd.crushWeight * osd.reweight;
    if (weight > 0) usable.set(place, (usable.get(place) ?? 0) + weight);
  }
  return { usable: [...usable.values()].sort((a, b) => b - a), total };
}

/** In the worst case the other copies lie in the heaviest places. */
function triesFor({ usable, total }: Places, copies: number): number {
  // Where places are missing, no number of tries finds one.
  if (usable.length < copies) return 0;
  const left = usable.slice(copies - 1).reduce((sum, weight) => sum + weight, 0);
  return left >= total ? 1 : Math.ceil(Math.log(tolerated) / Math.log(1 - left / total));
}
