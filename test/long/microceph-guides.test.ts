// The tasks of MicroCeph's tutorial and how-to guides at commit 9c670dab, typed with the snap's paths and commands.
// A comment marks each step that docs/reference/microceph.md adds.
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { SnapHosts, snapConf } from "#test/lab/support/snap-layout.ts";

const confirm = "--yes-i-really-mean-it";
let lab: Lab;
let hosts: SnapHosts;

function useHosts(purpose: string, nodes: number): void {
  beforeAll(async () => {
    lab = await Lab.up(purpose, { nodes, admission: "approve" });
    hosts = new SnapHosts(lab);
    for (let number = 1; number <= nodes; number += 1) await hosts.layOut(`n${number}`);
  });
  afterAll(() => lab?.down());
}

const type = (lines: string, node = "n1"): Promise<string> => hosts.type(node, lines);

/** Repeats the lines until they succeed, and print something that matches. */
async function shows(lines: string, expected: RegExp, node = "n1"): Promise<void> {
  const check = async (note: (seen: unknown) => void): Promise<boolean> => {
    const result = await hosts.attempt(node, lines);
    note(result);
    return result.exitCode === 0 && expected.test(result.stdout);
  };
  await lab.waitFor(`\`${lines}\` to print ${expected}`, check, { ...minutes(1.5), everyMs: 2000 });
}

labSuite("MicroCeph's guides on one host", () => {
  beforeAll(() => {
    // The lab normally leaves the exporter out.
    const directory = mkdtempDisposableSync(join(tmpdir(), "guides-"));
    const config = readFileSync(join(checkout, "scripts/lab/ceph-extra.conf"), "utf8");
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(directory.path, "ceph.conf");
    writeFileSync(process.env.MICROCEPH_LAB_CEPH_CONFIG, config.replace("prometheus,", ""));
    return () => {
      delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
      directory.remove();
    };
  });
  useHosts("guides-one", 1);

  it("the installation on a single node", async () => {
    await type("microceph cluster bootstrap");
    await shows("microceph status", /Services: mds, mgr, mon\n +Disks: 0/);
    expect(await type("microceph disk add loop,4G,3")).toContain("Success");
    await shows("microceph status", /Services: mds, mgr, mon, osd\n +Disks: 3/);
    await shows("ceph status", /HEALTH_OK/);
  });

  it("the tutorial, which stores an object by S3", async () => {
    await type("microceph enable rgw");
    await shows("microceph status", /Services: mds, mgr, mon, rgw, osd/);
    await type("radosgw-admin user create --uid=ada --display-name=Ada --access-key=door --secret-key=hinge");
    const url = `http://${(await lab.node("n1")).ip}`;
    expect(await type(`curl -fsS ${url}`)).toContain("ListAllMyBucketsResult");
    const s3 = "curl -fsS --aws-sigv4 aws:amz:default:s3 -u door:hinge";
    await type(
      `${s3} -X PUT ${url}/photos; ${s3} -X PUT -H 'Content-Type: text/plain' -H 'x-amz-acl: public-read' -d sunset ${url}/photos/one`,
    );
    expect(await type(`curl -fsS ${url}/photos/one`)).toBe("sunset");
  });

  it("MicroCloud's request for the replica count, which sets the default only with set_default", async () => {
    const resize = (setDefault: boolean) =>
      type(
        `curl -fsS -A Go-http-client/1.1 --unix-socket /var/snap/microceph/common/state/control.socket -X PUT http://x/1.0/pools-op -d '{"pools":["sized"],"size":2,"set_default":${setDefault}}'`,
      );
    const defaultSize = () => type("ceph config get mon osd_pool_default_size");
    await type("ceph osd pool create sized 8");
    await resize(false);
    expect(await type("ceph osd pool get sized size")).toBe("size: 2");
    expect(await defaultSize()).toBe("3");
    await resize(true);
    expect(await defaultSize()).toBe("2");
    await type('microceph pool set-rf --size 3 "*"');
  });

  it("the log level", async () => {
    expect(await type("microceph log set-level warning; microceph log get-level")).toBe("3");
    expect(await type("microceph log set-level 4; microceph log get-level")).toBe("4");
  });

  it("a block device, up to the kernel's part", async () => {
    await type("microceph.ceph osd pool create disks; microceph.rbd pool init disks");
    await type("microceph.rbd create first --size 8192 --image-feature layering -p disks");
    const files = `-k ${snapConf}/ceph.keyring -c ${snapConf}/ceph.conf`;
    expect(await type(`rbd list --name client.admin ${files} -p disks`)).toBe("first");
  });

  it("a file system that is created with Ceph's commands, mounted by FUSE", async () => {
    await type("ceph osd pool create names; ceph osd pool create bytes; ceph fs new tree names bytes");
    await shows("ceph status", /volumes: 1\/1 healthy/);
    const mount = "mkdir /run/tree; ceph-fuse --client_fs tree /run/tree >/dev/null 2>&1";
    expect(await type(`${mount}; echo leaf >/run/tree/a; cat /run/tree/a; umount /run/tree`)).toBe("leaf");
  });

  it("the metrics that Prometheus and its alerts read", async () => {
    await type("ceph mgr module enable prometheus");
    await shows(`curl -fsS http://${(await lab.node("n1")).ip}:9283/metrics`, /^ceph_health_status /m);
  });
});

labSuite("MicroCeph's guides on several hosts", () => {
  useHosts("guides-many", 3);

  it("the installation on three nodes", async () => {
    await type("microceph cluster bootstrap");
    for (const node of ["n2", "n3"])
      await type(`microceph cluster join ${await type(`microceph cluster add ${node}`)}`, node);
    for (const node of ["n1", "n2"])
      await type(`microceph disk add ${await lab.disk(node, "2G")} --wipe`, node);
    await lab.disk("n3", "2G");
    await type("microceph disk add --all-available --wipe", "n3");
    await shows("microceph status", /(?:Services: mds, mgr, mon, osd\n +Disks: 1[\s\S]*){3}/);
    await shows("ceph status", /HEALTH_OK[\s\S]*mon: 3 daemons[\s\S]*3 up/);
  });

  it("the options of RBD clients", async () => {
    const config = "microceph client config";
    const list = async (options = ""): Promise<string[]> =>
      (await type(`${config} list ${options} --format csv`))
        .split("\n")
        .map((row) => row.replace(/^\d+,/, ""))
        .sort();
    await type(`${config} set rbd_cache true; ${config} set rbd_cache false --target n1`);
    await type(`${config} set rbd_cache_size 2048MiB --target n2`);
    expect(await list("--target n2")).toEqual(["rbd_cache,true,*", "rbd_cache_size,2048MiB,n2"]);
    expect(await type(`${config} get rbd_cache --target n1`)).toContain("false");
    const { metadata } = await hosts.send("Go-http-client/1.1", "n3", "GET /1.0/client/configs", {
      host: "n1",
    });
    expect(metadata).toMatchObject([{ key: "rbd_cache", value: "false" }]);
    // Added: --all-hosts.
    await type(
      `${config} reset rbd_cache_size ${confirm} --all-hosts; ${config} reset rbd_cache --target n1 ${confirm}`,
    );
    expect(await list()).toEqual(["rbd_cache,true,*"]);
  });

  it("the cluster network", async () => {
    const network = `${(await lab.node("n1")).ip.replace(/\d+$/, "0")}/24`;
    await type(`microceph cluster config set cluster_network ${network},198.51.100.0/24 --wait`);
    expect(await type("microceph cluster config get cluster_network")).toContain(
      `${network},198.51.100.0/24`,
    );
    expect(await type("microceph cluster config list")).toContain("cluster_network");
    await type("microceph cluster config reset cluster_network --wait");
    expect(await type("microceph cluster config list")).not.toContain("cluster_network");
  });

  it("maintenance", async () => {
    const enter = "microceph cluster maintenance enter n2";
    const exit = "microceph cluster maintenance exit n2";
    await new LabCluster(lab).healthy("n1", minutes(3));
    expect(await type(`${enter} --dry-run`)).toContain("Run `ceph osd set noout`");
    expect(await type(`${exit} --dry-run`)).toMatch(/Run `ceph osd unset noout`[\s\S]*'noout' flag unset/);
    await type(`${enter} --check-only`);
    expect(await type(`${enter} --set-noout=False >&2; ceph health detail`)).not.toMatch(/noout/i);
    await type(`${exit}; ${enter} --stop-osds`);
    await shows("ceph health detail", /osd\.\d+ .*is down[\s\S]*NOOUT/);
    await type(`${exit}; ${enter} --force; ${exit}; ${enter} --ignore-check; ${exit}`);
    await shows("ceph status", /HEALTH_OK[\s\S]*3 up/);
  });

  it("another service", async () => {
    await type("microceph enable cephfs-mirror --help; microceph enable cephfs-mirror --target n2");
    await shows("microceph status", /- n2 .*\n +Services: .*cephfs-mirror/);
    await type("microceph disable cephfs-mirror --target n2");
  });

  it("the removal of a disk", async () => {
    await type(`microceph disk add ${await lab.disk("n1", "2G")} --wipe`);
    await type("microceph disk remove osd.4");
    expect(await type("ceph osd tree")).not.toContain("osd.4");
    await shows("ceph status", /HEALTH_OK[\s\S]*3 osds: 3 up/);
  });

  it("an upgrade, without a new snap", async () => {
    // Added: `cluster upgrade run`, because a refresh of the snap restarts no Ceph daemon.
    await type("ceph osd set noout; microceph cluster upgrade run; ceph versions; ceph osd unset noout");
    await shows("ceph status", /HEALTH_OK/);
  });

  it("the migration of a node's services", async () => {
    await lab.add("n4");
    await hosts.layOut("n4");
    await type(`microceph cluster join ${await type("microceph cluster add n4")}`, "n4");
    await type("microceph cluster migrate n3 n4");
    await shows("microceph status", /- n3 .*\n +Services: osd\n[\s\S]*- n4 .*\n +Services: mds, mgr, mon\n/);
    const query = `microceph cluster sql "SELECT key FROM config WHERE key LIKE 'mon.host.%' ORDER BY key" --format csv`;
    await shows(query, /^mon.host.n1\nmon.host.n2\nmon.host.n4\n$/);
  });
});

labSuite("MicroCeph's guides on two sites", () => {
  useHosts("guides-sites", 2);
  const sites = [
    { node: "n1", name: "east", other: "n2", remote: "west" },
    { node: "n2", name: "west", other: "n1", remote: "east" },
  ] as const;
  const listed = "microceph replication list rbd --json";
  const primaries = (count: number, is: boolean): RegExp => new RegExp(`(?:"is_primary":${is}.*){${count}}`);

  it("the import of a remote cluster", async () => {
    for (const { node } of sites)
      await type("microceph cluster bootstrap; microceph disk add loop,2G,2", node);
    for (const { node, name, other, remote } of sites) {
      const token = await type(`microceph cluster export ${name}`, other);
      await type(`microceph remote import ${remote} ${token} --local-name ${name}`, node);
    }
    await shows("microceph.ceph -s --cluster west --id east", /quorum n2/);
    expect(await type("microceph remote list")).toMatch(/west.*east/);
  });

  it("the mirroring of RBD pools", async () => {
    for (const { node } of sites) {
      await type("for pool in red blue; do ceph osd pool create $pool 8; rbd pool init $pool; done", node);
      await type("microceph enable rbd-mirror", node);
    }
    await type("for image in red/a red/b blue/a; do rbd create --size 16M $image; done");
    await type(
      "microceph replication enable rbd red --remote west; microceph replication enable rbd blue/a --remote west",
    );
    await shows("microceph replication status rbd red --json", /"rep_health":"OK"/);
    await shows(listed, primaries(3, true));
    await shows(listed, primaries(3, false), "n2");
    // Added: the confirmation.
    await type(`microceph replication disable rbd blue/a ${confirm}`);
    expect(await type(listed)).not.toMatch(primaries(3, true));
  });

  it("the mirroring of CephFS", async () => {
    for (const { node } of sites)
      await type("ceph fs volume create docs; microceph enable cephfs-mirror", node);
    await type(
      "ceph fs subvolumegroup create docs team; ceph fs subvolume create docs plans --group_name team",
    );
    const enable = "microceph replication enable cephfs --volume docs --remote west";
    const subvolume = "--subvolume plans --subvolumegroup team";
    await type(
      "mkdir /run/docs; ceph-fuse /run/docs >/dev/null 2>&1; mkdir /run/docs/notes; umount /run/docs",
    );
    await type(`${enable} --dir-path /notes; ${enable} ${subvolume}`);
    expect(await type("microceph replication list cephfs")).toMatch(/\/notes[\s\S]*\/volumes\/team\/plans/);
    await shows("microceph replication status cephfs docs", /idle/);
    await type(`microceph replication disable cephfs --volume docs ${subvolume}`);
    await type("microceph replication disable cephfs --volume docs --dir-path /notes");
    await type("microceph replication disable cephfs --volume docs --force");
    expect(await type("microceph replication list cephfs")).not.toContain("docs");
  });

  it("the failover of a site", async () => {
    await shows(listed, primaries(2, false), "n2");
    await type(`microceph replication promote --remote east ${confirm}`, "n2");
    await shows(listed, primaries(2, true), "n2");
    const refused = await hosts.attempt("n1", "microceph replication demote --remote west");
    expect([refused.exitCode, refused.stderr]).toEqual([4, expect.stringContaining(confirm)]);
    expect(await type(listed)).toMatch(primaries(2, true));
    await type(`microceph replication demote --remote west ${confirm}`);
    await shows(listed, primaries(2, false));
    // Added: the resynchronization, which discards what only the demoted site has.
    await type(
      "echo written-in-the-west | rbd import --image-feature exclusive-lock,journaling - red/c",
      "n2",
    );
    await type(`microceph replication resync rbd red ${confirm}`);
    await shows("rbd mirror image status red/a", /up\+replaying/);
    await shows("rbd export red/c -", /written-in-the-west/);
  });

  it("the end of the mirror, and the removal of the remote", async () => {
    // Added: the confirmation, and the same command at the other site.
    await type(`microceph replication disable rbd red ${confirm}`, "n2");
    for (const pool of ["red", "blue"])
      await shows(`microceph replication disable rbd ${pool} ${confirm}`, /no longer/);
    await type("microceph remote remove west");
    expect(await type("microceph remote list --json")).not.toContain("west");
  });
});
