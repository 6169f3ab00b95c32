import { expect, it } from "vitest";
import { Precedence } from "#features/access/ingress/precedence.ts";

const backup = { total: 3, online: 3, holdsAddress: false, isRivalOfGateways: false, isUnfit: false };
const holder = { ...backup, holdsAddress: true };

/** Each phase lasts some seconds, with one update a second. Returns the result at the end of each phase. */
function changes(...phases: [seconds: number, observation: typeof backup][]): (number | undefined)[] {
  const precedence = new Precedence();
  let second = 0;
  return phases.map(([seconds, observation]) =>
    Array.from({ length: seconds }, () => precedence.update(observation, 1000 * second++)).at(-1),
  );
}

it("raises the priority of a new holder while a member is missing, and for a while after its return", () => {
  const missing = { ...holder, online: 2 };
  expect(changes([1, backup], [1, holder], [60, missing], [5, holder], [15, holder])).toEqual([
    0, 1, 1, 1, 0,
  ]);
});

it("does not raise the priority of the previous holder, which must yield if a link is broken", () => {
  expect(changes([1, holder], [10, { ...holder, online: 2 }])).toEqual([0, 0]);
});

it("lowers the priority of a host that was cut off, even while it finds the others one by one", () => {
  const [alone, returning] = [
    { ...holder, online: 1 },
    { ...holder, online: 2 },
  ];
  expect(changes([1, backup], [60, alone], [2, returning], [20, backup])).toEqual([0, -1, -1, 0]);
});

it("lowers the priority of a host that was frozen", () => {
  const precedence = new Precedence();
  expect([precedence.update(holder, 0), precedence.update(holder, 20_000)]).toEqual([0, -1]);
});

it("gives the address up for as long as the gateways' host holds it beyond a broken link", () => {
  const rival = { online: 2, isRivalOfGateways: true };
  expect(
    changes(
      [1, { ...backup, ...rival }],
      [1, { ...holder, ...rival }],
      [60, { ...backup, ...rival }],
      [1, backup],
    ),
  ).toEqual([0, -2, -2, 0]);
});

it("hands the address over while the gateways cannot start here, and stays the last candidate", () => {
  const unfit = { isUnfit: true };
  expect(changes([1, { ...holder, ...unfit }], [60, { ...backup, ...unfit }], [1, backup])).toEqual([
    -2, -1, 0,
  ]);
});
