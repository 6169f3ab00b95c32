import { describe, expect, it } from "vitest";
import { timeLeftEstimator } from "#features/protection/backup/saving/estimate.ts";
import {
  backupConditions,
  dueOperation,
  failedSourcesAfter,
  nextBackupAt,
  withEarlierProgress,
  withProgress,
} from "#features/protection/backup/schedule.ts";
import { isProbeDue } from "#features/protection/backup/targets/probe.ts";
import {
  defaultPlan,
  initialState,
  type TargetState,
} from "#features/protection/backup/targets/stored-targets.ts";
import type { PeerId } from "#ids/ids.ts";

const iso = (time: string): string => `2026-03-${time}:00.000Z`;
const at = (time: string): number => Date.parse(iso(time));
const target = (state: Partial<TargetState> = {}, plan = defaultPlan) => ({
  name: "usb",
  kind: "directory" as const,
  url: "/mnt/usb",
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

  it("retries a failing source less and less often, but not a new failure or a failed target", () => {
    let state = initialState;
    const hoursAfter = (...sources: string[]): number => {
      const time = iso("02T02:00");
      state = { ...state, attemptedAt: time, lastBackup: { at: time, error: "failed" } };
      const failures = sources.map((source) => ({ source, error: "broken" }));
      state = { ...state, failedSources: failedSourcesAfter(state, failures) };
      return ((nextBackupAt(target(state), at("02T02:00"), () => 0) ?? 0) - at("02T02:00")) / 3_600_000;
    };
    expect(Array.from({ length: 7 }, () => hoursAfter("a"))).toEqual([1, 2, 4, 8, 16, 24, 24]);
    const unreachable = target({ ...state, attemptedAt: iso("02T05:00") });
    expect(nextBackupAt(unreachable, at("02T05:00"), () => 0)).toBe(at("02T06:00"));
    expect(hoursAfter("a", "b")).toBe(1);
  });

  it("estimates the remaining time from the recent rate", () => {
    let minutes = 0;
    const timeLeft = timeLeftEstimator(() => minutes * 60_000);
    expect(timeLeft(0, 5000)).toBe("");
    // The first 3500 were unchanged, and passed at once.
    for (minutes = 1; minutes < 60; minutes += 1) timeLeft(3500 + minutes, 5000);
    expect(timeLeft(3560, 5000)).toBe(", about 1 d left");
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

  const running = (operation: "backup" | "verify", advancedAt: string): Partial<TargetState> => ({
    running: {
      operation,
      node: "n1" as PeerId,
      job: "1",
      since: iso("02T02:00"),
      progress: { at: iso(advancedAt), step: "" },
    },
  });

  it("does not call a first backup overdue while it advances, or just after its end", () => {
    expect(codes(running("backup", "20T02:00"), "20T03:00")).toEqual([]);
    expect(codes(running("backup", "18T02:00"), "20T03:00")).toEqual(["BACKUP_OVERDUE warning"]);
    const ended = { ...succeeded("20T02:00"), lastSuccessAt: iso("02T02:00") };
    expect(codes(ended, "20T03:00")).toEqual([]);
    // A later backup that runs for days leaves sources without a recent copy.
    expect(codes({ ...succeeded("02T02:00"), ...running("backup", "06T02:00") }, "06T03:00")).toEqual([
      "BACKUP_OVERDUE warning",
    ]);
  });

  it("calls a first backup overdue if it only starts again after each crash", () => {
    let state = initialState;
    for (const time of ["02T02:00", "03T02:00", "04T02:00"]) {
      const started = { operation: "backup", node: "n1" as PeerId, job: "1", since: iso(time) } as const;
      state = { ...state, running: withEarlierProgress(started, state) };
    }
    expect(codes(state, "04T03:00")).toEqual(["BACKUP_OVERDUE warning"]);
  });

  it("calls a first backup overdue if it reads the same data again after each reboot", () => {
    const codesAt = (positions: readonly number[]): string[] => {
      let state = initialState;
      for (const [index, bytes] of positions.entries()) {
        const since = iso(`0${index + 2}T02:00`);
        const started = withEarlierProgress(
          { operation: "backup", node: "n1" as PeerId, job: "1", since },
          state,
        );
        state = {
          ...state,
          running: withProgress(started, { at: iso(`0${index + 2}T20:00`), step: "", bytes }),
        };
      }
      return codes(state, "04T21:00");
    };
    expect([codesAt([500, 400, 500]), codesAt([500, 400, 600])]).toEqual([["BACKUP_OVERDUE warning"], []]);
  });

  it("excuses the running time of a backup, but not the pause before its retry", () => {
    const ended = (lastBackupMs: number): Partial<TargetState> => ({
      ...succeeded("02T02:00"),
      lastBackup: { at: iso("03T01:00"), error: null },
      lastBackupMs,
    });
    expect(codes(ended(23 * 3_600_000), "04T03:00")).toEqual([]);
    expect(codes(ended(60_000), "04T03:00")).toEqual(["BACKUP_OVERDUE warning"]);
  });

  it("does not call a check overdue while it advances", () => {
    const unchecked = { ...succeeded("20T02:00"), firstStoredAt: iso("02T02:00") };
    const unfinishedChecks = { all: { part: "1/1", slices: 9, done: 1, at: iso("20T02:00") } };
    expect(codes({ ...unchecked, unfinishedChecks }, "20T03:00")).toEqual([]);
    expect(codes({ ...unchecked, ...running("verify", "20T02:00") }, "20T03:00")).toEqual([]);
    expect(codes({ ...unchecked, ...running("verify", "18T02:00") }, "20T03:00")).toEqual([
      "BACKUP_CHECK_OVERDUE warning",
    ]);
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

it("waits longer before each repetition of a check whose download was interrupted", () => {
  const checked = { verifyAttemptedAt: iso("02T03:00"), lastVerify: { at: iso("02T04:00"), error: "cap" } };
  const plan = { ...defaultPlan, every_seconds: null };
  const due = (interruptedChecks: number, now: string): string | null =>
    dueOperation(target({ ...succeeded("02T02:00"), ...checked, interruptedChecks }, plan), at(now));
  expect([due(1, "02T04:30"), due(3, "02T18:00"), due(3, "02T19:00")]).toEqual(["verify", null, "verify"]);
  expect(due(30, "09T03:00")).toBe("verify");
});

it("advises for the newest known fault of a server, and reports each fault once", () => {
  const offline = { kind: "offline" };
  const lastBackup = { at: iso("03T02:00"), error: "it is off", fault: offline };
  const texts = (state: Partial<TargetState>): string[] =>
    backupConditions(
      {
        ...target({ ...succeeded("02T02:00"), lastBackup, ...state }),
        kind: "sftp",
        url: "sftp:me@nas:/srv",
      },
      at("03T02:30"),
    ).map(({ text }) => text);
  expect(texts({ unreachable: "it is off", unreachableFault: offline })).toEqual([
    expect.stringMatching(/switched on.*backup run usb$/),
  ]);
  expect(texts({ unreachable: "a new key", unreachableFault: { kind: "host-key", key: "abc" } })).toEqual([
    expect.stringMatching(/accept-host-key usb abc$/),
    expect.not.stringContaining("switched on"),
  ]);
  expect(texts({ lastBackup: { ...lastBackup, fault: { kind: "of-a-later-version" } } })).toEqual([
    expect.stringMatching(/backup run usb$/),
  ]);
});

describe("the deadlines of disks that take turns", () => {
  const dayMs = 86_400_000;
  const unchecked = { ...defaultPlan, verify_every_seconds: null };
  const leftAt = at("02T02:00");
  const away = (id: string, state = succeeded("02T02:00")) => ({
    id,
    url: `/mnt/${id}`,
    state: { ...initialState, ...state },
  });
  /** The disk in use has just had its backup. */
  function textsAfter(days: number, otherDisks: ReturnType<typeof away>[], plan = unchecked): string[] {
    const now = leftAt + days * dayMs;
    const inUse = target({ lastSuccessAt: new Date(now).toISOString() }, plan);
    return backupConditions({ ...inUse, otherDisks }, now).map(({ code, text }) => `${code} ${text}`);
  }

  it("reports a disk that has missed its monthly turn by a week, although the other disk is up to date", () => {
    expect(textsAfter(37, [away("b")])).toEqual([]);
    expect(textsAfter(39, [away("b")])).toEqual([
      expect.stringMatching(/^BACKUP_DISK_OVERDUE .*disk b of usb.*2026-03-02.*remove usb --disk b/),
    ]);
  });

  it("allows one month for each other disk, and at least one interval of the schedule", () => {
    const three = [away("b"), away("c")];
    expect([textsAfter(68, three).length, textsAfter(70, three).length]).toEqual([0, 2]);
    const quarterly = { ...unchecked, every_seconds: 90 * 86_400 };
    expect([96, 98].map((days) => textsAfter(days, [away("b")], quarterly).length)).toEqual([0, 1]);
    expect(textsAfter(400, [away("b")], { ...unchecked, every_seconds: null })).toEqual([]);
  });

  it("counts from its last use for a disk that has no complete backup", () => {
    const empty = [away("b", { returnedAt: iso("12T02:00") })];
    expect(textsAfter(47, empty)).toEqual([]);
    expect(textsAfter(49, empty)).toEqual([expect.stringContaining("has no complete backup")]);
  });

  it("excuses a swap during which no disk is connected, until a backup is overdue", () => {
    const missed = { lastBackup: { at: iso("04T02:00"), error: "not mounted" } };
    const codes = (state: Partial<TargetState>, time: string): string[] =>
      backupConditions(
        {
          ...target({ ...succeeded("03T02:00"), unreachable: "not mounted", ...state }),
          otherDisks: [away("b")],
        },
        at(time),
      ).map(({ code }) => code);
    expect([codes({}, "03T09:00"), codes(missed, "04T09:00")]).toEqual([[], []]);
    expect(codes(missed, "05T02:01")).toEqual(["BACKUP_FAILED", "BACKUP_OVERDUE"]);
    expect(codes({ ...missed, unreachable: null }, "04T09:00")).toEqual(["BACKUP_FAILED"]);
  });
});
