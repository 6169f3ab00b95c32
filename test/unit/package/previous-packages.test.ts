import { globSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { setEarlierBuildsAside } from "#scripts/package/previous-packages.ts";

it("keeps the three previous packages of each architecture, apart from the new one", () => {
  const directory = mkdtempSync(join(tmpdir(), "packages-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const builds = ["mesh_1_arm64.deb", ...[7, 8, 9, 10, 11].map((version) => `mesh_${version}_amd64.deb`)];
  for (const [time, name] of builds.entries()) {
    writeFileSync(join(directory, name), "");
    utimesSync(join(directory, name), time, time);
    setEarlierBuildsAside(directory, "mesh*", [name]);
  }
  expect(globSync("**/*.deb", { cwd: directory }).sort()).toEqual([
    "mesh_11_amd64.deb",
    ...["10_amd64", "1_arm64", "8_amd64", "9_amd64"].map((name) => `previous/mesh_${name}.deb`),
  ]);
});
