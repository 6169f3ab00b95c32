// Broken updates of a cluster with one stock machine, which has no standby for any daemon. The cases build on each other.

import { afterAll, beforeAll, expect, it } from "vitest";
import { latestRelease } from "#test/lab/support/released.ts";
import { LightPackages, type RuntimeChange } from "./support/light-packages.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, releasedPackage, stockTree } from "./support/stock-tree.ts";

const timeout = 900_000;
const crashes = "[ $# -lt 3 ] || kill -SEGV $$";
const hangs = "[ $# -lt 3 ] || exec sleep 9999";
const lacksModule =
  "[ $# -lt 3 ] || sed -i /vfs.objects/s/fruit/missing/ /var/lib/microceph/data/smb/samba/smb.conf";
const lacksExports =
  '[ $# -lt 3 ] || { sed s/CEPH/MISSING/ "$5" >/tmp/nfs.conf; set -- "$@" -f /tmp/nfs.conf; }';
const smb = `smbclient //${stockSubnet}.100/photos -U 'alice%a good password' -c`;

let network: StockNetwork;
let host: StockMachine;
let packages: LightPackages;

async function update(change?: RuntimeChange): Promise<string> {
  host.put((await packages.next(change)).file, "/var/tmp/next.deb");
  return (await host.type("microceph update run --package /var/tmp/next.deb --yes 2>&1")).stdout;
}

async function expectServed(): Promise<void> {
  await host.until(`rm -f read; ${smb} 'get sample read'`);
  await host.ok("cmp sample read");
}

beforeAll(async () => {
  const released = await releasedPackage(latestRelease);
  const tree = await stockTree("trixie", [released, builtPackage(), "smbclient"]);
  network = await StockNetwork.create();
  host = await network.add(tree, "24G");
  const first = await LightPackages.of(released, network.directory);
  await first.installFirst([host]);
  packages = await first.continueWith(builtPackage(), network.directory);
  await host.ok("apt-get install -y --no-install-recommends smbclient; systemctl start microcephd");
  await host.until("microceph cluster bootstrap");
  await host.ok(`set -e; microceph disk add loop,4G,1; echo 'a good password' | microceph user add alice
    microceph share create photos --vip ${stockSubnet}.100/24; microceph share create builds --nfs --nfs-client '*'
    head -c 3M /dev/urandom >sample`);
  await host.until(`${smb} 'put sample'`);
}, timeout);
afterAll(() => network?.remove());

it(`undoes an update that the release ${latestRelease} has begun, and then finishes another`, {
  timeout,
}, async () => {
  expect.soft(await update({ faults: { smbd: crashes } })).toContain("runs the previous version again");
  await expectServed();
  await host.ok("microceph update run --undo");
  expect(await host.ok("microceph --version")).toContain("running build 99.1\n");
  await expectServed();
  expect(await update()).toContain("has finished");
  await host.ok("! [ -e /var/lib/microceph/previous ]");
});

it.each([
  ["etcd", crashes, /returned to its previous package/],
  ["keepalived", hangs, /VRRP.* runs the previous version again/],
  ["haproxy", crashes, /keeps exiting.* runs the previous version again/],
  ["smbd", lacksModule, /cannot open the share photos.* runs the previous version again/],
  ["ganesha.nfsd", lacksExports, /NFS gateway .* runs the previous version again/],
  ["ceph-mgr", crashes, /mgr\.n1 .* runs the previous version again/],
  ["ceph-mds", crashes, /mds\.n1 .* runs the previous version again/],
])("serves the share after an update with a broken %s", { timeout }, async (program, fault, outcome) => {
  expect.soft(await update({ faults: { [program]: fault } })).toMatch(outcome);
  await expectServed();
});

it("returns to the previous package if that is installed by hand", { timeout }, async () => {
  await host.ok("dpkg --install /var/lib/microceph/previous/*.deb");
  await host.until("! [ -e /var/lib/microceph/previous ] && microceph waitready");
  await host.ok("microceph cluster upgrade run --force");
  await host.until("! ls -d /opt/microceph/*-0000*");
  await expectServed();
});

it("starts the only monitor from a corrected package after a newer Ceph has broken it", {
  timeout,
}, async () => {
  expect.soft(await update({ ceph: "20.2.99", faults: { "ceph-mon": crashes } })).toContain("cannot return");
  host.put((await packages.next({ ceph: "20.2.99" })).file, "/root/corrected.deb");
  await host.ok("dpkg --install corrected.deb");
  await host.until("microceph restart mon");
  await expectServed();
});
