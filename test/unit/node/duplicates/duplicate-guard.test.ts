import { pino } from "pino";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { Json } from "#ids/json.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import { DuplicateGuard, type DuplicateGuardOptions } from "#node/duplicates/duplicate-guard.ts";
import { isSameMachine } from "#node/duplicates/hardware.ts";
import { startupCheck } from "#node/duplicates/startup-check.ts";
import { holder } from "#test/support/journal-records.ts";

const hardware = { uuid: "u1", macs: ["52:54:00:00:00:01"] };
const newHardware = { uuid: "u2", macs: ["52:54:00:00:00:02"] };
const eth0: InterfaceFact = { name: "eth0", address: "192.0.2.1", cidr: "192.0.2.1/24", defaultRoute: true };
const guards: DuplicateGuard[] = [];
let stored: Map<string, Json>;
let interfaces: InterfaceFact[];
let isDiskFull: boolean;

beforeEach(() => {
  vi.useFakeTimers();
  stored = new Map();
  interfaces = [eth0];
  isDiskFull = false;
});
afterEach(async () => {
  await Promise.all(guards.splice(0).map((guard) => guard.stop()));
  vi.useRealTimers();
});

/** Starts a member's guard. Its only recorded address is its own, so it sends no probe. */
function boot(options: Partial<DuplicateGuardOptions> = {}, isHostLocal = false): DuplicateGuard {
  const guard = new DuplicateGuard(
    { self: holder, name: "n1", hardware, cephIsRunning: false, ...options },
    {
      store: {
        get: <T extends Json>(key: string) => stored.get(key) as T | undefined,
        put: (key, value) => {
          if (isDiskFull) throw new Error("no space left on device");
          stored.set(key, value);
        },
      },
      binding: () => "member",
      discovery: { discovered: () => [], on: () => () => undefined },
      isHostLocal: () => isHostLocal,
      silentPeers: () => [],
      interfaces: () => interfaces,
      lobbyPort: () => 7443,
      replaceKey: () => true,
      onChange: () => undefined,
      now: Date.now,
      steadyNow: Date.now,
      log: pino({ level: "silent" }),
    },
  );
  guards.push(guard);
  guard.start();
  return guard;
}

it("does not delay a daemon whose Ceph is already running, even on other hardware", () => {
  boot({ cephIsRunning: true });
  expect(boot({ cephIsRunning: true, hardware: newHardware }).mayRun).toBe(true);
});

it("starts a member without a network after ten seconds, even if its disk is full", async () => {
  interfaces = [];
  isDiskFull = true;
  const guard = boot();
  await guard.whenCheckedOrSlow();
  await vi.advanceTimersByTimeAsync(9_900);
  expect(guard.stage).toBe("starting");
  await vi.advanceTimersByTimeAsync(100);
  expect(guard.stage).toBe("running");
});

it("makes a moved member wait for the network, and accepts the new hardware afterwards", async () => {
  await boot({ cephIsRunning: true }).stop();
  interfaces = [];
  const guard = boot({ hardware: newHardware });
  await vi.advanceTimersByTimeAsync(60_000);
  expect(guard.stage).toBe("starting");
  interfaces = [eth0];
  await vi.advanceTimersByTimeAsync(12_100);
  expect(guard.stage).toBe("running");
  expect(boot({ hardware: newHardware }).own.moved).toBe(false);
});

it("starts a host-local member at once, even on other hardware and without a network", async () => {
  await boot({ cephIsRunning: true }).stop();
  interfaces = [];
  expect(boot({ hardware: newHardware }, true).mayRun).toBe(true);
});

it("ends the check although forged hints keep arriving", () => {
  const facts = { moved: false, isMember: true, elapsedMs: 0, hasUntried: true };
  expect(startupCheck({ ...facts, networkMs: 4_249 })).toBe("wait");
  expect(startupCheck({ ...facts, networkMs: 4_250 })).toBe("complete");
});

it("recognizes a machine that got a second network card, but not one with another UUID", () => {
  expect(isSameMachine(hardware, { ...hardware, macs: [...newHardware.macs, ...hardware.macs] })).toBe(true);
  expect(isSameMachine(hardware, { ...hardware, uuid: "u2" })).toBe(false);
  expect(isSameMachine(hardware, { ...hardware, macs: newHardware.macs })).toBe(false);
});
