// What the build job of the release workflow leaves in dist/packages, with small but real packages and a small image.
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdtempSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makePackage, type PackageContents } from "#test/support/release-repository.ts";

/** @returns the directory with the files */
export function smallBuild(work: string, version: string, contents: PackageContents = {}): string {
  const directory = mkdtempSync(join(work, "build-"));
  for (const architecture of ["amd64", "arm64"]) {
    const stem = join(directory, `microceph-mesh_${version}_${architecture}`);
    renameSync(makePackage(work, version, { ...contents, architecture }), `${stem}.deb`);
    writeFileSync(`${stem}.cdx.json`, "{}");
  }
  execFileSync("sh", ["-c", "sha256sum microceph-mesh_* >SHA256SUMS"], { cwd: directory });
  addSmallImage(work, version, directory);
  return directory;
}

/** Adds what `npm run package -- image` writes. */
export function addSmallImage(work: string, version: string, directory: string): void {
  const base = [{ source: "bash", sourceVersion: "5", builtUsing: [] }];
  writeFileSync(join(directory, "image-packages.json"), JSON.stringify(base));
  writeImage(
    mkdtempSync(join(work, "image-")),
    version,
    join(directory, `microceph-s3_${version}_amd64.tar`),
  );
}

/** Writes an archive in the format of `docker save`. */
function writeImage(cwd: string, version: string, archive: string): void {
  writeFileSync(join(cwd, "version"), version);
  execFileSync("tar", ["-cf", "layer.tar", "version"], { cwd });
  const rootfs = {
    type: "layers",
    diff_ids: [`sha256:${hash("sha256", readFileSync(join(cwd, "layer.tar")))}`],
  };
  const config = { architecture: "amd64", os: "linux", config: { Labels: { version } }, rootfs };
  writeFileSync(join(cwd, "config.json"), JSON.stringify(config));
  writeFileSync(
    join(cwd, "manifest.json"),
    JSON.stringify([{ Config: "config.json", Layers: ["layer.tar"] }]),
  );
  execFileSync("tar", ["-cf", archive, "manifest.json", "config.json", "layer.tar"], { cwd });
}
