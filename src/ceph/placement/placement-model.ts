import { noCeph } from "#errors/microceph-error.ts";
import type { CephCommands } from "../command/commands.ts";
import { applyChanges, type Change } from "./changes.ts";
import { Crushtool, type CrushtoolDeps } from "./crushtool.ts";
import { evaluateSettled } from "./evaluate.ts";
import type { Forecast } from "./forecast.ts";
import { DamageLocator, type ListInconsistent } from "./locate-damage.ts";
import { readSnapshot, type SnapshotOptions } from "./read-snapshot.ts";
import type { OsdDisks, PlacementSnapshot } from "./snapshot.ts";

/** The placement model, together with a way to read its input from a running cluster. */
export interface Placement extends Pick<PlacementModel, "predict"> {
  /** Reads a snapshot of Ceph's maps and usage (see `readSnapshot`). Unless it is brief, damaged copies are located. */
  read(options?: SnapshotOptions): Promise<PlacementSnapshot>;
}

/**
 * Connects the placement model to this node's cluster. The function `ceph` returns null while the node belongs to no
 * cluster, and the result's `read` then throws NOT_INITIALIZED.
 */
export function connectPlacement(
  ceph: () => CephCommands | null,
  deps: CrushtoolDeps,
  listInconsistent: ListInconsistent,
  disks?: () => OsdDisks,
): Placement {
  const locator = new DamageLocator(listInconsistent);
  const model = new PlacementModel(deps);
  return {
    predict: (snapshot, changes, signal) => model.predict(snapshot, changes, signal),
    read: async (options) => {
      const commands = ceph();
      if (commands === null) throw noCeph();
      const snapshot = await readSnapshot(commands, { ...options, disks: disks?.() });
      return options?.brief ? snapshot : locator.locate(snapshot, options);
    },
  };
}

/** Answers "what if" for any change of OSDs, hosts, rules or pools. It never changes the cluster. */
export class PlacementModel {
  readonly #crushtool: Crushtool;

  constructor(deps: CrushtoolDeps) {
    this.#crushtool = new Crushtool(deps);
  }

  /**
   * The cluster after the changes, once Ceph has finished moving data. Without changes, this is the state that Ceph is
   * working towards. Throws NOT_FOUND for an unknown pool or rule, and the errors of `runProgram`.
   */
  async predict(
    snapshot: PlacementSnapshot,
    changes: readonly Change[],
    signal?: AbortSignal,
  ): Promise<Forecast> {
    const changed = applyChanges(snapshot, changes);
    return evaluateSettled(changed, await this.#crushtool.map(changed, signal));
  }
}
