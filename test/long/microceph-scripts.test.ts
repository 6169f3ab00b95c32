// What scripts for MicroCeph and its charm do on freshly installed hosts.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { SnapHosts, snapCommon, snapConf } from "#test/lab/support/snap-layout.ts";

const online = "Unable to initialize cluster: Database is online";

labSuite("three hosts that form a cluster before the script bootstraps one", () => {
  const three = ["n1", "n2", "n3"];
  const storage = "198.51.100.1/24";
  let lab: Lab;
  let cluster: LabCluster;

  const refusal = async (node: string, ...options: string[]): Promise<string> => {
    const { exitCode, stderr } = await cluster.cli(node, "cluster", "bootstrap", ...options);
    expect(exitCode, stderr).toBe(4);
    return stderr;
  };

  beforeAll(async () => {
    lab = await Lab.up("formed", { nodes: 3, admission: "closed" });
    cluster = new LabCluster(lab);
    await lab.waitFor(
      "the formation to begin",
      async () => (await lab.mesh("n2")).self.state !== "fresh",
      minutes(1),
    );
    for (const node of three)
      await lab.run(node, ["ip", "address", "add", `198.51.100.1${node[1]}/24`, "dev", "eth0"]);
  });
  afterAll(() => lab?.down());

  it("refuses an option that only a new cluster can have, and names the setting", async () => {
    const text = await refusal("n2", "--v2-only");
    expect(text).toContain("MICROCEPH_WINDOW=shut");
    expect(text).not.toContain(online);
  });

  it("refuses the bootstrap while Ceph has an OSD that no member reports", async () => {
    const osd = (await lab.run("n1", ["ceph", "osd", "create"])).trim();
    expect(await refusal("n2")).toContain(online);
    await lab.run("n1", ["ceph", "osd", "rm", osd]);
  });

  it("accepts one of two concurrent bootstraps, and applies its options", async () => {
    await lab.waitFor(
      "every member to publish its second address",
      async () => (await lab.mesh("n2")).members.every(({ addresses }) => addresses.length > 1),
      minutes(1),
    );
    const options = [`--public-network=${storage}`, `--cluster-network=${storage}`, "--availability-zone=a"];
    const results = await Promise.all(
      ["n2", "n3"].map((node) =>
        lab.exec(node, ["microceph", "cluster", "bootstrap", ...options], minutes(3)),
      ),
    );
    expect(results.map(({ exitCode }) => exitCode).sort(), JSON.stringify(results)).toEqual([0, 4]);
    const winner = results[0]?.exitCode === 0 ? "n2" : "n3";
    const conf = await lab.run(winner, ["cat", "/var/lib/microceph/conf/ceph.conf"]);
    expect(conf).toContain(`public_network = ${storage}\n`);
    expect(conf).toMatch(/^mon host = .*198\.51\.100\.11:.*198\.51\.100\.12:.*198\.51\.100\.13:/m);
    expect(await lab.run(winner, ["ceph", "config", "get", "osd", "cluster_network"])).toBe(`${storage}\n`);
    for (const node of three) expect(await refusal(node), node).toContain(online);
  });

  it("lets the other hosts join by token, under their own name or a new one", async () => {
    for (const [node, name] of [
      ["n1", "n1"],
      ["n3", "third"],
    ] as const) {
      const token = (await cluster.run("n2", "cluster", "add", name)).trim();
      await cluster.run(node, "cluster", "join", token);
      await cluster.run(node, "cluster", "join", token);
    }
    expect((await lab.mesh("n3")).members.map(({ name }) => name).sort()).toEqual(["n1", "n2", "third"]);
    await cluster.run("n2", "disk", "add", "loop,1G,1", "--target", "all");
    await cluster.healthy("n2", minutes(2));
  });

  it("has changed another host's ceph.conf when a change of a client option returns", async () => {
    const path = "/1.0/client/configs/rbd_cache_size";
    const conf = () => lab.run("n3", ["cat", "/var/lib/microceph/conf/ceph.conf"]);
    for (const value of ["1000001", "1000002", "1000003"]) {
      await lab.api("n1", "PUT", path, { value });
      expect(await conf()).toContain(value);
      await lab.api("n1", "DELETE", path, {});
      expect(await conf()).not.toContain(value);
    }
  });
});

labSuite("two hosts, of which only one has a monitor", () => {
  const charm = "python-requests/2.32.3";
  let lab: Lab;
  let hosts: SnapHosts;

  beforeAll(async () => {
    lab = await Lab.up("charm", { nodes: 2, admission: "approve" });
    hosts = new SnapHosts(lab);
    for (const node of ["n1", "n2"]) await hosts.layOut(node);
    await hosts.type("n1", "microceph cluster bootstrap");
    await hosts.type("n2", `microceph cluster join ${await hosts.type("n1", "microceph cluster add n2")}`);
  });
  afterAll(() => lab?.down());

  it("lists both hosts in mon host", async () => {
    const monHost = (node: string): Promise<string> =>
      hosts.type(node, `grep 'mon host' ${snapConf}/ceph.conf`);
    const listed = await monHost("n2");
    for (const node of ["n1", "n2"]) expect(listed, node).toContain(`:${(await lab.node(node)).ip}:`);
    await expect.poll(() => monHost("n1"), { timeout: 20_000, interval: 1000 }).toBe(listed);
  });

  it("gives the charm a key on the member without a monitor", async () => {
    const keyring = `${snapCommon}/data/mon/ceph-$(hostname)/keyring`;
    const getKey = `microceph.ceph --name mon. --keyring ${keyring} auth get-or-create client.nova mon 'allow r'`;
    const key = await hosts.type("n2", `test ! -e ${keyring}; ${getKey}`);
    expect(key).toContain("key = ");
    expect(await hosts.type("n1", getKey)).toBe(key);
  });

  it("shows the Keystone password to the charm, and in no job, event or log", async () => {
    const option = { key: "rgw_keystone_admin_password", value: "correct-horse" };
    await hosts.send(charm, "n2", "PUT /1.0/configs", { ...option, wait: true, skip_restart: true });
    const { metadata } = await hosts.send(charm, "n2", "GET /1.0/configs", { key: null });
    expect(metadata).toContainEqual(expect.objectContaining(option));
    const shown = await hosts.type(
      "n2",
      "microceph cluster config list; microceph jobs list --format json; microceph events --format json",
    );
    expect(shown).toContain("(hidden)");
    expect(`${shown}${lab.logs(10_000)}`).not.toContain(option.value);
    const search = `grep -rl ${option.value} ${snapCommon}/state/logs ${snapCommon}/state/state.db*`;
    expect((await hosts.attempt("n1", search)).stdout).toBe("");
  });

  it("erases a partitioned disk for a WAL only with --wal-wipe", async () => {
    const [osd] = await lab.disk("n2", "1G");
    const [wal] = await lab.disk("n2", "2G");
    await hosts.type("n2", `echo ',100M' | sfdisk --quiet --label gpt ${wal}; partx --update ${wal}`);
    const add = `microceph disk add --osd-match "eq(@devnode,'${osd}')" --wal-match "eq(@devnode,'${wal}')" --wal-size 300MiB`;
    expect(await hosts.type("n2", `${add} --dry-run 2>&1`)).toContain("proceeding without WAL");
    await hosts.type("n2", `${add} --wal-wipe; test -e ${snapCommon}/data/osd/ceph-1/block.wal`);
  });

  it("accepts a cluster network with host bits, and stores it where Ceph's tools look", async () => {
    const network = `${(await lab.node("n1")).ip}/24`;
    const get = "microceph.ceph config get osd cluster_network";
    await hosts.type("n1", "microceph pool create single --size 1 --pg-num 1 --yes-i-really-mean-it");
    const set = await hosts.attempt("n1", `microceph cluster config set cluster_network ${network} --wait`);
    // The only OSD cannot restart without an interruption.
    const restart = "microceph cluster upgrade run --all --force";
    expect(set.stderr).toContain(restart);
    expect(await hosts.type("n1", restart)).toContain("osd.1");
    expect(await hosts.type("n1", get)).toBe(network);
    expect(await hosts.type("n1", "microceph cluster config list | grep -c cluster_network")).toBe("1");
    expect(
      await hosts.type(
        "n1",
        `microceph cluster config reset cluster_network --skip-restart --wait >&2; ${get}`,
      ),
    ).toBe("");
  });
});
