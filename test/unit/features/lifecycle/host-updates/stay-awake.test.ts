// test/package/operating-system.test.ts gives the file to a real logind.
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { StayAwake } from "#features/lifecycle/host-updates/stay-awake.ts";

let systemd: string;
beforeEach(() => {
  systemd = mkdtempSync(join(tmpdir(), "stay-awake-"));
  mkdirSync(join(systemd, "system"));
});
afterEach(() => rmSync(systemd, { recursive: true }));

function daemon(state: string, size: number, runner: "systemd" | "process" = "systemd"): StayAwake {
  const cluster = size === 0 ? null : { journal: { members: () => ({ size }) } };
  return new StayAwake(
    { settings: { runner, snap: undefined }, membership: { lifecycle: { state } }, cluster },
    systemd,
  );
}

async function staysAwake(resident: StayAwake): Promise<boolean> {
  await resident.follow();
  await resident.stop();
  return existsSync(join(systemd, "sleep.conf.d/microceph-mesh.conf"));
}

it.each([
  ["is the only member", "member", 1, false],
  ["was removed", "removed", 2, false],
  ["was reset", "fresh", 0, false],
  ["restarts its daemon", "member", 0, true],
])("decides again when one of several hosts %s", async (_, state, size, expected) => {
  expect(await staysAwake(daemon("member", 2))).toBe(true);
  expect(await staysAwake(daemon(state, size))).toBe(expected);
});

it("lets the host of a demo sleep", async () => {
  expect(await staysAwake(daemon("member", 3, "process"))).toBe(false);
});

it("reports that it cannot forbid sleep, until it can", async () => {
  const resident = daemon("member", 2);
  writeFileSync(join(systemd, "sleep.conf.d"), "");
  await resident.follow();
  expect(resident.conditions()).toMatchObject([{ code: "HOST_MAY_SLEEP" }]);
  rmSync(join(systemd, "sleep.conf.d"));
  expect(await staysAwake(resident)).toBe(true);
  expect(resident.conditions()).toEqual([]);
});
