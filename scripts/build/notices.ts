// The two files in which a build declares the third-party software in it.
import { hash } from "node:crypto";
import type { Library } from "./libraries.ts";

export const sbomFile = "sbom.cdx.json";
export const licencesFile = "THIRD-PARTY-LICENSES";

/** The SBOM's entry for an npm package. */
export function npmComponent({ name, version, license, integrity }: Library): object {
  return {
    type: "library",
    "bom-ref": `pkg:npm/${name}@${version}`,
    ...{ name, version, purl: `pkg:npm/${name.replace("@", "%40")}@${version}` },
    ...(license === "" ? {} : { licenses: [{ expression: license }] }),
    ...(integrity?.startsWith("sha512-")
      ? { hashes: [{ alg: "SHA-512", content: Buffer.from(integrity.slice(7), "base64").toString("hex") }] }
      : {}),
  };
}

/** An SBOM in CycloneDX 1.5 (https://cyclonedx.org/docs/1.5/json/). The same arguments give the same bytes. */
export function sbom(components: readonly object[], version: string, timestamp?: string): string {
  const body = {
    ...{ bomFormat: "CycloneDX", specVersion: "1.5", version: 1 },
    metadata: {
      timestamp,
      component: {
        ...{ type: "application", "bom-ref": "microceph-mesh", name: "microceph-mesh" },
        ...{ version, licenses: [{ license: { id: "Apache-2.0" } }] },
      },
    },
    components,
  };
  const hex = hash("sha256", JSON.stringify(body));
  const uuid = `${hex.slice(0, 8)}-${hex.slice(8, 12)}-5${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
  return `${JSON.stringify({ ...body, serialNumber: `urn:uuid:${uuid}` }, null, 2)}\n`;
}

/** Each licence text once, below the names of all libraries that have it. Two results can be concatenated. */
export function licenceTexts(libraries: readonly Omit<Library, "integrity">[]): string {
  const byText = Map.groupBy(
    libraries,
    ({ license, licenceText }) => licenceText || `(No text in the package; its description says ${license}.)`,
  );
  const sections = [...byText].map(([text, owners]) => {
    const names = owners.map(
      ({ name, version, license }) => `${name} ${version} (${license || "see below"})`,
    );
    return `${"=".repeat(72)}\n${names.join("\n")}\n${"-".repeat(72)}\n${text}\n\n`;
  });
  return sections.join("");
}
