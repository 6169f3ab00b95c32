import { availableParallelism } from "node:os";
import { basename } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";

const processors = availableParallelism();
const shortDelays = { MICROCEPH_LAB_DELAYS: "short" };

/** These files of test/lab take longest. They start first, so that the two labs end at about the same time. */
const slowestLabs = ["shared-cluster", "releases", "everyday", "gateway-handover", "shares", "admission"];

class SlowLabsFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isSlow = ({ project, moduleId }: TestSpecification): number =>
      Number(project.name === "lab" && slowestLabs.includes(basename(moduleId, ".test.ts")));
    return (await super.sort(files)).sort((a, b) => isSlow(b) - isSlow(a));
  }
}

// Pure tests share one process per worker (26 times faster here). A lab needs about one processor.
export default defineConfig({
  test: {
    sequence: { sequencer: SlowLabsFirst },
    projects: [
      {
        test: {
          name: "unit",
          include: ["test/unit/**/*.test.ts"],
          isolate: false,
          // A third of their time is spent waiting for programs and timeouts.
          maxWorkers: processors + 1,
          testTimeout: 30_000,
        },
      },
      {
        test: {
          name: "sim",
          include: ["test/sim/**/*.test.ts"],
          isolate: false,
          maxWorkers: processors,
          sequence: { groupOrder: 1 },
          testTimeout: 900_000,
          hookTimeout: 120_000,
        },
      },
      {
        test: {
          name: "lab",
          include: ["test/lab/**/*.test.ts"],
          env: shortDelays,
          maxWorkers: Math.min(processors, 2),
          sequence: { groupOrder: 2 },
          testTimeout: 600_000,
          hookTimeout: 600_000,
        },
      },
      {
        test: {
          name: "long",
          include: ["test/long/**/*.test.ts"],
          env: shortDelays,
          fileParallelism: false,
          testTimeout: 600_000,
          hookTimeout: 600_000,
        },
      },
      {
        test: {
          name: "vm",
          include: ["test/vm/**/*.test.ts"],
          fileParallelism: false,
          testTimeout: 900_000,
          hookTimeout: 900_000,
        },
      },
      {
        test: {
          name: "package",
          include: ["test/package/**/*.test.ts"],
          fileParallelism: false,
          testTimeout: 900_000,
          hookTimeout: 900_000,
        },
      },
      {
        test: {
          name: "snap",
          include: ["test/snap/**/*.test.ts"],
          fileParallelism: false,
          testTimeout: 900_000,
          hookTimeout: 900_000,
        },
      },
    ],
  },
});
