import { expect, it } from "vitest";
import { notInitialized } from "#api/not-initialized.ts";

it("keeps the words that charms match, and says what the node waits for", () => {
  const { message, remedy } = notInitialized("fresh", "cluster home has not invited this node");
  expect(message).toBe("Daemon not yet initialized");
  expect(remedy).toContain("not a member yet: cluster home has not invited this node");
});
