import { randomUUID } from "node:crypto";
import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import type { ClientResult } from "./contract.ts";

const objectBytes = 4 * 1024 * 1024;
const seconds = "3";
const smallObjects = 300;
const storePrefix = "bench/namespace/";
const namespacePrefix = "microceph-bench-";
/** `rados bench` can outlive a daemon that was killed, so its namespace is left alone for this long. */
const orphanMs = 15_000;
const retryMs = 120_000;
const benchMs = 60_000;
/** Listing a namespace walks through the whole pool. */
const listMs = 3_600_000;

export interface ClientBenchDeps {
  /** Runs `rados` as the cluster's administrator, and returns its output. */
  readonly rados: (args: readonly string[], deadlineMs: number, signal: AbortSignal) => Promise<string>;
  readonly store: Pick<LocalStore, "list" | "put" | "delete">;
  readonly steadyNow: () => number;
}

/** The number of large objects to write: at most 256 MiB, and with three copies about 2 % of the free space. */
export function objectBudget(availableBytes: number): number {
  return Math.max(1, Math.min(64, Math.floor(availableBytes / 150 / objectBytes)));
}

/**
 * Measures a pool as a client. Its objects are in a RADOS namespace of their own, which no other client sees. The
 * namespace is recorded before the first write, so that `sweep` can empty it after a crash.
 */
export class ClientBench {
  readonly #deps: ClientBenchDeps;
  /** By namespace, the steady time before which `sweep` leaves it alone. */
  readonly #sweepAfter = new Map<string, number>();

  constructor(deps: ClientBenchDeps) {
    this.#deps = deps;
  }

  async measure(pool: string, objects: number, signal: AbortSignal): Promise<Omit<ClientResult, "node">> {
    const { store } = this.#deps;
    const namespace = namespacePrefix + randomUUID();
    const bench = (args: string): Promise<string> =>
      this.#rados(pool, namespace, ["bench", seconds, ...args.split(" ")], benchMs, signal);
    this.#sweepAfter.set(namespace, Infinity);
    try {
      store.put(storePrefix + namespace, pool);
      const small = await bench(`write -b 4096 -t 1 --max-objects ${smallObjects} --run-name small`);
      const written = await bench(
        `write -b ${objectBytes} -t 8 --max-objects ${objects} --run-name large --no-cleanup`,
      );
      const read = await bench("seq -t 8 --run-name large");
      // `rados cleanup` would list the whole pool, so the objects are removed by name.
      const prefix = field(written, "Object prefix");
      const count = figure(written, "Total writes made");
      const names = Array.from({ length: count }, (_, index) => `${prefix}_object${index}`);
      await this.#rados(pool, namespace, ["rm", ...names, "large"], benchMs, signal);
      store.delete(storePrefix + namespace);
      return {
        pool,
        latencyMs: 1000 * figure(small, "Average Latency(s)"),
        writeBytesPerSecond: Math.round(2 ** 20 * figure(written, "Bandwidth (MB/sec)")),
        readBytesPerSecond: Math.round(2 ** 20 * figure(read, "Bandwidth (MB/sec)")),
      };
    } finally {
      this.#sweepAfter.delete(namespace);
    }
  }

  /** Removes the objects of measurements that failed or were interrupted. */
  async sweep(signal: AbortSignal): Promise<void> {
    const { store, steadyNow } = this.#deps;
    for (const [key, value] of store.list(storePrefix + namespacePrefix)) {
      const namespace = key.slice(storePrefix.length);
      if (!this.#sweepAfter.has(namespace)) this.#sweepAfter.set(namespace, steadyNow() + orphanMs);
      if (steadyNow() < (this.#sweepAfter.get(namespace) ?? 0)) continue;
      this.#sweepAfter.set(namespace, steadyNow() + retryMs);
      await this.#empty(z.string().parse(value), namespace, signal);
      store.delete(key);
      this.#sweepAfter.delete(namespace);
    }
  }

  async #empty(pool: string, namespace: string, signal: AbortSignal): Promise<void> {
    const listing = await this.#rados(pool, namespace, ["ls"], listMs, signal).catch((error: unknown) => {
      const isPoolGone =
        isMicrocephError(error, "PROGRAM_FAILED") && /error opening pool .*\(2\)/.test(error.message);
      if (!isPoolGone) throw error;
      return "";
    });
    const names = listing.split("\n").filter((name) => /^(benchmark_data_\S+|small|large)$/.test(name));
    if (names.length > 0)
      await this.#rados(pool, namespace, ["rm", "--force-full", ...names], benchMs, signal);
  }

  #rados(
    pool: string,
    namespace: string,
    args: readonly string[],
    ms: number,
    signal: AbortSignal,
  ): Promise<string> {
    return this.#deps.rados([`--pool=${pool}`, `--namespace=${namespace}`, ...args], ms, signal);
  }
}

function field(output: string, label: string): string {
  const line = output.split("\n").find((one) => one.trimStart().startsWith(`${label}:`));
  if (line === undefined) throw new MicrocephError("PROGRAM_FAILED", `rados bench did not print "${label}"`);
  return line.slice(line.indexOf(":") + 1).trim();
}

function figure(output: string, label: string): number {
  const value = Number(field(output, label));
  if (!Number.isFinite(value))
    throw new MicrocephError("PROGRAM_FAILED", `rados bench printed no number for "${label}"`);
  return value;
}
