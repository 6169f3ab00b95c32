// Three stock Debian 13 machines update and reboot themselves from a signed repository, while a fourth machine writes
// through SMB, NFS and S3. The cases build on each other. host-task.test.ts has more faults of a single host.
import { renameSync, rmSync } from "node:fs";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import type { RolloutReport } from "#features/lifecycle/rollouts/contract.ts";
import { run } from "#scripts/lab/run.ts";
import { webhookServerAt } from "#test/lab/support/alert-receivers.ts";
import { visit } from "#test/lab/support/browser.ts";
import { TestRepository } from "#test/support/release-repository.ts";
import { isHealthy } from "./support/clients.ts";
import { type DerivedRelease, DerivedReleases } from "./support/derived-releases.ts";
import { serveRepository, trustRepository } from "./support/repository-server.ts";
import { buildPackage } from "./support/small-package.ts";
import { browserIn, downloadBrowser } from "./support/stock-browser.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";
import { Writers } from "./support/writers.ts";

const server = `${stockSubnet}.254`;
const bootId = "cat /proc/sys/kernel/random/boot_id";
const isUnpacking = "ls /opt/microceph/packaged/bin/*.dpkg-new";
const halfHour = 1_800_000;

let tree: string;
let network: StockNetwork;
let hosts: StockMachine[] = [];
let n1: StockMachine;
let writers: Writers;
let releases: DerivedReleases;
let repository: TestRepository;
let webhook: Awaited<ReturnType<typeof webhookServerAt>>;
let stopServer: () => void;
/** The release that all members run. */
let current: DerivedRelease;
let crashing: DerivedRelease;

const onAll = (line: string): Promise<string[]> => Promise.all(hosts.map((host) => host.ok(line)));
// On a busy test machine, the daemons rightly report that they are short of CPU time.
const alerts = (): string[] =>
  webhook.seen
    .filter(({ event, code }) => event !== "test" && code !== "EVENT_LOOP_SLOW")
    .map(({ event, code }) => `${event} ${code}`);
const named = (name: string | null | undefined): StockMachine =>
  hosts.find((host) => host.name === name) ?? expect.unreachable(`there is no host ${name}`);

async function rollout(member = n1): Promise<RolloutReport> {
  return JSON.parse(await member.ok("microceph update status --format json")).rollout;
}

async function leader(): Promise<StockMachine> {
  const { lease, members }: MeshStatus = JSON.parse(await n1.ok("microceph mesh status --format json"));
  return named(members.find(({ id }) => id === lease.holder)?.name);
}

/** Waits for the end of the rollout that installs a release. */
async function finished({ build }: DerivedRelease, member = n1): Promise<RolloutReport> {
  const read = (): Promise<RolloutReport | null> => rollout(member).catch(() => null);
  const hasEnded = async (): Promise<boolean> => {
    const report = await read();
    return report?.build === build && report.state !== "running";
  };
  await expect.poll(hasEnded, { timeout: halfHour, interval: 5000 }).toBe(true);
  return rollout(member);
}

async function expectRunning({ build }: DerivedRelease, machines = hosts): Promise<void> {
  for (const host of machines) {
    await host.until(`microceph --version | grep -Fx 'running build ${build}'`, 30);
    expect(await host.ok("dpkg --audit; dpkg-query -W microceph-mesh")).toBe(`microceph-mesh\t${build}\n`);
  }
}

async function expectNoLostWrite(): Promise<void> {
  const reports = await writers.verify();
  process.stdout.write(`${JSON.stringify(reports)}\n`);
  for (const [protocol, { lost }] of Object.entries(reports)) expect(lost, protocol).toEqual([]);
}

/** Gives each host a repository with one update of its operating system, which asks for a reboot. */
async function offerSystemUpdate(): Promise<void> {
  const postinst = { "DEBIAN/postinst": "#!/bin/sh\ntouch /run/reboot-required\n" };
  for (const host of hosts) {
    host.put(buildPackage(network.directory, "Package: kernel\nVersion: 1"), "/root/kernel.deb");
    host.put(buildPackage(network.directory, "Package: kernel\nVersion: 2", postinst), "/srv/kernel.deb");
    await host.ok(`set -e; dpkg --install kernel.deb; cd /srv; dpkg-deb --field kernel.deb >Packages
      printf 'Filename: kernel.deb\\nSize: %s\\nSHA256: %.64s\\n' $(stat -c %s kernel.deb) "$(sha256sum kernel.deb)" >>Packages
      echo 'deb [trusted=yes] copy:/srv ./' >/etc/apt/sources.list`);
  }
}

beforeAll(async () => {
  await downloadBrowser();
  tree = await stockTree("trixie", [builtPackage(), ...Writers.packages]);
  network = await StockNetwork.create();
  const deriving = DerivedReleases.of(builtPackage(), network.directory).then(async (derived) => {
    releases = derived;
    current = await releases.next();
  });
  hosts = await Promise.all([1, 2, 3].map(() => network.add(tree, "24G")));
  n1 = named("n1");
  const client = await network.add(tree);
  for (const host of hosts) host.put(builtPackage(), "/root/first.deb");
  await onAll("apt-get install -y ./first.deb && rm first.deb");
  await deriving;
  for (const host of hosts) await host.until("microceph waitready --timeout 120");
  await onAll("microceph disk add loop,4G,1");
  await n1.until(isHealthy);
  writers = await Writers.setUp(n1, client);
  await offerSystemUpdate();

  repository = new TestRepository(network.directory);
  repository.publish(current.file);
  const inNetwork = ["ip", "netns", "exec", network.namespace];
  await run("ip", ["-n", network.namespace, "addr", "add", `${server}/24`, "dev", "br0"]);
  stopServer = serveRepository(network, repository, server);
  webhook = await webhookServerAt(server, inNetwork);
  await trustRepository(n1, repository, server);
  await n1.until(isHealthy);
  await n1.ok(`microceph alert add hook --webhook ${webhook.url}/alerts && microceph alert test`);
  expect(webhook.seen).toMatchObject([{ event: "test" }]);
}, halfHour);

afterEach(async ({ task }) => {
  if (task.result?.state !== "fail") return;
  const logs = "microceph update status; microceph status; journalctl -n 20 -u microceph-host-task";
  for (const host of hosts) process.stdout.write((await host.type(logs)).stdout);
  process.stdout.write(`${JSON.stringify(webhook.seen, null, 1)}\n`);
});

afterAll(async () => {
  stopServer?.();
  webhook?.[Symbol.dispose]();
  repository?.close();
  await network?.remove();
});

async function updateInPage(): Promise<void> {
  const browser = await browserIn(network);
  try {
    const page = await visit(browser, /https:\S+/.exec(await n1.ok("microceph ui"))?.[0] ?? "");
    const press = (name: string): Promise<void> =>
      page.getByRole("button", { name, exact: true }).last().click();
    const password = "a long test password";
    const account = { Name: "admin", Password: password, "Repeat the password": password };
    for (const [label, value] of Object.entries(account))
      await page.getByLabel(label, { exact: true }).fill(value);
    await press("Create account");
    await page.getByRole("link", { name: "Updates and power", exact: true }).click();
    await press("Check now");
    await press("Update");
    const dialog = page.getByRole("dialog");
    await dialog.getByText("The storage stays available").waitFor();
    await dialog.locator("[type=submit]").click();
    await page.getByText("The update has started.").waitFor({ timeout: 600_000 });
  } finally {
    await browser.close();
  }
}

it("installs a release and the system's updates, and reboots all hosts, after one action in the page", {
  timeout: halfHour,
}, async () => {
  const boots = await onAll(bootId);
  await writers.start();
  await updateInPage();
  const report = await finished(current);
  process.stdout.write(await n1.ok("microceph update status"));
  expect(report.state).toBe("succeeded");
  await expectRunning(current);
  expect((await onAll(bootId)).filter((id) => boots.includes(id))).toEqual([]);
  for (const host of hosts) {
    expect(await host.ok("dpkg-query -W kernel")).toBe("kernel\t2\n");
    await host.until(`[ "$(ls /opt/microceph | grep -v smb | xargs)" = '20-0000000 packaged' ]`);
  }
  await expectNoLostWrite();
  expect(alerts()).toEqual([]);
});

it("refuses a release that another key has signed", async () => {
  crashing = await releases.next({ isSmall: true, crash: "this release is broken" });
  const stranger = new TestRepository(network.directory);
  stranger.publish(crashing.file);
  stranger.close();
  renameSync(repository.directory, `${repository.directory}.real`);
  renameSync(stranger.directory, repository.directory);
  try {
    const { exitCode, stderr } = await n1.type("microceph update run");
    expect(stderr).toContain("UPDATE_UNVERIFIED");
    expect(exitCode).not.toBe(0);
  } finally {
    rmSync(repository.directory, { recursive: true });
    renameSync(`${repository.directory}.real`, repository.directory);
  }
  expect((await rollout()).build).toBe(current.build);
});

it("begins no update while the system disk of one member is too full for it", async () => {
  repository.publish(crashing.file);
  const full = named("n3");
  // A monitor warns below 30%, and stops below 5%.
  await n1.ok("ceph config set mon mon_data_avail_warn 6");
  await full.ok("fallocate -l $(($(df -k --output=avail / | tail -1) - 3000000))K /filler");
  try {
    const { exitCode, stderr } = await n1.type("microceph update run");
    expect(stderr).toMatch(/n3.*MiB free/s);
    expect(exitCode).not.toBe(0);
  } finally {
    await full.ok("rm /filler");
  }
  expect((await rollout()).build).toBe(current.build);
});

it("stops at the first host, with one alert, if the new daemon crashes at its start", async () => {
  const firstLeader = await leader();
  await writers.start();
  await n1.type("microceph update run");
  const { state, steps, error } = await finished(crashing);
  expect(state).toBe("failed");
  expect(error).toContain("this release is broken");
  expect(steps.map((step) => step.state)).toEqual(["rolled-back", "not-run", "not-run", "not-run"]);
  const canary = named(steps[0]?.node);
  expect(canary).not.toBe(firstLeader);
  expect(await canary.ok("ip -br addr")).not.toContain(`${stockSubnet}.100`);
  await expectRunning(current);
  await expect.poll(alerts, { timeout: 120_000 }).toContain("opened ROLLOUT_STOPPED");
  await expectNoLostWrite();
  expect(alerts()).toEqual(["opened ROLLOUT_STOPPED"]);
});

it("finishes an update despite a power cut during dpkg, and another one of the leader", {
  timeout: halfHour,
}, async () => {
  const next = await releases.next({ isSmall: true });
  repository.publish(next.file);
  await writers.start();
  await n1.ok("systemd-run microceph update run");
  await expect
    .poll(async () => (await rollout()).build, { timeout: 600_000, interval: 2000 })
    .toBe(next.build);
  const [first, second] = (await rollout()).steps.slice(0, 2).map(({ node }) => named(node));
  if (first === undefined || second === undefined) expect.unreachable();

  await first.until(isUnpacking, 600);
  await first.halt("power cut");
  await first.boot();
  expect(await first.ok("cat /var/lib/microceph/host-task/progress")).toContain("attempts=2");

  await second.until("grep -x phase=preparing /var/lib/microceph/host-task/progress", 600);
  const lost = await leader();
  await lost.halt("power cut");
  const survivor = hosts.find((host) => host !== lost) ?? n1;
  const hasOtherLeader = async (): Promise<boolean> => {
    const { lease, members }: MeshStatus = JSON.parse(
      await survivor.ok("microceph mesh status --format json"),
    );
    return members.some(({ id, name }) => id === lease.holder && name !== lost.name);
  };
  await expect.poll(hasOtherLeader, { timeout: 180_000, interval: 2000 }).toBe(true);
  await lost.boot();

  expect(await finished(next, survivor)).toMatchObject({ state: "succeeded" });
  current = next;
  await expectRunning(current);
  await expectNoLostWrite();
});

it("updates a member that was off when it returns", { timeout: halfHour }, async () => {
  const next = await releases.next({ isSmall: true });
  repository.publish(next.file);
  const absent = named("n3");
  await absent.halt("shutdown");
  await n1.until("microceph update run --dry-run | grep 'install the package when they return: n3'");
  await n1.ok("microceph update run");
  await expectRunning(next, hosts.slice(0, 2));
  await absent.boot();
  await expect
    .poll(async () => (await rollout()).cause, { timeout: 300_000, interval: 2000 })
    .toBe("catch-up");
  expect(await finished(next)).toMatchObject({ state: "succeeded" });
  await expectRunning(next);
  await n1.until(isHealthy);
});

it("offers the cluster's version to a newly admitted node with an older build", {
  timeout: halfHour,
}, async () => {
  const release = await releases.next();
  repository.publish(release.file);
  await n1.ok("microceph update run");
  await expectRunning(release);
  const newcomer = await network.add(tree, "24G");
  newcomer.put(builtPackage(), "/root/first.deb");
  await newcomer.ok("apt-get install -y ./first.deb && rm first.deb");
  await n1.until(`microceph doctor | grep '${newcomer.name} runs .*version is ${release.build}'`, 300);
  await n1.until(isHealthy);
  await n1.ok("microceph update run");
  await expectRunning(release, [newcomer]);
  hosts.push(newcomer);
});

it("rolls out a package that root has built, with one command", { timeout: halfHour }, async () => {
  const own = await releases.next({ isSmall: true });
  n1.put(own.file, "/var/tmp/own.deb");
  await n1.ok("systemd-run microceph update run --package /var/tmp/own.deb");
  await named("n2").until("microceph update status | grep 'n1 is preparing an update'");
  expect(await finished(own)).toMatchObject({ state: "succeeded" });
  await expectRunning(own);
});

it("installs a release by itself within the weekly window", { timeout: halfHour }, async () => {
  const next = await releases.next({ isSmall: true });
  repository.publish(next.file);
  await n1.until(isHealthy);
  await n1.ok(`microceph update channel --window "$(LC_ALL=C date -u '+%a %H:%M')" --time-zone UTC`);
  expect(await finished(next)).toMatchObject({ state: "succeeded", cause: "window" });
  await expectRunning(next);
});
