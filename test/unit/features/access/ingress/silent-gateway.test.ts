import { expect, it } from "vitest";
import { type GatewayObservation, SilentGateway } from "#features/access/ingress/silent-gateway.ts";

type Phase = [seconds: number, change: Partial<GatewayObservation>];

/** Each phase has one update a second. Returns whether the host avoids the virtual IP at the end of each phase. */
function avoids(...phases: Phase[]): (boolean | undefined)[] {
  const gateway = new SilentGateway();
  const usual = { here: "absent", isSilentElsewhere: false, isStorageWell: true, canMove: true } as const;
  let second = 0;
  return phases.map(([seconds, change]) =>
    Array.from({ length: seconds }, () => gateway.update({ ...usual, ...change }, 1000 * second++)).at(-1),
  );
}

const silent: Phase = [1, { here: "silent" }];

it("gives the address up for a silent gateway, and is a candidate again some time after the move", () => {
  expect(avoids([1, { here: "answering" }], silent, [600, {}], [600, {}])).toEqual([
    false,
    true,
    true,
    false,
  ]);
});

it("does not take the address back while the successor is silent too", () => {
  expect(avoids(silent, [3600, { isSilentElsewhere: true }])).toEqual([true, true]);
});

it("stays a candidate if only another host's gateway is silent", () => {
  expect(avoids([60, { isSilentElsewhere: true }])).toEqual([false]);
});

it("keeps the address if the gateway could not move", () => {
  expect(avoids([600, { here: "silent", canMove: false }])).toEqual([false]);
});

it("keeps the address while the gateway may be waiting for Ceph, or recovering from that", () => {
  const phases: Phase[] = [
    [600, { here: "silent", isStorageWell: false }],
    [20, { here: "silent" }],
    [20, { here: "silent" }],
  ];
  expect(avoids(...phases)).toEqual([false, false, true]);
});

it("keeps an address that has come back once its gateway answers", () => {
  expect(avoids(silent, [10, {}], [1, { here: "answering" }])).toEqual([true, true, false]);
});
