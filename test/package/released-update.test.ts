// Three stock machines with the oldest supported system run the latest release. They get the package under test, return
// to the release, and are updated again, while a fourth machine writes through SMB, NFS and S3. Neither package is altered.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { RolloutReport } from "#features/lifecycle/rollouts/contract.ts";
import { run } from "#scripts/lab/run.ts";
import { latestRelease } from "#test/lab/support/released.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";
import { newestFormat, oldestFormat } from "#version/formats.ts";
import { isHealthy } from "./support/clients.ts";
import { type StockMachine, StockNetwork } from "./support/stock-machines.ts";
import { builtPackage, releasedPackage, stockTree } from "./support/stock-tree.ts";
import { Writers } from "./support/writers.ts";

const timeout = 1_800_000;
const update = "microceph update run --package /var/tmp/update.deb --yes";

let network: StockNetwork;
let hosts: StockMachine[] = [];
let n1: StockMachine;
let writers: Writers;
let released: string;

const log = (text: string): unknown => process.stdout.write(`${new Date().toISOString()} ${text}\n`);

/** Waits until the latest rollout meets a condition. The daemon that is asked restarts during a rollout. */
async function rolloutWhen(isMet: (report: RolloutReport) => boolean): Promise<RolloutReport> {
  const read = async (): Promise<RolloutReport | null> => {
    const { exitCode, stdout } = await n1.type("microceph update status --format json");
    return exitCode === 0 ? JSON.parse(stdout).rollout : null;
  };
  let report: RolloutReport | null = null;
  const check = async (): Promise<boolean> => {
    report = await read();
    return report !== null && isMet(report);
  };
  await expect.poll(check, { timeout, interval: 3000 }).toBe(true);
  return report ?? expect.unreachable();
}

async function expectRunning(deb: string, format: number): Promise<void> {
  const build = (await run("dpkg-deb", ["--field", deb, "Version"])).trim();
  for (const host of hosts) {
    await host.until(`microceph --version | grep -Fx 'running build ${build}'`, 60);
    expect(await host.ok("dpkg --audit; dpkg-query -W microceph-mesh")).toBe(`microceph-mesh\t${build}\n`);
  }
  await n1.until(`microceph mesh status --format json | grep -Eq '"inForce": *${format}\\b'`);
  await n1.until(isHealthy, 300);
}

function step(title: string, act: () => Promise<void>): void {
  it(title, { timeout }, async () => {
    await writers.start();
    log(title);
    await act();
    const reports = await writers.verify();
    log(JSON.stringify(reports));
    for (const [protocol, { lost }] of Object.entries(reports)) expect(lost, protocol).toEqual([]);
  });
}

beforeAll(async () => {
  released = await releasedPackage(latestRelease);
  const tree = await stockTree("bookworm", [released, builtPackage()]);
  // The NFS writer does not work with the nfs-cp of Debian 12.
  const clientTree = await stockTree("trixie", Writers.packages);
  network = await StockNetwork.create();
  const adding = Promise.all([1, 2, 3].map(() => network.add(tree, "24G")));
  const client = await network.add(clientTree);
  hosts = await adding;
  n1 = hosts[0] ?? expect.unreachable();
  await Promise.all(
    hosts.map(async (host) => {
      host.put(released, "/root/released.deb");
      await host.ok("apt-get install -y ./released.deb && rm released.deb", timeout);
      await host.until("microceph waitready --timeout 120", 600);
      await host.ok("microceph disk add loop,4G,1", timeout);
    }),
  );
  await n1.until(isHealthy, 300);
  writers = await Writers.setUp(n1, client);
  await n1.until(isHealthy, 300);
  n1.put(builtPackage(), "/var/tmp/update.deb");
}, timeout);

afterEach(async ({ task }) => {
  log((await n1.type("microceph update status")).stdout);
  if (task.result?.state !== "fail") return;
  const logs = "microceph status; journalctl -n 20 -u microceph-host-task; journalctl -n 30 -u microcephd";
  for (const host of hosts) log((await host.type(logs)).stdout);
}, timeout);
afterAll(() => network?.remove());
stopAfterFailure();

step("installs the package on every host, and stops before the update has finished", async () => {
  await n1.ok(`${update} --dry-run && systemd-run ${update}`, timeout);
  // A cancelled rollout completes the step that has begun.
  await rolloutWhen(({ state, steps }) => state !== "running" || steps[2]?.state === "running");
  await n1.until("microceph update run --cancel", 60);
  const { state, error } = await rolloutWhen((report) => report.state !== "running");
  expect(state, error ?? "").toBe("cancelled");
  await expectRunning(builtPackage(), oldestFormat);
});

step("undoes the update", async () => {
  await n1.ok("microceph update run --undo --yes", timeout);
  await expectRunning(released, oldestFormat);
});

step("finishes the update at the second attempt", async () => {
  await n1.ok(update, timeout);
  await expectRunning(builtPackage(), newestFormat);
});
