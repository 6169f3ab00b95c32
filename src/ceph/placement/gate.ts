import { shortList } from "#ids/counted.ts";
import { isCephsOwn } from "../plan/pool-profile.ts";
import type { Change } from "./changes.ts";
import type { Forecast, PoolForecast } from "./forecast.ts";
import { obstaclesOf, poolNamed } from "./obstacles.ts";
import type { PlacementModel } from "./placement-model.ts";
import { hasRacks, type Roles, type RoleTolerance, roleTolerances } from "./roles.ts";
import type { PlacementSnapshot } from "./snapshot.ts";

/**
 * A function that predicts the cluster after the given changes. It always starts from the same snapshot of Ceph's maps.
 */
export type Predict = (changes: readonly Change[]) => Promise<Forecast>;

export function predictor(
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  signal: AbortSignal | undefined,
): Predict {
  return (changes) => model.predict(snapshot, changes, signal);
}

export interface ProposedChange {
  readonly changes: readonly Change[];
  /** Other changes that will happen in any case, such as removals that were requested earlier. */
  readonly given?: readonly Change[];
  /** Where the monitors and metadata servers run without the change, and with it. Omitted if that is not known. */
  readonly roles?: { readonly before: Roles; readonly after: Roles } | undefined;
}

export interface Verdict {
  readonly before: Forecast;
  readonly after: Forecast;
  /**
   * The reasons why the change must not be made. Each reason is a sentence without a final full stop, as in `losses`.
   */
  readonly obstacles: readonly string[];
  /**
   * The kinds of failure that the cluster survives now, but would not survive after the change. If there are any, the
   * operator must confirm the change.
   */
  readonly losses: readonly string[];
}

/**
 * The safety check for every change of the CRUSH map, of a pool's rule or of the set of hosts. It compares two
 * predictions, one without the change and one with it. Both describe the cluster after Ceph has finished moving data.
 * The check changes nothing.
 */
export async function judgeChange(
  snapshot: PlacementSnapshot,
  { changes, given = [], roles }: ProposedChange,
  predict: Predict,
): Promise<Verdict> {
  const before = await predict(given);
  const after = await predict([...given, ...changes]);
  // Losses of fault tolerance are judged as if all OSDs were running, because a current outage would otherwise hide
  // those losses.
  const down = snapshot.osds.flatMap(({ id, up }) => (up ? [] : id));
  const started = { kind: "start-osds", osds: down } as const;
  const [whole, wholeAfter] =
    down.length === 0
      ? [before, after]
      : [await predict([started, ...given]), await predict([started, ...given, ...changes])];
  // OSDs that Ceph has marked out may come back, so the change must also be valid when they are in again.
  const returned: Change = { ...started, marksIn: true };
  const [full, fullAfter] = snapshot.osds.some(({ up, reweight }) => !up && reweight === 0)
    ? [await predict([returned, ...given]), await predict([returned, ...given, ...changes])]
    : [whole, wholeAfter];
  const obstacles = obstaclesOf(before, after);
  const clientPools = snapshot.pools.filter(({ name, applications }) => !isCephsOwn(name, applications));
  const names = clientPools.map(({ name }) => name);
  return {
    before,
    after,
    obstacles: obstacles.length > 0 ? obstacles : obstaclesOf(full, fullAfter),
    losses: lossesOf(whole, wholeAfter, names, roles),
  };
}

const failures = { disks: "disk", osds: "single OSD", hosts: "host", racks: "rack" } as const;

/**
 * Describes the fault tolerance that a change would take away. Each affected pool is named once, with the smallest
 * failure (of a disk, a host or a rack) that the pool would no longer survive. A single OSD is named only if it shares
 * its disk, so that the pool never survived the failure of that disk.
 */
function lossesOf(
  before: Forecast,
  after: Forecast,
  names: readonly string[],
  roles: ProposedChange["roles"],
): string[] {
  const [was, is] = roles ? [roleTolerances(roles.before), roleTolerances(roles.after)] : [[], []];
  const levels =
    hasRacks(before) && hasRacks(after)
      ? (["disks", "osds", "hosts", "racks"] as const)
      : (["disks", "osds", "hosts"] as const);
  const reported = new Set<string>();
  return levels.flatMap((level) => {
    const weakRole = (daemons: readonly RoleTolerance[]): RoleTolerance | undefined =>
      daemons.find((tolerance) => (level === "hosts" || level === "racks") && tolerance[level] < 1);
    const survives = (pool: PoolForecast | undefined, daemons: readonly RoleTolerance[]): boolean =>
      pool === undefined || (pool.tolerates[level] > 0 && weakRole(daemons) === undefined);
    const weakened = names.filter(
      (name) =>
        !reported.has(name) &&
        survives(poolNamed(before, name), was) &&
        !survives(poolNamed(after, name), is),
    );
    if (weakened.length === 0) return [];
    for (const name of weakened) reported.add(name);
    const cause = weakRole(is);
    const failure = `would no longer survive the failure of a ${failures[level]}`;
    if (cause !== undefined) return `the cluster ${failure} (${cause.effect})`;
    return `${shortList(weakened, 3)} ${failure}`;
  });
}
