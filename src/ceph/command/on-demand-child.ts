import { setTimeout as delay } from "node:timers/promises";
import type { Json } from "#ids/json.ts";
import type { CephChild, ChildCallOptions } from "./ceph-child.ts";

/** Ends a `ceph` process once it has been idle for `idleMs`, because it occupies memory. The next command restarts it. */
export class OnDemandChild {
  readonly child: CephChild;
  readonly #idleMs: number;
  #users = 0;
  #idle: NodeJS.Timeout | undefined;

  constructor(child: CephChild, idleMs: number) {
    this.child = child;
    this.#idleMs = idleMs;
  }

  run(command: readonly string[], options: ChildCallOptions): Promise<Json> {
    return this.keepWhile(() => this.child.run(command, options));
  }

  /** Connects the process now, and keeps it for at least `keepMs`. */
  async prepare(keepMs: number, options: ChildCallOptions): Promise<void> {
    void this.keepWhile(() => delay(keepMs, undefined, { ref: false }));
    await this.run(["osd", "stat"], { ...options, answers: true });
  }

  async keepWhile<T>(work: () => Promise<T>): Promise<T> {
    clearTimeout(this.#idle);
    this.#users += 1;
    try {
      return await work();
    } finally {
      this.#users -= 1;
      if (this.#users === 0) this.#idle = setTimeout(() => this.child.reconnect(), this.#idleMs).unref();
    }
  }

  stop(): Promise<void> {
    clearTimeout(this.#idle);
    return this.child.stop();
  }
}
