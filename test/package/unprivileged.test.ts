// One stock machine with systemd: the package's daemons run unprivileged and sandboxed, also on a block device.
// MICROCEPH_TRIAL_SUITES names the Debian release.

import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { run } from "#scripts/lab/run.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";

const [suite = "trixie"] = (process.env.MICROCEPH_TRIAL_SUITES ?? "trixie").split(" ");
const vip = `${stockSubnet}.100`;

let network: StockNetwork;
let n1: StockMachine;
let device = "";

/** A container's /dev is empty after each boot. */
async function createDeviceNode(): Promise<void> {
  await n1.ok(`mknod -m 600 ${device} b $(tr : ' ' </sys/class/block/${device.slice("/dev/".length)}/dev)`);
}

async function expectUnprivileged(): Promise<void> {
  await n1.until("[ $(ceph osd dump | grep -c '^osd.* up ') = 3 ]", 60);
  await n1.until(`curl -fsS -m 5 http://${vip}:8080 && curl -fsS -m 5 http://127.0.0.1`, 60);
  await n1.until("ceph orch ps | grep -q '^osd.1 .*running'", 60);
  await n1.until(`curl -kfsSL https://${n1.address}:8443 | grep -q '<cd-root'`, 60);
  await n1.until(`timeout 20 nfs-ls 'nfs://127.0.0.1/shared?version=4' | grep -q note`, 60);
  for (const unit of ["mon.n1", "mgr.n1", "mds.n1", "osd.1", "osd.2", "rgw.n1", "nfs.n1"]) {
    const pid = `$(cut -d ' ' -f 1 /var/lib/microceph/supervisors/${unit}/child)`;
    const user = /^(rgw|nfs)/.test(unit) ? "microceph-gateway" : "microceph-daemon";
    expect((await n1.ok(`ps -o user:20= -p ${pid}`)).trim(), unit).toBe(user);
    const service = `microceph-${unit.replace(".", "@")}`;
    expect(await n1.ok(`systemctl show -p ProtectSystem --value ${service}`), unit).toBe("full\n");
  }
  expect(await n1.ok(`stat -c '%U:%G %a' ${device}`)).toBe("root:root 600\n");
}

beforeAll(async () => {
  const tree = await stockTree(suite, [builtPackage(), "curl", "libnfs-utils"]);
  network = await StockNetwork.create();
  n1 = await network.add(tree);
  n1.put(builtPackage(), "/root/microceph-mesh.deb");
  const image = join(network.directory, "disk.img");
  writeFileSync(image, "");
  truncateSync(image, 4 * 2 ** 30);
  device = (await run("losetup", ["--find", "--show", image])).trim();
});
afterEach(async ({ task }) => {
  if (task.result?.state !== "fail") return;
  const logs =
    "tail -n 8 /var/lib/microceph/supervisors/*/log; journalctl -n 40 -p warning; microceph doctor";
  process.stderr.write((await n1.type(logs)).stdout);
});
afterAll(async () => {
  await network?.remove();
  if (device !== "") await run("losetup", ["--detach", device]);
});

it("runs every daemon unprivileged and sandboxed", async () => {
  await createDeviceNode();
  await n1.ok("apt-get install -y ./microceph-mesh.deb curl libnfs-utils");
  await n1.until("microceph mesh status", 60);
  await n1.ok(`set -e
    microceph cluster bootstrap
    ceph config set mon mon_data_avail_warn 1
    microceph disk add ${device}
    microceph disk add loop,2G,2
    microceph fs create files
    microceph nfs export create /shared --fs files --client '*'
    microceph enable rgw
    microceph enable nfs --cluster-id share --v4-min-version 0
    microceph enable ingress --vip ${vip}/24 --port 8080 --count 1
    microceph enable dashboard`);
  await n1.until("timeout 20 nfs-cp /etc/hostname 'nfs://127.0.0.1/shared/note?version=4'", 60);
  await expectUnprivileged();
});

it("does so again after a power cut", async () => {
  await n1.halt("power cut");
  await n1.boot();
  await createDeviceNode();
  await expectUnprivileged();
});
