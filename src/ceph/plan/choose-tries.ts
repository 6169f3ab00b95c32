import type { OsdNode } from "../command/commands.ts";
import { twoHostRule } from "./failure-domain.ts";
import { inClass } from "./rule-names.ts";

/** Ceph's default for `choose_total_tries`, the number of attempts that CRUSH makes to place a replica. */
export const defaultTries = 50;
/**
 * The values to which `choose_total_tries` may be raised. There are only a few values, so that the CRUSH map rarely has
 * to change as the cluster grows.
 */
const raised = [200, 1_000, 5_000] as const;
/** The accepted probability that CRUSH fails to place a replica of a placement group. */
const tolerated = 1e-6;

type WeightedOsd = Pick<OsdNode, "name" | "host" | "rack" | "crushWeight" | "reweight"> &
  Partial<Pick<OsdNode, "deviceClass">>;

/** A pool whose replicas are spread over failure domains of one type. */
export interface SpreadPool {
  readonly size: number;
  /** `osd`, `host` or `rack`. */
  readonly over: string | null;
  /** The name of the pool's CRUSH rule. */
  readonly rule?: string;
  /** The device class to which the rule is restricted. */
  readonly deviceClass?: string | null;
}

/**
 * The two-host rule chooses two or three hosts. For the number of CRUSH tries, a pool with that rule is therefore
 * treated like two pools over hosts, one of size 2 and one of size 3. The choice of OSDs within a host is ignored here,
 * because the rule sets its own number of tries for that step.
 */
const twoHostSpreads: readonly SpreadPool[] = [
  { size: 2, over: "host" },
  { size: 3, over: "host" },
];

/**
 * The number of attempts that CRUSH needs to place every replica. CRUSH draws failure domains by weight, and draws
 * again if the domain already has a replica. Of three hosts with the weights 10, 3 and 1, the small host is drawn once
 * in fourteen attempts. With Ceph's 50 attempts, two placement groups in a hundred would get no replica on the small
 * host.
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

/** The weights of the failure domains that can take data, heaviest first, and the total weight of all domains. */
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
    // CRUSH also draws an OSD that is out, and then rejects it. Such an OSD counts only towards the total.
    const weight = osd.crushWeight * osd.reweight;
    if (weight > 0) usable.set(place, (usable.get(place) ?? 0) + weight);
  }
  return { usable: [...usable.values()].sort((a, b) => b - a), total };
}

/**
 * The number of tries that CRUSH needs to place the last replica of a placement group. The worst case is assumed: the
 * other replicas already occupy the failure domains with the highest weights.
 */
function triesFor({ usable, total }: Places, copies: number): number {
  // If there are too few failure domains, more attempts do not help.
  if (usable.length < copies) return 0;
  const left = usable.slice(copies - 1).reduce((sum, weight) => sum + weight, 0);
  return left >= total ? 1 : Math.ceil(Math.log(tolerated) / Math.log(1 - left / total));
}
