import { chmodSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { buildPath, programs } from "../programs.ts";
import type { RuntimePackage } from "../runtime/inventory.ts";
import { bundledPackages, licenceTexts, sbom } from "../sbom.ts";
import { buildVersion } from "../version.ts";

/** Add our own programs, the Node that runs them, their licences and the SBOM to the tree of a snap. */
export function stagePrograms(root: string, tree: string, runtimePackages: readonly RuntimePackage[]): void {
  const { version, epoch } = buildVersion(root);
  const packages = bundledPackages(root, process.arch);
  const copy = (from: string, path: string, mode = 0o644): void => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    cpSync(join(root, from), join(tree, path));
    chmodSync(join(tree, path), mode);
  };
  const lib = "usr/lib/microceph-mesh";
  const doc = "usr/share/doc/microceph-mesh";
  const node = `node_modules/node-linux-${process.arch}/bin/node`;
  for (const { path, mode } of [...programs, { path: node, mode: 0o755 }]) copy(path, join(lib, path), mode);
  writeFileSync(join(tree, lib, buildPath), `${version}\n`, { mode: 0o644 });
  copy("packaging/deb/ceph-tool", join(lib, "bin/ceph-tool"));
  copy("LICENSE", join(doc, "copyright"));
  copy("CHANGELOG.md", join(doc, "CHANGELOG.md"));
  writeFileSync(join(tree, doc, "THIRD-PARTY-LICENSES"), licenceTexts(root, packages));
  const at = new Date(epoch * 1000).toISOString();
  writeFileSync(join(tree, doc, "sbom.cdx.json"), sbom(packages, { version, at }, runtimePackages));
}
