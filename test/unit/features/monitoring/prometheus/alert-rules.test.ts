import { expect, it } from "vitest";
import { alertRules } from "#features/monitoring/prometheus/alert-rules.ts";

it("names no state directory, for the snap has another one", () => {
  expect(JSON.stringify(alertRules)).not.toContain("/var/");
});
