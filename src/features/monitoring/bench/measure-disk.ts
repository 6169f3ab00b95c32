import { z } from "zod";
import { askAdminSocket } from "../../../ceph/command/admin-socket.ts";
import type { DiskFigures } from "./contract.ts";
import { median } from "./figures.ts";

const smallBytes = 4096;
const largeBytes = 4 * 1024 * 1024;
const slowLatencyMs = 40;
const phaseMs = 1_500;
const callMs = 12_000;

const reply = z.object({ elapsed_sec: z.number() });

/**
 * Uses the OSD's own `bench` command, which writes scratch objects outside of every pool and deletes them before it
 * answers. A call with a single write waits for that write's commit, and so measures the synchronous latency.
 */
export async function measureDisk(adminSocket: string, signal: AbortSignal): Promise<DiskFigures> {
  const repeat = async (size: number, writes: number, maxCalls: number): Promise<number> => {
    const end = performance.now() + phaseMs;
    const seconds: number[] = [];
    do {
      const request = { prefix: "bench", count: size * writes, size };
      seconds.push(
        reply.parse(await askAdminSocket(adminSocket, request, { deadlineMs: callMs, signal })).elapsed_sec,
      );
    } while (seconds.length < maxCalls && performance.now() < end);
    return Math.max(median(seconds), 1e-6);
  };
  const latencyMs = 1000 * (await repeat(smallBytes, 1, 200));
  // On a very slow disk, a larger batch would hold up the OSD's clients for many seconds.
  const writes = latencyMs > slowLatencyMs ? 1 : 4;
  return {
    latencyMs,
    bytesPerSecond: Math.round((writes * largeBytes) / (await repeat(largeBytes, writes, 8))),
  };
}
