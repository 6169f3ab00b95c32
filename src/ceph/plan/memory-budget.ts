export const mib = 2 ** 20;
const gib = 2 ** 30;

/** A daemon whose cache Ceph sizes by an option. All sizes are values of that option, in bytes. */
export interface Tunable {
  readonly option: string;
  readonly minimum: number;
  readonly recommended: number;
  readonly cephDefault: number;
  /** The memory that the daemon is expected to use with a target. */
  readonly use: (target: number) => number;
}

/**
 * Ceph refuses an OSD target below 896 MiB, advises against less than 2 GiB, and asks for 20 % of spare memory. A
 * metadata server's limit covers only its cache, which may grow by half before Ceph warns (mds_health_cache_threshold).
 * A monitor ignores a target that does not exceed rocksdb_cache_size, 512 MiB (OSDMonitor::_set_cache_ratios). It sets
 * 768 MiB of its target aside for everything but its cache, which is more than a small cluster's monitor needs.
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

/** Estimates for the processes that have no memory target. `ownBytes` covers microcephd, its etcd and its Ceph client. */
const ownBytes = 256 * mib;
const managerBytes = 384 * mib;
const serviceBytes = 256 * mib;

export interface BudgetedDaemon {
  /** `osd`, `mon`, `mgr`, `mds`, or the type of a service. */
  readonly type: string;
  /** A size that the budget cannot change: the target that an operator has set, or a service's own estimate. */
  readonly fixedBytes?: number | undefined;
}

/** Daemons of one host that have the same type, size and source. */
export interface DaemonGroup {
  readonly type: string;
  readonly count: number;
  readonly bytes: number;
  readonly source: string;
}

/**
 * - `ok`: every target is at least the recommended one.
 * - `tight`: the daemons fit, but only with smaller targets than recommended.
 * - `overcommitted`: the daemons do not fit even with their smallest targets.
 */
export type MemoryState = "ok" | "tight" | "overcommitted";

export interface MemoryPlan {
  /** The target of each daemon, or the estimate for a daemon without a target, in the order of the daemons. */
  readonly targets: readonly number[];
  /** The memory that microcephd and the daemons are expected to use with these targets. */
  readonly plannedBytes: number;
  /** The smallest budget that is not overcommitted. */
  readonly minimumBytes: number;
  /** The smallest budget that is not tight. */
  readonly recommendedBytes: number;
  readonly state: MemoryState;
}

export function tunableOf(type: string): Tunable | undefined {
  return tunables.get(type);
}

/** The budget of a host whose operator has set none. The system keeps a tenth, at least 384 MiB and at most 4 GiB. */
export function defaultBudget(totalBytes: number): number {
  const reserve = Math.min(Math.max(totalBytes / 10, 384 * mib), 4 * gib);
  return wholeMib(Math.max(0, totalBytes - reserve));
}

/**
 * Divides a budget among the daemons of one host. All targets grow together from their minimum to their recommended
 * size, and then to Ceph's default, which they never exceed.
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

/** The daemons behind the facts that a member has published, for planning with another budget or with more daemons. */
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
