import { describe, expect, it } from "vitest";
import { allowedBytes, parseDomainSpec } from "#ceph/plan/crush-spec.ts";

describe("wishes in the document", () => {
  it.each([
    [undefined, { level: "auto", downgrade: false }],
    ['{"level":"host","downgrade":false}', { level: "host", downgrade: false }],
    ['{"level":"row","downgrade":false}', { level: "auto", downgrade: false }],
    ["not json", { level: "auto", downgrade: false }],
  ])("%s", (text, spec) => {
    expect(parseDomainSpec(text)).toEqual(spec);
  });

  const now = Date.parse("2026-01-01T00:00:00Z");
  it.each([
    ["no consent", undefined, 100],
    ["a consent to more", '{"bytes":500,"until":"2026-01-01T01:00:00Z"}', 500],
    ["a consent to less than may move anyway", '{"bytes":50,"until":"2026-01-01T01:00:00Z"}', 100],
    ["a consent that lapsed", '{"bytes":500,"until":"2025-12-31T23:00:00Z"}', 100],
    ["a consent that cannot be read", "{", 100],
  ])("%s", (_what, consent, bytes) => {
    expect(allowedBytes(100, consent, now)).toBe(bytes);
  });
});
