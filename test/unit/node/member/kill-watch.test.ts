import { expect, it } from "vitest";
import { KillWatch } from "#node/member/facts/kill-watch.ts";

type Sample = readonly [minute: number, restarts: number, lastExit?: number, supervisorPid?: number];

const threeKills: Sample[] = [
  [0, 0],
  [1, 1],
  [2, 2],
  [3, 3],
];

it.each<[string, Sample[], string[]]>([
  ["three kills within an hour", threeKills, ["mgr.n1"]],
  [
    "three kills between two samples",
    [
      [0, 0],
      [1, 3],
    ],
    ["mgr.n1"],
  ],
  [
    "two kills, each seen twice",
    [
      [0, 0],
      [1, 1],
      [2, 1],
      [3, 2],
      [4, 2],
    ],
    [],
  ],
  [
    "three kills within two hours",
    [
      [0, 0],
      [1, 1],
      [50, 2],
      [100, 3],
    ],
    [],
  ],
  [
    "three exits with an error",
    [
      [0, 0, 1],
      [1, 1, 1],
      [2, 2, 1],
      [3, 3, 1],
    ],
    [],
  ],
  ["further kills at long intervals", [...threeKills, [50, 4], [100, 4]], ["mgr.n1"]],
  ["an hour without a kill", [...threeKills, [63, 3]], []],
  ["a restart on request", [...threeKills, [4, 0, 137, 2]], []],
])("judges a daemon after %s", (_, samples, expected) => {
  const watch = new KillWatch();
  const results = samples.map(([minute, restarts, lastExit = 137, supervisorPid = 1]) =>
    watch.note([{ unit: "mgr.n1", supervisorPid, restarts, lastExit }], minute * 60_000),
  );
  expect(results.at(-1)).toEqual(expected);
});

it("does not count a kill that microcephd has announced", () => {
  const watch = new KillWatch();
  const note = (restarts: number): string[] =>
    watch.note([{ unit: "osd.1", supervisorPid: 1, restarts, lastExit: 137 }], 0);
  note(0);
  watch.expectKill("osd.1");
  expect([0, 1, 2, 3, 4].map(note)).toEqual([[], [], [], [], ["osd.1"]]);
});
