// The packages and reboots of a simulated machine, in the place of apt and systemd.
import { vi } from "vitest";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import * as hostTasks from "#features/lifecycle/host-updates/host-task.ts";
import * as distribution from "#features/lifecycle/releases/distribution.ts";
import { cephVersion } from "./ceph-answers.ts";
import { currentMachine } from "./machine.ts";

/** The replies of the routes that read the files of the machine. */
export const hostReplies = {
  hostState: (): HostState => {
    const { build, task, boots } = currentMachine();
    return {
      installation: "deb",
      canReboot: true,
      rebootReason: null,
      systemUpdates: null,
      bootId: String(boots),
      build,
      task,
    };
  },
  osdSize: (): object => ({ size: null, stuck: false }),
  programs: (): object => {
    const { build, outdatedUnits } = currentMachine();
    return { ceph: cephVersion, etcd: "3.6.0", product: build, outdated_units: [...outdatedUnits] };
  },
};

/** Replaces the functions that fetch and install packages, until `vi.restoreAllMocks()`. */
export function simulateHostTasks(): void {
  const newBuild = async (): Promise<string> => `1.0.${performance.now()}`;
  vi.spyOn(distribution, "obtainRelease").mockImplementation(newBuild);
  vi.spyOn(distribution, "importPackage").mockImplementation(newBuild);
  vi.spyOn(distribution, "distribute").mockResolvedValue();
  vi.spyOn(distribution, "verifiedPackage").mockResolvedValue("/package.deb");
  vi.spyOn(hostTasks, "startHostTask").mockImplementation(async (_, task) => {
    const machine = currentMachine();
    machine.task = { id: task.id, action: task.action, state: "running", step: "working", error: "" };
    if (task.action === "install") machine.build = task.build;
  });
}
