import { expect, it } from "vitest";
import { poolsOfZone } from "../../../../src/features/s3/capabilities.ts";

it("finds a zone's pools at every depth, without their namespaces", () => {
  const zone = {
    name: "default",
    domain_root: "meta:root",
    log_pool: "log",
    placement_pools: [
      {
        key: "default-placement",
        val: { index_pool: "index", storage_classes: { COLD: { data_pool: "cold" } } },
      },
    ],
  };
  expect(poolsOfZone(zone)).toEqual(["meta", "log", "index", "cold"]);
});
