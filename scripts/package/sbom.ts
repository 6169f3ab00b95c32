import { readFileSync } from "node:fs";
import { join } from "node:path";
import { licencesFile, licenceTexts, sbom, sbomFile } from "../build/notices.ts";
import { tested } from "../debian/tested.ts";
import type { PackagedNode } from "./node/choice.ts";
import type { RuntimePackage } from "./runtime/inventory.ts";

/** The SBOM of a self-contained package: the libraries that the build has bundled, Node.js, and Debian's packages. */
export function packageSbom(
  root: string,
  { version, epoch }: { readonly version: string; readonly epoch: number },
  node: PackagedNode,
  debianPackages: readonly RuntimePackage[],
): string {
  const built = JSON.parse(readFileSync(join(root, "dist", sbomFile), "utf8")) as { components: object[] };
  const components = [...built.components, nodeComponent(node), ...debianComponents(debianPackages)];
  return sbom(components, version, new Date(epoch * 1000).toISOString());
}

/** The licences of the libraries that the build has bundled, and of Node.js. */
export function packageLicences(root: string, { version, licence }: PackagedNode): string {
  const node = { name: "Node.js", version, license: "", licenceText: licence.trim() };
  return readFileSync(join(root, "dist", licencesFile), "utf8") + licenceTexts([node]);
}

/** The National Vulnerability Database lists the advisories for Node.js under this CPE name. */
function nodeComponent({ version, sha256 }: PackagedNode): object {
  const purl = `pkg:generic/node@${version}`;
  return {
    type: "application",
    "bom-ref": purl,
    name: "node",
    version,
    purl,
    cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`,
    licenses: [{ license: { id: "MIT" } }],
    hashes: [{ alg: "SHA-256", content: sha256 }],
  };
}

/** Trivy ignores Debian packages unless the list also names their operating system. */
function debianComponents(packages: readonly RuntimePackage[]): object[] {
  const system = { type: "operating-system", "bom-ref": "debian", name: "debian", version: tested.release };
  return packages.length === 0 ? [] : [system, ...packages.map(debianComponent)];
}

/**
 * Debian lists vulnerabilities by source package. Grype reads the source package from the `upstream` qualifier of the
 * package URL, and Trivy from its own properties.
 */
function debianComponent({
  name,
  version,
  architecture,
  source,
  sourceVersion,
  sha256,
}: RuntimePackage): object {
  const upstream = encodeURIComponent(`${source}@${sourceVersion}`);
  const qualifiers = `arch=${architecture}&distro=${tested.suite}&upstream=${upstream}`;
  const purl = `pkg:deb/debian/${encodeURIComponent(name)}@${encodeURIComponent(version)}?${qualifiers}`;
  return {
    type: "library",
    "bom-ref": purl,
    name,
    version,
    purl,
    hashes: [{ alg: "SHA-256", content: sha256 }],
    properties: [
      { name: "aquasecurity:trivy:SrcName", value: source },
      { name: "aquasecurity:trivy:SrcVersion", value: sourceVersion },
    ],
  };
}
