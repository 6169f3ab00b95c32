import { expect, it } from "vitest";
import { documentSpread } from "./document-spread.ts";

it("an edit reaches the last of 100 members within two seconds", async () => {
  const { median, longest } = await documentSpread({ nodes: 100, edits: 10, loss: 0.01, seed: 1 });
  expect(median).toBeGreaterThan(0);
  expect(longest).toBeLessThan(2_000);
});
