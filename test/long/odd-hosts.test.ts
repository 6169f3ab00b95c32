// Hosts, networks and disks as people have them, with Ceph's own defaults. n1 to n3 are one cluster in IPv4; n4 stands
// alone in IPv6. "Report N" is github.com/canonical/microceph/issues/N.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { DiskList } from "#features/storage/disks/disk-lists.ts";
import { startAvahi } from "#test/lab/support/avahi.ts";
import { defaultRuleOf, LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite, rootTest } from "#test/lab/support/lab-suite.ts";
import { raidSuperblock, zfsLabel } from "#test/support/store-marks.ts";

const trio = ["n1", "n2", "n3"];
const bridge = "ip link add docker0 up type bridge; ip address add 10.0.3.1/24 dev docker0";
/** A second card, whose cable ends in the same host. */
const card = `ip link add wan0 up type veth peer name wan1; ip link set wan1 up
  ip address add 10.2.0.5/24 dev wan0`;

labSuite("odd hosts", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let folder = "";
  /** The first three numbers of the LAN's addresses. */
  let lan = "";

  const type = (node: string, lines: string): Promise<string> =>
    lab.run(node, ["sh", "-ec", lines], minutes(1.5));
  const refused = async (node: string, line: string, words: string): Promise<void> => {
    const { exitCode, stderr } = await lab.exec(node, ["sh", "-ec", line], minutes(0.5));
    expect.soft([line, exitCode === 0, stderr]).toEqual([line, false, expect.stringContaining(words)]);
  };
  const soon = <T>(look: () => Promise<T>) => expect.poll(look, { timeout: 20_000, interval: 1000 });
  const disks = async (node: string): Promise<DiskList> =>
    JSON.parse(await type(node, "microceph disk list --json")) as DiskList;
  /** Addresses at which the daemons of a map listen. */
  const bound = async (node: string, map: "mon" | "osd"): Promise<string[]> => {
    const dump = await type(node, `ceph ${map} dump --format json`);
    const found = [...dump.matchAll(/"addr":"\[?([^"\]]+)\]?:\d+"/g)];
    return [...new Set(found.map(([, address = ""]) => address))].sort();
  };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "microceph-odd-"));
    // How full the disk is that the hosts share with all else says nothing of Ceph.
    await writeFile(join(folder, "ceph.conf"), "[global]\nmon data avail warn = 1\n");
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(folder, "ceph.conf");
    lab = await Lab.up("odd", { nodes: 4, bare: true, expect: 2 });
    cluster = new LabCluster(lab);
    lan = (await lab.node("n1")).ip.replace(/\.\d+$/, "");
    const only = (cidr: string): string =>
      `ip address flush dev eth0 scope global; ip address add ${cidr} dev eth0`;
    const many = (third: number): string =>
      `for n in $(seq 70); do ip address add 10.1.${third}.$n/32 dev eth0; done`;
    await type("n1", `${only(`${lan}.11/24`)}; ${bridge}; ${many(1)}`);
    await type("n2", `${only(`${lan}.12/16`)}; ${bridge}; ${many(2)}`);
    await type("n3", `${only(`${lan}.13/32`)}; ip route add ${lan}.0/24 dev eth0; ${card}`);
    await type(
      "n4",
      `echo 2 >/proc/sys/net/ipv6/conf/eth0/use_tempaddr
      ${only("fd20::14/64")} mngtmpaddr; ip address add fd10::14/64 dev eth0 preferred_lft 0; ${bridge}`,
    );
    await lab.partition(trio, ["n4"]);
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  });

  rootTest("beside avahi, a host with a deprecated address keeps its name", "avahi and its bus", async () => {
    await startAvahi(lab, "n4");
    await lab.start("n4");
    await soon(() => type("n4", "avahi-browse -rtp _microceph._tcp")).toContain(";n4.local;fd20:");
    expect(
      lab
        .processes("n4")
        .flatMap(({ args }) => args)
        .join(" "),
    ).toContain("running [n4.local]");
  });

  it("without a default route, the monitor takes no bridge, old prefix or privacy address", async () => {
    expect.soft(await type("n4", "ip -6 address show temporary")).toContain("fd20:");
    await lab.start("n4");
    await type("n4", "microceph cluster bootstrap");
    expect(await bound("n4", "mon")).toEqual(["fd20::14"]);
  });

  it("an IPv6 virtual IP shares port 80 with the gateway, and is no source of connections", async () => {
    await type("n4", "microceph disk add 'loop, 4GiB, 1'; microceph pool set-rf --size 1 '*'");
    await type("n4", "microceph enable rgw; microceph enable ingress --vip fd20::80");
    await soon(() => type("n4", "curl -fsS -m 5 --noproxy '*' 'http://[fd20::80]/'")).toContain(
      "ListAllMyBuckets",
    );
    expect.soft(await type("n4", "ip -o address show to fd20::80")).toContain("preferred_lft 0sec");
    expect.soft(await type("n4", "ip route get fd20::81")).not.toContain("src fd20::80 ");
  });

  it("OSDs in IPv6 bind their host's lasting address alone, and count as reachable (report 489)", async () => {
    await type("n4", "microceph disk add loop,4g,1");
    expect.soft(await bound("n4", "osd")).toEqual(["fd20::14"]);
    expect.soft(await type("n4", "ceph health detail")).not.toContain("OSD_UNREACHABLE");
  });

  it("one host refuses a second file system, which would stay offline", async () => {
    await type("n4", "microceph fs create one");
    await soon(() => type("n4", "ceph mds stat")).toContain("=up:");
    await refused("n4", "microceph fs create two", "MDS_NEEDED");
  });

  it("a /16 and a /24 host with 70 more addresses each form a cluster, while waitready waits", async () => {
    await lab.kill("n4", "all");
    await lab.start("n1");
    await refused("n1", "microceph waitready --timeout 1.5", "not ready after 1.5 s");
    const [said] = await Promise.all([
      // Each question falls into the last ten seconds.
      type("n1", "for try in 1 2 3 4 5; do microceph waitready --timeout 9 2>&1 && exit; done"),
      lab.start("n2"),
    ]);
    expect.soft(said).not.toContain("out of range");
    await cluster.formed(["n1", "n2"], minutes(0.5));
    expect
      .soft(await type("n1", "cat /var/lib/microceph/conf/ceph.conf"))
      .toContain(`public_network = ${lan}.0/24`);
    await soon(async () => JSON.stringify(await lab.get("n1", "/1.0/health"))).toMatch(
      /n2 has more disks.* do not list .* addresses/,
    );
  });

  it("a host with two cards and no default route is asked which is Ceph's", async () => {
    await type("n1", "microceph mesh admission closed");
    await soon(async () => (await lab.mesh("n2")).cluster?.admission.mode).toBe("closed");
    await lab.start("n3");
    await refused("n3", "microceph cluster bootstrap", "--public-network");
  });

  it("both sides hear that a token is of no use while admission is closed", async () => {
    const { stdout, stderr } = await cluster.cli("n1", "cluster", "add", "n3");
    expect.soft(stderr).toContain("Admission is closed");
    await refused("n3", `microceph cluster join ${stdout}`, "admission to the cluster is closed");
  });

  it("a /32 host whose default route leaves by another card joins in the LAN (report 329)", async () => {
    await type("n3", "ip route add default dev wan0");
    await type("n1", "microceph mesh admission auto");
    await cluster.formed(trio, minutes(1));
    await type("n3", `microceph cluster join ${await type("n2", "microceph cluster add n3")}`);
    await cluster.seated("n1", 3, minutes(1));
    const addresses = [11, 12, 13].map((host) => `${lan}.${host}`);
    expect.soft(await bound("n1", "mon")).toEqual(addresses);
    expect.soft(await type("n3", "microceph status")).toContain(`- n3 (${lan}.13)`);
    await type("n1", "microceph disk add loop,4GB,1 --target all");
    expect.soft(await bound("n1", "osd")).toEqual(addresses);
    await soon(async () =>
      (await disks("n3")).ConfiguredDisks.map(({ location }) => location).sort(),
    ).toEqual(trio);
  });

  it("two settings that restart daemons are both carried out when sent at once", async () => {
    const curl =
      "curl -sS --unix-socket /var/lib/microceph/control.socket -X PUT http://localhost/1.0/configs";
    const put = async (key: string): Promise<unknown> => {
      const body = JSON.stringify({ key, value: "async+posix", section: "mds", wait: true });
      return JSON.parse(await type("n1", `${curl} --json '${body}'`));
    };
    for (const reply of await Promise.all([put("ms_type"), put("ms_public_type")])) {
      const restarted = expect.arrayContaining([expect.stringMatching(/^mds/)]);
      expect.soft(reply).toMatchObject({ error: "", status_code: 200, metadata: { restarted } });
    }
  });

  rootTest(
    "used disks are refused with the cause and an exit code (reports 288, 507, 510)",
    "block devices",
    async () => {
      const [raid, zfs, mounted, former] = await lab.disk("n3", "2G", 4);
      const end = 2 ** 31 - 8192;
      await writeFile(join(folder, "raid"), raidSuperblock(end));
      await writeFile(join(folder, "zfs"), zfsLabel());
      await type(
        "n3",
        `cd ${folder}; dd if=raid of=${raid} seek=${end / 512} conv=fsync; dd if=zfs of=${zfs} conv=fsync
      mkdir /run/mounted /run/former; mkfs.ext4 -q ${mounted}; mount ${mounted} /run/mounted
      ln -s ${former} /run/former/block
      ceph-osd --mkfs --no-mon-config -i 41 --osd-data /run/former --fsid $(cat /proc/sys/kernel/random/uuid)
      dd if=/dev/zero of=${former} bs=1M count=10 conv=fsync`,
      );
      const causes = [
        [raid, "RAID array"],
        [zfs, "ZFS pool"],
        [`${mounted} --wipe`, "mounted"],
        [former, "label at the start of the disk is missing: osd.41"],
      ] as const;
      const list = await disks("n3");
      expect.soft(list.AvailableDisks).toEqual([]);
      for (const [disk, cause] of causes) {
        expect.soft(JSON.stringify(list.UnavailableDisks)).toContain(cause);
        await refused("n3", `microceph disk add ${disk}`, cause);
      }
      await type("n3", `umount /run/mounted; microceph disk add ${former} --wipe`);
    },
  );

  it("a disk add that fails leaves no OSD, key or folder", async () => {
    const traces = "ceph osd ls; ceph auth ls 2>/dev/null | grep ^osd; ls /var/lib/microceph/data/osd";
    const before = await type("n1", traces);
    await type("n1", "mount --bind /usr/bin/false /usr/bin/ceph-osd");
    const { exitCode, stdout, stderr } = await cluster.cli("n1", "disk", "add", "loop,1G,1");
    await type("n1", "umount /usr/bin/ceph-osd");
    expect([exitCode === 0, stdout + stderr]).toEqual([false, expect.stringContaining("ceph-osd")]);
    expect(await type("n1", traces)).toBe(before);
  });

  it("Ceph ends healthy", () => cluster.healthy("n1", minutes(1)));

  it("a dead host goes with a confirmed step down, and all data has three copies again (report 350)", async () => {
    await type("n1", "microceph disk add loop,4G,1; microceph pool create data");
    await cluster.put("n1", "data", "kept", "whole");
    await cluster.waitForCeph(
      "n1",
      "copies on three hosts",
      async (query) => (await defaultRuleOf(query)).domain === "host",
      { ...minutes(2), everyMs: 500 },
    );
    await cluster.healthy("n1");
    await lab.kill("n2", "all");
    await soon(async () => (await lab.mesh("n1")).members.map(({ presence }) => presence)).toContain(
      "failed",
    );
    await cluster.run("n1", "cluster", "remove", "n2", "--force", "--yes");
    expect((await cluster.defaultRule("n1")).domain).toBe("osd");
    await cluster.healthy("n1", minutes(2));
    expect(await cluster.object("n3", "data", "kept")).toBe("whole");
  });
});
