// A reporter for vitest: writes the duration of each test file to the file that MICROCEPH_DURATIONS names. Vitest's JSON
// report leaves out the hooks, in which a lab test forms its cluster.
import { writeFileSync } from "node:fs";
import type { Reporter, TestModule } from "vitest/node";
import type { FileDuration } from "./test-counts.ts";

// Vitest takes a reporter from its module's default export.
export default class Durations implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const path = process.env.MICROCEPH_DURATIONS;
    if (path === undefined) return;
    const durations = modules.map(
      (module): FileDuration => ({
        file: module.relativeModuleId,
        seconds: module.diagnostic().duration / 1000,
      }),
    );
    writeFileSync(path, JSON.stringify(durations));
  }
}
