import { expect, it } from "vitest";
import { routes } from "#features/routes.ts";
import { busyOperations } from "#test/life/busy-operations.ts";
import { exemptions } from "#test/life/exemptions.ts";
import { allOperations } from "#test/life/life.ts";

it("every route that changes something is part of a generated life, or is exempt with a reason", () => {
  const used = new Set(
    [...Object.values(allOperations), ...Object.values(busyOperations)].flatMap(
      (operation) => operation.routes,
    ),
  );
  const changing = Object.entries(routes).flatMap(([name, { method }]) => (method === "GET" ? [] : name));
  expect([...used, ...Object.values(exemptions).flat()].sort()).toEqual(changing.sort());
});
