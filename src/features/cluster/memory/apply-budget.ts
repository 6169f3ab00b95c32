import type { Logger } from "pino";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { type BudgetedDaemon, planMemory, tunableOf } from "#ceph/plan/memory-budget.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import type { KindRegistry } from "#control/services/registry.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { MemoryFacts } from "#state/document/cluster-document.ts";
import { effectiveBudget } from "./budget-setting.ts";
import { applyTarget, readOperatorValue } from "./daemon-targets.ts";
import type { HostMemory } from "./host-memory.ts";
import { memoryFacts } from "./memory-facts.ts";

export interface BudgetDeps {
  readonly kinds: Pick<KindRegistry, "services" | "typeOfUnit">;
  readonly paths: Pick<CephPaths, "adminSocket">;
  readonly log: Pick<Logger, "debug" | "info">;
}

export interface BudgetInput {
  readonly host: HostMemory;
  readonly configuredBytes: number | null;
  /** Stopped units count too, so that the other daemons do not grow into memory that will be needed again. */
  readonly units: readonly Pick<UnitStatus, "unit" | "pid">[];
  /** The programs that are not units, such as the backups' restic. */
  readonly programs?: readonly BudgetedDaemon[];
  /** The operator's values of the previous round, by unit. They stand in for daemons that do not answer now. */
  readonly operatorValues: ReadonlyMap<string, number>;
}

export interface BudgetResult {
  readonly facts: MemoryFacts;
  readonly operatorValues: ReadonlyMap<string, number>;
  /** False if a running daemon does not have its target yet. */
  readonly isComplete: boolean;
}

interface LocalDaemon extends BudgetedDaemon {
  readonly unit: string;
  /** The admin socket of a daemon that has a target and has just answered. */
  readonly socket?: string;
  readonly isSilent?: boolean;
}

/** One round of the reconciler: reads the operator's values, divides the budget, and applies the targets. */
export async function applyBudget(input: BudgetInput, deps: BudgetDeps): Promise<BudgetResult> {
  // A service's extra units are covered by the estimate for the service.
  const units = input.units.filter(({ unit }) => unit.split(".")[0] === deps.kinds.typeOfUnit(unit));
  const budgetBytes = effectiveBudget(input.host.totalBytes, input.configuredBytes);
  const daemons = await Promise.all(
    units.map((unit) => inspect(unit, budgetBytes, input.operatorValues, deps)),
  );
  const { programs = [] } = input;
  const plan = planMemory(budgetBytes, [...daemons, ...programs]);
  const applied = await Promise.all(
    daemons.map((daemon, index) => apply(daemon, plan.targets[index] ?? 0, deps)),
  );
  const reported = daemons.map((daemon, index) => ({
    ...daemon,
    pendingAtBytes: applied[index]?.pendingAtBytes,
  }));
  return {
    facts: memoryFacts(input.host, budgetBytes, [...reported, ...programs], plan),
    operatorValues: new Map(
      daemons.flatMap(({ unit, fixedBytes }) => (fixedBytes === undefined ? [] : [[unit, fixedBytes]])),
    ),
    isComplete: applied.every(({ isDone }) => isDone),
  };
}

/**
 * The operator's values by unit, from the facts that this member published before it restarted. The facts name no units,
 * so a value is restored only if all daemons of its type had it.
 */
export function publishedOperatorValues(
  groups: MemoryFacts["daemons"],
  units: readonly Pick<UnitStatus, "unit">[],
): Map<string, number> {
  const values = new Map<string, number>();
  for (const { unit } of units) {
    const [group, other] = groups.filter(({ type }) => unit.startsWith(`${type}.`));
    if (group?.source === "operator" && other === undefined) values.set(unit, group.bytes);
  }
  return values;
}

async function inspect(
  { unit, pid }: BudgetInput["units"][number],
  budgetBytes: number,
  previous: BudgetInput["operatorValues"],
  { kinds, paths, log }: BudgetDeps,
): Promise<LocalDaemon> {
  const type = kinds.typeOfUnit(unit);
  const tunable = tunableOf(type);
  if (tunable === undefined) {
    return {
      unit,
      type,
      fixedBytes: kinds.services.find((kind) => kind.type === type)?.memoryBytes?.(budgetBytes),
    };
  }
  if (pid === null) return { unit, type, fixedBytes: previous.get(unit) };
  const socket = paths.adminSocket(type, unit.slice(type.length + 1));
  try {
    return { unit, type, socket, fixedBytes: await readOperatorValue(socket, tunable) };
  } catch (error) {
    log.debug({ unit, error: messageOf(error) }, "could not read a daemon's memory target");
    return { unit, type, fixedBytes: previous.get(unit), isSilent: true };
  }
}

interface Applied {
  /** False if the daemon has to be tried again soon. */
  readonly isDone: boolean;
  /** The value that a daemon still has because it cannot take its target yet. */
  readonly pendingAtBytes?: number;
}

async function apply(daemon: LocalDaemon, bytes: number, { log }: BudgetDeps): Promise<Applied> {
  const { unit, type, socket, fixedBytes, isSilent } = daemon;
  const tunable = tunableOf(type);
  if (tunable === undefined || socket === undefined || fixedBytes !== undefined)
    return { isDone: isSilent !== true };
  try {
    const outcome = await applyTarget(socket, tunable, bytes);
    if (outcome === "changed")
      log.info({ unit, option: tunable.option, bytes }, "set a daemon's memory target");
    return typeof outcome === "string" ? { isDone: true } : { isDone: false, ...outcome };
  } catch (error) {
    log.debug({ unit, error: messageOf(error) }, "could not set a daemon's memory target");
    return { isDone: false };
  }
}
