// What most people do with three hosts of one disk each, with Ceph's own defaults: the other files give Ceph timers and
// sizes that hide what those do. The hosts are such as people have: with the networks of containers beside the LAN, and
// with names that Ceph would mistake. Real Ceph.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ConfiguredDisk } from "#api/contract/disks.ts";
import type { PlacedReport } from "#api/contract/services.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import { LabCluster, minutes } from "./support/cluster.ts";
import { configureClient, connect } from "./support/connected-client.ts";
import { Lab } from "./support/lab.ts";
import { labSuite } from "./support/lab-suite.ts";

const trio = ["n1", "n2", "n3"];
const names = { n1: "1", n2: "Node_B", n3: "default" };
/** Ten bridges with the same addresses on every host, as Docker makes them. */
const bridges = Array.from({ length: 10 }, (_, n) => {
  const add = `ip link add br-${n} type bridge && ip address add 172.${17 + n}.0.1/16 dev br-${n}`;
  return `${add} && ip link set br-${n} up`;
}).join(" && ");

labSuite("three hosts with a disk each and Ceph's own defaults", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let folder = "";
  let s3: (path: string, ...options: string[]) => Promise<string>;
  const text = "what must not be lost";

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "microceph-everyday-"));
    // How full the disk is that the hosts share with all else says nothing of Ceph.
    await writeFile(join(folder, "ceph.conf"), "[global]\nmon data avail warn = 1\n");
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(folder, "ceph.conf");
    lab = await Lab.up("everyday", { nodes: 3, bare: true });
    for (const node of trio) {
      await lab.run(node, [
        "sh",
        "-c",
        `echo ${names[node as keyof typeof names]} >/proc/sys/kernel/hostname && ${bridges}`,
      ]);
    }
    await Promise.all(trio.map((node) => lab.start(node)));
    cluster = new LabCluster(lab, names);
    await cluster.formedWithDisks(trio, async () => ["loop,4G,1"]);
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  });

  /** A certificate for the gateway of a node, and its key, as an editor on Windows saves them. */
  const certificateOf = async (node: string): Promise<string[]> => {
    const { ip } = await lab.node(node);
    const [certificate, key] = [join(folder, "s3.crt"), join(folder, "s3.key")];
    const subject = ["-subj", "/CN=s3", "-addext", `subjectAltName=IP:${ip}`];
    const kind = ["-x509", "-newkey", "rsa:2048", "-nodes", "-days", "30"];
    await lab.run("n1", ["openssl", "req", ...kind, ...subject, "-keyout", key, "-out", certificate]);
    for (const file of [certificate, key]) {
      const text = await readFile(file, "utf8");
      await writeFile(`${file}.txt`, `\ufeff${text.replaceAll("\n", "\r\n")}`);
    }
    return ["--ssl-certificate", `${certificate}.txt`, "--ssl-private-key", `${key}.txt`];
  };

  // Gate: pools, s3, file-systems, certificates
  it("have room for images, S3, files and more", async () => {
    await cluster.run("n1", "pool", "create", "images");
    await cluster.run("n1", "pool", "create", "small", "--pg-num", "8");
    await lab.run("n1", ["rbd", "create", "images/disk", "--size", "1G"], minutes(1));
    await cluster.run("n2", "enable", "rgw", "--ssl-port", "8443", ...(await certificateOf("n2")));
    const user = JSON.parse(
      await cluster.run("n1", "s3", "user", "add", "alice", "--format", "json"),
    ) as S3User;
    const { access_key, secret_key } = user.keys[0] ?? { access_key: "", secret_key: "" };
    const signed = ["--aws-sigv4", "aws:amz:default:s3", "--user", `${access_key}:${secret_key}`];
    s3 = (path, ...options) =>
      lab.run(
        "n1",
        [
          "curl",
          "-sSf",
          "--cacert",
          join(folder, "s3.crt"),
          ...signed,
          ...options,
          `${user.endpoints[0]}/${path}`,
        ],
        minutes(1),
      );
    await s3("photos", "-X", "PUT");
    await s3("photos/one", "-X", "PUT", "-H", "Content-Type: text/plain", "--data", text);
    // The pool for parts is made with the first upload that has some.
    await s3("photos/large?uploads=", "-X", "POST");
    const limits = ["--versioning", "on", "--quota", "1G"];
    expect(await cluster.run("n3", "s3", "bucket", "set", "photos", ...limits)).toMatch(
      /quota 1\.00 ?GiB.*^Versioning: +on/ms,
    );
    expect((await cluster.cli("n1", "s3", "bucket", "remove", "photos")).stderr).toContain(
      "[BUCKET_NOT_EMPTY]",
    );
    await cluster.run("n3", "fs", "create", "files");
    await cluster.run("n3", "fs", "create", "more");
    await cluster.run("n1", "pool", "create", "another");
    expect(await s3("photos/one")).toBe(text);
    await cluster.healthy("n1");
  });

  // Gate: nfs
  it("serve files to clients of NFS", async () => {
    await cluster.run("n1", "nfs", "export", "create", "/shared", "--fs", "files", "--client", "*");
    await cluster.run("n1", "enable", "nfs", "--cluster-id", "share", "--v4-min-version", "0");
    expect(await cluster.ceph("n1", "config", "get", "mds", "mds_early_reply")).toContain("false");
    const { nodes } = (await lab.get("n1", "/1.0/services/nfs")) as PlacedReport;
    await writeFile(join(folder, "note"), text);
    const note = `${nodes[0]?.url?.replace(/:\d+$/, "")}/shared/note?version=4`;
    await lab.run("n2", ["nfs-cp", join(folder, "note"), note], minutes(2));
    expect(await lab.run("n3", ["nfs-cat", note], minutes(2))).toBe(text);
  });

  // Gate: connect
  it("give an outside client one key for its own storage, and stay healthy", async () => {
    const first = await connect(cluster, "n1", "linux", "laptop", "--fs", "files", "--size", "1G");
    expect(first).toMatchObject({ older_key: true, known_monitors: 3, mount: "/mnt/files", image: "laptop" });
    expect((await connect(cluster, "n1", "linux", "laptop")).script).toEqual(first.script);
    const { options } = await configureClient(cluster, "n3", first);
    const info = (image: string) => lab.exec("n3", ["rbd", ...options, "info", `images/${image}`]);
    expect([(await info("laptop")).exitCode, (await info("disk")).exitCode]).toEqual([0, 1]);
    await cluster.healthy("n1");

    await cluster.ceph("n1", "auth", "add", "client.connect-mine", "mon", "allow r");
    expect((await cluster.cli("n1", "connect", "libvirt", "mine")).stderr).toContain("[NAME_TAKEN]");
    await cluster.run("n2", "connect", "remove", "laptop");
    expect((await info("laptop")).exitCode).not.toBe(0);
    await lab.run("n1", ["rbd", "rm", "images/laptop"]);
  });

  // Gate: config
  it("take odd names and values, and refuse what is not there", async () => {
    for (const user of ["a@b.c", "acme$tina", "Jörg M"]) {
      for (const verb of ["add", "remove"]) await cluster.run("n1", "s3", "user", verb, user);
    }
    await cluster.run("n1", "cluster", "config", "set", "mds_cache_memory_limit", "2 GiB");
    expect(await cluster.ceph("n1", "config", "get", "mds", "mds_cache_memory_limit")).toContain(
      `${2 ** 31}`,
    );
    const nowhere = await cluster.cli(
      "n1",
      "nfs",
      "export",
      "create",
      "/a/",
      "--fs",
      "files",
      "--path",
      "/no",
      "--client",
      "*",
    );
    expect(nowhere.stderr).toContain("has no directory /no");
  });

  it("flag the host 1 for maintenance, not osd.1", async () => {
    await cluster.run("n2", "cluster", "maintenance", "enter", "1", "--force");
    const map = await cluster.cephJson<{ osds: object[]; crush_node_flags: object }>("n2", "osd", "dump");
    await cluster.run("n2", "cluster", "maintenance", "exit", "1");
    expect(map.crush_node_flags).toEqual({ "node-1": ["noout"] });
    expect(JSON.stringify(map.osds)).not.toContain("noout");
  });

  it("do not call a gateway placed that keeps ending", async () => {
    const state = async () => ((await lab.get("n2", "/1.0/services/nfs")) as PlacedReport).nodes[0]?.state;
    const killed = () => lab.exec("n1", ["pkill", "-9", "ganesha"]).then(state);
    await expect.poll(killed, { timeout: 90_000, interval: 500 }).toBe("waiting");
    await expect.poll(state, { timeout: 90_000, interval: 500 }).toBe("placed");
  });

  it("say what a lost host takes with it, serve on, and are whole again when it is back", async () => {
    const disk = async (): Promise<ConfiguredDisk | undefined> =>
      ((await lab.get("n1", "/1.0/disks")) as ConfiguredDisk[]).find(({ location }) => location === names.n3);
    expect(await disk()).toMatchObject({ state: "running" });
    await lab.kill("n3", "all");
    await lab.waitFor(
      "n1 to show that the OSD of n3 is down",
      async (note) => {
        const shown = await disk();
        const status = await cluster.run("n1", "status");
        note([shown, status]);
        return shown?.state === "down" && /^Health: HEALTH_WARN .*OSD_DOWN/m.test(status);
      },
      minutes(2),
    );
    expect(await s3("photos/one")).toBe(text);
    expect(await lab.run("n2", ["rbd", "ls", "images"], minutes(1))).toBe("disk\n");
    await lab.start("n3");
    await cluster.healthy("n1");
    // Ceph can be healthy before the state that n3 publishes has reached n1.
    await expect.poll(disk, { timeout: 60_000, interval: 500 }).toMatchObject({ state: "running" });
    const groups = await cluster.ceph("n1", "osd", "pool", "get", "small", "pg_num");
    expect(groups.trim(), "what was asked for stays").toBe("pg_num: 8");
  });
});
