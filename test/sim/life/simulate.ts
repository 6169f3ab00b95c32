import { afterAll, beforeAll, vi } from "vitest";
import { simulateTimers } from "./clock.ts";
import { simulateDevices } from "./devices.ts";
import { simulateHostTasks } from "./host-tasks.ts";
import { simulatePrograms } from "./programs.ts";
import { SimWorld } from "./sim-world.ts";

/** Replaces the functions that touch devices, programs and timers for the tests of one file. */
export function useSimulatedDevices(): void {
  beforeAll(() => {
    simulateDevices();
    simulatePrograms();
    simulateHostTasks();
    return simulateTimers();
  });
  afterAll(() => vi.restoreAllMocks());
}

/** Gives `use` a source of new simulated clusters, and stops them afterwards. */
export async function withClusters<T>(use: (newCluster: () => SimWorld) => Promise<T>): Promise<T> {
  const worlds: SimWorld[] = [];
  try {
    return await use(() => worlds[worlds.push(new SimWorld()) - 1] as SimWorld);
  } finally {
    for (const world of worlds) await world.stop();
    // The replaced functions record every call.
    vi.clearAllMocks();
  }
}
