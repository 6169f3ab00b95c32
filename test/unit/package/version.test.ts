import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { buildVersion, type CheckoutFacts, versionOfCheckout } from "#scripts/package/version.ts";

const version = (tag: CheckoutFacts["tag"], changed = false): string =>
  versionOfCheckout({ version: "1.2.9", tag, commit: "d2a4abc1ffff", epoch: 1_795_912_440, changed });
const isBefore = (a: string, b: string): boolean =>
  spawnSync("dpkg", ["--compare-versions", a, "lt", b]).status === 0;

it("orders a tagged release after its prereleases, and before the commits that follow it", () => {
  const [before, release, after] = [version("none"), version("here"), version("earlier")];
  expect([before, release, after]).toEqual([
    "1.2.9~202611290034.d2a4abc1",
    "1.2.9",
    "1.2.10~202611290034.d2a4abc1",
  ]);
  // The Debian package appends its runtime, which must not reverse the order.
  expect(isBefore(`${before}+ceph21.2.0.20270101`, `${release}+ceph20.2.4.20261030`)).toBe(true);
  expect(isBefore(`${release}+ceph21.2.0.20270101`, `${after}+ceph20.2.4.20261030`)).toBe(true);
});

it("does not build a changed checkout as the release", () => {
  expect(version("here", true)).toBe("1.2.10~202611290034.d2a4abc1.mod");
});

it("gives a source archive without Git's directory a prerelease version with the time of its files", () => {
  const root = mkdtempSync(join(tmpdir(), "microceph-version-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  writeFileSync(join(root, "package.json"), '{"version": "1.2.9"}');
  utimesSync(join(root, "package.json"), 1_795_912_440, 1_795_912_440);
  expect(buildVersion(root).version).toBe("1.2.9~202611290034.nogit");
});
