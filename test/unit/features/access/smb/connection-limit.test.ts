import { expect, it } from "vitest";
import { connectionLimit, gatewayMemoryBytes } from "#features/access/smb/connection-limit.ts";

const mib = 2 ** 20;

it.each([
  [0, 256, 20],
  [4096, 256, 20],
  [8192, 512, 41],
  [32_768, 2048, 169],
  [262_144, 2048, 169],
])("a budget of %i MiB gives the gateway %i MiB and %i connections", (budget, memory, connections) => {
  expect(gatewayMemoryBytes(budget * mib)).toBe(memory * mib);
  expect(connectionLimit(budget * mib)).toBe(connections);
});
