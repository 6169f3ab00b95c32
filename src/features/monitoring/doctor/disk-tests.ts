import { SmartReader } from "#features/monitoring/incidents/devices/smart.ts";
import type { Resident } from "#node/node-context.ts";
import { runProgram } from "#process/run-program.ts";

/** Outlives each examination, so that repeated examinations do not pile up processes on a hung disk. */
export class DiskTests implements Resident {
  readonly smart = new SmartReader(runProgram);

  async follow(): Promise<void> {}

  async stop(): Promise<void> {}
}
