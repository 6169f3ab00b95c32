import { killedExit } from "#ceph/runner/last-exit.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";

type Unit = Pick<UnitStatus, "unit" | "supervisorPid" | "restarts" | "lastExit">;

const killLimit = 3;
const windowMs = 3_600_000;

interface History {
  readonly last: Unit;
  readonly kills: readonly number[];
  readonly isRepeated: boolean;
}

/**
 * Finds the daemons that keep being killed by signal 9, which is what the kernel sends when memory runs out. Such a
 * daemon writes no crash dump, and runs again too soon to be reported as down.
 */
export class KillWatch {
  #histories = new Map<string, History>();
  readonly #expected = new Set<string>();

  /** The unit's next exit does not count, because microcephd itself may kill the unit. */
  expectKill(unit: string): void {
    this.#expected.add(unit);
  }

  /** Returns the units that were killed three times within an hour, until an hour has passed without a kill. */
  note(units: readonly Unit[], steadyNow: number): string[] {
    for (const unit of units) {
      const before = this.#histories.get(unit.unit);
      if (before === undefined || unit.restarts <= before.last.restarts || !this.#expected.delete(unit.unit))
        continue;
      const last = { ...before.last, restarts: before.last.restarts + 1 };
      this.#histories.set(unit.unit, { ...before, last });
    }
    this.#histories = new Map(
      units.map((unit) => [unit.unit, nextHistory(this.#histories.get(unit.unit), unit, steadyNow)]),
    );
    return [...this.#histories].flatMap(([unit, { isRepeated }]) => (isRepeated ? [unit] : [])).sort();
  }
}

function nextHistory(before: History | undefined, unit: Unit, now: number): History {
  const fresh = { last: unit, kills: [], isRepeated: false };
  if (before === undefined) return fresh;
  // If the supervisor's process ID has changed, the unit was restarted on purpose, so start counting kills from zero.
  if (before.last.supervisorPid !== unit.supervisorPid) return fresh;
  // The supervisor reports only the cause of the last exit. If the unit has restarted several times since the last
  // check, all those exits are assumed to have that cause.
  const count = unit.lastExit === killedExit ? unit.restarts - before.last.restarts : 0;
  const added = Array.from({ length: Math.min(count, killLimit) }, () => now);
  const kills = [...before.kills.filter((at) => now - at < windowMs), ...added];
  return { last: unit, kills, isRepeated: kills.length >= (before.isRepeated ? 1 : killLimit) };
}
