import { expect, it } from "vitest";
import { sbom } from "#scripts/package/sbom.ts";

it("names the operating system and the source packages in the SBOM, as Trivy requires", () => {
  const library = { name: "libssl3t64", version: "3.6-1+b1", source: "openssl", sourceVersion: "3.6-1" };
  const file = { architecture: "amd64", builtUsing: [], sha256: "" };
  const [system, component] = JSON.parse(
    sbom([], { version: "1", at: "" }, [{ ...library, ...file }]),
  ).components;
  expect(system).toMatchObject({ type: "operating-system", name: "debian", version: "14" });
  expect(component.properties).toContainEqual({ name: "aquasecurity:trivy:SrcName", value: "openssl" });
});
