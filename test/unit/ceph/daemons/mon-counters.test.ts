import { expect, it } from "vitest";
import { firstCounters } from "#ceph/daemons/mon/mon-counters.ts";

const first = Date.UTC(2027, 0, 1);
const day = 86_400_000;

it("counts the seconds since 2020, and 64 for each epoch of the OSD map", () => {
  const fsEpoch = 2557 * 86_400 + 6400;
  expect(firstCounters({ epoch: 100, modified: first - day }, first)).toEqual({
    fsEpoch,
    clientId: fsEpoch * 65_536,
  });
});

it.each([
  ["a minute later", { epoch: 103, modified: first + 9000 }, first + 60_000, 200],
  ["with a clock that has been reset", { epoch: 103, modified: first + day }, 0, 80_000],
  ["with a clock that has stopped", { epoch: 103, modified: first }, first, 150],
  [
    "from older maps, because the host with the newest maps is lost",
    { epoch: 90, modified: 0 },
    first + day,
    80_000,
  ],
])("leaves room for the first rebuild's epochs in a second rebuild %s", (_, osdMap, now, room) => {
  const before = firstCounters({ epoch: 100, modified: first }, first);
  expect(firstCounters(osdMap, now).fsEpoch).toBeGreaterThan(before.fsEpoch + room);
});

it.each([0, Date.UTC(2099, 0, 1)])("still grows, and fits Ceph's types, if every clock shows %d", (now) => {
  const [a, b] = [10_000_000, 10_000_001].map((epoch) => firstCounters({ epoch, modified: now }, now));
  expect(a?.fsEpoch).toBeGreaterThan(0);
  expect(b?.fsEpoch).toBeGreaterThan(a?.fsEpoch ?? Number.NaN);
  expect(b?.fsEpoch).toBeLessThan(2 ** 31);
  expect(Number.isSafeInteger(b?.clientId)).toBe(true);
});
