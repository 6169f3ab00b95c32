import { chmodSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { PackagedNode } from "../node/choice.ts";
import { addPrograms } from "../programs.ts";
import type { RuntimePackage } from "../runtime/inventory.ts";
import { packageLicences, packageSbom } from "../sbom.ts";
import { buildVersion } from "../version.ts";

/** Add our own programs, the Node that runs them, their licences and the SBOM to the tree of a snap. */
export function stagePrograms(
  root: string,
  tree: string,
  node: PackagedNode,
  runtimePackages: readonly RuntimePackage[],
): void {
  const build = buildVersion(root);
  const copy = (from: string, path: string): void => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    cpSync(join(root, from), join(tree, path));
    chmodSync(join(tree, path), 0o644);
  };
  const doc = "usr/share/doc/microceph-mesh";
  addPrograms(root, tree, build.version, node);
  copy("packaging/deb/ceph-tool", "usr/lib/microceph-mesh/bin/ceph-tool");
  copy("LICENSE", join(doc, "copyright"));
  copy("CHANGELOG.md", join(doc, "CHANGELOG.md"));
  writeFileSync(join(tree, doc, "THIRD-PARTY-LICENSES"), packageLicences(root, node));
  writeFileSync(join(tree, doc, "sbom.cdx.json"), packageSbom(root, build, node, runtimePackages));
}
