import { expect, it } from "vitest";
import { emptiesFiles } from "#features/access/smb/overwrite-fault.ts";

it("knows the first and the last affected release of each series", () => {
  const affected = ["4.22.0", "4.22.11", "4.23.0", "4.23.11", "4.24.0", "4.24.6"];
  const others = ["4.21.10", "4.23.12", "4.24.7", "4.24.10", "4.25.0", "5.22.0"];
  expect([...affected, ...others].filter(emptiesFiles)).toEqual(affected);
});
