// An owner with a USB stick and a browser. One machine is an emulated PC that the stick installs. The others are
// containers that run the stick's own tree, because the machine that runs the test cannot emulate three PCs in time.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { planPartitions } from "#installer/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { newSetupSecret, setupHash, setupLink } from "#state/setup-link.ts";
import { administrator, WebPage } from "#test/lab/support/web-page.ts";
import { DhcpRouter } from "#test/support/dhcp-router.ts";
import { withInspection } from "./support/inspection.ts";
import { LightPackages } from "./support/light-packages.ts";
import { OwnerFiles, password } from "./support/owner-files.ts";
import { builtStick, linkOn, prepare, timeout } from "./support/stick.ts";
import { browserDirectory, browserIn, downloadBrowser } from "./support/stock-browser.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";
import { type Disk, tool, UefiMachine } from "./support/uefi-machine.ts";

const work = mkdtempSync("/var/tmp/microceph-stick-");
const tree = join(work, "tree");
const secret = newSetupSecret();
const tenMinutes = 600_000;
let image: string;
let network: StockNetwork;
let web: WebPage | undefined;

beforeAll(async () => {
  await downloadBrowser();
  image = await builtStick();
  await tool("bin/unsquashfs", ["-quiet", "-no-progress", "-offset", "161M", "-dest", tree, image]);
  rmSync(join(tree, "etc/resolv.conf"));
  // A container shares this machine's clock, and its address is not from systemd-networkd.
  for (const unit of ["chrony", "systemd-networkd-wait-online"])
    symlinkSync("/dev/null", join(tree, `etc/systemd/system/${unit}.service`));
  mkdirSync(join(tree, "var/lib/microceph"), { recursive: true });
  writeFileSync(join(tree, "var/lib/microceph/setup-link"), setupHash(secret));
}, timeout);
afterEach(({ task }) => web?.endTest(task.result?.state === "fail"));
afterAll(() => rmSync(work, { recursive: true }), timeout);

async function createNetwork() {
  network = await StockNetwork.create();
  await run("ip", ["-n", network.namespace, "addr", "add", `${stockSubnet}.253/24`, "dev", "br0"]);
}

async function removeNetwork() {
  await web?.[Symbol.asyncDispose]();
  web = undefined;
  await network?.remove();
}

function step(title: string, act: () => Promise<void>): void {
  it(title, { timeout }, () => withInspection(network, act));
}

describe("a PC from the stick, and two other machines", () => {
  const clientPackages = ["smbclient", "avahi-daemon", "libnss-mdns"];
  let machine: Awaited<ReturnType<typeof prepare>>;
  let nvme: Disk;
  let name: string;
  let client: StockMachine;
  let others: [StockMachine, StockMachine];
  let page: WebPage;

  async function untilInstalled(installer: UefiMachine): Promise<void> {
    name = /microceph-\w+/.exec((await installer.sees(" is installed")).slice(-40))?.[0] ?? "";
    await installer.powersOff();
  }

  async function connectClient(): Promise<void> {
    await createNetwork();
    client = await network.add(await stockTree("trixie", clientPackages));
    await client.ok(`apt-get install -y --no-install-recommends ${clientPackages.join(" ")}`);
  }

  /** Starts the other two machines, and opens the PC's link on the stick. */
  async function formCluster(address: string, { isEmulated = false } = {}): Promise<void> {
    const first = await network.add(tree, "24G");
    // An emulated machine is too slow to keep the lease, so it must not be elected to create the cluster.
    if (isEmulated) await first.until("microceph cluster bootstrap");
    others = [first, await network.add(tree, "24G")];
    await others[0].until("timeout 20 ceph mon stat | grep 'quorum 0,1,2'", 900);
    const browser = await browserIn(network, [`--host-resolver-rules=MAP ${name}.local ${address}`]);
    web = page = await WebPage.through(browser, await linkOn(machine.stick, name), browserDirectory(network));
    await page.sees(/The cluster consists of .+, .+, /, page.page, tenMinutes);
  }

  beforeAll(async () => {
    machine = await prepare(image, join(work, "pc"));
    nvme = await machine.disk("only", "nvme", 80);
    await using installer = await machine.start(machine.stick, nvme);
    await untilInstalled(installer);
  }, timeout);

  // An emulated machine misses the deadlines of a real one, so the PC's disk runs as a container here.
  describe("with the PC's disk in a container", () => {
    let pc: StockMachine;
    let disk: Disk;
    let dataPartition: string;
    let files: OwnerFiles;
    let firstName: string;

    async function switchOn(): Promise<void> {
      const [, system = expect.fail(), data = expect.fail()] = planPartitions(80e9);
      pc = await network.addInstalled(await network.partOf(disk.file, system));
      dataPartition = await pc.plug(dataPartition ?? (await network.partOf(disk.file, data)));
    }

    const untilClean = () =>
      others[0].until(
        "ceph osd stat | grep '3 up' && ! ceph pg stat | grep -E 'degraded|undersized|peering|unknown'",
        600,
      );

    beforeAll(async () => {
      firstName = name;
      disk = { ...nvme, file: join(machine.directory, "copy.img") };
      await run("cp", [nvme.file, disk.file], { deadlineMs: timeout });
      await connectClient();
      await switchOn();
    }, timeout);
    afterAll(async () => {
      name = firstName;
      await removeNetwork();
    }, timeout);

    step("get an account, their disks and a share from the browser, and a client stores files", async () => {
      await formCluster(pc.address);
      await page.createAdministrator();
      const disks = [`${dataPartition} in ${name}`];
      for (const host of others)
        disks.push(`${await host.plug(await network.createDisk("16G"))} in ${host.name}`);
      for (const one of disks) {
        await page.go("Disks");
        await page.button("Add a disk").first().click();
        await page.dialog.getByText(one).click();
        await page.submit();
      }
      await page.go("Shares");
      await page.button("New share").first().click();
      await page.fill({
        "Share name": "family",
        "User name": "bob",
        Password: password,
        "Repeat the password": password,
      });
      await page.submit();
      await page.sees("smb://microceph.local/family", page.dialog, tenMinutes);
      files = new OwnerFiles(client, "microceph.local");
      await files.writeFiles("first");
      await files.checkFiles();
      await untilClean();
    });

    step("take the reinstalled PC back by browser alone, with the data on its OSD", async () => {
      const [host] = others;
      const osd = (await host.ok(`ceph osd ls-tree ${firstName}`)).trim();
      const identity = () => host.ok(`ceph osd info ${osd} | grep -o '[^ ]*$'`);
      const before = await identity();
      await page.page.goto(`https://${host.address}:7445/`);
      await page.fill(administrator);
      await page.button("Sign in").click();
      await page.sees("Served by");
      await pc.halt("shutdown");
      await using installer = await machine.start(machine.stick, disk);
      await installer.answers("Reinstall MicroCeph Mesh", "\u000e");
      await installer.answers("Type the number", "1");
      await installer.answers("type: erase", "erase");
      await installer.answers("type: erase cluster state", "erase cluster state");
      await untilInstalled(installer);
      await switchOn();
      await pc.until("microceph console </dev/null | grep '#setup='");

      await page.page.goto((await linkOn(machine.stick, name)).replace(`${name}.local`, pc.address));
      await page.page.getByRole("button", { name: /^Join / }).click();
      const words = await page.page.locator("code").innerText();
      await page.page.goto(`https://${host.address}:7445/`);
      await page.button(`Approve ${name}`).click();
      await page.sees(words, page.dialog);
      await page.submit();
      await page.sees(`${firstName} was reinstalled as ${name}`, page.page, tenMinutes);
      await page.button("Take back").click();
      await page.submit();
      await untilClean();
      expect(await identity()).toBe(before);
      // Clients read from the primary copy.
      await host.ok(
        `for other in $(ceph osd ls | grep -vx ${osd}); do ceph osd primary-affinity $other 0; done`,
      );
      await files.checkFiles();
    });
  });

  describe("with the emulated PC", () => {
    beforeAll(connectClient, timeout);
    afterAll(removeNetwork, timeout);

    step("form a cluster, which the link on the stick reaches by the PC's name", async () => {
      const router = await DhcpRouter.connect(network.namespace);
      await using _router = { [Symbol.asyncDispose]: () => router.remove() };
      await router.start({ subnet: stockSubnet, leaseSeconds: 3600 });
      await using pc = await UefiMachine.start(machine.directory, [nvme], { lan: network.namespace });
      await client.until(`timeout 10 bash -c ': </dev/tcp/${name}.local/7445'`, 900);
      await formCluster((await client.ok(`getent ahostsv4 ${name}.local`)).split(" ")[0] ?? "", {
        isEmulated: true,
      });
      await pc.picture("stick-console");
    });
  });
});

describe("a machine from an old stick", () => {
  let member: StockMachine;
  let fresh: StockMachine;
  let packages: LightPackages;
  let page: WebPage;
  const installed = (host: StockMachine) =>
    host.ok("dpkg-query -W microceph-mesh | cut -f 2 | xargs echo -n");

  beforeAll(async () => {
    await createNetwork();
    const shorter = join(tree, "etc/systemd/system/microceph-host-task.service.d");
    mkdirSync(shorter);
    writeFileSync(
      join(shorter, "fast.conf"),
      "[Service]\nEnvironment=MICROCEPH_TASK_STABLE=5 MICROCEPH_TASK_TRIAL=90\n",
    );
    [member, packages] = await Promise.all([
      network.add(tree),
      LightPackages.of(builtPackage(), network.directory),
    ]);
    member.put((await packages.next()).file, "/var/tmp/new.deb");
    await member.ok("dpkg --install /var/tmp/new.deb");
    await member.until("microceph cluster bootstrap");
    await member.ok("microceph mesh admission approve");
    fresh = await network.add(tree);
    await fresh.until("microceph console </dev/null | grep '#setup='");
  }, timeout);
  afterAll(removeNetwork, timeout);

  const newLine = async () => (await member.ok("microceph cluster add --package /var/tmp/new.deb")).trim();

  async function paste(line: string): Promise<void> {
    const field = page.page.getByLabel("Line", { exact: true });
    if (!(await field.isVisible())) await page.page.getByText("Join with a line").click();
    await field.fill(line);
    await page.button("Use this line").click();
  }

  step("runs no line, and installs no package with another hash", async () => {
    const [before, line] = [await installed(fresh), await newLine()];
    const link = /https:\S+/.exec(await fresh.ok("microceph console </dev/null"))?.[0] ?? "";
    expect(link).not.toBe(setupLink(`${fresh.address}:7445`, secret));
    web = page = await WebPage.through(await browserIn(network), link, browserDirectory(network));
    await paste("touch /root/ran");
    await page.sees("not the whole line");
    await paste(`touch /root/ran; ${line.replace(/size=\d+/, "size=1000")}`);
    await page.sees("does not have the expected hash");
    await page.inspectBothWidths("line");
    await fresh.ok("test ! -e /root/ran");
    expect(await installed(fresh)).toBe(before);
  });

  step("keeps its own version if the package is not the offered one", async () => {
    const [before, line] = [await installed(fresh), await newLine()];
    await paste(line.replace('version="99.1"', 'version="99.9"'));
    await page.sees("does not contain the build 99.9", page.page, tenMinutes);
    expect(await installed(fresh)).toBe(before);
  });

  step("gets the cluster's version, and joins without approval, although its power is cut", async () => {
    await paste(await newLine());
    await page.sees("testing the new version", page.page, tenMinutes);
    await fresh.halt("power cut");
    await fresh.boot();
    await page.sees(`The cluster consists of ${member.name}, ${fresh.name}`, page.page, tenMinutes);
    expect(await installed(fresh)).toBe("99.1");
    expect(await fresh.ok("microceph console </dev/null")).not.toContain("type 1");
  });

  step("is updated and rebooted like any member", async () => {
    const bootId = () => fresh.ok("cat /proc/sys/kernel/random/boot_id");
    const before = await bootId();
    member.put((await packages.next()).file, "/var/tmp/newer.deb");
    await member.ok("microceph update run --package /var/tmp/newer.deb --yes", timeout);
    expect(await installed(fresh)).toBe("99.2");
    await member.ok(`microceph cluster reboot ${fresh.name} --yes`, timeout);
    expect(await bootId()).not.toBe(before);
  });
});
