import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { getPriority } from "node:os";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { lowerMgrPriority, restoreMgrPriority } from "#ceph/daemons/mgr.ts";
import { lowerPriority } from "#ceph/daemons/priority.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { handle } from "#ids/ids.ts";

const n1 = handle("n1");
type Listener = (status: Partial<UnitStatus>) => void;
const listeners = new Set<Listener>();
const status = vi.fn<() => Promise<Partial<UnitStatus>>>();
const onChange = (listener: Listener) => {
  listeners.add(listener);
  return () => listeners.delete(listener);
};
const deps = { runner: { status, onChange } } as unknown as DaemonDeps;
let child: ChildProcess;
let pid: number;

beforeEach(async () => {
  child = spawn("sleep", ["1000"], { detached: true });
  await once(child, "spawn");
  pid = child.pid ?? Number.NaN;
  status.mockReset().mockResolvedValue({ pid: null, supervisorPid: null });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
  child.kill("SIGKILL");
});

it("puts a manager behind when the runner tells of its process, without asking again", async ({ skip }) => {
  const put = lowerMgrPriority(deps, n1);
  await vi.advanceTimersByTimeAsync(1_000);
  for (const tell of listeners) {
    tell({ unit: "mgr.n1", pid: null });
    tell({ unit: "mgr.n1", pid });
  }
  await put;
  expect([status.mock.calls.length, listeners.size, vi.getTimerCount()]).toEqual([1, 0, 0]);
  const nice = getPriority(pid);
  await lowerPriority(pid);
  skip(getPriority(pid) === getPriority(), "priorities cannot be changed here");
  expect(nice).toBeGreaterThan(getPriority());
});

it("waits three seconds at most for a manager, and takes no other daemon for it", async () => {
  const put = lowerMgrPriority(deps, n1);
  for (const tell of listeners) tell({ unit: "mon.n1", pid });
  await vi.advanceTimersByTimeAsync(3_000);
  await put;
  expect([getPriority(pid), listeners.size]).toEqual([getPriority(), 0]);
});

it("gives the usual priority back to the session of a manager that is between two runs", async ({ skip }) => {
  const file = `/proc/${pid}/autogroup`;
  await lowerPriority(pid);
  skip(!existsSync(file) || !readFileSync(file, "utf8").includes("nice 6"), "sessions have no priority here");
  status.mockResolvedValue({ pid: null, supervisorPid: pid });
  await restoreMgrPriority(deps, n1);
  expect(readFileSync(file, "utf8")).toContain("nice 0");
});
