import { expect, it } from "vitest";
import { RecoveryPace } from "../../../../../src/features/cluster/config/recovery-pace.ts";

const large = 8 * 2 ** 20;
const written: Readonly<Record<string, number>> = { p: 200, s: 1500, W: large };

/** Each character is one sample: nothing (.), a lock (p), a new file (s), a large read (R) or a large write (W). */
function limits(samples: string): string {
  const pace = new RecoveryPace();
  return [...samples]
    .map((kind) => pace.next({ read: kind === "R" ? large : 0, written: written[kind] ?? 0 }) ?? "-")
    .join("");
}

it.each([
  ["speeds up without clients", "..p..p.", "---6666"],
  ["returns to the configured limit for a new file", "....s....", "---6----6"],
  ["returns to the configured limit for a reader", "....RR...", "---6-----"],
  ["yields to a bulk write, also during its short pauses", "....W..W....", "---6111111-6"],
])("%s", (_, samples, expected) => {
  expect(limits(samples)).toBe(expected);
});

it("keeps the configured limit for clients that often pause, and speeds up after they have left", () => {
  expect(limits("W....".repeat(100))).toBe("111-6".repeat(5).padEnd(500, "-"));
  expect(limits("W....".repeat(100).padEnd(1300, "."))).toMatch(/-6{100}$/);
});
