import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { it } from "vitest";

const source = join(import.meta.dirname, "../../../src/process/give-memory-back.ts");

/**
 * Runs the body of an async function in a new process, and returns its result. `giveMemoryBack` changes V8's flags for
 * good, which would slow down every later test of this worker.
 */
async function measure<T>(body: string): Promise<T> {
  const script = `import { getHeapSpaceStatistics } from "node:v8";
    const { giveMemoryBack } = await import(process.argv[1]);
    const { signal } = new AbortController();
    const idle = () => 1;
    // The timers of giveMemoryBack do not keep a process alive.
    const keepAlive = setInterval(() => undefined, 60_000);
    console.log(JSON.stringify(await (async () => { ${body} })()));
    clearInterval(keepAlive);`;
  const args = ["--input-type=module", "--eval", script, source];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}

it.concurrent("memory of what is not used any more is given back", async ({ expect }) => {
  const { before, full, after } = await measure<{ before: number; full: number; after: number }>(`
    const used = async () => {
      await giveMemoryBack(signal, idle);
      return process.memoryUsage().heapUsed;
    };
    const before = await used();
    globalThis.kept = Array.from({ length: 500_000 }, (_, n) => ({ n }));
    const full = await used();
    globalThis.kept = undefined;
    return { before, full, after: await used() };`);
  expect(full - before).toBeGreaterThan(5e6);
  expect(after - before).toBeLessThan((full - before) / 4);
});

it.concurrent("what lives shortly has little room from then on", async ({ expect }) => {
  const { before, after } = await measure<{ before: number; after: number }>(`
    const sizeAfterAllocations = () => {
      let kept = [];
      for (let made = 0; made < 2_000_000; made += 1) {
        kept.push({ made });
        if (kept.length > 20_000) kept = kept.slice(10_000);
      }
      return getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space").space_size;
    };
    const before = sizeAfterAllocations();
    await giveMemoryBack(signal, idle);
    return { before, after: sizeAfterAllocations() };`);
  expect(before).toBeGreaterThan(4 * 2 ** 20);
  expect(after).toBeLessThan(4 * 2 ** 20);
});

it.concurrent("free blocks between those that malloc still lends are given back", async ({ expect }) => {
  const { freed, kept } = await measure<{ freed: number; kept: number }>(`
    const blocks = Array.from({ length: 4000 }, () => Buffer.alloc(16_384, 1));
    const kept = blocks.filter((_, n) => n % 50 === 49);
    await giveMemoryBack(signal, idle);
    const full = process.memoryUsage.rss();
    blocks.length = 0;
    await giveMemoryBack(signal, idle);
    return { freed: full - process.memoryUsage.rss(), kept: kept.length };`);
  expect(freed).toBeGreaterThan(40e6);
  expect(kept).toBe(80);
});

it.concurrent("a failed call does not block the next one", async ({ expect }) => {
  const probes = await measure<number>(`
    await giveMemoryBack(signal, () => { throw new Error("the probe failed"); }).catch(() => undefined);
    let probes = 0;
    await giveMemoryBack(signal, () => ++probes);
    return probes;`);
  expect(probes).toBeGreaterThan(0);
});

it.concurrent("one call waits while the host is busy, and collects afterwards", { timeout: 60_000 }, async ({
  expect,
}) => {
  const result = await measure(`
    let share = 0.1;
    const garbage = new WeakRef({});
    await new Promise(setImmediate);
    const first = giveMemoryBack(signal, () => share);
    await giveMemoryBack(signal, idle);
    const whileBusy = garbage.deref() === undefined;
    share = 1;
    await first;
    return { whileBusy, afterwards: garbage.deref() === undefined };`);
  expect(result).toEqual({ whileBusy: false, afterwards: true });
});
