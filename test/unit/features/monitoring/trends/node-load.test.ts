import { expect, it } from "vitest";
import { processorUse } from "#features/monitoring/trends/node-load.ts";

const stat = (pid: number, program: string, ticks: number): string =>
  `${process.pid + pid} (${program}) S 1 1 1 0 -1 4194560 90 0 3 0 ${ticks} ${ticks} 77 77 20 0 1 0 5`;

it("adds up the processes of a program, as a share of all cores", () => {
  const before = { totalMs: 0, idleMs: 0, processes: [stat(1, "smbd", 500), stat(2, "idle", 900), ""] };
  const processes = [
    stat(1, "smbd", 510),
    stat(2, "idle", 900),
    stat(3, "smbd[192.0.2.5]", 10),
    stat(4, "a) (b", 5),
  ];
  expect(processorUse(before, { totalMs: 2_000, idleMs: 1_400, processes })).toEqual({
    cpuPercent: 30,
    busiest: [
      { program: "smbd", cpuPercent: 20 },
      { program: "a) (b", cpuPercent: 5 },
    ],
  });
});

it("reports no use if the kernel's counters are hidden", () => {
  const hidden = { totalMs: 0, idleMs: 0, processes: [] };
  expect(processorUse(hidden, hidden).cpuPercent).toBeNull();
});
