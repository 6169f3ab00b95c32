import { expect, it } from "vitest";
import { keepRule } from "#features/protection/backup/saving/keep-rule.ts";
import { keepText } from "#features/storage/snapshots/scheduling/retention.ts";

it("accepts only the units that released members can parse, although the periods are shared", () => {
  const rules = ["1min", "1h", "1d", "1w", "1mo", "1y", "1m"];
  expect(rules.filter((rule) => keepText.safeParse(rule).success).join()).toBe("1min,1h,1d,1w,1mo");
  expect(rules.filter((rule) => keepRule.pattern.test(rule)).join()).toBe("1h,1d,1w,1mo,1y");
});
