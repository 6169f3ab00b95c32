import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { readDeprecated, readExpiring } from "#discovery/deprecated-addresses.ts";

it("reads from the kernel's table which addresses of an interface are deprecated", () => {
  const folder = mkdtempSync(join(tmpdir(), "addresses-"));
  const file = join(folder, "if_inet6");
  writeFileSync(
    file,
    [
      "00000000000000000000000000000001 01 80 10 80       lo",
      "fd000000000000000000000000000001 02 40 00 a0     eth0",
      "fd010000000000000000000000000001 02 40 00 80     eth0",
      "fd010000000000000000000000000002 02 40 00 01     eth0",
      "",
    ].join("\n"),
  );
  const isDeprecated = readDeprecated(file);
  const isExpiring = readExpiring(file);
  rmSync(folder, { recursive: true });
  expect(["fd00::1", "fd01::1", "fd01::2"].map((one) => isExpiring("eth0", one))).toEqual([
    true,
    false,
    true,
  ]);
  expect(isDeprecated("eth0", "fd01::2")).toBe(false);
  expect(isDeprecated("eth0", "fd00::1")).toBe(true);
  expect(isDeprecated("eth1", "fd00::1")).toBe(false);
  expect(isDeprecated("eth0", "fd01::1")).toBe(false);
  expect(readDeprecated(file)("eth0", "fd00::1")).toBe(false);
});
