import { beforeEach, describe, expect, it, vi } from "vitest";
import * as adminTask from "#ceph/command/admin-task.ts";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { setShareRequest } from "#features/access/shares/contract.ts";
import { keepRecycleBins } from "#features/access/shares/recycle-bins.ts";
import { changedWithGrace } from "#features/access/shares/settings.ts";
import { planText } from "#features/protection/backup/backup-text.ts";
import type { PlanChange } from "#features/protection/backup/contract.ts";
import * as requests from "#features/protection/backup/requests.ts";
import { listBackups } from "#features/protection/backup/requests.ts";
import { backupConditions } from "#features/protection/backup/schedule.ts";
import { applyPendingRules, setPlan } from "#features/protection/backup/targets/change-plan.ts";
import {
  defaultPlan,
  initialState,
  settingsEntry,
  targetNamed,
} from "#features/protection/backup/targets/stored-targets.ts";
import { unlimitedSeconds } from "#features/storage/share-volumes/bin-lifetime.ts";
import { shareEntry } from "#features/storage/share-volumes/stored-shares.ts";
import * as runtime from "#node/runtime-of.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { sampleShare } from "./access/shares/samples.ts";

beforeEach(() => {
  vi.spyOn(adminTask, "runAsAdmin").mockResolvedValue({ postponed: [], failures: {} });
  vi.spyOn(requests, "listBackups").mockResolvedValue([]);
  vi.spyOn(runtime, "pathsOf").mockReturnValue({});
  return () => vi.restoreAllMocks();
});

const { signal } = new AbortController();
const timeOf = (day: number): number => Date.UTC(2027, 5, 1) + day * 86_400_000;
const dateOf = (day: number): string => new Date(timeOf(day)).toISOString();

/** A step is a request, or the day to which the clock moves. */
type Steps<Request> = readonly (Request | number)[];

function leader() {
  const services: Record<string, unknown> = {};
  const clock = { day: 0 };
  const now = (): number => timeOf(clock.day);
  const member = partialMember({
    self: "n1",
    quorum: { report: () => ({ holder: "n1" }) },
    cephView: { answers: true },
    journal: { members: () => new Map(), entries: () => [] },
    deps: { now, steadyNow: now },
    document: {
      view: () => ({ services, labels: {}, nodes: {} }),
      setService: (key, value) => Object.assign(services, { [key]: value }),
    },
  });
  return { member, clock, now };
}

describe("a shorter --keep", () => {
  const original = "7d,4w,12mo";
  const plan = { ...defaultPlan, keep: original };
  const typo = { keep: "2y" };
  const both = `${original},2y`;

  async function play(steps: Steps<PlanChange>) {
    const { member, clock, now } = leader();
    const name = "usb";
    settingsEntry.put(member.document, {
      name,
      id: "0123456789ab",
      kind: "directory",
      url: "/mnt",
      addedAt: dateOf(0),
      plan,
    });
    const call = { cluster: member, daemon: { now, log: { debug: vi.fn() } }, signal } as never;
    let output = "";
    const unchanged: boolean[] = [];
    for (const step of steps) {
      if (typeof step === "number") clock.day = step;
      else {
        const reply = await setPlan({ name, ...step }, call);
        unchanged.push(reply.unchanged === true);
        output = planText(reply);
      }
      for (const { run } of applyPendingRules(member)) await run(signal);
    }
    return { output, unchanged, target: targetNamed(member, name) };
  }

  it("reports a repeated change as unchanged, but neither a read nor a confirmation", async () => {
    const { unchanged } = await play([{ keep: "1d" }, { keep: "1d" }, {}, { confirmed: true }]);
    expect(unchanged).toEqual([false, true, false, false]);
  });

  it.each<[string, Steps<PlanChange>, string]>([
    ["waits", [typo, 6.99], both],
    ["applies after seven days", [typo, 7], "2y"],
    ["applies if it is confirmed", [{ ...typo, confirmed: true }], "2y"],
    ["applies if it is confirmed later", [typo, 1, { confirmed: true }], "2y"],
    ["is not postponed by a repetition or another change", [typo, 6, typo, { at: "03:00" }, 7], "2y"],
    ["waits again if it is shortened again", [typo, 6, { keep: "1d" }, 7, 12.9], original],
    ["is undone by the former rule", [typo, 6, { keep: original }, 7, 13], original],
    ["is undone by the printed rule", [typo, 6, { keep: both }, 7, 13], both],
    ["waits if the clock was behind", [-400, typo, 0, 6], both],
    ["waits if the clock jumps ahead", [typo, 400, 1, 7], both],
    ["still applies if the clock was ahead", [400, typo, 0, 7], "2y"],
  ])("%s", async (_, steps, inForce) => expect((await play(steps)).target.plan.keep).toBe(inForce));

  it("says what it understood and what would be deleted", async () => {
    vi.mocked(listBackups).mockResolvedValueOnce(
      [0, -2, -31, -200, -210, -900].map((day) => ({
        id: "",
        at: dateOf(day),
        cluster: "",
        own: day > -900,
        complete: true,
      })),
    );
    expect((await play([typo])).output.split("\n\n")[1]).toBe(
      `The rule 2y keeps only 2 yearly backups, instead of 7 daily, 4 weekly and 12 monthly backups.
Today, the rule would delete up to 3 backups, dated from 2026-11-03 to 2027-05-30.
Nothing is deleted because of this change before 2027-06-08 00:00 UTC.
To apply the rule now, run: microceph backup target set usb --keep 2y --yes
To keep the older backups, run: microceph backup target set usb --keep 7d,4w,12mo,2y
`,
    );
  });

  it.each([[[typo]], [[typo, 3, typo]], [[typo, { keep: "5h" }]], [[typo, 400]]])(
    "ends the wait when the former rule returns after %j",
    async (steps) => {
      const { output, target } = await play([...steps, { keep: original }]);
      expect(target.plan).toEqual(plan);
      expect(output).not.toContain("keeps only");
    },
  );

  it("succeeds while the target is unplugged", async () => {
    vi.mocked(listBackups).mockRejectedValueOnce(new Error("not mounted"));
    expect((await play([typo])).output).toMatch(/Keep +2y\n.*cannot be listed/s);
  });

  it("is offered for confirmation by `target show`, and when a backup has failed", async () => {
    const { output, target } = await play([typo, {}]);
    expect(output).toContain("usb --keep 2y --yes");
    const state = { ...initialState, lastBackup: { at: dateOf(0), error: "/mnt is full" } };
    expect(JSON.stringify(backupConditions({ ...target, state }, timeOf(0)))).toMatch(
      /confirm the shorter rule/,
    );
  });

  it("does not postpone a longer rule whose parts have another order", async () =>
    expect((await play([{ keep: "12mo,14d,4w" }])).target.plan).toEqual({
      ...defaultPlan,
      keep: "12mo,14d,4w",
    }));
});

describe("a shorter --recycle-bin", () => {
  const month = 30 * 86_400;
  const typo = { recycle_seconds: 60 };

  it.each<[string, Steps<object>, number]>([
    ["waits", [typo, 6.5], month],
    ["applies after seven days", [typo, 6, typo, 7], 60],
    ["applies if it is confirmed", [{ ...typo, consent: true }], 60],
    ["applies if it is confirmed later", [typo, { consent: true }], 60],
    [
      "is not confirmed by the consent to another writer",
      [{ ...typo, writer: "both", consent: true }],
      month,
    ],
    ["is not confirmed by --yes beside a quota", [typo, { quota_bytes: null, consent: true }], month],
    ["waits again if it is shortened again", [{ recycle_seconds: 600 }, 6, typo, 7], month],
    ["is undone by a longer time", [typo, { recycle_seconds: 2 * month }, 7], 2 * month],
    ["waits if the bin was off", [typo, { recycle_seconds: null }, 7, typo], unlimitedSeconds],
  ])("%s", async (_, steps, seconds) => {
    const { member, clock, now } = leader();
    const { document } = member;
    for (const step of steps) {
      const share =
        shareEntry.get(document.view().services, "photos") ??
        sampleShare({ nfs: true, recycleSeconds: month });
      if (typeof step === "number") clock.day = step;
      else shareEntry.put(document, changedWithGrace(share, setShareRequest.parse(step), now()));
      await keepRecycleBins(member).run(signal);
    }
    expect(vi.mocked(runAsAdmin).mock.lastCall?.[1].request).toMatchObject({
      before: { [sampleShare().path]: now() / 1000 - seconds },
    });
  });
});
