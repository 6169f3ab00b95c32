import { expect, it, vi } from "vitest";
import { type AskedMember, ReportedFaults } from "#features/cluster/services/system-disk/reported-faults.ts";

/** Each phase is its seconds, the member's presence, and whether its guard reports a fault. */
type Phase = [number, AskedMember["presence"], boolean];

async function after(phases: readonly Phase[], isVoter = true): Promise<Record<string, number>> {
  let [now, reads] = [0, 0];
  let isFaulty = false;
  const faults = new ReportedFaults(async () => {
    reads += 1;
    return isFaulty ? "hang" : null;
  });
  for (const [seconds, presence, reports] of phases) {
    isFaulty = reports;
    for (const end = now + 1000 * seconds; now < end; now += 2000)
      await faults.update([{ id: "n2", address: () => "n2", presence, isVoter }], now);
  }
  return { silent: faults.silent.size, voters: faults.voters.size, reads };
}

const lasting: Phase = [30, "alive", true];
const stall: Phase = [16, "alive", true];
const recovery: Phase = [2, "alive", false];

it.each<[string, Phase[], number, number]>([
  ["a lasting fault of an online voter", [recovery, lasting], 0, 1],
  ["the same after a missed heartbeat", [lasting, [2, "suspect", true], [2, "alive", true]], 0, 1],
  ["a fault that has ended", [lasting, recovery], 0, 0],
  ["short stalls", [stall, recovery, stall], 0, 0],
  ["a silent member, at once", [recovery, [2, "failed", true]], 1, 0],
  [
    "a voter that had stepped aside, and is returning",
    [
      [60, "failed", true],
      [2, "alive", true],
    ],
    0,
    0,
  ],
])("judges %s", async (_, phases, silent, voters) => {
  expect(await after(phases)).toMatchObject({ silent, voters });
});

it("asks a healthy voter every ten seconds, and other online members never", async () => {
  const minute: Phase[] = [[60, "alive", false]];
  expect([(await after(minute)).reads, (await after(minute, false)).reads]).toEqual([6, 0]);
});

it("looks up the address of a healthy voter only for the six requests of a minute", async () => {
  const address = vi.fn(() => "n2");
  const faults = new ReportedFaults(async () => null);
  for (let now = 0; now < 60_000; now += 2000)
    await faults.update([{ id: "n2", address, presence: "alive", isVoter: true }], now);
  expect(address).toHaveBeenCalledTimes(6);
});
