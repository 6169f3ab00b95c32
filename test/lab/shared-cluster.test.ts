// Runs the gates in shared/ on one cluster. Each file is named after a feature, and `-t FEATURE` selects its tests.
import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe } from "vitest";
import { minutes } from "./support/cluster.ts";
import { labSuite } from "./support/lab-suite.ts";
import { SharedCluster } from "./support/shared-cluster.ts";

const directory = join(import.meta.dirname, "shared");
const gates = await Promise.all(
  readdirSync(directory)
    .sort()
    .map(async (file) => {
      const { gate }: { gate: (shared: SharedCluster) => void } = await import(join(directory, file));
      return { feature: basename(file, ".ts"), gate };
    }),
);

labSuite("on a shared cluster", () => {
  const shared = new SharedCluster();
  beforeAll(() => shared.up());
  beforeEach(() => shared.cluster.healthy("n1", minutes(1)));
  afterAll(() => shared.down());

  for (const { feature, gate } of gates) describe(feature, () => gate(shared));
});
