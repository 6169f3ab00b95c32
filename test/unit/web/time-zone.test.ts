import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { inOwnZone, offsetOf, shiftedClock, withLocalTimes } from "#web/model/time-zone.ts";
import { localTime } from "#web/model/words.ts";

beforeAll(() => void vi.stubEnv("TZ", "Asia/Tokyo"));
afterAll(() => void vi.unstubAllEnvs());

it("knows the offset of a zone", () => {
  expect(["UTC", "Asia/Kathmandu", "Pacific/Marquesas"].map(offsetOf)).toEqual([0, 345, -570]);
});

it("moves a time of day across midnight, and leaves other text alone", () => {
  expect([shiftedClock("02:00", -300), shiftedClock("23:30", 45), shiftedClock("soon", 60)]).toEqual([
    "21:00",
    "00:15",
    "soon",
  ]);
});

it("moves a weekly time across the end of the week", () => {
  const window = { weekday: 6, minute: 22 * 60, timeZone: "UTC", reboots: true };
  expect(inOwnZone(window)).toEqual({ weekday: 0, minute: 7 * 60, timeZone: "Asia/Tokyo", reboots: true });
});

it("converts the times in a sentence, but not in the name of a file", () => {
  const shown = localTime("2026-03-01T16:47Z");
  expect(withLocalTimes("It failed at 2026-03-01 16:47 UTC: no disk (2026-03-01 16:47:09 UTC).")).toBe(
    `It failed at ${shown}: no disk (${shown}).`,
  );
  for (const text of ["logs/2026-03-01 16:47 UTC", "at 2026-03-01 16:47 UTC.txt", "at 2026-13-01 16:47 UTC"])
    expect(withLocalTimes(text)).toBe(text);
});
