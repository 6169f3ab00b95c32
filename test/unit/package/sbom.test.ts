import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { build } from "esbuild";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { bundledFiles, librariesOf } from "#scripts/build/libraries.ts";
import { licenceTexts, npmComponent, sbom } from "#scripts/build/notices.ts";
import type { PackagedNode } from "#scripts/package/node/choice.ts";
import { packageLicences, packageSbom } from "#scripts/package/sbom.ts";

let root: string;

function put(path: string, content: string | object): string {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), typeof content === "string" ? content : JSON.stringify(content));
  return path;
}

/** Installs a package, and returns the path of its code. */
function install(place: string, fields: object = {}, code = "export default Date.now();"): string {
  const name = place.split("/node_modules/").at(-1);
  put(`node_modules/${place}/package.json`, {
    name,
    version: "1.0.0",
    license: "MIT",
    sideEffects: false,
    ...fields,
  });
  return put(`node_modules/${place}/index.js`, code);
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "sbom-"));
  put("package-lock.json", {
    packages: { "node_modules/@scope/used": { version: "1.0.0", integrity: "sha512-q80=" } },
  });
});
afterEach(() => rmSync(root, { recursive: true }));

describe("the libraries of a build", () => {
  it("are those with code in a bundle, including a nested version", async () => {
    install("@scope/used", {}, 'import inner from "twice"; export default inner + 1;');
    install("@scope/used/node_modules/twice", { version: "2.0.0" });
    for (const name of ["twice", "shaken", "unused"]) install(name);
    const entry = put(
      "main.js",
      'import a from "@scope/used"; import b from "twice"; import "shaken"; console.log(a, b);',
    );
    const options = { absWorkingDir: root, entryPoints: [entry], logLevel: "silent" as const };
    const { metafile } = await build({ ...options, bundle: true, write: false, metafile: true });
    expect(librariesOf(root, bundledFiles(metafile)).map(npmComponent)).toMatchObject([
      { purl: "pkg:npm/%40scope/used@1.0.0", hashes: [{ alg: "SHA-512", content: "abcd" }] },
      { purl: "pkg:npm/twice@1.0.0" },
      { purl: "pkg:npm/twice@2.0.0" },
    ]);
  });

  it("have each licence text once, below all of its owners", () => {
    const files = [install("a"), install("b"), install("c", { license: "ISC" })];
    for (const name of ["a", "b"]) put(`node_modules/${name}/LICENSE`, "Be kind.\n");
    const text = licenceTexts(librariesOf(root, files));
    expect(text.match(/Be kind\./g)).toHaveLength(1);
    expect(text).toContain("a 1.0.0 (MIT)\nb 1.0.0 (MIT)\n");
    expect(text).toContain("c 1.0.0 (ISC)");
  });

  it("must each have a licence", () => {
    expect(() => librariesOf(root, [install("a", { license: undefined })])).toThrow(
      "a 1.0.0 names no licence",
    );
  });
});

describe("a self-contained package", () => {
  const node = { version: "26.1.2", sha256: "ab12", licence: "The licence of Node.js" } as PackagedNode;

  it("lists the build's libraries, Node.js with its hash, and Debian's source packages as Trivy requires", () => {
    put("dist/sbom.cdx.json", sbom([{ name: "zod" }], "0"));
    const library = { name: "libssl3t64", version: "3.6-1+b1", source: "openssl", sourceVersion: "3.6-1" };
    const debian = [{ ...library, architecture: "amd64", builtUsing: [], sha256: "" }];
    const text = packageSbom(root, { version: "1", epoch: 0 }, node, debian);
    expect(packageSbom(root, { version: "1", epoch: 0 }, node, debian)).toBe(text);
    expect(JSON.parse(text).components).toMatchObject([
      { name: "zod" },
      {
        name: "node",
        cpe: "cpe:2.3:a:nodejs:node.js:26.1.2:*:*:*:*:*:*:*",
        hashes: [{ alg: "SHA-256", content: "ab12" }],
      },
      { type: "operating-system", name: "debian", version: "14" },
      { properties: expect.arrayContaining([{ name: "aquasecurity:trivy:SrcName", value: "openssl" }]) },
    ]);
  });

  it("has the licences of the build's libraries and of Node.js", () => {
    put("dist/THIRD-PARTY-LICENSES", "The licence of zod\n");
    expect(packageLicences(root, node)).toMatch(
      /^The licence of zod\n.*Node\.js 26\.1\.2.*The licence of Node\.js/s,
    );
  });
});
