import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import type { BudgetedDaemon } from "#ceph/plan/memory-budget.ts";
import type { UnitState, UnitStatus } from "#ceph/runner/runner.ts";
import { MemoryReconciler } from "#features/cluster/memory/memory-reconciler.ts";
import { handle } from "#ids/ids.ts";
import type { MemoryFacts } from "#state/document/cluster-document.ts";
import { registeredKinds } from "../../../control/registered.ts";

function gateway(state: UnitState): UnitStatus {
  const process = { pid: null, supervisorPid: null, restarts: 0, lastExit: null };
  return { unit: "rgw.n1", state, reason: "", since: 0, ...process };
}

/** Starts a reconciler for a member whose units the test can change, and collects what it publishes. */
function start(
  units: UnitStatus[],
  memory?: MemoryFacts,
  programs: BudgetedDaemon[] = [],
): { reconciler: MemoryReconciler; reports: MemoryFacts[] } {
  const reports: MemoryFacts[] = [];
  const runner = { list: async () => [...units], onChange: () => () => undefined };
  const reconciler = new MemoryReconciler({
    kinds: registeredKinds,
    memoryUse: () => [...programs],
    settings: { runner: "systemd" },
    log: pino({ level: "silent" }),
    cluster: {
      handle: handle("n1"),
      document: { view: () => ({ settings: {}, nodes: { own: { memory } } }) },
      self: "own",
      reconcilers: { report: (_kind, facts) => void reports.push(facts as MemoryFacts) },
      deps: { cephNode: { deps: { runner, paths: { adminSocket: () => "" } } } },
    },
  });
  onTestFinished(() => reconciler.stop());
  return { reconciler, reports };
}

it("publishes the budget only when it has changed", async () => {
  const { reconciler, reports } = start([gateway("running")]);
  await reconciler.reconcile();
  await reconciler.reconcile();
  expect(reports).toHaveLength(1);
});

it("notices the removal of a stopped unit without waiting for the next poll", async () => {
  const units = [gateway("stopped")];
  const { reconciler, reports } = start(units);
  await reconciler.follow();
  await vi.waitFor(() => expect(reports.at(-1)?.daemons).toHaveLength(1), 10_000);
  units.pop();
  await vi.waitFor(() => expect(reports.at(-1)?.daemons).toEqual([]), 10_000);
});

it("remembers the operator's value of a stopped daemon across a restart", async () => {
  const daemons = [{ type: "osd", count: 1, bytes: 3 * 2 ** 30, source: "operator" }];
  const sizes = { totalBytes: 0, budgetBytes: 0, plannedBytes: 0, minimumBytes: 0, recommendedBytes: 0 };
  const { reconciler } = start([{ ...gateway("stopped"), unit: "osd.1" }], {
    ...sizes,
    limitedByCgroup: false,
    daemons,
  });
  expect((await reconciler.reconcile())?.daemons).toEqual(daemons);
});

it("plans memory for a program that is not a unit", async () => {
  const without = await start([]).reconciler.reconcile();
  const facts = await start([], undefined, [{ type: "backup", fixedBytes: 2 ** 30 }]).reconciler.reconcile();
  expect(facts?.daemons).toEqual([{ type: "backup", count: 1, bytes: 2 ** 30, source: "estimate" }]);
  expect(facts?.plannedBytes).toBe((without?.plannedBytes ?? 0) + 2 ** 30);
});

it("makes room for a program that starts, without waiting for the next poll", async () => {
  const programs: BudgetedDaemon[] = [];
  const { reconciler, reports } = start([], undefined, programs);
  // The first call also schedules a round, which the second call waits for.
  await reconciler.reconcile();
  await reconciler.reconcile();
  programs.push({ type: "backup", fixedBytes: 2 ** 30 });
  await reconciler.follow();
  await vi.waitFor(() => expect(reports.at(-1)?.daemons).toMatchObject([{ type: "backup" }]), 5_000);
});
