import type { Logger } from "pino";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { sleepUnreferenced } from "#process/wait-until.ts";
import { type EtcdApi, WatchCompacted } from "../etcd/etcd-api.ts";
import { recordPrefix } from "./keys.ts";
import { catchUp, type RecordSink } from "./read-records.ts";

export interface JournalFeedDeps {
  readonly etcd: EtcdApi;
  readonly copy: RecordSink;
  readonly log: Logger;
  /**
   * Called each time that new records from etcd cannot be stored in this node's copy of the journal because the disk is
   * full.
   */
  readonly onFull?: () => void;
  /** Resolves after the delay, or earlier if the signal aborts. Default: real timers. */
  readonly sleep?: (ms: number, signal: AbortSignal) => Promise<void>;
}

const retryMs = { first: 200, longest: 5000 };

/** On voters, keeps the copy of the journal up to date by watching the local etcd. It also works without a quorum. */
export class JournalFeed {
  readonly #deps: JournalFeedDeps;
  #stop = new AbortController();
  #loop: Promise<void> = Promise.resolve();

  constructor(deps: JournalFeedDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#stop = new AbortController();
    this.#loop = this.#run(this.#stop.signal);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#loop;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const sleep = this.#deps.sleep ?? sleepUnreferenced;
    let pauseMs = retryMs.first;
    while (!signal.aborted) {
      try {
        await this.#follow(signal, () => {
          pauseMs = retryMs.first;
        });
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof WatchCompacted) continue;
        if (isMicrocephError(error, "DISK_FULL")) this.#deps.onFull?.();
        this.#deps.log.debug(
          { error: messageOf(error) },
          "the stream of new cluster decisions from etcd was interrupted",
        );
        await sleep(pauseMs, signal);
        pauseMs = Math.min(pauseMs * 2, retryMs.longest);
      }
    }
  }

  async #follow(signal: AbortSignal, onProgress: () => void): Promise<void> {
    const { etcd, copy } = this.#deps;
    const revision = await catchUp(etcd, copy, { serializable: true, signal });
    onProgress();
    await etcd.watch(
      recordPrefix,
      revision + 1,
      (events) => {
        const values = events.filter((event) => event.type === "put").map((event) => event.kv.value);
        const newest = copy.head()?.revision ?? 0;
        copy.append(values.map((text) => JSON.parse(text)));
        const after = copy.head()?.revision ?? 0;
        // It is normal that the copy of the journal accepts none of these records if it already has them, for example
        // because this node wrote them. If the copy neither accepted nor has them, throw. The feed then restarts, and
        // reads all missing records from etcd with `catchUp`.
        const last = Number(events.at(-1)?.kv.key.slice(recordPrefix.length));
        if (after === newest && last > after)
          throw new Error(
            `record ${last} does not follow the last record in this node's copy of the decision journal`,
          );
      },
      signal,
    );
  }
}
