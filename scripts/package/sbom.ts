import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { tested } from "../debian/tested.ts";
import type { RuntimePackage } from "./runtime/inventory.ts";

const names = z.record(z.string(), z.string()).default({});
const lockfile = z.object({
  packages: z.record(
    z.string(),
    z.looseObject({
      version: z.string().optional(),
      license: z.string().optional(),
      integrity: z.string().optional(),
      dependencies: names,
      optionalDependencies: names,
      peerDependencies: names,
      devDependencies: names,
    }),
  ),
});
type Locked = z.infer<typeof lockfile>["packages"];

/** What package.json names and no program contains. All else is in the bundles, and so nothing that users install. */
const tools = /^(@biomejs\/biome|@types\/.*|axe-core|esbuild|playwright-core|typescript|vitest)$/;

/** A package that is in the bundles. */
export interface Bundled {
  readonly name: string;
  readonly version: string;
  /** SPDX expression. */
  readonly license: string;
  /** Of the registry's archive, as npm notes it: `sha512-…`. */
  readonly integrity: string | null;
  /** Below the root of the checkout. */
  readonly path: string;
}

/** Everything that is in the bundles, one line per name and version; the other platforms' Node left out. */
export function bundledPackages(root: string, platform: string): Bundled[] {
  const { packages } = lockfile.parse(JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")));
  const found = new Map<string, Bundled>();
  for (const path of needed(packages)) {
    const { version, license = "", integrity = null } = packages[path] ?? {};
    const name = path.slice(path.lastIndexOf("node_modules/") + "node_modules/".length);
    if (version === undefined || (name.startsWith("node-linux-") && name !== `node-linux-${platform}`))
      continue;
    found.set(`${name}@${version}`, { name, version, license, integrity, path });
  }
  return [...found.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** Places of all that the programs are made of, as Node finds them. */
function needed(packages: Locked): ReadonlySet<string> {
  const places = new Set<string>();
  const follow = (from: string, wanted: readonly string[]): void => {
    for (const name of wanted) {
      const place = placeOf(packages, from, name);
      if (place === undefined || places.has(place)) continue;
      places.add(place);
      const { dependencies, optionalDependencies, peerDependencies } = packages[place] ?? {};
      follow(place, Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies }));
    }
  };
  const { devDependencies = {}, optionalDependencies = {} } = packages[""] ?? {};
  const own = Object.keys(devDependencies).filter((name) => !tools.test(name));
  follow("", [...own, ...Object.keys(optionalDependencies)]);
  return places;
}

/** The nearest folder `node_modules` upwards that has it; undefined where it is not installed. */
function placeOf(packages: Locked, from: string, name: string): string | undefined {
  const place = `${from === "" ? "" : `${from}/`}node_modules/${name}`;
  if (packages[place] !== undefined) return place;
  return from === ""
    ? undefined
    : placeOf(packages, from.slice(0, from.lastIndexOf("node_modules/")).replace(/\/$/, ""), name);
}

/** CycloneDX 1.5 (https://cyclonedx.org/docs/1.5/json/); the same for the same packages. */
export function sbom(
  packages: readonly Bundled[],
  product: { readonly version: string; readonly at: string },
  debianPackages: readonly RuntimePackage[] = [],
): string {
  const components = packages.map(({ name, version, license, integrity }) => ({
    type: "library",
    "bom-ref": `pkg:npm/${name}@${version}`,
    ...{ name, version, purl: `pkg:npm/${name.replace("@", "%40")}@${version}` },
    ...(license === "" ? {} : { licenses: [{ expression: license }] }),
    ...(integrity?.startsWith("sha512-")
      ? { hashes: [{ alg: "SHA-512", content: Buffer.from(integrity.slice(7), "base64").toString("hex") }] }
      : {}),
  }));
  const body = {
    ...{ bomFormat: "CycloneDX", specVersion: "1.5", version: 1 },
    metadata: {
      timestamp: product.at,
      component: {
        ...{ type: "application", "bom-ref": "microceph-mesh", name: "microceph-mesh" },
        ...{ version: product.version, licenses: [{ license: { id: "Apache-2.0" } }] },
      },
    },
    components: [...components, ...debianComponents(debianPackages)],
  };
  // The number of a document follows from what it says, so that two builds are the same.
  const hex = createHash("sha256").update(JSON.stringify(body)).digest("hex");
  const uuid = `${hex.slice(0, 8)}-${hex.slice(8, 12)}-5${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
  return `${JSON.stringify({ ...body, serialNumber: `urn:uuid:${uuid}` }, null, 2)}\n`;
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

/** The licences of all of them, each text once. Throws where a package has none. */
export function licenceTexts(root: string, packages: readonly Bundled[]): string {
  const byText = new Map<string, string[]>();
  for (const { name, version, license, path } of packages) {
    const folder = join(root, path);
    const files = readdirSync(folder)
      .filter((file) => /^(licen[cs]e|copying|notice)/i.test(file))
      .sort();
    const own = files.map((file) => readFileSync(join(folder, file), "utf8").trim()).join("\n\n");
    if (own === "" && license === "") throw new Error(`${name} ${version} names no licence`);
    const text = own === "" ? `(No text in the package; its description says ${license}.)` : own;
    byText.set(text, [...(byText.get(text) ?? []), `${name} ${version} (${license || "see below"})`]);
  }
  return [...byText]
    .map(([text, names]) => `${names.join("\n")}\n${"-".repeat(72)}\n${text}\n`)
    .join(`\n${"=".repeat(72)}\n\n`);
}
