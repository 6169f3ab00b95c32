import type { Logger } from "pino";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { KeyringEntry } from "#ceph/config/keyring.ts";
import { authKey } from "#control/renew-key.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { BoundedCall } from "#features/cluster/permits/facts.ts";

const callTimeoutMs = 15_000;
/** A daemon needs its key again when its tickets expire, so it cannot wait long for a safe moment to restart. */
export const restartDelayLimitMs = 300_000;

/** A daemon of this node, with the key that it has on disk. */
export interface KeyedUnit extends KeyringEntry {
  /** Whether all data stays available while the daemon restarts. */
  readonly maySafelyRestart: (call: BoundedCall) => Promise<boolean>;
  readonly storeKey: (key: string) => Promise<void>;
  /** Gives the key to the running daemon. Returns false if the daemon needs a restart instead. */
  readonly deliverKey?: (key: string, call: CallOptions) => Promise<boolean>;
  readonly restart: (signal: AbortSignal) => Promise<void>;
}

export interface KeyRepairDeps {
  /** The daemons that should run on this node. */
  readonly units: () => Promise<readonly KeyedUnit[]>;
  /** Fetches the leader's latest decisions, on which `units` depends. Returns false if no key may be changed now. */
  readonly catchUp: (signal: AbortSignal) => Promise<boolean>;
  /** The entities whose daemons have a new key on disk but were not restarted yet. The list survives a crash. */
  readonly pendingRestarts: { read(): readonly string[]; write(entities: readonly string[]): void };
  readonly log: Pick<Logger, "warn">;
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number;
}

type Ceph = Pick<CephCommands, "run" | "authGetOrCreate">;

/**
 * Gives this node's daemons the keys that the monitors have for them. A key that was deleted may have leaked, so it is
 * created again with a new secret. A key that exists is never changed: the daemon adopts it.
 */
export class KeyRepair {
  readonly #deps: KeyRepairDeps;
  #waitingSince: number | null = null;

  constructor(deps: KeyRepairDeps) {
    this.#deps = deps;
  }

  /** @returns whether every daemon now runs with a valid key */
  async check(ceph: Ceph, signal: AbortSignal): Promise<boolean> {
    const { units, catchUp, pendingRestarts, now } = this.#deps;
    const call = { deadlineMs: callTimeoutMs, signal };
    const outdated = [...pendingRestarts.read()];
    for (const { entity, key } of await units()) {
      if ((await authKey(ceph, entity, call).catch(tolerate("ENOENT"))) !== key) outdated.push(entity);
    }
    let isInOrder = true;
    for (const entity of new Set(outdated)) {
      // The cluster deletes the key of a daemon that it removes, and records that decision first.
      if (!(await catchUp(signal))) return false;
      const unit = (await units()).find((one) => one.entity === entity);
      if (unit === undefined || (await this.#repair(unit, ceph, call))) {
        pendingRestarts.write(pendingRestarts.read().filter((one) => one !== entity));
      } else isInOrder = false;
    }
    this.#waitingSince = isInOrder ? null : (this.#waitingSince ?? now());
    return isInOrder;
  }

  /** @returns false if the restart has to wait */
  async #repair(unit: KeyedUnit, ceph: Ceph, call: BoundedCall): Promise<boolean> {
    const { pendingRestarts, log, now } = this.#deps;
    const { entity, capabilities = {} } = unit;
    const key = await ceph.authGetOrCreate(entity, capabilities, call);
    if (key !== unit.key) {
      pendingRestarts.write([...new Set([...pendingRestarts.read(), entity])]);
      await unit.storeKey(key);
      log.warn(
        { entity },
        "the key of a daemon was deleted or replaced in Ceph, so the daemon got a new key",
      );
    }
    if (!pendingRestarts.read().includes(entity) || (await unit.deliverKey?.(key, call))) return true;
    const isOverdue = this.#waitingSince !== null && now() - this.#waitingSince >= restartDelayLimitMs;
    if (!isOverdue && !(await unit.maySafelyRestart(call))) return false;
    await unit.restart(call.signal).catch((error: unknown) => {
      call.signal.throwIfAborted();
      log.warn({ entity, error: messageOf(error) }, "a daemon did not start with its new key");
    });
    return true;
  }
}
