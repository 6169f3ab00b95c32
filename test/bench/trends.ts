// What the history of the charts writes to the system disk. The recorder and the store are real; the time and the
// traffic are simulated, so that a day takes a second. The `page` benchmark measures the processor time.
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalStore } from "#state/store/local-store.ts";
import { SimulatedTraffic } from "#test/support/simulated-traffic.ts";
import type { Bench, Comparison } from "./bench.ts";

const dayMinutes = 1440;

function writtenBytes(): number {
  return Number(/^wchar: (\d+)$/m.exec(readFileSync("/proc/self/io", "utf8"))?.[1]);
}

/** Fills every interval of the history, as more than a year of use does. */
async function usedStore(path: string, world: SimulatedTraffic, items: number): Promise<LocalStore> {
  const store = LocalStore.open(path);
  world.shares = Array.from({ length: items }, (_, index) => ({
    name: `department-${index}`,
    bytes: 123_456_789_012,
    quotaBytes: null,
    pools: [],
  }));
  store.db.exec("PRAGMA synchronous = OFF");
  const recorder = world.recorder(store);
  for (let round = 0; round < 6000; round += 1) {
    await world.run([recorder], 1, 123_456_789);
    world.wallMs += 96 * 60_000;
  }
  store.db.exec("PRAGMA wal_checkpoint(TRUNCATE)");
  return store;
}

export const bench: Bench = {
  name: "trends",
  about: "size and disk writes of the history of throughput and usage",
  runs: 3,
  warmUps: 0,
  async open() {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), "microceph-bench-")));
    const world = new SimulatedTraffic();
    const store = await usedStore(join(path, "state.db"), world, 50);
    stack.defer(() => store.close());
    const day = (title: string, bytesPerSecond: number): Comparison => ({
      title,
      unit: "MB",
      reference: "nothing",
      ours: async () => {
        const before = writtenBytes();
        await world.run([world.recorder(store)], dayMinutes, bytesPerSecond);
        store.db.exec("PRAGMA wal_checkpoint(TRUNCATE)");
        return (writtenBytes() - before) / 1e6;
      },
    });
    const size: Comparison = {
      title: "size of a full history with 50 shares",
      unit: "MB",
      reference: "nothing",
      ours: async () => readFileSync(store.path).length / 1e6,
    };
    const kept = stack.move();
    return {
      comparisons: [size, day("writes of an idle day", 0), day("writes of a busy day", 123_456_789)],
      dispose: () => kept.disposeAsync(),
    };
  },
};
