import { expect, it } from "vitest";
import type { Release } from "#features/lifecycle/releases/release-list.ts";
import { withRelease } from "#scripts/release/releases.ts";

it("keeps for each architecture three recent releases, and the last one before each step of Ceph or etcd", () => {
  const steps = ["20.2 3.5", "20.2 3.5", "20.2 3.6", "21.2 3.6", "21.2 3.6", "21.2 3.6", "21.2 3.6"];
  let releases: Release[] = [];
  for (const [index, step] of steps.entries()) {
    const [ceph = "", etcd = ""] = step.split(" ").map((series) => `${series}.${index}`);
    const file = { file: "", size: 0, sha256: "", control: "", sources: [], knownFixes: {}, newFixes: null };
    const packages = [{ ...file, architecture: index === 0 ? "arm64" : "amd64" }];
    releases = withRelease(releases, { version: String(index), ceph, etcd, packages });
  }
  expect(releases.map(({ version }) => version)).toEqual(["6", "5", "4", "2", "1", "0"]);
});
