// A cluster grows from one stock machine to three, and outlasts its router. The machines and the client take their
// addresses from that router, and the owner never names an address or a number of copies.
import { basename } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { signedCurl } from "#test/lab/support/backup-data.ts";
import { DhcpRouter } from "#test/support/dhcp-router.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";
import { isInspecting, withInspection } from "./support/inspection.ts";
import { OwnerFiles, password } from "./support/owner-files.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";
import { VirtualDisk } from "./support/virtual-disk.ts";

const clientPackages = ["smbclient", "curl", "avahi-daemon", "libnss-mdns", ...VirtualDisk.packages];
const name = "microceph.local";
const leaseSeconds = 120;
/** How long a view may lag behind what the client gets. */
const noticeSeconds = 60;
const halfHour = 1_800_000;

let network: StockNetwork;
let router: DhcpRouter;
let hosts: readonly [StockMachine, StockMachine, StockMachine];
let client: StockMachine;
let files: OwnerFiles;
let disk: VirtualDisk;
let curl: string;
let s3Port: string;
let virtualIp: string;

const seconds = (): number => performance.now() / 1000;
const note = (text: string): void => void process.stderr.write(`${seconds().toFixed(0)} s: ${text}\n`);
const bucketAt = (server: string): string => `http://${server}:${s3Port}/docs`;
const resolved = async (): Promise<string> =>
  (await client.type(`getent ahostsv4 ${name}`)).stdout.split(" ")[0] ?? "";
const listShare = (server: string): string =>
  `timeout 15 smbclient //${server}/family -U 'bob%${password}' -c ls`;

function step(title: string, act: () => Promise<void>): void {
  it(title, { timeout: halfHour }, async () => {
    note(title);
    await withInspection(network, act);
  });
}

async function addDisk(host: StockMachine): Promise<void> {
  await host.until("microceph waitready --timeout 120", 300);
  note(await host.ok(`microceph disk add ${await host.plug(await network.createDisk("4G"))} 2>&1`));
}

/** A slow system disk is a property of the test's machine. */
function untilProtected(): Promise<void> {
  const survives = "grep -Eq '^Survives: any one host(; the interruption[^;]*)?$'";
  return hosts[0].until(`timeout 20 ceph health | grep -q HEALTH_OK && microceph status | ${survives}`, 600);
}

/** Writes a file and an object, and compares everything that was written before. */
async function checkData(label: string): Promise<void> {
  await files.writeFiles(label);
  await files.checkFiles();
  await client.until(`${curl} -T ${label}/code/deep/small.bin ${bucketAt(name)}/${label}`);
  for (const key of files.directories.keys()) {
    // Only a read that fails is tried again. The first data that arrives must be right.
    await client.until(`${curl} -o object ${bucketAt(name)}/${key}`);
    await client.ok(`cmp object ${key}/code/deep/small.bin`);
  }
}

async function claimsSharesWork(host: StockMachine): Promise<boolean> {
  const { stdout } = await host.type(
    "timeout 20 microceph status --format json & timeout 20 microceph share list; wait",
  );
  return /the shares work|\| served +\|/.test(stdout);
}

/**
 * Opens the share by name again and again, until `isOver` and the share agree that the event has passed. A member must
 * not keep claiming that the shares work while a client in its network fails.
 * @returns the longest time, in seconds, between two failures without a success
 */
async function watch(isOver: (isServed: boolean) => boolean | Promise<boolean>): Promise<number> {
  const start = seconds();
  const claimedSince = new Map<StockMachine, number>();
  let [failingSince, outage, last] = [Infinity, 0, ""];
  for (let round = 0; ; round += 1) {
    const host = hosts[round % hosts.length] ?? hosts[0];
    const isServed = (await client.type(listShare(name))).exitCode === 0;
    const [own, ofHost] = [await client.leasedSubnet(), await host.leasedSubnet()];
    const isOverclaimed = !isServed && [own, ""].includes(ofHost) && (await claimsSharesWork(host));
    if (isServed) claimedSince.clear();
    if (isOverclaimed) claimedSince.getOrInsert(host, seconds());
    else claimedSince.delete(host);
    failingSince = isServed ? Infinity : Math.min(failingSince, seconds());
    outage = Math.max(outage, seconds() - failingSince);
    const state = `the client in "${own}" ${isServed ? "opens" : "cannot open"} the share; claimed by [${[...claimedSince.keys()].map((one) => one.name).sort()}]`;
    if (state !== last) note(state);
    last = state;
    expect(seconds() - (claimedSince.get(host) ?? Infinity), `${host.name} claims too much`).toBeLessThan(
      noticeSeconds,
    );
    if (await isOver(isServed)) return outage;
    expect(seconds() - start, state).toBeLessThan(600);
    await delay(2000);
  }
}

function watchFor(duration: number): Promise<number> {
  const end = seconds() + duration;
  return watch(() => seconds() > end);
}

/** The router has a lease for each machine and for the cluster, and the name leads to the cluster's. */
async function isSettled(isServed: boolean): Promise<boolean> {
  const leases = router.leases();
  const leased = leases.find((one) => one.name === "microceph")?.address;
  return isServed && leases.length >= hosts.length + 2 && leased === (await resolved());
}

beforeAll(async () => {
  const tree = await stockTree("trixie", [builtPackage(), "dhcpcd", ...clientPackages]);
  network = await StockNetwork.create();
  router = await DhcpRouter.connect(network.namespace);
  await router.start({ subnet: stockSubnet, leaseSeconds });
  const [first, second, third, fourth] = await Promise.all([
    network.add(tree, "24G"),
    network.add(tree, "24G"),
    network.add(tree, "24G"),
    network.add(tree),
  ]);
  [hosts, client] = [[first, second, third], fourth];
  await Promise.all([...hosts, client].map((machine) => machine.useDhcp()));
  files = new OwnerFiles(client, name);
}, halfHour);
afterAll(async () => {
  await router?.remove();
  await network?.remove();
});
if (!isInspecting) stopAfterFailure();

step("serves a share, a bucket and a virtual disk from one machine with one disk", async () => {
  const [host] = hosts;
  host.put(builtPackage(), `/root/${basename(builtPackage())}`);
  await Promise.all([
    host.ok("apt-get install --yes ./microceph-mesh_*.deb && rm microceph-mesh_*.deb"),
    client.ok(`apt-get install -y --no-install-recommends ${clientPackages.join(" ")}`),
  ]);
  // Samba's client would remember a name's address for 11 minutes. Each lookup asks the router first, even if it is off.
  await client.ok(`printf '[global]\\nname cache timeout = 0\\nclient use kerberos = off\\n' >/etc/samba/smb.conf
    echo 'options timeout:1 attempts:1' | tee /etc/resolv.conf.tail >>/etc/resolv.conf`);
  await host.until("microceph mesh status");
  await host.ok("microceph cluster bootstrap");
  await addDisk(host);
  note(await host.ok(`echo '${password}' | microceph user add bob && microceph share create family 2>&1`));
  note(await host.ok("microceph s3 bucket create docs --owner app 2>&1"));
  const { keys, endpoints }: S3User = JSON.parse(await host.ok("microceph s3 user key app --format json"));
  curl = `${keys.map(signedCurl).join()} --max-time 10`;
  s3Port = new URL(endpoints[0] ?? "").port || "80";
  virtualIp = router.leases().find((one) => one.name === "microceph")?.address ?? "no lease";
  await checkData("alone");
  disk = await VirtualDisk.open(host, client);
  expect([await resolved(), new URL(endpoints[0] ?? "").hostname]).toEqual([virtualIp, virtualIp]);
});

step("survives any one host after a pasted line and a disk on two more machines", async () => {
  const lines = [await hosts[0].ok("microceph cluster add"), await hosts[0].ok("microceph cluster add")];
  await Promise.all(hosts.slice(1).map((host, index) => host.ok(lines[index] ?? "false")));
  for (const host of hosts.slice(1)) await addDisk(host);
  await untilProtected();
  note(await hosts[0].ok("microceph status 2>&1"));
  await checkData("grown");
  await disk.followAdvice(hosts[0]);
});

step("answers where the clients knew it after a power cut of the first machine", async () => {
  await untilProtected();
  const isHolder = (await hosts[0].ok(`ip -o address show to ${virtualIp}`)) !== "";
  await hosts[0].halt("power cut");
  try {
    const cutAt = seconds();
    const timed = async (what: string, wait: Promise<void>): Promise<void> => {
      await wait;
      note(
        `${what} answers ${(seconds() - cutAt).toFixed(0)} s after the cut; n1 held the address: ${isHolder}`,
      );
    };
    await Promise.all([
      timed("the share", client.until(listShare(virtualIp), 90)),
      timed("the bucket", client.until(`${curl} -o /dev/null ${bucketAt(virtualIp)}/alone`, 90)),
      timed("the virtual disk", disk.awaitWrite()),
    ]);
    await checkData("cut");
    await disk.close();
    await disk.reopen();
  } finally {
    await hosts[0].boot();
  }
  await untilProtected();
});

step("keeps its address at a router that has lost its leases", async () => {
  await router.stop();
  router.forgetLeases();
  await router.start({ subnet: stockSubnet, leaseSeconds });
  expect(await watch(isSettled)).toBe(0);
  expect(await resolved()).toBe(virtualIp);
});

step("stays available while the router is off for less than a lease", async () => {
  await router.stop();
  // Clients renew after half a lease, so each lease outlasts this time.
  const outage = await watchFor(leaseSeconds / 4).finally(() =>
    router.start({ subnet: stockSubnet, leaseSeconds }),
  );
  expect([outage, await watchFor(leaseSeconds / 4), await resolved()]).toEqual([0, 0, virtualIp]);
});

step("returns after the router was off for more than a lease", async () => {
  await router.stop();
  await watchFor(leaseSeconds + noticeSeconds + 20).finally(() =>
    router.start({ subnet: stockSubnet, leaseSeconds }),
  );
  note("the router is back");
  await watch(isSettled);
  await checkData("expired");
  await untilProtected();
});

step("returns by name behind a new router with another subnet", async () => {
  await router.stop();
  router.forgetLeases();
  await router.start({ subnet: "10.98.0", leaseSeconds });
  await watch(isSettled);
  expect(await resolved()).toMatch(/^10\.98\.0\./);
  await checkData("moved");
  await untilProtected();
  note(await hosts[0].ok("microceph status 2>&1"));
  await disk.followAdvice(hosts[0]);
  await disk.reopen();
});
