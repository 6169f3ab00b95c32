// Three stock machines and one package file: a Ceph 20 cluster with Ceph's defaults that serves S3 and NFS.
// MICROCEPH_TRIAL_SUITES names the Debian release of each machine.

import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { Clients, isHealthy } from "./support/clients.ts";
import { rebuiltPackage } from "./support/rebuilt-package.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";

const suites = (process.env.MICROCEPH_TRIAL_SUITES ?? "trixie trixie trixie").split(" ");
const daemons = "pgrep -x 'ceph-(mon|mgr|osd|mds)|radosgw|ganesha.nfsd|haproxy|keepalived'";
const runningServices =
  "systemctl list-units --plain --no-legend --type=service --state=running | cut -d ' ' -f 1";

let network: StockNetwork;
let machines: StockMachine[];
let n1: StockMachine;
let n2: StockMachine;
let n3: StockMachine;
let clients: Clients;

beforeAll(async () => {
  const trees = new Map<string, string>();
  for (const suite of new Set(suites)) {
    trees.set(
      suite,
      await stockTree(suite, [builtPackage(), "ceph-common", "fuse3", "needrestart", ...Clients.packages]),
    );
  }
  network = await StockNetwork.create();
  machines = await Promise.all(suites.map((suite) => network.add(trees.get(suite) ?? "")));
  [n1, n2, n3] = machines as [StockMachine, StockMachine, StockMachine];
  for (const machine of machines) machine.put(builtPackage(), "/root/microceph-mesh.deb");
});
afterAll(() => network?.remove());

it("installs with one command, also beside ceph-common, and starts no other service", async () => {
  await n1.ok("apt-get install -y fuse3");
  await n2.ok("apt-get install -y --no-install-recommends ceph-common");
  await Promise.all(
    machines.map(async (machine) => {
      const before = (await machine.ok(runningServices)).split("\n");
      await machine.ok("apt-get install -y ./microceph-mesh.deb");
      const started = (await machine.ok(runningServices))
        .split("\n")
        .filter((name) => !before.includes(name));
      expect(
        started.filter((name) => !name.startsWith("microceph")),
        machine.name,
      ).toEqual([]);
      expect(await machine.ok("ceph --version"), machine.name).toMatch(/^ceph version 20\./);
      expect(await machine.ok("microceph --version"), machine.name).toMatch(/^ceph 20\./m);
    }),
  );
});

it("forms a healthy Ceph 20 cluster", async () => {
  for (const machine of machines) {
    await machine.until("microceph waitready --timeout 120");
    await machine.ok("microceph disk add loop,4G,1");
  }
  // The machines share one file system, which may be fuller than a monitor likes.
  await n1.ok("ceph config set mon mon_data_avail_warn 1");
  await n2.until(isHealthy);
  const { overall } = JSON.parse(await n3.ok("ceph versions"));
  expect(Object.keys(overall)).toEqual([expect.stringMatching(/^ceph version 20\./)]);
});

it("serves S3 at a virtual IP, NFS, CephFS, RBD and the dashboard", async () => {
  clients = await Clients.setUp(n1, n3);
  await clients.check();
  await n1.ok("microceph enable dashboard && microceph enable prometheus");
  const url = (service: string) => `$(ceph mgr services | grep -o '"${service}": "[^"]*' | cut -d '"' -f 4)`;
  await n3.until(`curl -kfsSL ${url("dashboard")} | grep -q '<cd-root'`);
  await n3.until(`curl -fsS ${url("prometheus")}metrics | grep -q ^ceph_health_status`);
  expect(await n1.ok("ceph orch status")).toContain("Available: Yes");
  await n1.ok("mkdir /mnt/files && mount -t fuse.ceph -o ceph.id=admin none /mnt/files && umount /mnt/files");
});

it("lets a fourth stock machine mount a file system and map an image with one pasted block", async () => {
  const laptop = new DebianMachine(join(network.directory, "laptop"));
  try {
    await laptop.up({
      name: "laptop",
      // The machine has no route to Debian's archive, so apt finds ceph-common in its cache.
      image: {
        name: "stock",
        packages: [],
        setup: "apt-get update && apt-get install -y --download-only ceph-common",
      },
      network: { namespace: network.namespace, bridge: "br0", address: `${stockSubnet}.4/24` },
    });
    expect(await laptop.ok("uname -r; command -v rbd || true")).toMatch(/^6\.12\.\S+\n$/);
    await laptop.ok(await n1.ok("microceph connect linux laptop"), 12 * 60_000);
    await laptop.ok(
      "echo written | dd of=/dev/rbd/images/laptop conv=fsync && echo written >/mnt/files/note && sync",
    );
    expect(await n2.ok("rbd export --no-progress images/laptop - | head -c 8")).toBe("written\n");
    expect(await n3.ok(clients.readCommand("nfs", "note"))).toBe("written\n");
    await n1.until(isHealthy);

    // Stopping the unit cannot unmap a busy image. Starting it again must not map the image a second time.
    await laptop.ok("exec 3</dev/rbd/images/laptop; systemctl restart 'microceph-laptop-*.service'");
    expect(await laptop.ok("ls /sys/bus/rbd/devices")).toBe("0\n");
    await laptop.ok(await n1.ok("microceph connect remove laptop --dry-run"));
    expect(await laptop.ok("ls /sys/bus/rbd/devices; grep ' ceph ' /proc/mounts || true")).toBe("");
    await n1.until("microceph connect remove laptop");
    await n1.until(isHealthy);
    await laptop.shutDown();
  } finally {
    await laptop.remove();
  }
}, 1_800_000);

it("loads Ceph's plugins for erasure coding and compression", async () => {
  await n1.ok(`set -e
    ceph osd erasure-code-profile set small k=2 m=1
    ceph osd pool create coded 8 8 erasure small
    ceph osd pool application enable coded rados
    ceph osd pool set coded compression_mode force
    yes | head -c 4000000 >object
    for algorithm in lz4 snappy zlib zstd; do
      ceph osd pool set coded compression_algorithm $algorithm
      rados -p coded put $algorithm object
      rados -p coded get $algorithm - | cmp - object
    done`);
  for (const machine of machines) {
    const complaints =
      "grep -hiE 'dlopen|cannot load compressor|unable to initialize.*compressor' /var/lib/microceph/logs/*.log";
    expect((await machine.type(complaints)).stdout, machine.name).toBe("");
  }
});

it("runs no daemon with a library of the host", async () => {
  for (const machine of machines) {
    const mapped = await machine.ok(
      "for pid in $(pgrep -x 'ceph-(mon|mgr|osd|mds)|radosgw|ganesha.nfsd|haproxy|keepalived|etcd'); do cat /proc/$pid/maps; done | awk '/\\.so/ { print $6 }' | sort -u",
    );
    expect(mapped).toContain("libceph-common");
    // The host's name service modules are used on purpose: they know its users and its host names.
    const foreign = mapped.split("\n").filter((path) => !/^$|^\/opt\/microceph\/20-|\/libnss_/.test(path));
    expect(foreign, machine.name).toEqual([]);
  }
});

it("changes no file under a running daemon when a newer package is installed", async () => {
  const rebuilt = await rebuiltPackage(builtPackage(), network.directory);
  for (const machine of machines) {
    const before = await machine.ok(daemons);
    machine.put(rebuilt, "/root/rebuilt.deb");
    await machine.ok("apt-get install -y ./rebuilt.deb");
    await machine.until("microceph status --format json | grep -q UPGRADE_PENDING");
    expect(await machine.ok(daemons), machine.name).toBe(before);
    const maps = await machine.ok(
      `for pid in $(${daemons}); do cat /proc/$pid/maps; done | grep -o '/opt/.*' | sort -u`,
    );
    expect(maps, machine.name).not.toMatch(/\(deleted\)|-0000000/);
  }
});

it("restarts every daemon from the newer package in an upgrade, and then deletes the earlier runtime", async () => {
  await n1.ok("microceph cluster upgrade run");
  for (const machine of machines) {
    await machine.until("[ \"$(ls /opt/microceph | xargs)\" = '20-0000000 packaged' ]");
    expect(await machine.ok("microceph status --format json")).not.toContain("UPGRADE_PENDING");
  }
  await clients.check();
});

it("serves everything again after a power cut of all machines", async () => {
  for (const machine of machines) await machine.halt("power cut");
  await Promise.all(machines.map((machine) => machine.boot()));
  await n1.until(isHealthy);
  await clients.check();
});

it("keeps needrestart from restarting Ceph's daemons", async () => {
  await n3.ok("apt-get install -y --no-install-recommends needrestart");
  // As after an upgrade of the shell, which every supervisor runs.
  await n3.ok("cp /usr/bin/dash /usr/bin/dash.new && mv /usr/bin/dash.new /usr/bin/dash");
  const before = await n3.ok(daemons);
  const output = await n3.ok("needrestart -r a -l -v 2>&1");
  expect(output).toMatch(/being deferred:.*systemctl restart microceph-osd@/s);
  expect(await n3.ok(daemons)).toBe(before);
});

it("powers all machines off with one command, and starts again with a member's unwritten file", async () => {
  await n1.ok("mount -t fuse.ceph -o ceph.id=admin none /mnt/files");
  // This service writes through its host's mount when it is stopped, at a time when the other hosts have long been ready.
  await n1.ok(`systemd-run --unit late-writer -p After=remote-fs.target -p RemainAfterExit=yes \\
    -p 'ExecStop=/bin/sh -c "sleep 10; echo last >/mnt/files/last"' true`);
  const poweredOff = Promise.all(machines.map((machine) => machine.poweredOff()));
  await n2.type("microceph cluster shutdown --yes");
  await poweredOff;
  for (const machine of machines.toReversed()) await machine.boot();
  await n1.until(isHealthy);
  // The notice of the start remains until the gateways have started too.
  await n2.until("microceph status --format json >status.json && ! grep CLUSTER_S status.json");
  await clients.check();
  expect(await n3.ok(clients.readCommand("nfs", "last"))).toBe("last\n");
});

it("leaves the distribution's tools working after it is removed", async () => {
  await n2.ok("apt-get remove -y microceph-mesh");
  expect(await n2.ok("ceph --version")).not.toMatch(/^ceph version 20\./);
  expect(await n2.ok("ls -A /opt /usr/local/bin 2>/dev/null | grep ceph || true")).toBe("");
});
