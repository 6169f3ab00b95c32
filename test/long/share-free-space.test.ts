// The free space that SMB clients see on unequal disks. The tests run in order.

import { afterAll, beforeAll, expect, it } from "vitest";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

const mib = 2 ** 20;
const dataPool = "cephfs.shares.data";
/** Ceph reports blocks of 4 MiB, and its figures are a few seconds apart. */
const toleranceMib = 24;

rootSuite("the free space of a share on unequal disks", "mounts", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;

  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const soon = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 90_000, interval: 2_000 });

  async function offeredMib(share: string): Promise<number> {
    const [, size, blocks] =
      /size (\d+)\. (\d+) blocks available/.exec(await smb.run("alice", share, "ls")) ?? [];
    return (Number(size) * Number(blocks)) / mib;
  }

  async function writableMib(): Promise<number> {
    const { pools } = JSON.parse(await run("capacity --format json")) as Capacity;
    return (pools.find(({ pool }) => pool === dataPool)?.writableBytes ?? Number.NaN) / mib;
  }

  async function offers(share: string, expectedMib: () => Promise<number>): Promise<void> {
    await soon(async () => {
      const [offered, expected] = [await offeredMib(share), await expectedMib()];
      return offered <= expected + 1 && offered > expected - toleranceMib ? "right" : { offered, expected };
    }).toBe("right");
  }

  beforeAll(async () => {
    lab = await Lab.up("free-space", { nodes: 1 });
    cluster = new LabCluster(lab);
    await run("cluster bootstrap");
    for (const size of [1, 2, 3]) await run(`disk add loop,${size}G,1`);
    await addUser(lab, "n1", "alice");
    await run("share create plain");
    await cluster.run("n1", "pool", "set-rf", "--size", "3", "*");
    await cluster.healthy("n1");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
  });
  afterAll(() => lab?.down());

  it("is the writable space, although Ceph reports much more", async () => {
    await offers("plain", writableMib);
    type Usage = { pools: { name: string; stats: { max_avail: number } }[] };
    const { pools } = await cluster.cephJson<Usage>("n1", "df");
    const reported = (pools.find(({ name }) => name === dataPool)?.stats.max_avail ?? 0) / mib;
    expect(reported).toBeGreaterThan(1.5 * (await offeredMib("plain")));
  });

  it("is the smaller of a quota and the writable space, also for Time Machine", async () => {
    await run("share create small --quota 64M");
    await run("share create macs --quota 100G --time-machine");
    await offers("small", async () => 64);
    await offers("macs", writableMib);
  });

  it("follows the writes while microcephd is stopped", async () => {
    const before = await writableMib();
    await lab.kill("n1", "daemon");
    await lab.run("n1", ["sh", "-c", "head -c 200M /dev/urandom >/tmp/large"], minutes(1));
    await smb.run("alice", "plain", "put /tmp/large large");
    for (const share of ["plain", "macs"]) await offers(share, async () => before - 200);
    await lab.start("n1");
    await run("waitready --timeout 120");
  });

  it("stays right in a file system with several data pools, for which Ceph reports raw space", async () => {
    await cluster.ceph("n1", "osd", "pool", "create", "archive", "16");

    await cluster.ceph("n1", "fs", "add_data_pool", "shares", "archive");
    await offers("plain", writableMib);
    await offers("small", async () => 64);
  });
});
