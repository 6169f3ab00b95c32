// Checks each action of the product at the moment at which it takes effect, against where the data really is.
import { type Consents, Violation } from "#test/life/world.ts";
import type { CephState } from "./ceph-state.ts";
import { type Clock, currentActivity } from "./clock.ts";

/** No check can foresee a fault that begins between the check and the stop. */
const unforeseeableMs = 30_000;

const actor = (): string => currentActivity()?.work?.kind ?? "the cluster";

export class SafetyWatch {
  /** Null outside of a busy period, where the checks after each step of the life suffice. */
  consents: Consents | null = null;
  readonly #ceph: CephState;
  readonly #clock: Clock;
  #failure: unknown = null;
  #faultAt = Number.NEGATIVE_INFINITY;
  #restarting: { readonly id: string; readonly kind: string; isRunning(): boolean } | null = null;

  constructor(ceph: CephState, clock: Clock) {
    this.#ceph = ceph;
    this.#clock = clock;
  }

  /** Stores the first failure for `check`, because the product would catch an exception. */
  readonly fail = (error: unknown): void => {
    this.#failure ??= error;
  };

  check(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  noteFault(): void {
    this.#faultAt = this.#clock.now;
  }

  /** Like `perform`, but the owner's own `disk stop` counts as a fault. */
  stop(unit: string, act: () => void): void {
    if (actor() === "disk.stop" && this.consents?.stopped.has(Number(unit.slice("osd.".length))))
      this.noteFault();
    this.perform(`stopped ${unit}`, act);
  }

  /** Performs an action, which must not interrupt a placement group or the monitors' quorum. */
  perform<T>(action: string, act: () => T): T {
    const { consents } = this;
    if (consents === null || this.#clock.now - this.#faultAt < unforeseeableMs) return act();
    const ceph = this.#ceph;
    const reserved = [...consents.inMaintenance.values()].flat();
    const isWhole = [...ceph.osds.values()].every(({ isUp, isIn }) => isUp || !isIn);
    const served = ceph.pools.flatMap((pool) =>
      pool.groups
        .filter((group) => pool.name !== ".mgr" && group.serves(pool))
        .filter(({ arrivals }) => !(consents.acceptsDowntime && isWhole && arrivals.size === 0))
        .map((group) => ({ pool, group, hasSpare: group.serves(pool, reserved) })),
    );
    const needsQuorum = ceph.hasQuorum && ceph.placed.mon.size > 2;
    const result = act();
    const { pools } = ceph;
    const report = (rule: string, effect: string): void =>
      this.fail(new Violation(rule, `${actor()} ${action}, and ${effect}`));
    for (const { pool, group, hasSpare } of served.filter((one) => pools.includes(one.pool))) {
      const left = `pool ${pool.name} has a group on [${group.acting}], intact on [${group.intact}]`;
      if (!group.serves(pool)) report("a placement group is stopped", left);
      else if (hasSpare && !group.serves(pool, reserved)) report("maintenance is ignored", left);
    }
    if (needsQuorum && !ceph.hasQuorum) report("the quorum is lost", `only [${ceph.running("mon")}] remain`);
    return result;
  }

  /** An erasure may cost a group one copy. It must not take the last redundancy of a group that lacks a copy already. */
  beforeErasure(osd: number, isBroken: boolean): void {
    const isGivenUp = isBroken || (this.consents?.givenUp.has(osd) ?? true);
    for (const { name, groups, size, dataShards } of this.#ceph.pools.filter((one) => one.name !== ".mgr")) {
      for (const { intact, outdated, damaged } of groups) {
        const left = intact.filter((other) => other !== osd);
        const text = `${actor()} erased osd.${osd}, and pool ${name} has a group that is intact only on [${left}] and damaged on [${damaged}]`;
        const hasCopy = [...intact, ...outdated].includes(osd) && !damaged.includes(osd);
        if (intact.includes(osd) && left.length < dataShards) this.fail(new Violation("data is lost", text));
        else if (hasCopy && !isGivenUp && left.length < Math.min(size - 1, dataShards + 1))
          this.fail(new Violation("a needed copy is erased", text));
      }
    }
  }

  beforeOverwrite({ path, isNamed }: { readonly path: string; readonly isNamed: boolean }): void {
    if (!isNamed) this.fail(new Violation("an unnamed disk is erased", `${actor()} overwrote ${path}`));
  }

  /** A job requests the restart of a daemon. */
  beforeRestart(job: { readonly id: string; readonly kind: string; isRunning(): boolean }): void {
    const other = this.#restarting;
    if (other !== null && other.id !== job.id && other.isRunning())
      this.fail(new Violation("two rolling restarts run together", `${other.kind} and ${job.kind}`));
    this.#restarting = job;
  }
}
