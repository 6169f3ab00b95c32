// Three stock Debian 13 machines get one broken update after another, while a fourth machine writes through SMB, NFS and
// S3. After a failed case, the machines wait for as long as the file that MICROCEPH_TRIAL_PAUSE names exists.
import { existsSync, writeFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import type { RolloutReport } from "#features/lifecycle/rollouts/contract.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { pollUntil } from "#process/wait-until.ts";
import { run } from "#scripts/lab/run.ts";
import { webhookServerAt } from "#test/lab/support/alert-receivers.ts";
import { newestFormat } from "#version/formats.ts";
import { isHealthy } from "./support/clients.ts";
import { LightPackages, type RuntimeChange } from "./support/light-packages.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";
import { Writers } from "./support/writers.ts";

type Package = Awaited<ReturnType<LightPackages["next"]>>;

const timeout = 1_800_000;
const undo = "microceph update run --undo";
/** These faults spare `--version`, so the package passes its installation. */
const crashes = "[ $# -lt 3 ] || kill -SEGV $$";
const hangs = "[ $# -lt 3 ] || exec sleep 9999";
/** Ceph writes a crash report in this case. */
const crashesSoon = "[ $# -lt 3 ] || { (sleep 1; kill -SEGV $$) & }";

let network: StockNetwork;
let hosts: StockMachine[] = [];
let n1: StockMachine;
let writers: Writers;
let packages: LightPackages;
let working: Package;
let webhook: Awaited<ReturnType<typeof webhookServerAt>>;
let earlierAlerts = 0;

const onAll = (line: string): Promise<string[]> => Promise.all(hosts.map((host) => host.ok(line)));
const log = (text: string): unknown => process.stdout.write(`${new Date().toISOString()} ${text}\n`);
// On a busy test machine, the daemons rightly report that they are short of CPU time.
const alerts = (): string[] =>
  webhook.seen
    .slice(earlierAlerts)
    .filter(({ event, code }) => event !== "resolved" && code !== "EVENT_LOOP_SLOW")
    .map(({ event, code }) => `${event} ${code}`);

async function incidents(): Promise<Incident[]> {
  const all: Incident[] = JSON.parse(await n1.ok("microceph status --format json")).incidents;
  return all.filter(({ code, severity }) => severity !== "info" && code !== "EVENT_LOOP_SLOW");
}

async function rollOut(command: string): Promise<RolloutReport> {
  log(command);
  const { stdout, stderr } = await n1.type(command, timeout);
  log(stdout + stderr);
  return JSON.parse(await n1.ok("microceph update status --format json")).rollout;
}

async function update(change: RuntimeChange): Promise<Package & Pick<RolloutReport, "state" | "error">> {
  const next = await packages.next(change);
  n1.put(next.file, "/var/tmp/next.deb");
  const { build, state, error } = await rollOut("microceph update run --package /var/tmp/next.deb");
  expect(build).toBe(next.build);
  return { ...next, state, error };
}

async function expectOneAlert(command: string): Promise<void> {
  await expect.poll(alerts, { timeout: 120_000 }).toContain("opened ROLLOUT_STOPPED");
  expect.soft(alerts()).toEqual(["opened ROLLOUT_STOPPED"]);
  expect.soft(await incidents()).toMatchObject([{ code: "ROLLOUT_STOPPED", action: { command } }]);
}

/** This needs a further write through each protocol, so it also shows that the clients are served. */
async function expectNoLostWrite(): Promise<void> {
  const reports = await writers.verify();
  log(JSON.stringify(reports));
  for (const [protocol, { lost }] of Object.entries(reports)) expect.soft(lost, protocol).toEqual([]);
  await writers.start();
}

async function expectHealthyOn({ build, runtime }: Package): Promise<void> {
  await n1.until(isHealthy);
  await expect.poll(incidents, { timeout: 90_000, interval: 2000 }).toEqual([]);
  const programs = "pgrep '^(ceph-|radosgw|smbd$|ganesha|haproxy|keepalived|etcd)'";
  for (const host of hosts) {
    await host.until("! [ -e /var/lib/microceph/previous ]", 30);
    const state =
      await host.ok(`dpkg --audit; dpkg-query -W microceph-mesh; readlink /var/lib/microceph/runtime
      for pid in $(${programs}); do readlink /proc/$pid/exe; done | grep ^/opt | cut -d / -f 1-4 | sort -u`);
    expect.soft(state, host.name).toBe(`microceph-mesh\t${build}\n${runtime}\n${runtime}\n`);
  }
  await expectNoLostWrite();
}

async function expectUndone(): Promise<void> {
  expect(await rollOut(undo)).toMatchObject({ state: "succeeded", build: working.build });
  await expectHealthyOn(working);
}

const hasFormat = (format: number): string =>
  `microceph mesh status --format json | grep -Eq '"inForce": *${format}\\b'`;

beforeAll(async () => {
  const tree = await stockTree("trixie", [builtPackage(), ...Writers.packages]);
  network = await StockNetwork.create();
  hosts = await Promise.all([1, 2, 3].map(() => network.add(tree, "24G")));
  n1 = hosts[0] ?? expect.unreachable();
  const client = await network.add(tree);
  packages = await LightPackages.of(builtPackage(), network.directory);
  working = await packages.installFirst(hosts);
  await onAll(`echo 'MICROCEPH_OPTIONS="--hold-format ${newestFormat - 1}"' >/etc/default/microcephd
    systemctl start microcephd`);
  for (const host of hosts) await host.until("microceph waitready --timeout 120");
  await onAll("microceph disk add loop,4G,1");
  await n1.until(isHealthy);
  writers = await Writers.setUp(n1, client);
  const server = `${stockSubnet}.254`;
  await run("ip", ["-n", network.namespace, "addr", "add", `${server}/24`, "dev", "br0"]);
  webhook = await webhookServerAt(server, ["ip", "netns", "exec", network.namespace]);
  await n1.until(isHealthy);
  await n1.ok(`microceph alert add hook --webhook ${webhook.url}/alerts`);
  await writers.start();
}, timeout);

beforeEach(() => {
  earlierAlerts = webhook.seen.length;
});

afterEach(async ({ task }) => {
  if (task.result?.state !== "fail") return;
  log(
    JSON.stringify([task.result.errors?.map(({ message, diff }) => [message, diff]), webhook.seen], null, 1),
  );
  const logs = "microceph status; journalctl -n 15 -u microceph-host-task; journalctl -n 30 -u microcephd";
  for (const host of hosts) log((await host.type(logs)).stdout);
  const pause = process.env.MICROCEPH_TRIAL_PAUSE;
  if (pause === undefined) return;
  writeFileSync(pause, "");
  await pollUntil(async () => !existsSync(pause) || undefined, { deadlineMs: timeout, intervalMs: 500 });
}, timeout);

afterAll(async () => {
  webhook?.[Symbol.dispose]();
  await network?.remove();
});

it("keeps the shares served despite a crashing Samba beside a newer Ceph, also after a power cut", {
  timeout,
}, async () => {
  const { error } = await update({ ceph: "20.2.99", faults: { smbd: crashes } });
  expect.soft(error).toMatch(/SMB gateway .* keeps exiting.* runs the previous version again/);
  await n1.ok("microceph update run --cancel");
  await expectOneAlert(undo);
  const views = await n1.type("microceph status; microceph doctor; microceph mesh status");
  log(views.stdout);
  expect.soft(views.stdout).toMatch(/HEALTH_WARN.*99\.1, with an unfinished update to 99\.2/s);
  expect.soft(views.stdout).not.toContain("cluster upgrade run");
  await expectNoLostWrite();
  const addresses = await onAll("ip -br addr");
  const holder =
    hosts[addresses.findIndex((text) => text.includes(`${stockSubnet}.100`))] ?? expect.unreachable();
  await holder.halt("power cut");
  await expectNoLostWrite();
  await holder.boot();
  await holder.until(`${isHealthy} && microceph update run --dry-run --reboot`, 300);
  await expectUndone();
});

it.each([
  ["an NFS gateway that never answers", { "ganesha.nfsd": hangs }, /NFS gateway .* did not answer/],
  ["a crashing S3 gateway", { radosgw: crashes }, /S3 gateway .* keeps exiting/],
  ["a crashing OSD of the same Ceph version", { "ceph-osd": crashesSoon }, /osd\.\d .* keeps exiting/],
])("stops at %s, and is undone", { timeout }, async (_, faults, cause) => {
  const { error } = await update({ faults });
  expect.soft(error).toMatch(cause);
  expect.soft(error).toContain("runs the previous version again");
  await expectOneAlert(undo);
  await expectNoLostWrite();
  await expectUndone();
  expect(alerts()).toEqual(["opened ROLLOUT_STOPPED"]);
});

it("stops at a crashing OSD of a newer Ceph, and accepts a corrected package while degraded", {
  timeout,
}, async () => {
  const { error } = await update({ ceph: "20.2.99", faults: { "ceph-osd": crashes } });
  expect.soft(error).toMatch(/osd\.\d .* cannot return to the previous version/);
  await n1.ok("microceph mesh setting reset format");
  await expectOneAlert("microceph update run --package FILE");
  await expectNoLostWrite();
  // A corrected package takes days to arrive, and Ceph marks the OSD out long before that.
  await n1.ok("ceph config set mon mon_osd_down_out_interval 5");
  await n1.until("ceph osd stat | grep '2 up.* 2 in'");
  await n1.ok("ceph config rm mon mon_osd_down_out_interval");
  expect.soft((await n1.type("microceph cluster upgrade run")).stderr).toMatch(/osd\.\d .* keeps exiting/);
  expect.soft((await n1.type(undo)).stderr).toContain("a newer version has opened the data");
  await n1.ok(hasFormat(newestFormat - 1));
  // A process keeps the libraries of the derived runtimes from being deleted.
  await onAll(`systemd-run ${packages.runtime}/usr/bin/python3 -c 'import signal; signal.pause()'`);
  const corrected = await update({ ceph: "20.2.99" });
  expect(corrected).toMatchObject({ state: "succeeded" });
  working = corrected;
  await expectHealthyOn(working);
  await n1.until(hasFormat(newestFormat));
  expect(alerts()).toEqual(["opened ROLLOUT_STOPPED"]);
});

it("restores the first host's package if a program cannot even print its version", { timeout }, async () => {
  const { error } = await update({ ceph: "20.2.99", faults: { restic: "exit 127" } });
  expect.soft(error).toMatch(/returned to its previous package.*the new restic does not start/s);
  await n1.ok("microceph update run --cancel");
  await expectHealthyOn(working);
});

it("keeps the hosts awake, and moves nothing if apt has nothing to install", { timeout }, async () => {
  for (const config of await onAll("systemd-analyze cat-config systemd/sleep.conf"))
    expect.soft(config).toMatch(/^AllowSuspend=no/m);
  await onAll("mv /etc/apt/sources.list /root/; cp -a /var/lib/apt/lists /root/lists");
  const services = `cat /proc/sys/kernel/random/boot_id; ip -4 -br addr
    for name in smbd ganesha.nfsd radosgw keepalived; do pgrep -o $name; done`;
  const before = await onAll(services);
  const { stdout, stderr } = await n1.type("microceph cluster reboot --system-updates --if-needed");
  expect.soft(stderr + stdout).toMatch(/apt has no package sources.*Nothing was installed or rebooted/s);
  expect.soft(await onAll(services)).toEqual(before);
  await expectNoLostWrite();
  await n1.until("microceph doctor | grep 'may lack updates'", 30);
  await onAll("mv /root/sources.list /etc/apt/; cp -a /root/lists /var/lib/apt/");
});

it("keeps a new series of etcd pending until the owner confirms it", { timeout }, async () => {
  const claim = '[ "$1" != --version ] || exec echo etcd Version: 3.6.11';
  const next = await packages.next({ ceph: "20.2.99", etcd: "3.6.11", faults: { etcd: claim } });
  n1.put(next.file, "/var/tmp/next.deb");
  const command = "microceph update run --package /var/tmp/next.deb";
  const inUse = "readlink /var/lib/microceph/runtime; pgrep ceph-mon; cat /var/lib/microceph/etcd/started";
  const before = await onAll(inUse);
  expect.soft(await n1.ok(`${command} --dry-run 2>&1`)).toContain("The package contains etcd 3.6");
  expect.soft(await n1.ok(`${command} --yes 2>&1`)).toContain("microceph cluster upgrade run");
  expect.soft(await onAll(inUse)).toEqual(before);
  expect.soft((await incidents()).map(({ code }) => code)).toContain("UPGRADE_PENDING");
  await n1.ok("microceph cluster upgrade run", timeout);
  for (const host of hosts) await host.until("grep -q '^3.6' /var/lib/microceph/etcd/started", 300);
  await n1.until(
    "microceph status --format json >status.json; grep -q incidents status.json && ! grep UPGRADE_PENDING status.json",
  );
  await expectNoLostWrite();
});
