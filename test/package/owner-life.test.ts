// An owner's life on three stock machines, with Ceph's defaults. The cluster starts on the latest release and is updated
// first, so that every later step runs the package under test. After each step, all data is compared with its checksums.
import { basename } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { run } from "#scripts/lab/run.ts";
import { shownLines } from "#test/lab/support/manual.ts";
import { latestRelease } from "#test/lab/support/released.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";
import { newestFormat } from "#version/formats.ts";
import { isHealthy } from "./support/clients.ts";
import { OwnerData, virtualIp } from "./support/owner-data.ts";
import { mixedFiles, password } from "./support/owner-files.ts";
import { type StockMachine, StockNetwork } from "./support/stock-machines.ts";
import { builtPackage, releasedPackage, stockTree } from "./support/stock-tree.ts";

const clientPackages = ["samba", "smbclient", "curl"];
const withPassphrase = "MICROCEPH_PASSPHRASE='a long passphrase'";
const halfHour = 1_800_000;

let tree: string;
let released: string;
let network: StockNetwork;
/** The old NAS, which is also the family's computer. */
let client: StockMachine;
let hosts: readonly [StockMachine, StockMachine, StockMachine];
let data: OwnerData;
let usbDisk: string;

/** Returns the README's command that begins with these words. */
function readme(start: string): string {
  const line = shownLines("../README.md", "Install it").find(({ text }) => text.startsWith(start));
  return line?.text ?? expect.unreachable(`the README no longer shows: ${start}`);
}

async function untilHealthy(): Promise<void> {
  await hosts[0].until(
    `${isHealthy} && ${readme("microceph status")} | grep -q '^Survives: any one host'`,
    300,
  );
}

/** Boots three new machines with an empty disk each, and follows the README until their cluster is healthy. */
async function install(deb: string): Promise<void> {
  hosts = await Promise.all([network.add(tree, "24G"), network.add(tree, "24G"), network.add(tree, "24G")]);
  await Promise.all(
    hosts.map(async (host) => {
      host.put(deb, `/root/${basename(deb)}`);
      await host.ok(`${readme("apt-get install")} --yes`);
      await host.until("microceph waitready --timeout 120", 300);
      const disk = await host.plug(await network.createDisk("4G"));
      await host.ok(readme("microceph disk add").replace("/dev/sdb", disk));
    }),
  );
  const members = await hosts[0].ok(readme("microceph mesh status"));
  for (const { address } of hosts) expect(members).toContain(address);
  await untilHealthy();
}

function step(title: string, act: () => Promise<void>): void {
  it(title, { timeout: halfHour }, async () => {
    await act();
    await data.check(hosts[0]);
  });
}

beforeAll(async () => {
  released = await releasedPackage(latestRelease);
  tree = await stockTree("trixie", [released, builtPackage(), ...clientPackages]);
  network = await StockNetwork.create();
  client = await network.add(tree);
  await client.ok(`apt-get install -y --no-install-recommends ${clientPackages.join(" ")}`);
}, halfHour);
afterAll(() => network?.remove());
stopAfterFailure();

step(`stores files, objects and images with the release ${latestRelease}, and backs them up`, async () => {
  await install(released);
  data = await OwnerData.create(hosts[0], client);
  await data.write(hosts[0], "early");
  usbDisk = await hosts[0].plug(await network.createDisk("2G"));
  await hosts[0].ok(`${withPassphrase} microceph backup target add usb ${usbDisk} && microceph backup run`);
});

step("updates all machines with one command", async () => {
  const build = (await run("dpkg-deb", ["--field", builtPackage(), "Version"])).trim();
  await untilHealthy();
  hosts[0].put(builtPackage(), "/var/tmp/update.deb");
  for (const { text } of shownLines("guide/updates.md", "Update the cluster"))
    await hosts[0].ok(text.replace("FILE", "update"), halfHour);
  for (const host of hosts)
    expect(await host.ok("microceph --version"), host.name).toContain(`running build ${build}\n`);
  await hosts[0].until(`microceph mesh status --format json | grep -Eq '"inForce": *${newestFormat}\\b'`);
  await data.write(hosts[0], "updated");
});

step("imports the files of the old NAS", async () => {
  const checksums = await data.serveOldNas();
  await hosts[1].ok(`echo '${password}' >password
    microceph share import family smb://owner@${client.address}/old --password-file password --to imported --yes`);
  data.directories.set("imported", checksums);
});

step("duplicates a directory on the server", async () => {
  const directories = ["", "/code", "/code/deep"].map((path) => `mkdir copy${path}`);
  const copies = mixedFiles.map((file) => `open held; scopy "updated/${file}" "copy/${file}"`);
  await data.smb(["put /etc/hostname held", ...directories, ...copies].join("; "));
  data.directories.set("copy", await data.checksums("updated"));
});

step("brings a deleted directory back from a snapshot", async () => {
  await hosts[0].ok("microceph snapshot create family before");
  await data.smb("deltree updated");
  expect(await data.smb("ls")).not.toContain("updated");
  // `allinfo` opens the path in every version. The root is in all of them, and none is old enough to expire.
  const versions = (await data.smb("allinfo /")).match(/^@GMT-[\d.-]+$/gm) ?? [];
  await data.smb(`get ${versions.toSorted().at(-1)}/updated/code/deep/small.bin previous`);
  await client.ok("cmp previous updated/code/deep/small.bin");
  await hosts[0].ok("microceph snapshot restore family before updated --in-place");
});

step("loses the power of all machines just after a write", async () => {
  await data.write(hosts[0], "late");
  await Promise.all(hosts.map((host) => host.halt("power cut")));
  await Promise.all(hosts.map((host) => host.boot()));
  await untilHealthy();
});

step("replaces a disk", async () => {
  const host = hosts[2];
  const onlyOsd = async (): Promise<string> => (await host.ok(`ceph osd ls-tree ${host.name}`)).trim();
  const disk = await host.plug(await network.createDisk("4G"));
  await host.ok(`microceph disk replace osd.${await onlyOsd()} ${disk}`);
  await untilHealthy();
  const osd = await onlyOsd();
  expect(JSON.parse(await host.ok(`ceph osd metadata ${osd}`))).toMatchObject({ devices: basename(disk) });
  // Clients read from the primary copy, so the comparison now reads the new disk.
  await host.ok(
    `for other in $(ceph osd ls | grep -vx ${osd}); do ceph osd primary-affinity $other 0 || exit; done`,
  );
});

step("continues the release's backup", async () => {
  await hosts[0].ok("microceph backup run");
});

step("loses all machines, installs new ones as the README shows, and restores the backup", async () => {
  await Promise.all(hosts.map((host) => host.halt("power cut")));
  await install(builtPackage());
  await hosts[0].ok(`echo '${password}' | ${readme("microceph user add")}`);
  // In a terminal, the command asks for the virtual IP.
  await hosts[0].ok(`${readme("microceph share create")} --vip ${virtualIp}/24`);
  const [link] = /https:\S+/.exec(await hosts[0].ok(readme("microceph ui"))) ?? [];
  expect(await client.ok(`curl -kfsS https://${hosts[0].address}:${new URL(link ?? "").port}`)).toContain(
    "<html",
  );
  await data.smb("put early/video.bin video.bin; get video.bin returned", "alice", "photos");
  await client.ok("cmp returned early/video.bin");

  await hosts[0].ok(
    `${withPassphrase} microceph backup restore --from ${await hosts[0].plug(usbDisk)} --yes`,
  );
  await untilHealthy();
});
