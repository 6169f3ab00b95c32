import { describe, expect, it } from "vitest";
import {
  automaticCause,
  isInWindow,
  isRejected,
  mayUpdateSystems,
} from "#features/lifecycle/rollouts/automatic.ts";
import { rolloutConditions } from "#features/lifecycle/rollouts/conditions.ts";
import { nextTurn, reportOf, rolloutsOf } from "#features/lifecycle/rollouts/progress.ts";
import { record } from "#features/lifecycle/rollouts/record.ts";
import { planSteps } from "#features/lifecycle/rollouts/steps.ts";
import type { Entry } from "#state/journal/types.ts";

const at = "2027-01-03T02:00:00.000Z";
const now = Date.parse(at);
const entry = (kind: string, body: object, rest = {}) =>
  ({ kind, body, state: "done", result: null, reason: "", openedAt: at, closedAt: at, ...rest }) as Entry;
const step = (name: string, action = "install") => ({ action, peer: name, name });
const body = (rest = {}) => ({
  id: "r",
  cause: "owner",
  build: "2",
  steps: [step("n1"), step("n2")],
  absent: [],
  wasWhole: true,
  ...rest,
});
const rollout = (rest = {}) => entry("cluster.rollout", body(rest));
const turn = (index: number, result: object | null, rest = {}) =>
  entry(
    "cluster.turn",
    { ...step(`n${index + 1}`), rollout: "r", index, build: "2", wasWhole: true, beginBy: at },
    { result, reason: "why", ...rest },
  );
const dismissal = entry("cluster.rollout-stop", { rollout: "r", fault: null, dismisses: true });
const stop = (fault: string | null) => entry("cluster.rollout-stop", { rollout: "r", fault });
const finished = [turn(0, { outcome: "done", pauseMs: 900 }), turn(1, { outcome: "done" })];
const rolledBack = [rollout(), turn(0, { outcome: "rolled-back" })];

describe("the steps of a rollout", () => {
  const host = (name: string, rest = {}) => ({
    ...{
      peer: name,
      name,
      needsPackage: true,
      needsReboot: false,
      isNeeded: false,
      osds: [],
      isStoppedVoter: false,
    },
    ...{ holdsVirtualIp: false, isLeader: false, isVoter: true, isRequester: false, ...rest },
  });
  const participants = [
    host("a", { holdsVirtualIp: true }),
    host("b", { isLeader: true, needsReboot: true }),
    host("c", { isRequester: true }),
  ];
  const titles = (facts: object) =>
    planSteps({ participants, daemonRestart: null, reboot: "never", system_updates: false, ...facts }).map(
      ({ action, name }) => `${action} ${name}`,
    );

  it("begin without the lease and the virtual IP, and restart Ceph only after the last installation", () => {
    expect(titles({ daemonRestart: { interrupts: false }, reboot: "always" })).toEqual([
      ...["install c", "install b", "install a", "restart-daemons null"],
      ...["reboot c", "reboot b", "reboot a"],
    ]);
  });

  it("plan a reboot for every host whose system updates might require one", () => {
    expect(titles({ reboot: "if-needed" }).slice(3)).toEqual(["reboot b"]);
    expect(titles({ reboot: "if-needed", system_updates: true }).slice(3, 6)).toEqual([
      "system-updates c",
      "reboot c",
      "system-updates b",
    ]);
  });
});

describe("the turns of a rollout", () => {
  const reboots = ["a", "b", "c"].flatMap((name) => [step(name, "system-updates"), step(name, "reboot")]);
  const restart = { action: "restart-daemons", peer: null, name: null };
  const idOf = (name: string): string => `12D3KooW${name.repeat(44)}`;

  /** Plays all turns. The host `holder` has the virtual IP until its first turn, which passes the address to c. */
  function play(steps: readonly { readonly peer: string | null }[], holder: string): string {
    const entries = [rollout({ steps: steps.map((one) => ({ ...one, peer: one.peer && idOf(one.peer) })) })];
    let current = idOf(holder);
    for (const _ of steps) {
      for (const { kind, body, agent } of nextTurn(entries, [current])) {
        entries.push(entry(kind, Object(body), { result: { outcome: "done" } }));
        if (agent === current) current = idOf("c");
      }
    }
    const [report] = rolloutsOf(entries).map((one) => reportOf(one, ""));
    expect(report?.state).toBe("succeeded");
    return report?.steps.flatMap(({ action, node }) => (node ? `${action[0]}:${node}` : [])).join(" ") ?? "";
  }

  it.each([
    ["a", "s:b r:b s:c r:c s:a r:a"],
    ["b", "s:a r:a s:c r:c s:b r:b"],
    ["c", "s:a r:a s:b r:b s:c r:c"],
  ])("end with %s if the restart of the daemons has left the virtual IP there", (holder, expected) => {
    expect(play([restart, ...reboots], holder)).toBe(expected);
  });

  it("keep the planned order while a member of an earlier version could lead", () => {
    expect(play(reboots, "a")).toBe("s:a r:a s:b r:b s:c r:c");
  });
});

describe("the report of a rollout", () => {
  const report = (...entries: Entry[]) => rolloutsOf(entries).map((one) => reportOf(one, ""))[0];

  it("says that the longest pause is incomplete if one step was not measured", () => {
    expect(report(rollout(), ...finished)).toMatchObject({
      state: "succeeded",
      longestPauseMs: 900,
      isPausePartial: true,
    });
  });

  it("counts an outcome from a later version as a failure", () => {
    expect(report(rollout(), turn(0, { outcome: "postponed" }))).toMatchObject({
      state: "failed",
      error: "why",
    });
  });

  it("shows no failure if the owner has cancelled a step that was waiting", () => {
    expect(report(rollout(), turn(0, null, { state: "abandoned" }), stop(null))).toMatchObject({
      state: "cancelled",
      error: null,
    });
  });
});

describe("the conditions of a rollout", () => {
  const raised = (entries: Entry[], afterMs = 0) => {
    const settings = { "maintenance.n1": JSON.stringify({ at, noout: true, stopped: [], owner: "rollout" }) };
    const cluster = {
      self: "n2",
      journal: { entries: () => entries, members: () => new Map([["n1", { name: "n1", handle: "n1" }]]) },
      document: { view: () => ({ labels: {}, nodes: {}, services: {}, settings }) },
      presence: { stateOf: () => "failed" },
      cephView: { osds: new Map([[2, { up: true }]]) },
    };
    return rolloutConditions(cluster as never, now + afterMs).map(
      ({ code, severity }) => `${severity} ${code}`,
    );
  };

  it("warn about a failure until the owner dismisses it", () => {
    expect(raised(rolledBack)).toEqual(["warning ROLLOUT_STOPPED"]);
    expect(raised([...rolledBack, dismissal])).toEqual([]);
    // The owner had cancelled before the step failed.
    expect(raised([...rolledBack, stop(null)])).toEqual(["warning ROLLOUT_STOPPED"]);
  });

  it.each([
    ["osd.1", ["info ROLLOUT_RUNNING", "warning ROLLOUT_STOPPED"]],
    ["osd.2", ["info ROLLOUT_RUNNING"]],
  ])("keep the warning about %s during the next update only while it is down", (stuckDaemon, expected) => {
    expect(raised([rollout(), turn(0, { outcome: "failed", stuckDaemon }), rollout({ id: "next" })])).toEqual(
      expected,
    );
  });

  it("warn about an overdue host although no leader has recorded that", () => {
    const open = [rollout(), turn(0, null, { state: "open" })];
    expect(raised(open, 44 * 60_000)).toEqual(["info ROLLOUT_RUNNING"]);
    expect(raised(open, 46 * 60_000)).toEqual(["warning ROLLOUT_STOPPED"]);
  });
});

it("records a repeated request once, and refuses a second rollout meanwhile", async () => {
  const entries: Entry[] = [];
  const decide = async ({ kind, body }: Entry) => void entries.push(entry(kind, body as object));
  const leader = { journal: { entries: () => entries }, voter: { decide } } as never;
  await record(leader, { start: body() } as never);
  await record(leader, { start: body() } as never);
  await expect(record(leader, { start: body({ id: "other" }) } as never)).rejects.toThrow(
    "already in progress",
  );
  expect(entries).toHaveLength(1);
});

describe("automatic rollouts", () => {
  const window = { weekday: 0, minute: 180, timeZone: "Europe/Berlin", reboots: true };
  const cause = (entries: Entry[], settings = {}, online = new Map([["n3", "1"]])) =>
    automaticCause(rolloutsOf(entries), online, { isHeld: false, window: null, ...settings }, now);

  it.each([
    ["2027-01-03T01:59:00Z", window, false],
    ["2027-01-03T02:00:00Z", window, true],
    ["2027-01-03T04:00:00Z", window, false],
    ["2027-07-04T01:00:00Z", window, true],
    // The clocks skip the hour in which this window begins.
    ["2027-03-28T01:10:00Z", { ...window, minute: 150 }, true],
    ["2027-01-03T00:10:00Z", { ...window, weekday: 6, minute: 1410, timeZone: "UTC" }, true],
  ])("follow the owner's clock at %s", (time, chosen, expected) => {
    expect(isInWindow(chosen, Date.parse(time))).toBe(expected);
  });

  it("start once in a window, and neither on hold nor after a failure", () => {
    expect(cause([])).toBeNull();
    expect(cause([], { window })).toBe("window");
    expect(cause([rollout({ cause: "window" }), ...finished], { window })).toBeNull();
    expect(cause([], { window, isHeld: true })).toBeNull();
    expect(cause(rolledBack, { window })).toBeNull();
    const apt = turn(0, { outcome: "failed" });
    const aptFailed = { ...apt, body: { ...(apt.body as object), action: "system-updates" } };
    expect(cause([rollout(), aptFailed], { window })).toBe("window");
    expect(cause([...rolledBack, dismissal], { window })).toBe("window");
  });

  it.each([
    ["repeat a failed download of the system's updates", false],
    ["do not repeat a failed installation of the system's updates", true],
  ])("%s", (_, handed) => {
    const failed = turn(0, { outcome: "failed" }, { handed });
    const apt = { ...failed, body: { ...(failed.body as object), action: "system-updates" } };
    expect(mayUpdateSystems(rolloutsOf([rollout(), apt]))).toBe(!handed);
  });

  it("catch a member up only if it has missed an update that succeeded", () => {
    const missed = rollout({ absent: [{ peer: "n3", name: "n3" }] });
    expect(cause([missed, ...finished])).toBe("catch-up");
    expect(cause([missed, ...finished], {}, new Map())).toBeNull();
    expect(cause([missed, ...finished], { window }, new Map([["n3", "2"]]))).toBe("window");
    expect(cause([missed, turn(0, { outcome: "rolled-back" }), dismissal])).toBeNull();
  });

  it("undo an update on a member that has missed the undo", () => {
    const missed = [rollout({ isUndo: true, absent: [{ peer: "n3", name: "n3" }] }), ...finished];
    expect(cause(missed, {}, new Map([["n3", "3"]]))).toBe("catch-up");
    expect(cause(missed, {}, new Map([["n3", "2"]]))).toBeNull();
  });
});

it("keeps a build that the owner has undone out of the weekly window", () => {
  const update = [rollout(), ...finished, rollout({ id: "reboot", build: null })];
  const undone = rolloutsOf([...update, rollout({ id: "undo", build: "1", isUndo: true })]);
  expect(isRejected(rolloutsOf(update), "2")).toBe(false);
  expect([isRejected(undone, "2"), isRejected(undone, "3")]).toEqual([true, false]);
  expect(isRejected([...undone, ...rolloutsOf([rollout(), ...finished])], "2")).toBe(false);
});
