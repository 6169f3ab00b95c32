// A cluster on the released package and Debian 13's Ceph 18 moves to the bundled Ceph 20 while clients write.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { UpgradePlan, UpgradeReply } from "#features/lifecycle/upgrade/contract.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { commandsOf } from "#test/lab/support/released.ts";
import { Clients, isHealthy } from "./support/clients.ts";
import { type StockMachine, StockNetwork } from "./support/stock-machines.ts";
import { builtPackage, releasedPackage, stockTree } from "./support/stock-tree.ts";

const distribution = "radosgw haproxy keepalived nfs-ganesha nfs-ganesha-ceph";
/** The S3 gateway of Debian 13's Ceph 18 renames its process when it has started. */
const s3Gateway = "radosgw|notif-worker0";
const daemons = `pgrep -x 'ceph-(mon|mgr|osd|mds)|${s3Gateway}|ganesha.nfsd|haproxy|keepalived'`;
const executables = `for pid in $(${daemons}); do readlink /proc/$pid/exe; done | sort -u`;

let network: StockNetwork;
let machines: StockMachine[];
let n1: StockMachine;
let n2: StockMachine;
let n3: StockMachine;
let clients: Clients;

const releases = async (): Promise<string[]> =>
  Object.keys(JSON.parse(await n1.ok("ceph versions")).overall).map((line) => /\d+/.exec(line)?.[0] ?? line);

async function install(machine: StockMachine): Promise<void> {
  // The switch of the format starts the relays and reloads the ingress, so only the oldest haproxy is compared.
  const lasting = `pgrep -xo haproxy || true; ${daemons.replace("|haproxy", "")}`;
  const before = await machine.ok(lasting);
  await machine.ok("apt-get install -y ./new.deb && apt-get autoremove -y");
  await machine.until("microceph waitready --timeout 120");
  expect(await machine.ok(lasting), machine.name).toBe(before);
  expect(await machine.ok(executables), machine.name).not.toMatch(/deleted|\/opt\//);
}

beforeAll(async () => {
  const released = await releasedPackage("d72783f");
  const tree = await stockTree("trixie", [
    released,
    builtPackage(),
    ...distribution.split(" "),
    ...Clients.packages,
  ]);
  network = await StockNetwork.create();
  machines = await Promise.all([1, 2, 3].map(() => network.add(tree)));
  [n1, n2, n3] = machines as [StockMachine, StockMachine, StockMachine];
  await Promise.all(
    machines.map(async (machine) => {
      machine.put(released, "/root/old.deb");
      machine.put(builtPackage(), "/root/new.deb");
      await machine.ok(`apt-get install -y --no-install-recommends ./old.deb ${distribution}`);
      await machine.ok(
        `apt-mark auto ${distribution}; apt-mark manual sudo; systemctl disable --now etcd haproxy keepalived nfs-ganesha`,
      );
    }),
  );
  for (const machine of machines) {
    await machine.until("microceph waitready --timeout 120");
    await machine.ok("microceph disk add loop,4G,1");
  }
  await n1.ok("ceph config set mon mon_data_avail_warn 1");
  clients = await Clients.setUp(n1, n3, commandsOf("d72783f"));
  await n1.until(isHealthy);
}, 1_800_000);
afterAll(() => network?.remove());

it("restarts no daemon when the package is installed on all members at once", async () => {
  for (const machine of machines) await machine.ok("systemctl stop microcephd");
  await Promise.all(machines.map(install));
  const { conditions }: StatusReport = JSON.parse(await n1.ok("microceph status --format json"));
  expect(conditions.find(({ code }) => code === "UPGRADE_PENDING")?.text).toContain("keeps running Ceph 18");
  expect(await releases()).toEqual(["18"]);
});

it("keeps Ceph 18 across a reboot until the upgrade is run", async () => {
  await n2.halt("shutdown");
  await n2.boot();
  await n2.until(`pgrep -x ceph-osd && pgrep -x '${s3Gateway}'`);
  await n1.until(isHealthy);
  expect(await releases()).toEqual(["18"]);
  expect(await n2.ok("ceph --version")).toMatch(/^ceph version 18\./);
});

it("reaches Ceph 20 with one command and loses no acknowledged write", async () => {
  // When the upgrade begins, n2's manager runs Ceph 18 but is missing from Ceph's map, as if it were still starting.
  await n2.until("ceph mgr metadata n2");
  await n2.ok("pkill -STOP -x ceph-mgr && ceph mgr fail n2");
  const plan: UpgradePlan = JSON.parse(await n2.ok("microceph cluster upgrade plan --format json"));
  expect(plan.release).toBe("tentacle");
  const protocols = ["s3", "nfs"] as const;
  const writers = protocols.map((protocol) =>
    n3.ok(`i=0; until [ -e stop ]; do
      i=$((i + 1))
      if ${clients.writeCommand(protocol, "w$i")} >/dev/null; then echo "w$i $(date +%s)"; fi
      sleep 1
    done`),
  );
  const [upgrade] = await Promise.all([
    n2.type("microceph cluster upgrade run --format json"),
    n2.until("ceph mon versions | grep -q tentacle && pkill -CONT -x ceph-mgr"),
  ]);
  await n3.ok("touch stop");
  expect(upgrade.exitCode, upgrade.stderr).toBe(0);
  const reply: UpgradeReply = JSON.parse(upgrade.stdout);
  const planned = plan.steps.map(({ daemon }) => daemon);
  expect(reply.restarted.filter((daemon) => planned.includes(daemon))).toEqual(planned);
  expect(reply.restarted.filter((daemon) => !planned.includes(daemon))).toContain("mgr.n2");
  expect(reply.renewed, upgrade.stderr).toContain("mgr.n2");

  for (const [index, protocol] of protocols.entries()) {
    const writes =
      (await writers[index])
        ?.trim()
        .split("\n")
        .map((line) => line.split(" ")) ?? [];
    expect(writes.length, protocol).toBeGreaterThan(10);
    const names = writes.map(([name]) => name).join(" ");
    await n3.ok(
      `for name in ${names}; do ${clients.readCommand(protocol, "$name")} | cmp - sample || exit 1; done`,
    );
    const gaps = writes.slice(1).map(([, time], at) => Number(time) - Number(writes[at]?.[1]));
    process.stdout.write(`${protocol}: ${writes.length} writes, longest gap ${Math.max(...gaps)} s\n`);
  }
  for (const machine of machines) {
    expect(await machine.ok(executables), machine.name).not.toMatch(/^\/usr/m);
  }
});

it("runs without the distribution's packages afterwards, also after a power cut", async () => {
  for (const machine of machines) {
    await machine.ok(
      "rm /etc/apt/apt.conf.d/50microceph-mesh && apt-get autoremove -y && ! test -e /usr/bin/ceph-mon",
    );
    await machine.halt("power cut");
  }
  await Promise.all(machines.map((machine) => machine.boot()));
  await n1.until(isHealthy);
  expect(await releases()).toEqual(["20"]);
  await clients.check();
});
