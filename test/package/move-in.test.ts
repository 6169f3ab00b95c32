// A household moves from a stock Samba server to three stock machines, in the web page, and the importing host loses its
// power on the way. test/long/household.test.ts has the other sources and cases.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { run } from "#scripts/lab/run.ts";
import { awkwardNames, oldFilesScript } from "#test/lab/support/old-nas.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { isHealthy } from "./support/clients.ts";
import { browserDirectory, browserIn, downloadBrowser } from "./support/stock-browser.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";

const vip = `${stockSubnet}.100`;
const password = "a good password";
const oldPackages = ["samba", "smbclient", "libnfs-utils"];

let network: StockNetwork;
let n1: StockMachine;
/** The old NAS, which is also the Linux server and the family's computer. */
let old: StockMachine;

const smb = (user: string, share: string, commands: string): Promise<string> =>
  old.ok(`smbclient //${vip}/${share} -U '${user}%${password}' -c '${commands}' 2>&1`);

async function importJob(): Promise<Job | undefined> {
  const { stdout } = await n1.type("microceph jobs list --format json");
  return (JSON.parse(stdout || "[]") as Job[]).findLast(({ kind }) => kind === "share.import");
}

beforeAll(async () => {
  await downloadBrowser();
  const tree = await stockTree("trixie", [builtPackage(), ...oldPackages]);
  network = await StockNetwork.create();
  const hosts = await Promise.all([
    network.add(tree, "16G"),
    network.add(tree, "16G"),
    network.add(tree, "16G"),
  ]);
  [n1] = hosts;
  old = await network.add(tree);
  const install = hosts.map(async (host) => {
    host.put(builtPackage(), "/root/microceph-mesh.deb");
    await host.ok("apt-get install -y ./microceph-mesh.deb");
  });
  const prepareOldNas = old.ok(`set -e; apt-get install -y --no-install-recommends ${oldPackages.join(" ")}
    useradd -u 1000 owner; printf '%s\\n' '${password}' '${password}' | smbpasswd -s -a owner
    printf '[old]\\npath = /srv/old\\nvfs objects = fruit streams_xattr\\n' >>/etc/samba/smb.conf; systemctl restart smbd
    mkdir -p /srv/old/many; cd /srv/old; seq 3000 | split -l 1 -d -a 4 - many/
    ${oldFilesScript(awkwardNames)}`);
  await Promise.all([...install, prepareOldNas]);
  for (const host of hosts) {
    await host.until("microceph waitready --timeout 120");
    await host.ok("microceph disk add loop,4G,1");
  }
  await n1.until(isHealthy);
  // libnfs speaks only NFS 4.0.
  await n1.ok(
    `microceph enable ingress --vip ${vip}/24; microceph enable nfs --cluster-id shares --follow-vip --v4-min-version 0`,
  );
});
afterAll(() => network?.remove());

async function openPage(): Promise<WebPage> {
  await run("ip", ["-n", network.namespace, "addr", "add", `${stockSubnet}.254/24`, "dev", "br0"]);
  const browser = await browserIn(network);
  const page = await WebPage.through(browser, await n1.ok("microceph ui"), browserDirectory(network));
  return page.createAdministrator();
}

it("sets up the family and starts the import in the page, which continues after a power cut", {
  timeout: 1_200_000,
}, async () => {
  await using web = await openPage();
  await web.go("Share users");
  await web.button("Turn home folders on").click();
  await web.submit();
  for (const user of ["alice", "bob"]) {
    await web.button("New user").click();
    await web.fill({
      "User name": user,
      Password: password,
      "Repeat the password": password,
      Groups: "family",
    });
    await web.submit();
  }
  await web.go("Shares");
  await web.button("New share").click();
  await web.fill({ "Share name": "common" });
  await web.dialog.getByLabel(/^NFS/).check();
  await web.dialog.getByLabel("Who may change files").selectOption("both");
  await web.dialog.getByLabel("Only chosen users").check();
  await web.dialog.getByLabel("Group family").selectOption("write");
  await web.fill({ "Computers that may use NFS": old.address });
  await web.submit();
  await web.closeDialog();
  await web.choose("common", "Import files");
  await web.fill({ Address: `\\\\${old.address}\\old`, "User on the server": "owner", Password: password });
  await web.submit();
  await web.sees("Copy 3010 files", web.dialog);
  await web.button("Start the import").click();
  await expect
    .poll(async () => (await importJob())?.step, { timeout: 120_000, interval: 500 })
    .toMatch(/^imported \d{3}/);
  await n1.halt("power cut");
  await n1.boot();
  await expect
    .poll(async () => (await importJob())?.state, { timeout: 600_000, interval: 3000 })
    .toMatch(/success|failure/);
  const job = await importJob();
  expect(job).toMatchObject({ state: "success", result: { outcome: { missing: 0 } } });
  // The second attempt has found a part of the files, and has copied the rest.
  expect(job?.result).not.toMatchObject({ outcome: { unchanged: 0 } });
  expect(job?.result).not.toMatchObject({ outcome: { files: 0 } });
});

it("has every file with its checksum", async () => {
  await n1.until("microceph share show common | grep 'State: *served'", 300);
  await old.ok("mkdir /root/read");
  await smb("bob", "common", "lcd /root/read; recurse; prompt; mget *");
  const checksums = async (directory: string): Promise<string[]> => {
    const files = "find . -type f ! -path '*@eaDir*' ! -path '*#recycle*' ! -name 'Import report*'";
    return (await old.ok(`cd ${directory}; ${files} -exec sha256sum {} +`)).trim().split("\n");
  };
  const renamed = (line: string): string =>
    awkwardNames.reduce((text, [source, share]) => text.replace(`  ./${source}`, () => `  ./${share}`), line);
  expect((await checksums("/root/read")).sort()).toEqual((await checksums("/srv/old")).map(renamed).sort());
});

it.each([
  ["alice", "bob"],
  ["bob", "alice"],
])("shows %s only their own folder and the common one", async (user, other) => {
  const listing = await old.ok(
    `smbclient -L ${vip} -g -U '${user}%${password}' | grep ^Disk | cut -d'|' -f2 | sort`,
  );
  expect(listing).toBe(`${user}\ncommon\n`);
  await smb(user, user, "put /etc/hostname mine");
  await expect(smb(user, other, "ls")).rejects.toThrow("ACCESS_DENIED");
});

it("lets a Linux server write to the common folder by NFS, and the family change that file", async () => {
  await old.until(`nfs-cp /etc/hostname 'nfs://${vip}/common/private/from-server?version=4'`);
  expect(await smb("alice", "common", "get private/from-server -; rm private/from-server")).toContain(
    old.name,
  );
  expect(await smb("alice", "common", 'get "MicroCeph Recycle Bin/private/from-server" -')).toContain(
    old.name,
  );
});
