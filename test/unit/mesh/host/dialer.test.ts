import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Dialer } from "#mesh/host/dialer.ts";
import { peer } from "../membership/fixtures.ts";

describe("the first dial of a member", () => {
  beforeEach(() => vi.useFakeTimers());
  afterEach(() => vi.useRealTimers());

  it.each([
    ["comes at once from the lower PeerId", "a", false, 0],
    ["comes later from the higher one", "z", false, 250],
    ["comes at once from a newcomer, whom nobody can dial", "z", true, 0],
  ])("%s", async (_, self, isNewcomer, afterMs) => {
    const began = Date.now();
    const dialled: number[] = [];
    const dialer = new Dialer(
      { self: peer(self), dialMs: 5_000 },
      {
        dial: async () => {
          dialled.push(Date.now() - began);
          throw new Error("no route");
        },
        ...{ isLinked: () => false, onRefused: () => undefined, isNewcomer: () => isNewcomer },
        ...{ now: Date.now, random: () => 0, log: pino({ level: "silent" }) },
      },
    );
    dialer.start();
    dialer.setTarget(peer("m"), [{ address: "192.0.2.1", port: 7444 }]);
    await vi.advanceTimersByTimeAsync(300);
    await dialer.stop();
    expect(dialled[0]).toBe(afterMs);
  });
});
