import { expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readInSlices, yieldingToBackups } from "#features/protection/backup/checking/check-slices.ts";
import {
  type VerifyWork,
  verifyPastInterruptions,
} from "#features/protection/backup/checking/verify-backup.ts";
import type { UnfinishedCheck } from "#features/protection/backup/targets/stored-targets.ts";

const hourMs = 3_600_000;

/** A check in which each slice takes eight hours, beside a backup that is due every day. */
async function check(part: Parameters<typeof readInSlices>[0], stored?: UnfinishedCheck) {
  let [now, backedUpAt, resumed] = [0, 0, stored];
  const seen = { selections: [] as string[], steps: [] as string[], longestGapHours: 0 };
  const slicing = {
    remember: (progress: UnfinishedCheck): void => {
      resumed = progress;
    },
    shouldYield: () => now - backedUpAt >= 24 * hourMs,
    now: () => now,
  };
  const read = async (selection: string): Promise<void> => {
    seen.selections.push(selection);
    now += 8 * hourMs;
    seen.longestGapHours = Math.max(seen.longestGapHours, (now - backedUpAt) / hourMs);
  };
  await yieldingToBackups(
    () => readInSlices(part, { ...slicing, resumed }, (_, step) => seen.steps.push(step), read),
    async () => {
      backedUpAt = now;
    },
  );
  return seen;
}

/** The first bytes of the IDs that restic reads for these arguments. */
function selectedBytes(selections: readonly string[]): number[] {
  const bytes = Array.from({ length: 256 }, (_, byte) => byte);
  return selections
    .flatMap((selection) => {
      const [n = 0, t = 0] = selection.replace(/^.*=/, "").split("/").map(Number);
      return bytes.filter((byte) => byte % t === n - 1);
    })
    .sort((a, b) => a - b);
}

it.each([
  [0, 1],
  [3, 10],
])("reads part %i of %i of 20 TB exactly once, and lets each daily backup run", async (index, parts) => {
  const { selections, steps, longestGapHours } = await check({ index, parts, totalBytes: 20e12 });
  expect(selectedBytes(selections)).toEqual(selectedBytes([`${index + 1}/${parts}`]));
  expect(longestGapHours).toBe(24);
  expect(steps[1]).toMatch(/slice 2 of \d+, about \d+ d.* left$/);
});

it("continues only a recent check of the same part", async () => {
  const small = { index: 0, parts: 1, totalBytes: 1000 };
  const stored = { part: "1/1", slices: 3, done: 2, at: new Date(0).toISOString() };
  expect((await check(small, stored)).selections).toEqual(["--read-data-subset=3/3"]);
  for (const other of [{ part: "1/10" }, { at: new Date(-200 * hourMs).toISOString() }])
    expect((await check(small, { ...stored, ...other })).selections).toEqual(["--read-data"]);
});

it("finds damage in a later part while one part can never be downloaded, and passes no check meanwhile", async () => {
  const parts: unknown[] = [];
  const verify = async ({ part }: VerifyWork) => {
    parts.push(part);
    if (part === 3)
      throw new MicrocephError("PROGRAM_FAILED", "HTTP 500", { data: { wasDownloading: true } });
    if (part === 5) throw new MicrocephError("BACKUP_DAMAGED", "damaged");
    return { id: "", samples: 0, read: "1/10" };
  };
  const errors: string[] = [];
  for (const interrupted of [0, 1, 2, 3])
    await verifyPastInterruptions({ part: 3 } as VerifyWork, interrupted, verify).catch((error: Error) =>
      errors.push(error.message),
    );
  expect(parts).toEqual([3, 3, 3, 4, 3, 5]);
  expect(errors).toEqual(["HTTP 500", "HTTP 500", "HTTP 500", "damaged"]);
});
