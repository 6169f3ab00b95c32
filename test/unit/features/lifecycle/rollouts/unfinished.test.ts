import { expect, it, vi } from "vitest";
import * as restartTurn from "#features/cluster/restarts/restart-turn.ts";
import { reportOf, rolloutsOf } from "#features/lifecycle/rollouts/progress.ts";
import { restartDaemons } from "#features/lifecycle/rollouts/restart-daemons.ts";
import { summaryText } from "#features/lifecycle/rollouts/status-text.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { pageAdvice } from "#health/report.ts";
import type { Entry } from "#state/journal/types.ts";
import { factsAfter, set } from "../../monitoring/incidents/scenario.ts";
import {
  clusterWith,
  crashed,
  dismissed,
  fault,
  install,
  installed,
  raised,
  rebooted,
  restart,
  rollout,
  stop,
  turn,
  unfinished,
} from "./stopped-update.ts";

/** The buttons of each condition. The recommended one has a star. */
function buttons(...state: Parameters<typeof clusterWith>): string[][] {
  return raised(...state).map(({ advice }) =>
    advice === null
      ? []
      : pageAdvice(advice, {}).buttons.map(({ label, isRecommended }) =>
          isRecommended ? `*${label}` : label,
        ),
  );
}

it.each([
  ["after its failure", crashed],
  ["after its dismissal", dismissed],
  ["after a later reboot", [...dismissed, ...rebooted("done")]],
])("reports an unfinished update %s, and recommends the undo", (_, entries) => {
  const conditions = raised(entries, unfinished);
  expect(conditions).toMatchObject([{ healthCheck: expect.any(String) }]);
  expect(deriveIncidents(factsAfter(set({ conditions })))).toMatchObject([
    {
      title: "The update to 2 has stopped and is unfinished.",
      evidence: [`The cause: ${fault}.`],
      action: { command: "microceph update run --undo" },
    },
  ]);
  expect(buttons(entries, unfinished)).toEqual([["*Undo the update", "Update"]]);
});

it("keeps the advice about a failed reboot apart from that about the unfinished update", () => {
  const conditions = raised([...dismissed, ...rebooted("failed")], unfinished);
  expect(deriveIncidents(factsAfter(set({ conditions }))).map(({ action }) => action.command)).toEqual([
    "microceph update run --undo",
    "microceph cluster reboot n1",
  ]);
});

it("ends the warning when the member has finished the update, or has its previous package again", () => {
  expect(raised(dismissed)).toEqual([]);
  expect(raised(dismissed, unfinished, "1")).toEqual([]);
});

it("recommends only what does not start a failed program again", () => {
  expect(buttons(crashed, { ...unfinished, kept_units: ["mon.n1"] })).toEqual([["*Check now", "Update"]]);
  expect(buttons([rollout(), turn(install, { outcome: "rolled-back" })])).toEqual([["*Dismiss", "Update"]]);
  expect(buttons([...installed, stop({})], unfinished)).toEqual([["*Update", "Undo the update"]]);
  const newSeries = [...installed, turn(restart, { outcome: "skipped" })];
  expect(buttons(newSeries, unfinished)).toEqual([["*Upgrade Ceph"]]);
  expect(buttons(newSeries, { ...unfinished, fault })).toEqual([["*Undo the update", "Update"]]);
});

it.each([
  ["2026-12-27T02:00:00Z", "info"],
  ["2026-12-25T02:00:00Z", "warning"],
])("reports an update that has waited for its restarts since %s as %s", (since, severity) => {
  const waiting = raised([...installed, turn(restart, { outcome: "skipped" })], { ...unfinished, since });
  expect(waiting).toMatchObject([{ code: "UPGRADE_PENDING", severity }]);
});

it("lets a new leader close the step with the recorded failure and its pause, without starting a job", async () => {
  const open = turn(restart, null);
  const entries = [...installed, open, stop({ fault, pauseMs: 21_000 })];
  vi.spyOn(restartTurn, "runningRestarts").mockResolvedValue([]);
  const requests: string[] = [];
  const inject = async ({ method, path }: { method: string; path: string }): Promise<object> => {
    requests.push(`${method} ${path}`);
    const metadata = { ceph: "20", etcd: "", product: "", ...unfinished };
    return { body: { type: "sync", metadata } };
  };
  const cluster = { ...clusterWith(entries, unfinished), deps: { inject } };
  const work = { cluster, deps: { current: () => open }, entry: open, turn: open.body };
  const outcome = await restartDaemons({ ...work, signal: new AbortController().signal } as never);
  expect(outcome).toMatchObject({ reason: fault, result: { outcome: "failed", canUndo: true } });
  expect(requests.filter((request) => !request.startsWith("GET"))).toEqual([]);
  const [closed] = rolloutsOf(entries.with(2, { ...open, ...outcome } as Entry));
  expect(closed && reportOf(closed, "")).toMatchObject({ longestPauseMs: 21_000, isPausePartial: false });
});

it("does not call a successful undo an update that has finished", () => {
  const [undo] = rolloutsOf([
    rollout({ isUndo: true, steps: [install] }),
    turn(install, { outcome: "done" }),
  ]);
  expect(undo && summaryText(reportOf(undo, ""))).toBe("The update was undone. The version is 2 again.\n");
});
