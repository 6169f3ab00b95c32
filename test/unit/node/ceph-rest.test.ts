import { expect, it } from "vitest";
import { CephRest } from "#node/ceph-rest.ts";

const idle = "33 pgs: 33 active+clean; 1.2 MiB data, 83 MiB used, 5.9 GiB / 6 GiB avail";
const report = (text: string): string => `mgr.n3 (mgr.4167) 76 : cluster [DBG] pgmap v27: ${text}`;
const monitor = (text: string): string => `mon.n1 (mon.0) 913 : cluster ${text}`;

/** Returns a function that lets five seconds pass, in which these lines are logged, and tells whether Ceph rests. */
function afterRest(): (...lines: string[]) => boolean {
  let [log, now] = ["", 0];
  const rest = new CephRest(() => now);
  const step = (...lines: string[]): boolean => {
    now += 5_000;
    log += lines.map((line) => `${new Date(now).toISOString()} ${line}\n`).join("");
    rest.noteLog(log);
    return rest.manager === "n3";
  };
  expect([1, 2, 3, 4, 5, 6, 7].map(() => step(report(idle))).indexOf(true)).toBe(6);
  return step;
}

it.each([
  ["client I/O", report(`${idle}; 170 B/s wr, 0 op/s`)],
  ["another usage", report(idle.replace("83 MiB", "84 MiB"))],
  ["a scrub", report(idle.replace("33 active+clean", "1 active+clean+scrubbing, 32 active+clean"))],
  ["a health check", monitor("[WRN] Health check failed: 1 MDSs report slow requests (MDS_SLOW_REQUEST)")],
  ["a new map", monitor("[DBG] fsmap shares:1 {0=n1=up:replay}")],
])("ends a rest after %s, also if an idle report follows", (_, line) => {
  const step = afterRest();
  expect([step(line, report(idle)), step(report(idle))]).toEqual([false, false]);
});

it("continues a rest with a long tick, and after the periodic summary", () => {
  const step = afterRest();
  const steps = [step(), step(), step(report(idle)), step(monitor("[INF] overall HEALTH_OK"))];
  expect(steps).toEqual([true, true, true, true]);
});

it("ends a rest when the manager's reports stop", () => {
  const step = afterRest();
  expect([step(), step(), step()]).toEqual([true, true, false]);
});
