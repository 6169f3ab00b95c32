import { expect } from "vitest";
import type { UsedCluster } from "./used-cluster.ts";

const backfillfullRatio = 0.9;

/** Runs a command that must be refused, and returns its error message. */
export async function refusal(used: UsedCluster, command: string): Promise<string> {
  const { exitCode, stdout, stderr } = await used.cluster.cli("n1", ...command.split(" "));
  expect(exitCode, `${command}: ${stdout}${stderr}`).toBe(4);
  return stderr;
}

/**
 * Runs an operation while a client writes, waits until the cluster is healthy again, and verifies all data.
 * Every OSD must stay below Ceph's backfillfull ratio meanwhile.
 */
export async function whileWriting(used: UsedCluster, operation: () => Promise<unknown>): Promise<void> {
  const writer = await used.startWriter();
  try {
    await operation();
    await used.cluster.healthy("n1");
  } catch (error) {
    await writer.stop();
    throw error;
  }
  const report = await writer.stop();
  process.stdout.write(`I/O during "${expect.getState().currentTestName}": ${JSON.stringify(report)}\n`);
  expect(report.errors).toEqual([]);
  expect(report.writes).toBeGreaterThan(0);
  expect(report.fullestRatio).toBeLessThan(backfillfullRatio);
  await used.verify();
}
