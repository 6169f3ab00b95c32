// Busy periods that once cost data or service, as the generator found and shrank them. Each runs with all checks of a life.
import { expect, it } from "vitest";
import type { BusyStep } from "#test/life/busy-period.ts";
import { live } from "#test/life/life.ts";
import { useSimulatedDevices, withClusters } from "./simulate.ts";

useSimulatedDevices();

/** With one disk in each host, host nN has osd.N. */
function step(name: BusyStep["name"], host: number, seconds = 0, choice: Partial<BusyStep> = {}): BusyStep {
  return { name, first: host - 1, second: 0, confirms: true, seconds, ...choice };
}

/** Returns the owner's history. */
async function liveThrough(
  steps: readonly BusyStep[],
  pool: object | null = null,
  { disksPerHost = 1, storageHosts = 3 } = {},
): Promise<string> {
  const without = { hasClasses: false, hasDbDevices: false, hasEncryption: false, isFull: false };
  const traits = { racks: 0, disksPerHost, mostHosts: Math.max(3, storageHosts), ...without };
  const life = {
    traits,
    storageHosts,
    growth: [],
    decline: [],
    busy: { backfillMinutes: 8, pool, steps },
  };
  return (await withClusters((newCluster) => live(life, newCluster(), newCluster))).history.join("\n");
}

it.each([
  ["finds its disk by the serial number", 1, /replaceDisk .* ends/],
  ["erases nothing if its disk has no serial number", 3, /DISK_CHANGED/],
])("after a reboot that renames disks, a replacement %s", async (_, second, outcome) => {
  expect(await liveThrough([step("replaceDisk", 2, 0, { second }), step("losePower", 2)])).toMatch(outcome);
});

it("the disk with the last intact copy is not replaced", async () => {
  const steps = [step("damageCopies", 1, 36), step("replaceDisk", 2, 900), step("replaceDisk", 3, 90)];
  expect(await liveThrough(steps, { size: 2 })).toMatch(/replaceDisk .* fails: .*damaged/);
});

it("a disk that dies after damaging one of three copies is replaced without force", async () => {
  const history = await liveThrough([step("damageCopies", 1, 36), step("breakDisk", 1, 36)]);
  expect(history).toMatch(/replaceDisk .* ends/);
  expect(history).not.toContain("bypass_safety_checks");
});

it("a replacement keeps waiting while its OSD is down for a moment", async () => {
  const steps = [step("losePower", 3, 36), step("replaceDisk", 1, 6), step("crashOsd", 1)];
  expect(await liveThrough(steps)).toMatch(/replaceDisk .* ends/);
});

it("three disks are replaced one after the other", async () => {
  const history = await liveThrough([1, 2, 3].map((host) => step("replaceDisk", host)));
  expect(history.match(/replaceDisk .* ends/g)).toHaveLength(3);
});

it("only one of two simultaneous maintenances begins", async () => {
  const history = await liveThrough([step("enterMaintenance", 2), step("enterMaintenance", 3, 90)]);
  expect(history.match(/is in maintenance/g)).toHaveLength(1);
});

it("a rolling restart keeps waiting for another while calls time out", async () => {
  const timeouts = step("timeOut", 1, 90, { second: 62, confirms: false });
  const steps = [step("upgrade", 3, 36, { confirms: false }), step("changeConfig", 1, 90), timeouts];
  expect(await liveThrough(steps)).toMatch(/changeConfig .* ends/);
});

it("a maintenance does not stop the returning OSD that a blocked pool needs", async () => {
  const steps = [
    step("breakDisk", 2, 90),
    step("crashOsd", 3, 54, { second: 1 }),
    step("enterMaintenance", 3, 36),
  ];
  expect(await liveThrough(steps)).not.toContain("is in maintenance");
});

it("a maintenance that is ended and entered at the same moment leaves no OSD stopped", async () => {
  const again = step("enterMaintenance", 2, 90, { second: 1 });
  const steps = [step("enterMaintenance", 2, 36, { second: 2 }), step("exitMaintenance", 1), again];
  expect(await liveThrough(steps, { size: 2 })).toContain("n2 is in maintenance");
});

it("a disk that dies during a maintenance keeps neither its host's other OSD nor the next maintenance waiting", async () => {
  const steps = [
    step("enterMaintenance", 2, 36),
    step("breakDisk", 2, 36),
    step("exitMaintenance", 2, 3600),
    step("enterMaintenance", 3, 90),
  ];
  expect(await liveThrough(steps, null, { disksPerHost: 2 })).toMatch(
    /n2 is in maintenance.*breaks.*n3 is in maintenance/s,
  );
});

it("one of two simultaneous removals is refused if they cannot both finish", async () => {
  const history = await liveThrough([step("removeDisk", 1), step("removeDisk", 3, 90)], null, {
    storageHosts: 4,
  });
  expect(history.match(/removeDisk .* ends/g)).toHaveLength(1);
});

it("a change of the cluster network takes turns with a replacement", async () => {
  const history = await liveThrough([step("changeNetworks", 1), step("replaceDisk", 2, 90)]);
  expect(history).toMatch(/changeNetworks .* ends\n.*replaceDisk .* ends/);
});

it("one of four copies is replaced while its host is in maintenance", async () => {
  const steps = [
    step("enterMaintenance", 1, 36, { second: 3 }),
    step("replaceDisk", 1, 300),
    step("cancel", 1, 36),
  ];
  expect(await liveThrough(steps, null, { storageHosts: 2, disksPerHost: 2 })).toMatch(
    /n1 is in maintenance\n.*replaceDisk .* ends/,
  );
});

it("a restart that resumes after a crash does not stop its OSD again", async () => {
  const kills = [12, 6, 6, 12, 18].map((seconds) => step("killDaemon", 1, seconds));
  const steps = [step("upgrade", 1, 36), step("switchOsd", 2, 6, { second: 17 }), ...kills];
  expect(await liveThrough(steps, null, { disksPerHost: 3, storageHosts: 1 })).toMatch(/stopOsd .* ends/);
});
