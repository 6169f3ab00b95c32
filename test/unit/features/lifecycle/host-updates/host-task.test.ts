// test/package/host-task.test.ts runs the script itself, with apt, dpkg and systemd.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import {
  interruptedRebootReconciler,
  readHostState,
  startHostTask,
} from "#features/lifecycle/host-updates/host-task.ts";
import type { LocalHost } from "#features/lifecycle/host-updates/local-host.ts";
import { taskReconciler } from "#features/lifecycle/host-updates/trial-report.ts";
import { adoptedMember, n1 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";

const install = { id: "i", action: "install", build: "2", file: "/new.deb" } as const;
const reboot = { id: "r", action: "reboot" } as const;

function setUp() {
  const stateDir = mkdtempSync(join(tmpdir(), "host-task-"));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const world = { seesPeers: true, votes: true, ownSilent: false, hasQuorum: true };
  const member = partialMember({
    self: n1,
    options: { settings: { name: "n1", stateDir } },
    journal: adoptedMember({}).journal,
    presence: { stateOf: () => (world.seesPeers ? "alive" : "failed") },
    voters: () => [n1],
    get voter() {
      return { votes: world.votes };
    },
    get quorum() {
      return { ownSilent: world.ownSilent, report: () => ({ ok: world.hasQuorum }) };
    },
  });
  const host = {
    installation: "deb" as LocalHost["installation"],
    canReboot: true,
    bootId: "first",
    runScript: vi.fn(async () => ""),
    isDpkgBusy: vi.fn(() => false),
    reboot: vi.fn(async () => {}),
  };
  return {
    world,
    host,
    file: (name: string) => join(stateDir, "host-task", name),
    start: (task: Parameters<typeof startHostTask>[1]) => startHostTask(member, task, host),
    task: async () => (await readHostState(member.options.settings, host)).task,
    reconcile: async () => {
      for (const make of [taskReconciler, interruptedRebootReconciler])
        await make(member, host).run(new AbortController().signal);
    },
  };
}

it("reboots once for each ID, also if the request is repeated after the reboot or after a later task", async () => {
  const { host, start, task, reconcile } = setUp();
  await Promise.all([start(reboot), start(reboot)]);
  expect(await task()).toMatchObject({ id: "r", state: "running", step: "rebooting" });
  host.bootId = "second";
  await start(reboot);
  await reconcile();
  expect(await task()).toMatchObject({ id: "r", state: "succeeded" });
  await start(install);
  await start(reboot);
  expect(await task()).toMatchObject({ id: "i" });
  expect(host.reboot).toHaveBeenCalledTimes(1);
});

it("reports a reboot that systemd has refused, and does not try it again", async () => {
  const { host, start, task } = setUp();
  host.reboot.mockRejectedValue(new Error("Access denied"));
  await start(reboot);
  await start(reboot);
  expect(await task()).toMatchObject({ state: "failed", error: "Access denied" });
  expect(host.reboot).toHaveBeenCalledTimes(1);
});

it("fails a reboot that was recorded by a daemon that died before it could request the reboot", async () => {
  const { host, file, start, task, reconcile } = setUp();
  await Promise.all([start(reboot), reconcile()]);
  expect(await task()).toMatchObject({ state: "running" });
  rmSync(file("progress"));
  await reconcile();
  expect(await task()).toMatchObject({ state: "failed", error: expect.stringContaining("interrupted") });
  expect(host.reboot).toHaveBeenCalledTimes(1);
});

it("does not reboot while the package's script finds an obstacle", async () => {
  const { host, start } = setUp();
  host.runScript.mockResolvedValueOnce("an earlier installation is unfinished\n");
  await expect(start(reboot)).rejects.toThrow(
    "cannot reboot yet, because an earlier installation is unfinished",
  );
  expect(host.reboot).not.toHaveBeenCalled();
});

it("does not reboot while dpkg or an installation is running", async () => {
  const { host, start } = setUp();
  host.isDpkgBusy.mockReturnValueOnce(true);
  await expect(start(reboot)).rejects.toMatchObject({ code: "NOT_READY" });
  await start(install);
  await expect(start(reboot)).rejects.toMatchObject({ code: "NOT_READY" });
  expect(host.reboot).not.toHaveBeenCalled();
});

it("records no task that the installation cannot perform", async () => {
  const { host, start, task } = setUp();
  Object.assign(host, { installation: "snap", canReboot: false });
  for (const one of [install, reboot]) await expect(start(one)).rejects.toMatchObject({ code: "USAGE" });
  expect(await task()).toBeNull();
});

it("reports the script's outcome, and never takes it for that of the next task", async () => {
  const { host, file, start, task } = setUp();
  await start(install);
  writeFileSync(file("progress"), "id=i\nphase=rolled-back\nerror=it exits\nerror=a=b\ntrouble=\n");
  await start(install);
  expect(await task()).toMatchObject({ state: "rolled-back", error: "it exits\na=b" });
  expect(host.runScript).toHaveBeenCalledTimes(1);
  await start({ ...install, id: "j" });
  expect(await task()).toMatchObject({ id: "j", state: "running", error: "" });
});

it.each([
  [{}, ""],
  [{ seesPeers: false }, "it reaches no other member"],
  [{ votes: false }, "its etcd does not vote"],
  [{ ownSilent: true }, "its etcd does not vote"],
  [{ hasQuorum: false }, "it finds no quorum"],
])("reports to the script whether the daemon works: %o", async (change, problem) => {
  const { world, file, start, reconcile } = setUp();
  await start(install);
  Object.assign(world, change);
  await reconcile();
  expect(readFileSync(file("report"), "utf8")).toContain(`\nproblem=${problem}\n`);
});
