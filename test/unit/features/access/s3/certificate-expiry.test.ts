import { expect, it } from "vitest";
import { expiryCondition } from "#features/access/s3/certificate-expiry.ts";

const day = 86_400_000;

it.each([
  { lifeDays: 90, ageDays: 75, severities: [] },
  { lifeDays: 90, ageDays: 77, severities: ["warning"] },
  { lifeDays: 90, ageDays: 90, severities: ["error"] },
  { lifeDays: 6, ageDays: 4, severities: [] },
  { lifeDays: 6, ageDays: 5, severities: ["warning"] },
])("reports $severities on day $ageDays of $lifeDays", ({ lifeDays, ageDays, severities }) => {
  const conditions = expiryCondition({ from: 0, to: lifeDays * day }, ["n1"], ageDays * day);
  expect(conditions.map(({ severity }) => severity)).toEqual(severities);
});

it("names the hosts, the day and the command", () => {
  const [condition] = expiryCondition({ from: 0, to: 31 * day }, ["n1", "n2"], 40 * day);
  expect(condition?.text).toMatch(/on n1, n2 expired on 1970-02-01.*microceph certificate set rgw/);
});
