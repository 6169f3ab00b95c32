// A turn of system updates, and the ban on sleep, on a stock Debian machine with real apt and logind, but without Ceph.
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { readHostState, startDownload, startHostTask } from "#features/lifecycle/host-updates/host-task.ts";
import type { LocalHost } from "#features/lifecycle/host-updates/local-host.ts";
import { StayAwake } from "#features/lifecycle/host-updates/stay-awake.ts";
import { readSystemState, type SystemState } from "#features/lifecycle/host-updates/system-state.ts";
import type { EntryId } from "#ids/ids.ts";
import { n1 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { runSystemTurn, type SystemTurn } from "#test/support/system-turn.ts";
import { buildPackage, smallPackage } from "./support/small-package.ts";
import { type StockMachine, StockNetwork } from "./support/stock-machines.ts";
import { stockTree } from "./support/stock-tree.ts";

let network: StockNetwork;
let machine: StockMachine;
let host: LocalHost;
let stateDir: string;
let turns = 0;

beforeAll(async () => {
  network = await StockNetwork.create();
  machine = await network.add(await stockTree(process.env.MICROCEPH_TRIAL_SUITE ?? "trixie", []));
  stateDir = join(network.directory, machine.name, "var/lib/microceph");
  machine.put(smallPackage(network.directory, "1"), "/root/ours.deb");
  for (const name of ["one", "two"])
    machine.put(buildPackage(network.directory, `Package: ${name}\nVersion: 1`), `/root/${name}.deb`);
  await machine.ok("dpkg --install ours.deb && echo 'Acquire::Retries 0;' >/etc/apt/apt.conf.d/fast");
  host = {
    installation: "deb",
    canReboot: true,
    bootId: (await machine.ok("cat /proc/sys/kernel/random/boot_id")).trim(),
    runScript: (verb) => machine.ok(`/usr/lib/microceph-mesh/host-task ${verb} /var/lib/microceph/host-task`),
    isDpkgBusy: () => false,
    reboot: () => expect.unreachable(),
  };
});
afterAll(() => network?.remove());

beforeEach(async () => {
  await machine.ok(
    "rm -rf /srv/* /var/lib/apt/lists/*_* /etc/apt/sources.list; dpkg --install one.deb two.deb",
  );
});
afterEach(async ({ task }) => {
  const logs = "journalctl -o cat -n 60 -u microceph-host-task; tail /var/lib/microceph/host-task/apt/*";
  if (task.result?.state === "fail") process.stdout.write((await machine.type(logs)).stdout);
});

/** Adds the source /srv/NAME, which offers the package NAME. */
async function offer(name: string, version: number, control: string = ""): Promise<void> {
  machine.put(
    buildPackage(network.directory, `Package: ${name}\nVersion: ${version}${control}`),
    `/srv/${name}/a.deb`,
  );
  await machine.ok(`set -e; cd /srv/${name}; dpkg-deb --field a.deb >Packages
    printf 'Filename: a.deb\\nSize: %s\\nSHA256: %.64s\\n' $(stat -c %s a.deb) "$(sha256sum a.deb)" >>Packages
    printf 'Date: %s\\nSHA256:\\n %.64s %s Packages\\n' "$(date -Ru)" "$(sha256sum Packages)" $(stat -c %s Packages) >Release
    echo 'deb [trusted=yes] copy:/srv/${name} ./' >>/etc/apt/sources.list`);
}

const addDeadSource = (): Promise<string> =>
  machine.ok("echo 'deb http://127.0.0.1:9/debian trixie main' >>/etc/apt/sources.list");
const versions = (): Promise<string> => machine.ok("dpkg-query -W one two | xargs");

function turn(): Promise<SystemTurn> {
  const id = `1.${++turns}` as EntryId;
  const member = partialMember({
    self: n1,
    options: { settings: { name: "n1", stateDir } },
    journal: { members: () => new Map(), openEntries: () => [{ id, agent: n1, handed: false }] },
    presence: {},
  });
  return runSystemTurn(id, {
    hostState: () => readHostState(member.options.settings, host),
    startDownload: () => startDownload(member, id, host).then(() => []),
    sendTask: () => startHostTask(member, { id, action: "system-updates" }, host).then(() => null),
    pause: async () => {
      while (existsSync(join(stateDir, "host-task/script"))) await delay(100);
      await machine.until("! systemctl is-active microceph-host-task", 60);
    },
  });
}

async function survey(): Promise<SystemState> {
  await host.runScript("survey");
  return readSystemState(join(stateDir, "host-task"), host.bootId, Date.now());
}

function ended(outcome: string, reason: RegExp): object {
  return { result: { outcome }, reason: expect.stringMatching(reason), hasMoved: outcome === "done" };
}

it("moves services only if there is something to install, which is never our own package", async () => {
  await offer("one", 2);
  await offer("microceph-mesh", 2);
  expect(await turn()).toMatchObject(ended("done", /is up to date/));
  expect(await versions()).toBe("one 2 two 1\n");
  expect(await machine.ok("find /var/cache/apt/archives -name 'one_*'")).toBe("");
  expect(await turn()).toMatchObject(ended("skipped", /nothing to install.*is up to date/));
});

it("says that apt has no sources", async () => {
  expect(await turn()).toMatchObject(ended("skipped", /may lack updates: apt has no package sources/));
});

it("names the packages that apt keeps back, and lists that no longer change", async () => {
  await offer("one", 2, "\nConflicts: procps");
  await machine.ok("touch -d '2020-02-02 12:00' /srv/one/*");
  expect(await turn()).toMatchObject(ended("skipped", /from 2020-02-02, and apt keeps back one$/));
});

it("installs what the reachable sources offer, and the rest when the others return", async () => {
  await offer("one", 2);
  await offer("two", 2);
  await addDeadSource();
  await machine.ok("mv /srv/two/a.deb /srv/");
  expect(await turn()).toMatchObject(ended("done", /last download was incomplete/));
  expect(await versions()).toBe("one 2 two 1\n");
  const { failingSince } = await survey();
  expect(await turn()).toMatchObject(ended("skipped", /last download was incomplete/));
  expect((await survey()).failingSince).toBe(failingSince ?? "a time");
  await machine.ok("mv /srv/a.deb /srv/two/; sed -i /http/d /etc/apt/sources.list");
  expect(await turn()).toMatchObject(ended("done", /is up to date/));
  expect(await versions()).toBe("one 2 two 2\n");
});

it("fails without moving a service if no source answers", async () => {
  await addDeadSource();
  expect(await turn()).toMatchObject(ended("failed", /could not download.*127\.0\.0\.1/s));
});

it("counts the waiting updates without contacting a source", async () => {
  await offer("one", 2);
  expect((await survey()).updates?.gaps).toContain("apt has no package lists");
  await machine.ok("apt-get update");
  expect((await survey()).updates?.installable).toBe(1);
});

it("needs a reboot while programs use a replaced libc", async () => {
  expect((await survey()).replaced).toBeNull();
  await machine.ok(
    "for file in /usr/lib/*/libc.so.6; do cp -p $file $file.dpkg-new; mv $file.dpkg-new $file; done",
  );
  expect((await survey()).replaced?.reason).toMatch(/earlier version of libc\.so\.6$/);
  expect((await readSystemState(join(stateDir, "host-task"), "next boot", 0)).replaced).toBeNull();
});

it("has logind refuse to suspend, but not to reboot or power off, until the package is removed", async () => {
  const logind = (call: string): Promise<string> =>
    machine.ok(
      `busctl call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager ${call} 2>&1 || true`,
    );
  // Ordinary files stand in for the kernel's, so nothing can suspend the real machine.
  await machine.ok(`set -e; mount -t tmpfs none /sys/power; echo mem >/sys/power/state; echo deep >/sys/power/mem_sleep
    systemctl restart systemd-logind`);
  expect(await logind("CanSuspend")).toContain("yes");
  const systemd = join(stateDir, "systemd");
  mkdirSync(join(systemd, "system"), { recursive: true });
  const cluster = { journal: { members: () => ({ size: 2 }) } };
  await new StayAwake(
    {
      settings: { runner: "systemd", snap: undefined },
      membership: { lifecycle: { state: "member" } },
      cluster,
    },
    systemd,
  ).follow();
  await machine.ok("cp -r /var/lib/microceph/systemd/sleep.conf.d /run/systemd/");
  expect(await logind("CanSuspend")).toMatch(/"n[oa]"/);
  // gnome-settings-daemon makes this call when the machine is idle.
  expect(await logind("Suspend b false")).toMatch(/disabled by config|not supported/);
  for (const call of ["CanReboot", "CanPowerOff"]) expect(await logind(call), call).toContain("yes");
  expect(await host.runScript("check-reboot")).toBe("");
  await machine.ok("dpkg --remove microceph-mesh");
  expect(await logind("CanSuspend")).toContain("yes");
});
