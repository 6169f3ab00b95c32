// The calls of the programs that use MicroCeph, in their order and with what they read of each answer. Sources:
// canonical/microcloud (service/microceph.go), charm-microceph (src/), microk8s-core-addons (addons/rook-ceph),
// microceph-action (microceph.sh), and the set-up script of LXD's tests. Sunbeam calls through the charm.
// incus.test.ts runs the real Incus and LXD.
// n1 to n3 are one cluster; n4 is the single host of a pipeline, and the second site.

import { afterAll, beforeAll, expect, it } from "vitest";
import type { Service } from "#features/monitoring/status/contract.ts";
import type { DiskList } from "#features/storage/disks/disk-lists.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { SnapHosts, snapCommon, snapConf } from "#test/lab/support/snap-layout.ts";
import { microcephRows } from "#test/support/microceph-page.ts";

const trio = ["n1", "n2", "n3"];
const python = "python-requests/2.32.3";

labSuite("programs that were written for MicroCeph", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let hosts: SnapHosts;
  const ip: Record<string, string> = {};
  let subnet: string;

  const client =
    (agent: string) =>
    async <T>(node: string, call: string, body?: object): Promise<T> => {
      const { status, error, metadata } = await hosts.send<T>(agent, node, call, body);
      expect([call, status, error]).toEqual([call, 200, ""]);
      return metadata;
    };
  const [cloud, charm] = [client("Go-http-client/1.1"), client(python)];
  const type = (node: string, lines: string): Promise<string> => hosts.type(node, lines);
  const refused = async (node: string, line: string, words: string): Promise<void> => {
    const { exitCode, stderr } = await hosts.attempt(node, line);
    expect.soft([line, exitCode === 0, stderr]).toEqual([line, false, expect.stringContaining(words)]);
  };
  const soon = <T>(look: () => Promise<T>) => expect.poll(look, { timeout: 60_000, interval: 1000 });
  const placed = async (kind: string): Promise<string[]> =>
    (await charm<Service[]>("n1", "GET /1.0/services"))
      .flatMap(({ service, location, group_id }) =>
        service === kind ? `${location} ${group_id}`.trim() : [],
      )
      .sort();
  const osds = async (node: string, option = ""): Promise<number[]> =>
    (
      JSON.parse(await type(node, `microceph disk list --json ${option} 2>&1`)) as DiskList
    ).ConfiguredDisks.map(({ osd }) => osd).sort();

  beforeAll(async () => {
    lab = await Lab.up("integrations", { nodes: 4, expect: 9, admission: "approve" });
    cluster = new LabCluster(lab);
    hosts = new SnapHosts(lab);
    for (const node of [...trio, "n4"]) {
      await hosts.layOut(node);
      ip[node] = (await lab.node(node)).ip;
    }
    subnet = `${ip.n1}`.replace(/\d+$/, "0/24");
  });
  afterAll(() => lab?.down());

  it("MicroCloud founds a cluster, joins a host, and gives both a disk", async () => {
    await cloud("n1", "GET /core/1.0/ready");
    expect(await cloud("n1", "GET /core/1.0")).toMatchObject({
      ready: false,
      version: expect.stringMatching(/^\D+20\.\d+\.\d+/),
    });
    const own = (name: string) => ({ name, address: `${ip[name]}:7443` });
    const config = { PublicNet: subnet, ClusterNet: subnet };
    // In a network for management, which Ceph does not use.
    await type("n1", "ip address add 198.51.100.1/24 dev eth0");
    await cloud("n1", "POST /core/control", {
      name: "n1",
      address: "198.51.100.1:7443",
      bootstrap: true,
      join_token: "",
      config,
    });
    await soon(() => cloud("n1", "GET /core/1.0/cluster")).toMatchObject([
      { name: "n1", address: "198.51.100.1:7444" },
    ]);
    // By default a cluster takes its neighbours in before anybody asks.
    await soon(() => type("n1", "microceph mesh approve n2")).toContain("n2");
    ip.n2 = `${ip.n2}`.replace(/\d+$/, "202");
    await type("n2", `microceph waitready --timeout 90; ip address add ${ip.n2}/24 dev eth0`);
    const join_token = await cloud("n1", "POST /core/control/tokens", { name: "n2", expire_after: 3.6e12 });
    await cloud("n2", "POST /core/control", { ...own("n2"), bootstrap: false, join_token, config: null });
    expect(await type("n2", `cat ${snapConf}/ceph.conf`)).toContain(`public addr = ${ip.n2}`);
    const unset = {
      encrypt: false,
      waldev: null,
      walwipe: false,
      walencrypt: false,
      dbdev: null,
      dbwipe: false,
      dbencrypt: false,
    };
    const add = (node: string, path: string[]) =>
      cloud("n2", `POST /1.0/disks?target=${node}`, { ...unset, path, wipe: true });
    for (const node of ["n2", "n1"]) {
      expect(await add(node, await lab.disk(node, "2G"))).toMatchObject({ report: [{ report: "Success" }] });
      // Disks that come slowly: Ceph makes its first pool with a single copy.
      await soon(() => type("n1", "microceph.ceph osd pool ls")).toBe(".mgr");
      await cloud("n1", "PUT /1.0/pools-op?target=n1", { pools: [""], size: 2 });
    }
    await soon(() => type("n1", "microceph.ceph osd pool get .mgr size")).toBe("size: 2");
    expect(await add("n1", ["/dev/nosuch"])).toMatchObject({ report: [{ report: "Failure" }] });
    await soon(() => cloud("n1", "GET /1.0/disks")).toHaveLength(2);
    await cloud("n1", "GET /1.0/pools?target=n1");
    // As it removes members: disks that stay, and the default afterwards.
    for (const [size, after] of [
      [6, 2],
      [12, 2],
      [0, 2],
      [3, 3],
      [2, 2],
    ]) {
      await cloud("n1", "PUT /1.0/pools-op?target=n2", { pools: [""], size });
      expect(await type("n1", "microceph.ceph config get mon osd_pool_default_size"), `${size}`).toBe(
        `${after}`,
      );
    }
    const configs = await cloud("n2", "GET /1.0/configs", {
      key: "",
      value: "",
      wait: false,
      skip_restart: false,
    });
    for (const key of ["public_network", "cluster_network"]) {
      expect(configs).toContainEqual(expect.objectContaining({ key, value: subnet }));
    }
    expect(await cloud("n2", "GET /core/1.0")).toMatchObject({ name: "n2", ready: true });
  });

  it("the charm adds a unit with its storage", async () => {
    await refused("n3", "microceph status", "Daemon not yet initialized");
    await refused(
      "n1",
      `microceph cluster bootstrap --public-network ${subnet} --cluster-network ${subnet} --microceph-ip ${ip.n1}`,
      "Unable to initialize cluster: Database is online",
    );
    // Not the address that the host would take by itself.
    ip.n3 = `${ip.n3}`.replace(/\d+$/, "203");
    await type("n3", `ip address add ${ip.n3}/24 dev eth0`);
    await type("n2", "microceph cluster add n3");
    await soon(() => type("n1", "microceph cluster token list")).toContain("n3");
    const token = await type("n1", "microceph cluster add n3");
    expect(await type("n1", "microceph cluster add n3")).toBe(token);
    await type(
      "n3",
      `microceph cluster join ${token} --microceph-ip ${ip.n3}; microceph waitready --timeout 90`,
    );
    expect(await type("n3", "microceph status")).toContain(`- n3 (${ip.n3})`);
    await lab.disk("n3", "2G");
    const matching = `--osd-match "eq(@size,2GiB)" --wal-match "eq(@type,'nvme')" --wal-size 1GiB`;
    expect(await type("n3", `microceph disk add ${matching} 2>&1`)).toContain("proceeding without WAL");
    expect([await osds("n3"), await osds("n3", "--host-only")]).toEqual([[1, 2, 3], [3]]);
    await cluster.seated("n1", 3);
    await cloud("n1", "PUT /1.0/pools-op", { pools: [".mgr"], size: 3 });
    expect(await type("n1", "microceph.ceph config get mon osd_pool_default_size")).toBe("3");
    await type(
      "n1",
      `microceph pool set-rf --size 3 ""; microceph.ceph config set global mon_max_pg_per_osd 400`,
    );
    expect(await charm("n3", "GET /1.0/cluster")).toHaveLength(3);
    await soon(async () =>
      (await charm<{ addresses: string[] }>("n3", "GET /1.0/services/mon")).addresses.sort(),
    ).toEqual(trio.map((node) => ip[node]));
  });

  it("the charm makes keys with the monitor's own, and finds MicroCeph's files", async () => {
    const auth = `microceph.ceph --name mon. --keyring ${snapCommon}/data/mon/ceph-$(hostname)/keyring auth`;
    for (const node of ["n1", "n3"]) {
      expect(
        await type(node, `${auth} get-or-create client.glance mon 'allow r'; ${auth} del client.glance`),
      ).toContain("key = ");
    }
    await type(
      "n1",
      `microceph client config set rbd_cache true; test -s ${snapCommon}/logs/ceph-mon.n1.log; test -f ${snapCommon}/data/osd/ceph-2/ready`,
    );
    await soon(() => type("n2", `cat ${snapConf}/ceph.conf`)).toMatch(
      /^fsid = .*^public_network = .*^rbd_cache = true/ms,
    );
    expect(await type("n1", `cat ${snapConf}/metadata.yaml`)).toContain("ceph-version: 20.");
    const query = "select d.id, name from disks d join core_cluster_members m on m.id = member_id order by 1";
    expect(await type("n1", `microceph cluster sql "${query}" --format csv 2>&1`)).toBe("1,n2\n2,n1\n3,n3");
  });

  it("MicroK8s connects by librados", async () => {
    const script = `
import json, rados, rbd
ceph = rados.Rados(conffile="${snapConf}/ceph.conf", conf={"keyring": "${snapConf}/ceph.keyring"})
ceph.connect()
ceph.create_pool("microk8s-rbd0")
pool = ceph.open_ioctx("microk8s-rbd0")
rbd.RBD().pool_init(pool, True)
rbd.RBD().create(pool, "volume", 2**24)
def ask(prefix, **more):
    return json.loads(ceph.mon_command(json.dumps(dict(prefix=prefix, format="json", **more)), b"")[1])
for prefix in ("status", "fs ls", "mgr services", "osd dump", "auth ls"): ask(prefix)
user = ask("auth get-or-create", entity="client.csi-rbd-node", caps=["mon", "profile rbd", "osd", "profile rbd"])
print(len(ask("quorum_status")["quorum_names"]), user[0]["entity"])`;
    expect(await type("n3", `/usr/bin/python3 -c '${script}'`)).toBe("3 client.csi-rbd-node");
  });

  it("the charm hears each step of maintenance, and a refusal as one", async () => {
    await cluster.healthy("n1", minutes(2));
    const flags = { dry_run: false, check_only: false, ignore_check: false };
    const enter = { ...flags, status: "maintenance", force: false, set_noout: true, stop_osds: false };
    const step = { name: expect.any(String), action: expect.stringContaining("noout"), error: "" };
    expect(await charm("n3", "PUT /1.0/ops/maintenance/n3", enter)).toContainEqual(step);
    expect
      .soft(await hosts.send(python, "n3", "PUT /1.0/ops/maintenance/n2", enter))
      .toMatchObject({ status: 400, error: expect.stringContaining("maintenance operations failed") });
    expect(
      await charm("n3", "PUT /1.0/ops/maintenance/n3", { ...flags, status: "non-maintenance" }),
    ).toContainEqual(step);
  });

  it("Sunbeam has a gateway that asks Keystone", async () => {
    await type("n1", "microceph enable rgw");
    await soon(() => placed("rgw")).toEqual(["n1"]);
    const settings = [
      { key: "rgw_keystone_accepted_roles", value: "Member,member", skip_restart: true },
      { key: "rgw_keystone_url", value: "http://127.0.0.1:5000/", skip_restart: true },
      { key: "rgw_swift_account_in_url", value: "true", skip_restart: false },
    ];
    for (const one of settings) await charm("n1", "PUT /1.0/configs", { ...one, wait: true });
    const configs = await charm("n1", "GET /1.0/configs", { key: null });
    const unknown = await hosts.send(python, "n1", "PUT /1.0/configs", { key: "rgw_nosuch", value: "1" });
    expect(unknown.error).toContain("Error EINVAL: unrecognized config option");
    await type("n1", "microceph disable rgw");
    for (const { key, value } of settings) {
      expect(configs).toContainEqual(expect.objectContaining({ key, value }));
      await charm("n1", "DELETE /1.0/configs", { key, wait: true });
    }
  });

  it("each unit brings its gateway's certificate, and takes it along", async () => {
    const enable = `cd ${snapCommon}; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=$(hostname) -keyout k -out c
      microceph enable rgw --ssl-certificate "$(base64 -w0 c)" --ssl-private-key "$(base64 -w0 k)"`;
    const shown = (): Promise<string> =>
      type(
        "n3",
        `for ip in ${ip.n1} ${ip.n2}; do openssl s_client -connect $ip:443 </dev/null | sed -n 's/^subject=CN *= *//p'; done`,
      );
    for (const node of ["n1", "n2"]) await type(node, enable);
    expect(await shown()).toBe("n1\nn2");
    await type("n1", `${enable} --target n3; microceph disable rgw --target n3`);
    await type("n2", enable.replace("enable rgw", "certificate set rgw"));
    expect(await shown(), "after each was renewed").toBe("n1\nn2");
    await type("n2", "microceph disable rgw; microceph enable rgw");
    expect(await shown()).toBe("n1\nn1");
    // With the other's name, too, it is a renewal.
    const renew = enable.replace("-keyout", "-addext subjectAltName=DNS:n1,DNS:n2 -keyout");
    await type("n2", `microceph disable rgw; ${renew}`);
    expect(await shown()).toBe("n2\nn2");
    await type("n2", "microceph disable rgw --all");
  });

  it("the charm has an NFS cluster for each application", async () => {
    const gateways = [
      ["n1", "manila"],
      ["n2", "manila"],
      ["n3", "backup"],
    ] as const;
    for (const [node, id] of gateways) {
      await type("n1", `microceph enable nfs --target ${node} --cluster-id ${id} --bind-address ${ip[node]}`);
    }
    await soon(() => placed("nfs")).toEqual(gateways.map((one) => one.join(" ")));
    await type("n1", "microceph.ceph mgr module enable microceph; microceph.ceph orch set backend microceph");
    for (const [node, id] of gateways) {
      expect(await type(node, "ss -Hltn sport = 2049")).toContain(ip[node]);
      expect(await type(node, `cat ${snapCommon}/data/nfs/*/keyring`)).toContain(`client.nfs.${id}.`);
      await type("n1", `microceph disable nfs --target ${node} --cluster-id ${id}`);
    }
    await soon(() => placed("nfs")).toEqual([]);
  });

  it("MicroCeph's own action has S3 on a single host, and LXD's CI script a file system", async () => {
    await type(
      "n4",
      `microceph cluster bootstrap
      microceph.ceph config set "mon.$(hostname)" mon_data_avail_warn 6
      microceph disk add loop,1G,3`,
    );
    await soon(() => type("n4", "microceph.ceph status")).toContain("HEALTH_OK");
    const s3 = "curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u access:secret";
    const listed = await type(
      "n4",
      `microceph pool set-rf --size 1 "*"
      microceph enable rgw
      microceph.radosgw-admin user create --uid=test --display-name=test
      microceph.radosgw-admin key create --uid=test --key-type=s3 --access-key access --secret-key secret
      ${s3} -X PUT http://localhost/testbucket; ${s3} http://localhost/
      microceph.ceph osd crush rule rm replicated_rule
      microceph.ceph osd crush rule create-replicated replicated default osd
      for pool in meta data; do microceph.ceph osd pool create cephfs_$pool 8; done
      microceph.ceph fs new cephfs cephfs_meta cephfs_data; microceph.ceph fs ls`,
    );
    expect(listed).toMatch(/<Name>testbucket<.*name: cephfs,/s);
  });

  it("the charm relates two sites, and every host reaches the other by its name", async () => {
    const token = await type("n4", "microceph cluster export sitea");
    await type("n1", `microceph remote import siteb ${token} --local-name sitea`);
    const fsid = await type("n4", "microceph.ceph fsid");
    await soon(() => type("n2", "microceph.ceph --cluster siteb --id sitea fsid")).toBe(fsid);
    for (const { names, absent } of microcephRows("Files")) {
      for (const file of names) {
        const { exitCode } = await hosts.attempt("n2", `test -e /var/snap/microceph/${file}`);
        expect.soft(exitCode, file).toBe(absent ? 1 : 0);
      }
    }
    await type("n1", "microceph remote remove siteb");
    await soon(() => type("n2", `ls ${snapConf}/`)).not.toContain("siteb");
    // A site with a client's name neither gets that client's key nor takes it along.
    const named = Buffer.from(await type("n4", "microceph cluster export admin"), "base64").toString();
    expect(named).not.toContain(await type("n4", "microceph.ceph auth get-key client.admin"));
    expect(
      await type(
        "n4",
        "for site in admin sitea; do microceph remote remove $site >&2; done; microceph.ceph auth ls",
      ),
    ).not.toContain("sitea");
    await refused("n4", "microceph cluster remove n4 --force", "Cannot leave a cluster with 1 members");
    await lab.kill("n4", "all");
  });

  it("the charm removes a unit, which joins again, and MicroCloud removes it", async () => {
    await refused("n3", "microceph disk remove 3 --confirm-failure-domain-downgrade", "need at least 3 OSDs");
    await type(
      "n3",
      `microceph pool set-rf --size 2 "*"
      microceph disk remove 3 --bypass-safety-checks --prohibit-crush-scaledown
      microceph cluster remove n3 --force`,
    );
    await cluster.removed("n3");
    await refused("n3", "microceph cluster bootstrap", "run `microceph cluster reset` first");
    await refused("n1", "microceph cluster remove n3 --force", "cluster member not found");
    const token = await type("n1", "microceph cluster add n3");
    await type("n3", `microceph cluster join ${token}; microceph waitready --timeout 90`);
    expect(await type("n3", "microceph.rbd ls microk8s-rbd0")).toBe("volume");
    await cloud("n1", "DELETE /core/1.0/cluster/n3?force=1");
    expect(await cloud("n1", "GET /core/1.0/cluster")).toHaveLength(2);
  });

  it("MicroCloud joins the host that it has removed, and its disk comes and goes", async () => {
    await cluster.removed("n3");
    const join_token = await cloud("n1", "POST /core/control/tokens", { name: "n3", expire_after: 3.6e12 });
    // In a network for management, which Ceph does not use.
    await type("n3", "ip address add 192.0.2.3/24 dev eth0");
    await cloud("n3", "POST /core/control", { name: "n3", address: "192.0.2.3:7443", join_token });
    await soon(() => cloud("n1", "GET /core/1.0/cluster")).toContainEqual(
      expect.objectContaining({ name: "n3", address: "192.0.2.3:7444", status: "ONLINE" }),
    );
    await cloud("n3", "POST /1.0/disks", { path: ["loop,1G,1"] });
    await soon(() => osds("n1")).toEqual([1, 2, 4]);
    const flags = { bypass_safety: false, confirm_downgrade: true, prohibit_crush_scaledown: false };
    await cloud("n1", "DELETE /1.0/disks/4", { osdid: 4, timeout: 1800, ...flags });
    expect(await type("n1", "microceph.ceph osd ls; microceph.rbd ls microk8s-rbd0")).toBe("1\n2\nvolume");
  });
});
