// Erasure coding and classes on three hosts with two disks each.
import { afterAll, beforeAll, expect, it } from "vitest";
import { parseOutput } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { restoreFileSystems } from "#control/monitors/file-systems.ts";
import type { Connection } from "#features/access/connect/contract.ts";
import type { FileSystemRow } from "#features/storage/file-systems/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("the clients of erasure-coded pools", () => {
  let lab: Lab;
  let cluster: LabCluster;

  const json = async <T>(...args: string[]): Promise<T> =>
    JSON.parse(await cluster.run("n1", ...args, "--format", "json")) as T;
  const shell = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  const inFileSystem = (script: string): Promise<string> =>
    shell(`m=$(mktemp -d); ceph-fuse --client_fs home $m >&2; trap 'umount $m' EXIT; ${script}`);

  beforeAll(async () => {
    lab = await Lab.up("classes-clients", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formedWithDisks(trio, async () => ["loop,1G,2"]);
    await lab.waitFor(
      "copies on different hosts",
      async () => (await cluster.defaultRule("n1")).domain === "host",
      minutes(2),
    );
  });
  afterAll(() => lab?.down());

  it("another member runs a gateway on erasure-coded pools", async () => {
    expect(await cluster.run("n1", "enable", "rgw", "--erasure", "auto", "--target", "n2")).toContain(
      "erasure-coded 3+3",
    );
  });

  it("the key of a connected hypervisor can create and write erasure-coded images", async () => {
    await cluster.run("n1", "pool", "create", "vms", "--erasure", "auto", "--pg-num", "8");
    const { entity, key } = await json<Connection>("connect", "libvirt", "host1", "--pool", "vms");
    const rbd = `rbd -n ${entity} --key ${key} --no-progress`;
    await shell(`echo shards | ${rbd} import - vms/disk`);
    expect(await cluster.rados("n1", ["-p", "vms.data", "ls"])).toMatch(/^rbd_data\./m);
  });

  it("an erasure-coded file system is restored after the loss of the monitors' map of file systems", async () => {
    await cluster.run("n1", "fs", "create", "home", "--erasure", "auto");
    await inFileSystem("echo kept >$m/old");
    await shell("ceph fs fail home --yes-i-really-mean-it; ceph fs rm home --yes-i-really-mean-it");
    const ceph: Pick<CephCommands, "run"> = {
      run: async (words) => parseOutput(await cluster.ceph("n1", "-f", "json", ...words)),
    };
    expect(await restoreFileSystems(ceph, AbortSignal.timeout(120_000))).toEqual(["home"]);
    await lab.waitFor(
      "a metadata server for the restored file system",
      async () => (await json<FileSystemRow[]>("fs", "list"))[0]?.active.length === 1,
      { ...minutes(2), everyMs: 1000 },
    );
    expect(await inFileSystem("cat $m/old; echo new >$m/new")).toContain("kept");
    expect((await cluster.rados("n1", ["-p", "cephfs.home.erasure", "ls"])).trim().split("\n")).toHaveLength(
      2,
    );
  });

  it("a disk whose class Ceph guesses takes no data from pools of another class", async () => {
    const [guess] = await cluster.cephJson<string[]>("n1", "osd", "crush", "class", "ls");
    const osds = (await cluster.cephJson<number[]>("n1", "osd", "ls")).map(String);
    await cluster.run("n1", "disk", "set-class", ...osds, "--class", "nvme");
    const placement = async (): Promise<string> =>
      shell(
        "m=$(mktemp); ceph osd getmap -o $m 2>/dev/null; osdmaptool $m --test-map-pgs-dump 2>/dev/null | grep -E '^[0-9]+\\.[0-9a-f]+\\s'",
      );
    await cluster.ceph("n1", "balancer", "off");
    const before = await placement();
    const { stderr } = await cluster.cli("n1", "disk", "add", "loop,1G,1");
    expect(stderr).toContain(`existing pools stay on the nvme disks, and no pool uses ${guess} disks yet`);
    expect(await placement()).toBe(before);
  });

  it("3+3 keeps working while one of the three hosts is off", async () => {
    await lab.kill("n3", "all");
    expect(
      await shell(
        "echo more | rbd import --no-progress - vms/second; rbd export --no-progress vms/disk - | head -1",
      ),
    ).toContain("shards");
  });
});
