const probeMs = 50;

/**
 * Measures the fraction of one processor that this thread currently gets, by spinning briefly. Unlike the load average,
 * the result reflects priorities and control groups, and does not lag behind.
 */
export function measureProcessorShare(): number {
  const before = process.threadCpuUsage();
  const startedAt = performance.now();
  let elapsedMs = 0;
  while (elapsedMs < probeMs) elapsedMs = performance.now() - startedAt;
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1000 / elapsedMs;
}
