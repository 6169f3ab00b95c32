import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SecurityFixes } from "#features/lifecycle/releases/release-list.ts";
import { type RuntimeManifest, runtimesDirectory } from "#process/runtime.ts";
import { buildPattern } from "#version/build-order.ts";
import { architectures } from "../package/architectures.ts";
import type { RuntimePackage } from "../package/runtime/inventory.ts";
import { ReleaseError } from "./release-error.ts";

/** What a release needs to know about a built Debian package. */
export interface PackageFile {
  readonly path: string;
  readonly version: string;
  readonly architecture: string;
  /** The package's control file. */
  readonly control: string;
  readonly size: number;
  readonly sha256: string;
  readonly manifest: RuntimeManifest;
  readonly bundled: readonly RuntimePackage[];
  readonly fixes: SecurityFixes;
}

export function sha256Of(content: string | Buffer): string {
  return createHash("sha256").update(content).digest("hex");
}

/** Read a self-contained package. Throws PACKAGE_INVALID. */
export function readPackage(path: string): PackageFile {
  const work = mkdtempSync(join(tmpdir(), "microceph-release-"));
  try {
    const control = execFileSync("dpkg-deb", ["--field", path], { encoding: "utf8" }).trim();
    const field = (name: string): string => new RegExp(`^${name}: (.+)$`, "m").exec(control)?.[1] ?? "";
    const runtime = `.${runtimesDirectory}/packaged`;
    const records = ["manifest", "packages", "security-fixes"].map((name) => `${runtime}/${name}.json`);
    const script = 'deb=$1; shift; dpkg-deb --fsys-tarfile "$deb" | tar -x "$@"';
    execFileSync("sh", ["-c", script, "sh", path, "-C", work, ...records], { stdio: "pipe" });
    const [manifest, bundled, fixes] = records.map((name) =>
      JSON.parse(readFileSync(join(work, name), "utf8")),
    );
    const content = readFileSync(path);
    const identity = { version: field("Version"), architecture: field("Architecture") };
    // Both fields become part of paths and commands.
    if (
      !buildPattern.test(identity.version) ||
      !architectures.some(({ name }) => name === identity.architecture)
    )
      throw new Error("unusable version or architecture");
    return {
      path,
      ...identity,
      control,
      size: content.length,
      sha256: sha256Of(content),
      manifest,
      bundled,
      fixes,
    };
  } catch {
    throw new ReleaseError(
      "PACKAGE_INVALID",
      `${path} is not a self-contained package of MicroCeph Mesh that lists its security fixes. To build one, run: npm run package`,
    );
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
