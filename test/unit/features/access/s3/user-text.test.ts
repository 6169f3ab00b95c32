import { expect, it } from "vitest";
import { s3UserText } from "#features/access/s3/commands.ts";

it("says with TLS that the certificate must name the address", () => {
  const user = { name: "a", display_name: "a", keys: [{ access_key: "A", secret_key: "S" }], swift_keys: [] };
  expect(s3UserText({ ...user, endpoints: ["https://192.0.2.1:443"] })).toContain("certificate");
  expect(s3UserText({ ...user, endpoints: ["http://192.0.2.1:80"] })).not.toContain("certificate");
});
