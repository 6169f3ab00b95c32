// An owner's life in the web page, on stock machines. The owner presses only the buttons that the page recommends, in
// turn on a desktop and on a phone. After each step, the cluster is healthy and all files are compared through SMB.
// MICROCEPH_SCREENSHOTS names a directory for a picture of each screen at both widths.
import type { Locator } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { run } from "#scripts/lab/run.ts";
import { webhookServerAt } from "#test/lab/support/alert-receivers.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { TestRepository } from "#test/support/release-repository.ts";
import { LightPackages } from "./support/light-packages.ts";
import { OwnerFiles, password } from "./support/owner-files.ts";
import { serveRepository, trustRepository } from "./support/repository-server.ts";
import { browserDirectory, browserIn, downloadBrowser } from "./support/stock-browser.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";

type Device = Parameters<WebPage["use"]>[0];
type Package = Awaited<ReturnType<LightPackages["next"]>>;

const clientPackages = ["samba", "smbclient"];
const server = `${stockSubnet}.254`;
const passphrase = "a long passphrase";
const fiveMinutes = 300_000;
const halfHour = 1_800_000;

let network: StockNetwork;
/** The fourth host is switched off until the owner adds it. */
let hosts: readonly [StockMachine, StockMachine, StockMachine, StockMachine];
/** The old NAS, which is also the family's computer. */
let client: StockMachine;
let packages: LightPackages;
let installed: Package;
let repository: TestRepository;
let stopRepository: () => void;
let webhook: Awaited<ReturnType<typeof webhookServerAt>>;
let web: WebPage;
let files: OwnerFiles;
let device: Device = "desktop";
let pictures = 0;
/** Each host's data disk. */
const disks = new Map<StockMachine, string>();
let nodesWithDisks = 0;

beforeAll(async () => {
  await downloadBrowser();
  const tree = await stockTree("trixie", [builtPackage(), ...clientPackages]);
  network = await StockNetwork.create();
  const addHost = (): Promise<StockMachine> => network.add(tree, "24G");
  hosts = await Promise.all([addHost(), addHost(), addHost(), addHost()]);
  [client, packages] = await Promise.all([
    network.add(tree),
    LightPackages.of(builtPackage(), network.directory),
  ]);
  [installed] = await Promise.all([
    packages.installFirst(hosts),
    client.ok(`apt-get install -y --no-install-recommends ${clientPackages.join(" ")}`),
  ]);
  for (const host of hosts) await plugDisk(host);
  // The recommended update includes the operating system, and the hosts cannot reach Debian's archive.
  for (const host of hosts)
    await host.ok(
      ": >/srv/Packages; echo 'deb [trusted=yes] copy:/srv ./' >/etc/apt/sources.list; apt-get update",
    );
  await hosts[3].halt("shutdown");
  const firstThree = hosts.slice(0, 3);
  await Promise.all(firstThree.map((host) => host.ok("systemctl start microcephd")));
  await run("ip", ["-n", network.namespace, "addr", "add", `${server}/24`, "dev", "br0"]);
  repository = new TestRepository(network.directory);
  stopRepository = serveRepository(network, repository, server);
  webhook = await webhookServerAt(server, ["ip", "netns", "exec", network.namespace]);
  for (const host of firstThree) await host.until("microceph waitready --timeout 120", 300);
  const link = await hosts[0].ok("microceph ui");
  web = await WebPage.through(await browserIn(network), link, browserDirectory(network));
}, halfHour);

afterEach(({ task }) => web.endTest(task.result?.state === "fail"));

afterAll(async () => {
  await web?.[Symbol.asyncDispose]();
  webhook?.[Symbol.dispose]();
  stopRepository?.();
  repository?.close();
  await network?.remove();
});

/** Checks the screen at both widths, and keeps the pictures. */
async function inspect(name: string): Promise<void> {
  pictures += 1;
  for (const width of ["desktop", "phone"] as const) {
    await web.use(width, "light");
    await web.page.evaluate("scrollTo(0, 0)");
    await web.inspect(`${String(pictures).padStart(2, "0")}-${name}-${width}`);
  }
  await web.use(device, "light");
}

function highlightedButtons(): Locator {
  return web.page.getByRole("main").locator("button.primary, a.primary").filter({ visible: true });
}

/** Waits until the page highlights this button and no other. */
async function recommended(label: string): Promise<Locator> {
  const highlighted = highlightedButtons();
  const labels = async (): Promise<string[]> =>
    (await highlighted.allInnerTexts()).map((text) => text.trim());
  await expect.poll(labels, { timeout: fiveMinutes, interval: 1000 }).toEqual([label]);
  return highlighted;
}

async function pressRecommended(label: string): Promise<void> {
  await (await recommended(label)).click();
}

async function takeNextStep(label: string): Promise<void> {
  await web.go("Overview");
  await web.card("Next steps").getByText(label, { exact: true }).click();
}

async function untilHealthy(): Promise<void> {
  await web.go("Overview");
  const sentence = `The cluster is healthy: ${nodesWithDisks} nodes and ${nodesWithDisks} disks are working.`;
  await web.sees(sentence, web.card("Health"), fiveMinutes);
  await hosts[0].until("timeout 20 ceph health | grep -q HEALTH_OK");
}

async function plugDisk(host: StockMachine): Promise<void> {
  disks.set(host, await host.plug(await network.createDisk("4G")));
}

/** Submits the open dialog, in which the host's disk must be chosen. */
async function submitDisk(host: StockMachine): Promise<void> {
  await web.dialog
    .getByRole("radio", { name: `${disks.get(host)} in ${host.name}`, checked: true })
    .waitFor();
  await web.submit();
  nodesWithDisks += 1;
}

async function expectAlert(code: string): Promise<void> {
  const opened = (): unknown[] =>
    webhook.seen.flatMap((alert) => (alert.event === "opened" ? alert.code : []));
  await expect.poll(opened, { timeout: fiveMinutes, interval: 1000 }).toContain(code);
}

/** Lets the cluster find the newest release, as its daily check would, and starts the update from the overview. */
async function startUpdate(name: string): Promise<void> {
  await hosts[0].until("microceph update check");
  await web.go("Overview");
  const notice = web.page.getByRole("link", { name: "Go to updates" });
  await web.sees("An update is available.");
  await inspect(`${name}-notice`);
  await notice.click();
  await recommended("Update");
  await inspect(`${name}-offer`);
  await pressRecommended("Update");
  await web.sees("The storage stays available", web.dialog);
  await inspect(`${name}-plan`);
  await web.submit();
  await web.sees("is in progress", web.card("Progress"));
  await inspect(`${name}-progress`);
}

/** Checks the installed package, and the programs that really run. */
async function expectRunning({ build, runtime }: Package): Promise<void> {
  for (const host of hosts) {
    const state = await host.ok(`dpkg --audit; dpkg-query -W microceph-mesh
      for pid in $(pgrep '^(ceph-|smbd$)'); do readlink /proc/$pid/exe; done | grep ^/opt | cut -d / -f 1-4 | sort -u`);
    expect(state, host.name).toBe(`microceph-mesh\t${build}\n${runtime}\n`);
  }
}

function step(title: string, on: Device, act: () => Promise<void>): void {
  it(`${title}, on a ${on}`, { timeout: halfHour }, async () => {
    device = on;
    await web.use(device, "light");
    await act();
    if (nodesWithDisks > 0) await untilHealthy();
    await files?.checkFiles();
  });
}

step("signs in for the first time", "desktop", async () => {
  await web.sees("Create the first administrator");
  await inspect("first-sign-in");
  await web.createAdministrator();
  await recommended("Add a disk");
  await inspect("no-disks");
});

step("adds a disk in each node", "phone", async () => {
  await pressRecommended("Add a disk");
  await web.dialog.getByText(`${disks.get(hosts[0])} in n1`).click();
  await inspect("add-disk");
  await submitDisk(hosts[0]);
  await web.sees("Use the empty disk in n2");
  await inspect("one-disk");
  expect(await web.page.getByRole("main").innerText()).not.toMatch(/data is safe|already unavailable/);
  for (const host of hosts.slice(1, 3)) {
    await takeNextStep(`Add a disk in ${host.name}`);
    await submitDisk(host);
  }
  await untilHealthy();
  await inspect("next-steps");
});

step("creates a share", "desktop", async () => {
  await takeNextStep("Go to shares");
  await recommended("New share");
  await inspect("no-shares");
  await pressRecommended("New share");
  await web.fill({
    "Share name": "family",
    "User name": "bob",
    Password: password,
    "Repeat the password": password,
  });
  const [virtualIp = ""] = (await web.dialog.getByLabel("Virtual IP").inputValue()).split("/");
  await inspect("new-share");
  await web.submit();
  await web.sees("smb://", web.dialog);
  await inspect("connect");
  await web.closeDialog();
  files = new OwnerFiles(client, virtualIp);
  await files.writeFiles("early");
});

step("sets up alerts, and requires approval for new nodes", "phone", async () => {
  await takeNextStep("Set up alerts");
  await pressRecommended("Add a channel");
  await web.dialog.getByLabel("Send by").selectOption("webhook");
  await web.fill({ Name: "chat", Address: webhook.url });
  await inspect("alert-channel");
  await web.submit();
  await takeNextStep("Require approval");
  await web.sees("New nodes now wait for your approval.");
});

step("imports the files of the old NAS", "phone", async () => {
  const checksums = await files.serveOldNas();
  await web.go("Shares");
  await web.sees("Available", web.row("family"));
  await inspect("shares");
  await web.choose("family", "Import files");
  const source = { Address: `\\\\${client.address}\\old`, "User on the server": "owner", Password: password };
  await web.fill({ ...source, "Folder in the share": "imported" });
  await inspect("import");
  await web.submit();
  await web.sees(`Copy ${checksums.length} files`, web.dialog);
  await inspect("import-plan");
  await web.submit();
  await web.sees(`Imported ${checksums.length} files`, web.dialog);
  await inspect("imported");
  await web.closeDialog();
  files.directories.set("imported", checksums);
});

step("backs up to a USB disk", "desktop", async () => {
  const disk = await hosts[0].plug(await network.createDisk("2G"));
  await takeNextStep("Set up a backup");
  await pressRecommended("Add a backup target");
  await web.dialog.getByText(`${disk} in n1`).click();
  await web.fill({ Name: "usb", Passphrase: passphrase, "Repeat the passphrase": passphrase });
  await web.dialog.getByLabel("I have stored the passphrase").check();
  await inspect("backup-target");
  await web.submit();
  await recommended("Back up now");
  await inspect("first-backup");
  await pressRecommended("Back up now");
  await web.sees("The backup to usb is complete.", web.page, fiveMinutes);
  await web.go("Overview");
  await web.sees("Backed up on", web.card("Last backup"), fiveMinutes);
  await inspect("daily-overview");
  expect(await web.card("Next steps").count()).toBe(0);
});

step("gets a lost file back from the backup", "phone", async () => {
  const lost = "early/code/deep/small.bin";
  await files.smb(`del ${lost}`);
  await web.go("Find a lost file");
  await web.fill({ "Part of the name": "small" });
  await pressRecommended("Search");
  const version = web.row("In the backup").first();
  await version.waitFor();
  await inspect("find");
  await version.getByRole("button").click();
  await inspect("restore");
  await web.submit();
  await web.sees("open the share family and then the folder restored-", web.dialog);
  await inspect("restored");
  const [folder] = /restored-[^/]+/.exec(await web.dialog.locator("b").innerText()) ?? [];
  await web.closeDialog();
  await files.smb(`rename "${folder}/${lost}" ${lost}`);
});

step("replaces a dead disk", "phone", async () => {
  const host = hosts[1];
  const osd = (await host.ok(`ceph osd ls-tree ${host.name}`)).trim();
  await web.go("Overview");
  await host.ok(`blkdiscard --force ${disks.get(host)} && systemctl kill --signal KILL microceph-osd@${osd}`);
  await recommended("Replace disk");
  await inspect("dead-disk");
  await files.writeFiles("degraded");
  await pressRecommended("Replace disk");
  await web.sees(`Connect a new disk to ${host.name}`, web.dialog);
  await inspect("connect-disk");
  await plugDisk(host);
  await web.sees("1 node can fail without an interruption", web.dialog);
  await inspect("replace-disk");
  await web.confirm(`replace disk ${osd}`);
  await inspect("disk-replaced");
  await untilHealthy();
  // Clients read from the primary copy, so the comparison now reads the new disk.
  const setAffinity = (value: number): Promise<string> =>
    host.ok(
      `for other in $(ceph osd ls | grep -vx ${osd}); do ceph osd primary-affinity $other ${value} || exit; done`,
    );
  await setAffinity(0);
  await files.checkFiles();
  await setAffinity(1);
});

step("adds a fourth machine", "desktop", async () => {
  const host = hosts[3];
  await web.go("Overview");
  await host.boot();
  await recommended("Approve");
  await inspect("waiting-to-join");
  await pressRecommended("Approve");
  expect(await host.ok("microceph mesh fingerprint")).toContain(
    await web.dialog.locator(".figure").innerText(),
  );
  await inspect("approve");
  await web.submit();
  await web.sees("Use the empty disk in n4");
  await inspect("joined");
  await takeNextStep("Add a disk in n4");
  await submitDisk(host);
  await inspect("fourth-disk");
});

step("undoes an update whose Samba crashes", "phone", async () => {
  // The fault spares `--version`, so the package passes its installation.
  repository.publish((await packages.next({ faults: { smbd: "[ $# -lt 3 ] || kill -SEGV $$" } })).file);
  await trustRepository(hosts[0], repository, server);
  await startUpdate("broken-update");
  await web.sees("has stopped", web.card("Last update or reboot"), halfHour);
  await recommended("Undo the update");
  await inspect("update-stopped");
  expect(await web.page.getByRole("main").innerText()).not.toContain("/var/lib");
  await expectAlert("ROLLOUT_STOPPED");
  await files.writeFiles("stopped");
  await web.go("Overview");
  await recommended("Undo the update");
  await inspect("update-incident");
  await pressRecommended("Undo the update");
  await web.sees("The nodes are returning to the previous version.");
  await inspect("undoing");
  await web.go("Updates and power");
  await web.sees("The update was undone", web.page, halfHour);
  await inspect("undone");
  expect(await highlightedButtons().allInnerTexts()).toEqual([]);
  await untilHealthy();
  await inspect("after-undo");
  await expectRunning(installed);
});

step("installs a good update", "desktop", async () => {
  const good = await packages.next({});
  repository.publish(good.file);
  await startUpdate("good-update");
  await web.sees(`The update to ${good.build} has finished`, web.page, halfHour);
  await web.sees("All nodes run the version that is installed");
  await inspect("updated");
  await expectRunning(good);
  await files.writeFiles("updated");
  await untilHealthy();
  await web.sees("Available", web.card("Shares"));
  await inspect("end");
});
