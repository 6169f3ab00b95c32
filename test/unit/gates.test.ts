// Every feature has a gate: a test on real Ceph that runs in CI. CONTRIBUTING.md describes how to declare one.
import { globSync, readFileSync } from "node:fs";
import { basename, resolve } from "node:path";
import { expect, it } from "vitest";

const root = resolve(import.meta.dirname, "../..");
const features = globSync(`${root}/src/features/*/*`, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

/** A declaration counts only directly above a test that is not skipped. */
const declaration = /^ *\/\/ Gate: (.+)\n *(?:it|rootTest)\(/gm;
const gates = [
  ...globSync(`${root}/test/lab/shared/*.ts`).map((file) => basename(file, ".ts")),
  ...globSync(`${root}/test/lab/*.test.ts`)
    .flatMap((file) => [...readFileSync(file, "utf8").matchAll(declaration)])
    .flatMap(([, names = ""]) => names.split(", ")),
];

it("every feature has a gate", () => {
  const remedy = "Add test/lab/shared/FEATURE.ts, or `// Gate: FEATURE` above a test in test/lab";
  expect(
    features.filter((feature) => !gates.includes(feature)),
    remedy,
  ).toEqual([]);
});

it("a long test imports every file that leaves cases to the long tests", () => {
  const read = (file: string): string => readFileSync(resolve(root, "test", file), "utf8");
  const long = globSync(`${root}/test/long/exhaustive-*.test.ts`).map(read).join();
  const forgotten = globSync("{unit,sim,lab}/**/*.test.ts", { cwd: `${root}/test` }).filter(
    (file) =>
      /^import .*\/(exhaustive|crash-trials)\.ts";$/m.test(read(file)) && !long.includes(`"#test/${file}"`),
  );
  expect(forgotten).toEqual([]);
});
