// The package's preinst, run by the real dpkg, which installs into a directory.
import { execFileSync } from "node:child_process";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";

let work: string;
const kept = (...path: string[]): string => join(work, "root/var/cache/microceph-mesh", ...path);

beforeEach(() => {
  work = mkdtempSync(join(tmpdir(), "preinst-"));
  mkdirSync(join(work, "root/var/lib/dpkg"), { recursive: true });
});
afterEach(() => rmSync(work, { recursive: true }));

function build(file: string, version: string, fields = ""): string {
  const control = join(mkdtempSync(join(work, "tree-")), "DEBIAN");
  mkdirSync(control, { mode: 0o755 });
  writeFileSync(
    join(control, "control"),
    `Package: microceph-mesh\nVersion: ${version}\nArchitecture: all\nMaintainer: a\nDescription: b\n${fields}`,
  );
  writeFileSync(join(control, "preinst"), readFileSync(join(checkout, "packaging/deb/preinst")), {
    mode: 0o755,
  });
  execFileSync("dpkg-deb", ["-Znone", "--build", join(control, ".."), join(work, file)], { stdio: "pipe" });
  return file;
}

function install(...args: string[]): void {
  const options = [`--root=${work}/root`, `--log=${work}/log`, "--force-not-root,script-chrootless,bad-path"];
  execFileSync("dpkg", [...options, "--install", ...args], { cwd: work, stdio: "pipe" });
}

it("keeps the file that dpkg installs, and the file of the replaced version", () => {
  install(build("my copy.deb", "1+a"));
  expect(readFileSync(kept("1+a.deb"))).toEqual(readFileSync(join(work, "my copy.deb")));
  install(join(work, build("2.deb", "2")));
  // apt passes many packages as a directory of links.
  mkdirSync(join(work, "links"));
  symlinkSync(join(work, build("3.deb", "3")), join(work, "links/07-3.deb"));
  install("--recursive", "links");
  expect(readdirSync(kept())).toEqual(["2.deb", "3.deb"]);
});

it("keeps the original when an update is undone with a repacked package", () => {
  for (const version of ["1", "2"]) install(build(`${version}.deb`, version));
  install(build("previous.deb", "1", "Repacked: yes\n"));
  expect(readFileSync(kept("1.deb"))).toEqual(readFileSync(join(work, "1.deb")));
});

it("installs without a copy if space is short, or if the copy fails", () => {
  install(build("1.deb", "1", "Installed-Size: 99000000000\n"));
  expect(readdirSync(kept())).toEqual([]);
  rmSync(kept(), { recursive: true });
  writeFileSync(kept(), "");
  install(build("2.deb", "2"));
});
