export const mib = 2 ** 20;
const gib = 2 ** 30;

/**
 * A type of daemon whose cache size is set by a Ceph option, called the daemon's memory target. All sizes are values of
 * that option, in bytes.
 */
export interface Tunable {
  readonly option: string;
  readonly minimum: number;
  readonly recommended: number;
  readonly cephDefault: number;
  /** The memory that the daemon is expected to use if its option has the value `target`. */
  readonly use: (target: number) => number;
}

/**
 * The memory targets of each type of daemon, and the facts about Ceph behind the numbers:
 * - OSD: Ceph refuses a target below 896 MiB, advises against less than 2 GiB, and asks for 20 % of spare memory.
 * - Metadata server: the limit covers only the cache, which may exceed the limit by half before Ceph warns
 *   (mds_health_cache_threshold).
 * - Monitor: Ceph ignores a target that does not exceed rocksdb_cache_size, 512 MiB (OSDMonitor::_set_cache_ratios).
 *   Ceph reserves 768 MiB of the target for memory other than the cache, and a small cluster's monitor needs less than
 *   that.
 */
const tunables: ReadonlyMap<string, Tunable> = new Map(
  Object.entries<Tunable>({
    osd: {
      option: "osd_memory_target",
      minimum: 896 * mib,
      recommended: 2 * gib,
      cephDefault: 4 * gib,
      use: (target) => 1.2 * target,
    },
    mon: {
      option: "mon_memory_target",
      minimum: 640 * mib,
      recommended: 768 * mib,
      cephDefault: 2 * gib,
      use: (target) => Math.max(target - 256 * mib, 384 * mib),
    },
    mds: {
      option: "mds_cache_memory_limit",
      minimum: 128 * mib,
      recommended: 512 * mib,
      cephDefault: 4 * gib,
      use: (target) => 1.5 * target,
    },
  }),
);

/**
 * Estimates for the processes that have no memory target. `ownBytes` covers microcephd, its etcd, its Ceph client, and
 * 24 MiB for the guard of the system disk.
 */
const ownBytes = 280 * mib;
const managerBytes = 384 * mib;
const serviceBytes = 256 * mib;

export interface BudgetedDaemon {
  /** `osd`, `mon`, `mgr`, `mds`, or the type of a service. */
  readonly type: string;
  /**
   * The daemon's memory size, if the memory budget cannot change that size. The value is either the memory target that
   * an operator has set, or a service's own estimate of its memory use.
   */
  readonly fixedBytes?: number | undefined;
}

/**
 * Daemons of one host that have the same type and the same memory size. `source` says what determined that size, for
 * example the budget.
 */
export interface DaemonGroup {
  readonly type: string;
  readonly count: number;
  readonly bytes: number;
  readonly source: string;
}

/**
 * How well a host's daemons fit into its memory budget:
 * - `ok`: every daemon gets at least its recommended memory target.
 * - `tight`: the daemons fit, but only with smaller memory targets than recommended.
 * - `overcommitted`: the daemons do not fit even with their smallest memory targets.
 */
export type MemoryState = "ok" | "tight" | "overcommitted";

export interface MemoryPlan {
  /**
   * The memory target of each daemon, in the order of the input. A daemon that has no memory target is listed with its
   * estimated memory use.
   */
  readonly targets: readonly number[];
  /** The memory that microcephd and the daemons are expected to use with these targets. */
  readonly plannedBytes: number;
  /** The smallest budget with which the state is not `overcommitted`. */
  readonly minimumBytes: number;
  /** The smallest budget with which the state is `ok`. */
  readonly recommendedBytes: number;
  readonly state: MemoryState;
}

export function tunableOf(type: string): Tunable | undefined {
  return tunables.get(type);
}

/**
 * The default memory budget of a host, for when the operator has set no budget. A tenth of the host's memory is left
 * for the operating system, but at least 384 MiB and at most 4 GiB.
 */
export function defaultBudget(totalBytes: number): number {
  const reserve = Math.min(Math.max(totalBytes / 10, 384 * mib), 4 * gib);
  return wholeMib(Math.max(0, totalBytes - reserve));
}

/**
 * Divides a memory budget among the daemons of one host. As the budget grows, all daemons' memory targets grow
 * together: first from the minimum to the recommended size, and then up to Ceph's default. No target exceeds Ceph's
 * default.
 */
export function planMemory(budgetBytes: number, daemons: readonly BudgetedDaemon[]): MemoryPlan {
  type Level = "minimum" | "recommended" | "cephDefault";
  const targetAt = ({ type, fixedBytes }: BudgetedDaemon, level: Level): number =>
    fixedBytes ?? tunableOf(type)?.[level] ?? (type === "mgr" ? managerBytes : serviceBytes);
  const useWith = (target: (daemon: BudgetedDaemon, index: number) => number): number =>
    daemons.reduce((sum, daemon, index) => {
      const bytes = target(daemon, index);
      return sum + (tunableOf(daemon.type)?.use(bytes) ?? bytes);
    }, ownBytes);
  const useAt = (level: Level): number => Math.ceil(useWith((daemon) => targetAt(daemon, level)));

  const state = memoryState({
    budgetBytes,
    minimumBytes: useAt("minimum"),
    recommendedBytes: useAt("recommended"),
  });
  const [low, high]: [Level, Level] =
    state === "ok" ? ["recommended", "cephDefault"] : ["minimum", "recommended"];
  const range = useAt(high) - useAt(low);
  const share = range === 0 ? 0 : Math.min(Math.max((budgetBytes - useAt(low)) / range, 0), 1);
  const targets = daemons.map(
    (daemon) => targetAt(daemon, low) + wholeMib(share * (targetAt(daemon, high) - targetAt(daemon, low))),
  );
  return {
    targets,
    plannedBytes: Math.ceil(useWith((_, index) => targets[index] ?? 0)),
    minimumBytes: useAt("minimum"),
    recommendedBytes: useAt("recommended"),
    state,
  };
}

export function memoryState({
  budgetBytes,
  minimumBytes,
  recommendedBytes,
}: Readonly<Record<"budgetBytes" | "minimumBytes" | "recommendedBytes", number>>): MemoryState {
  if (budgetBytes < minimumBytes) return "overcommitted";
  return budgetBytes < recommendedBytes ? "tight" : "ok";
}

/**
 * Converts the memory plan that a member has published (its `DaemonGroup` list) back into input for `planMemory`.
 * Callers use this to plan with another budget or with more daemons.
 */
export function daemonsOf(facts: { readonly daemons: readonly DaemonGroup[] }): BudgetedDaemon[] {
  return facts.daemons.flatMap(({ type, count, bytes, source }) =>
    Array.from({ length: count }, () =>
      ["budget", "default", "pending"].includes(source) ? { type } : { type, fixedBytes: bytes },
    ),
  );
}

function wholeMib(bytes: number): number {
  return Math.floor(bytes / mib) * mib;
}
