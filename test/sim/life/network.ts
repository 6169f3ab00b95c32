// The calls of a simulated member to Ceph and to other members. For a while, some of them can time out.
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Timeouts } from "#test/life/world.ts";
import { type Clock, sleep } from "./clock.ts";

const timeoutMs = 10_000;

export class Network {
  readonly #clock: Clock;
  #fault: (Timeouts & { readonly until: number }) | null = null;
  #random = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  setTimeouts(timeouts: Timeouts | null): void {
    this.#fault = timeouts && { ...timeouts, until: this.#clock.now + timeouts.seconds * 1000 };
    this.#random = timeouts?.seed ?? 0;
  }

  /** Half of the calls that time out have taken effect, and only their answer is lost. */
  async call<T>(to: Timeouts["to"], act: () => T | Promise<T>): Promise<T> {
    const fault = this.#fault;
    if (fault?.to !== to || this.#clock.now > fault.until || this.#next() >= 1 / fault.oneIn) return act();
    if (this.#next() < 0.5) void Promise.allSettled([Promise.resolve().then(act)]);
    await sleep(timeoutMs);
    throw new MicrocephError("DEADLINE_EXCEEDED", `a call to ${to} timed out`);
  }

  /** The linear congruential generator of Numerical Recipes. */
  #next(): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    return this.#random / 2 ** 32;
  }
}
