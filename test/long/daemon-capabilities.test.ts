// The release d72783f creates a cluster with every kind of daemon, and the current version takes it over.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";

const gateway = "client.rgw.n1";

labSuite("the capabilities of daemons after an upgrade", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let [address, credentials] = ["", ""];
  let releasedRunFiles: string[] = [];

  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  const eventually = <T>(check: () => Promise<T>) => expect.poll(check, { timeout: 45_000, interval: 1_000 });
  const capsOf = async (entity: string): Promise<Record<string, string> | undefined> =>
    (await cluster.cephJson<{ caps: Record<string, string> }[]>("n1", "auth", "get", entity))[0]?.caps;
  const s3 = (path: string, options = ""): Promise<string> =>
    sh(
      `curl -sSf -m 60 --aws-sigv4 aws:amz:default:s3 --user '${credentials}' ${options} http://${address}/${path}`,
    );
  const putObject = (path: string, storageClass: string): Promise<string> =>
    s3(path, `-X PUT -H 'Content-Type: text/plain' -H 'x-amz-storage-class: ${storageClass}' --data kept`);
  const addStorageClass = (name: string, pool: string): Promise<string> =>
    sh(`where="--placement-id default-placement --storage-class ${name}"
      radosgw-admin zonegroup placement add --rgw-zonegroup default $where
      radosgw-admin zone placement add --rgw-zone default $where --data-pool ${pool}`);
  const tagsOf = async (pool: string): Promise<string[]> =>
    Object.keys(await cluster.cephJson<object>("n1", "osd", "pool", "application", "get", pool));
  /** The PID files of running processes and the sockets in `run`, without the process IDs in their names. */
  async function runFiles(): Promise<string[]> {
    const names = await sh(`cd /var/lib/microceph/run
      for file in *.pid; do if kill -0 "$(cat $file)"; then echo $file; fi; done
      for file in *.asok; do if ceph --admin-daemon $file version >/dev/null 2>&1; then echo $file; fi; done`);
    return names
      .replace(/(client\..*)\.\d+\.asok/g, "$1.PID.asok")
      .trim()
      .split("\n");
  }
  async function restartMicrocephd(): Promise<void> {
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await run("waitready --timeout 120");
  }

  beforeAll(async () => {
    useVersion("d72783f");
    lab = await Lab.up("capabilities", { nodes: 1 });
    cluster = new LabCluster(lab);
    address = (await lab.node("n1")).ip;
    await run("cluster bootstrap");
    await run("disk add loop,2G,3");
    await run("fs create files");
    await run("nfs export create /shared --fs files --client *");
    await run("enable nfs --cluster-id share --v4-min-version 0");
    for (const service of ["rgw", "rbd-mirror", "cephfs-mirror"]) await run(`enable ${service}`);
    const [key] = JSON.parse(await run("s3 user create alice --format json")).keys;
    credentials = `${key.access_key}:${key.secret_key}`;
    // One storage class has a pool that is tagged for something else. The pool of the other does not exist yet.
    await sh(`ceph config set global osd_pool_default_pg_num 4
      ceph osd pool create cold 4; ceph osd pool application enable cold other
      ceph auth caps mds.n1 mon 'profile mds' mgr 'profile mds' mds 'allow rw' osd 'allow *'`);
    await addStorageClass("COLD", "cold");
    await addStorageClass("LATER", "later");
    releasedRunFiles = await runFiles();
    useVersion("current");
    await restartMicrocephd();
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(lab.logs(20));
  });
  afterAll(async () => {
    await lab?.down();
    useVersion("current");
  });

  it("are narrowed, except where the operator changed them, after the zone's pools are tagged", async () => {
    await eventually(() => capsOf(gateway)).toEqual({
      mon: expect.stringMatching(/^profile/),
      osd: "allow rwx tag rgw *=*",
    });
    expect([await tagsOf("cold"), await tagsOf("cephfs.files.data")]).toEqual([["other", "rgw"], ["cephfs"]]);
    await eventually(() => capsOf("mds.n1")).toMatchObject({
      mds: "allow rw",
      osd: "allow rw tag cephfs *=*",
    });
    await eventually(() => capsOf("client.cephfs-mirror.n1")).not.toHaveProperty("mgr");
    await eventually(() => sh("ceph auth ls 2>&1 | grep -A5 '^client.nfs'")).toContain("profile fs-client");
    expect(await run("cluster encryption show")).toContain("encryption: off");
  });

  it("stay as the operator widens them, while a pool that was added to the zone is tagged", async () => {
    await sh(`ceph osd pool create added 4
      ceph auth caps mds.n1 mon 'profile mds' mgr 'profile mds' mds allow osd 'allow *'`);
    await addStorageClass("ADDED", "added");
    await restartMicrocephd();
    await eventually(() => tagsOf("added")).toEqual(["rgw"]);
    expect(await capsOf("mds.n1")).toHaveProperty("osd", "allow *");
    await sh(
      "ceph auth caps mds.n1 mon 'profile mds' mgr 'profile mds' mds allow osd 'allow rw tag cephfs *=*'",
    );
  });

  it("let every daemon restart, serve and appear in ceph -s", async () => {
    type ServiceMap = { services: Record<string, { daemons: object } | undefined> };
    /** Each start has another ID. The map keeps a stopped daemon for a minute. */
    const instances = async (service: string): Promise<string[]> =>
      Object.keys(
        (await cluster.cephJson<ServiceMap>("n1", "service", "dump")).services[service]?.daemons ?? {},
      );
    const services = ["rgw", "rbd-mirror", "cephfs-mirror"];
    const before = (await Promise.all(services.map(instances))).flat();
    await run("cluster rotate-keys");
    await s3("photos", "-X PUT");
    for (const storageClass of ["STANDARD", "COLD", "LATER"]) {
      await putObject(`photos/${storageClass}`, storageClass);
      expect(await s3(`photos/${storageClass}`), storageClass).toBe("kept");
    }
    expect(await sh("ceph osd pool application get later")).toContain("rgw");
    const url = `'nfs://${address}/shared/note?version=4'`;
    await eventually(() => sh(`echo kept >/run/note; nfs-cp /run/note ${url} >&2; nfs-cat ${url}`)).toBe(
      "kept\n",
    );
    await sh("ceph tell mds.n1 flush journal");
    for (const service of services) {
      const fresh = async () =>
        (await instances(service)).filter((id) => /^\d+$/.test(id) && !before.includes(id));
      await eventually(fresh).not.toEqual([]);
    }
    expect(await cluster.ceph("n1", "-s")).toMatch(/cephfs-mirror: .*rbd-mirror: .*rgw: /s);
  });

  it("leave the PID files and sockets of the restarted daemons where the release had them", async () => {
    await run("disk restart osd.1");
    expect(releasedRunFiles).toEqual(expect.arrayContaining(["osd.1.pid", `ceph-${gateway}.PID.asok`]));
    await eventually(runFiles).toEqual(expect.arrayContaining(releasedRunFiles));
    const users = await sh("cd /var/lib/microceph/run; ps -o user:32= -p $(cat osd.1.pid ganesha.pid)");
    expect(users.trim().split("\n").sort()).toEqual(["microceph-daemon", "microceph-gateway"]);
  });

  it("let a newly placed S3 gateway use a pool that the operator has not tagged", async () => {
    await run("disable rgw");
    await sh("ceph osd pool create untagged 4");
    await addStorageClass("UNTAGGED", "untagged");
    await run("enable rgw");
    expect(await capsOf(gateway)).toHaveProperty("osd", "allow rwx tag rgw *=*");
    await eventually(() => putObject("photos/untagged", "UNTAGGED")).toBe("");
    expect(await s3("photos/untagged")).toBe("kept");
  });

  it.each([
    "ceph orch ps",
    "ceph config set global debug_ms 0",
    "ceph mgr module disable iostat",
    "rados -p cephfs.files.meta ls",
  ])("do not let the S3 gateway's key run %s", async (command) => {
    const identity = `-n ${gateway} -k /var/lib/microceph/data/rgw/ceph-n1/keyring --log-file= --admin-socket= --pid-file=`;
    const { exitCode, stderr } = await lab.exec(
      "n1",
      ["sh", "-c", `timeout 30 ${command} ${identity}`],
      minutes(1),
    );
    expect([exitCode === 0, stderr]).toEqual([false, expect.stringMatching(/access denied|not permitted/i)]);
  });
});
