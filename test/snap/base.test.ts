import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { machineArchitecture } from "#scripts/debian/debian.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { buildRuntime } from "#scripts/package/runtime/build.ts";
import { loaderIn } from "#scripts/package/runtime/tools.ts";
import { baseStandIn, missingFromBase } from "#scripts/package/snap/base.ts";
import { snapWork } from "./support/built-snap.ts";

it("the build rejects binaries that need a library or a newer C library than the base has", () => {
  const runtime = buildRuntime(checkout, machineArchitecture(), { allowUntested: true });
  const libraries = join(runtime.tree, dirname(loaderIn(runtime.tree)));
  const tree = mkdtempSync(join(tmpdir(), "snap-base-"));
  onTestFinished(() => rmSync(tree, { recursive: true }));
  const missingAfterStaging = (library: string): string => {
    copyFileSync(join(libraries, library), join(tree, library));
    return missingFromBase(tree, baseStandIn(snapWork), runtime.runTool).join("\n");
  };
  expect(missingAfterStaging("libatomic.so.1")).toBe("");
  expect(missingAfterStaging("libstdc++.so.6")).toMatch(/libstdc\+\+\.so\.6 needs the symbol .*@GLIBC_2\./);
  expect(missingAfterStaging("librados.so.2")).toMatch(/librados\.so\.2 needs the library libceph-common/);
});
