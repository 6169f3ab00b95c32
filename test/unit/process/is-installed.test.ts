import { expect, it } from "vitest";
import { isInstalled } from "#process/is-installed.ts";

it("finds a program in any folder of the path, and one that is not there in none", () => {
  expect(isInstalled("sync", "/nowhere:/usr/bin:/bin")).toBe(true);
  expect(isInstalled("sync", "/nowhere:")).toBe(false);
});
