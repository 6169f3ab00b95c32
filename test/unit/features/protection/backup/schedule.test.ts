import { describe, expect, it } from "vitest";
import { isProbeDue } from "../../../../../src/features/protection/backup/probe.ts";
import {
  backupConditions,
  dueOperation,
  nextBackupAt,
} from "../../../../../src/features/protection/backup/schedule.ts";
import {
  defaultPlan,
  initialState,
  type TargetState,
} from "../../../../../src/features/protection/backup/stored-targets.ts";

const iso = (time: string): string => `2026-03-${time}:00.000Z`;
const at = (time: string): number => Date.parse(iso(time));
const target = (state: Partial<TargetState> = {}, plan = defaultPlan) => ({
  name: "usb",
  addedAt: iso("01T12:00"),
  plan,
  state: { ...initialState, ...state },
});
const succeeded = (time: string): Partial<TargetState> => ({
  attemptedAt: iso(time),
  lastSuccessAt: iso(time),
  firstStoredAt: iso(time),
  lastBackup: { at: iso(time), error: null },
});

describe("the schedule of a target", () => {
  it("follows the time of day in the runner's time zone", () => {
    expect(nextBackupAt(target(), at("01T12:00"), () => 60)).toBe(at("02T01:00"));
    expect(nextBackupAt(target(succeeded("02T02:00")), at("02T03:00"), () => 0)).toBe(at("03T02:00"));
    const often = { ...defaultPlan, every_seconds: 6 * 3600 };
    expect(nextBackupAt(target({}, often), at("01T12:00"), () => 0)).toBe(at("01T14:00"));
  });

  it("backs up once in the night in which the clocks are set back", () => {
    const offset = (time: number): number => (time < at("02T01:00") ? 120 : 60);
    expect(nextBackupAt(target(succeeded("02T00:00")), at("02T01:00"), offset)).toBe(at("03T01:00"));
  });

  it("tries a failed backup again after an hour", () => {
    const failed = { attemptedAt: iso("02T02:00"), lastBackup: { at: iso("02T02:30"), error: "full" } };
    expect(nextBackupAt(target(failed), at("02T03:00"), () => 0)).toBe(at("02T03:30"));
  });

  it("is not postponed by a time from a wrong clock", () => {
    const unchecked = { ...defaultPlan, verify_every_seconds: null };
    expect(dueOperation(target(succeeded("30T02:00"), unchecked), at("02T12:00"))).toBe("backup");
  });

  it("probes a server once an hour, and more often while it is unreachable", () => {
    const isDue = (state: Partial<TargetState>, minutes: number): boolean =>
      isProbeDue({ ...target(state), kind: "s3" }, 0, minutes * 60_000);
    expect([isDue({}, 59), isDue({}, 60), isDue({ unreachable: "no route" }, 5)]).toEqual([
      false,
      true,
      true,
    ]);
  });

  it("repeats a check that could not run as soon as a backup has succeeded", () => {
    const failed = {
      verifyAttemptedAt: iso("02T03:00"),
      lastVerify: { at: iso("02T03:00"), error: "no disk" },
    };
    const state = { ...succeeded("02T02:00"), ...failed };
    const manual = { ...defaultPlan, every_seconds: null };
    expect(dueOperation(target(state, manual), at("02T03:20"))).toBeNull();
    expect(dueOperation(target({ ...state, lastSuccessAt: iso("02T03:10") }, manual), at("02T03:20"))).toBe(
      "verify",
    );
  });

  it("checks the first backup at once", () => {
    const manual = { ...defaultPlan, every_seconds: null };
    expect(dueOperation(target({}, manual), at("20T12:00"))).toBeNull();
    expect(dueOperation(target(succeeded("02T02:00"), manual), at("02T02:10"))).toBe("verify");
  });
});

describe("the conditions of a target", () => {
  const codes = (state: Partial<TargetState>, now: string): string[] =>
    backupConditions(target(state), at(now)).map(({ code, severity }) => `${code} ${severity}`);

  it("reports a backup or a check that is overdue", () => {
    expect(codes(succeeded("02T02:00"), "04T01:59")).toEqual([]);
    expect(codes(succeeded("02T02:00"), "04T02:01")).toEqual(["BACKUP_OVERDUE warning"]);
    expect(codes({}, "03T12:01")).toEqual(["BACKUP_OVERDUE warning"]);
    const unchecked = { ...succeeded("20T02:00"), firstStoredAt: iso("02T02:00") };
    expect(codes(unchecked, "20T03:00")).toEqual(["BACKUP_CHECK_OVERDUE warning"]);
  });

  it("does not let times from a clock that was ahead hide a problem", () => {
    const ahead = { ...succeeded("30T02:00"), lastVerify: { at: iso("30T03:00"), error: null } };
    expect(codes(ahead, "02T12:00")).toEqual(["BACKUP_OVERDUE warning", "BACKUP_CHECK_OVERDUE warning"]);
    const postponedDeletion = { since: iso("30T02:00"), reason: "locked" };
    expect(codes({ ...succeeded("05T02:00"), postponedDeletion }, "05T03:00")).toEqual([
      "BACKUP_NOT_PRUNED warning",
    ]);
  });

  it("reports scheduled backups that cannot run, before they are overdue", () => {
    const fresh = succeeded("02T02:00");
    expect(codes({ ...fresh, unreachable: "no route" }, "02T03:00")).toEqual(["BACKUP_STOPPED warning"]);
    expect(backupConditions(target(fresh), at("02T03:00"), { id: "id", name: "n2" })).toMatchObject([
      { code: "BACKUP_STOPPED", text: expect.stringContaining("n2, which is offline") },
    ]);
    const manual = target({ ...fresh, unreachable: "no route" }, { ...defaultPlan, every_seconds: null });
    expect(backupConditions(manual, at("02T03:00"), { id: "id", name: "n2" })).toEqual([]);
  });

  it("reports old backups that could not be deleted for days", () => {
    const postponedDeletion = { since: iso("02T02:00"), reason: "locked" };
    expect(codes({ ...succeeded("03T02:00"), postponedDeletion }, "03T03:00")).toEqual([]);
    expect(codes({ ...succeeded("05T02:00"), postponedDeletion }, "05T03:00")).toEqual([
      "BACKUP_NOT_PRUNED warning",
    ]);
  });

  it("tells damage from a check that could not run", () => {
    const state = { ...succeeded("02T02:00"), lastVerify: { at: iso("02T03:00"), error: "no answer" } };
    expect(codes(state, "02T04:00")).toEqual(["BACKUP_CHECK_FAILED warning"]);
    expect(codes({ ...state, unreachable: "no answer" }, "02T04:00")).toEqual(["BACKUP_STOPPED warning"]);
    expect(codes({ ...state, damage: "a pack is missing" }, "02T04:00")).toEqual([
      "BACKUP_CHECK_FAILED error",
    ]);
  });
});
