// A stock Debian 13 kernel uses RBD and CephFS in the default encryption mode, and then in strict mode.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { kernelSuite, rbdDevice } from "#test/lab/support/kernel-lab.ts";
import { Lab } from "#test/lab/support/lab.ts";

const counter = join(import.meta.dirname, "..", "lab", "fixtures", "count-on-wire.py");
const text = "a-sentence-that-is-private";
const { deadlineMs } = minutes(3);

kernelSuite("a kernel client and network encryption", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let client: DebianMachine;
  let rbdCommand = "";

  async function connect(): Promise<void> {
    const reply = JSON.parse(await cluster.run("n1", "connect", "linux", "laptop", "--format", "json"));
    rbdCommand = `rbd --conf /etc/ceph/laptop-*.conf --name ${reply.entity}`;
    await client.ok(`sh 2>&1 <<'PASTED'\n${reply.script.join("\n")}\nPASTED`, minutes(10).deadlineMs);
  }

  /** Writes the text to each path on the client. @returns the packets at the member in which it was readable */
  async function readablePackets(...paths: string[]): Promise<number> {
    const untilDone = "touch /run/capturing; while [ -e /run/capturing ]; do sleep 0.1; done";
    const capture = lab.run("n1", ["python3", counter, text, "sh", "-c", untilDone], minutes(3));
    await lab.waitFor(
      "the capture to start",
      async () => existsSync(`/proc/${lab.hosts.node("n1").holder}/root/run/capturing`),
      minutes(1),
    );
    try {
      for (const path of paths) await client.ok(`echo ${text} | dd of=${path} conv=fsync`, deadlineMs);
    } finally {
      await lab.run("n1", ["rm", "/run/capturing"]);
    }
    return Number(await capture);
  }

  beforeAll(async () => {
    lab = await Lab.up("kernel-encryption", { nodes: 1 });
    cluster = new LabCluster(lab);
    const booting = lab.client();
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await cluster.run("n1", "waitready", "--storage");
    await cluster.run("n1", "connect", "linux", "laptop");
    client = await booting;
  });
  afterAll(() => lab?.down());

  it("encrypts with the block that connect prints", async () => {
    await connect();
    expect(await readablePackets("/mnt/files/note", rbdDevice)).toBe(0);
  });

  it("works without any option, and then stands in the way of strict mode", async () => {
    await client.ok("systemctl stop 'microceph-laptop-*'", deadlineMs);
    await client.ok(`${rbdCommand} device map images/laptop`, deadlineMs);
    expect(await readablePackets(rbdDevice)).toBeGreaterThan(0);
    const sessions = await cluster.ceph("n1", "tell", "mon.n1", "sessions");
    const { stderr } = await cluster.cli("n1", "cluster", "encryption", "set", "strict", "--force");
    expect(stderr, sessions).toMatch(/laptop at .*\[CLIENT_CONNECTED\]/);
    await client.ok(`${rbdCommand} device unmap ${rbdDevice}`, deadlineMs);
  });

  it("keeps its mount through the change to strict mode, where rbd map needs no option", async () => {
    await cluster.ceph("n1", "config", "set", "global", "rbd_default_map_options", "noshare");
    await cluster.run("n1", "cluster", "encryption", "set", "strict", "--force");
    await client.ok(`${rbdCommand} device map images/laptop`, deadlineMs);
    expect(await readablePackets("/mnt/files/note", rbdDevice)).toBe(0);
    await client.ok(`${rbdCommand} device unmap ${rbdDevice}; systemctl stop mnt-files.mount`, deadlineMs);
  });

  it("requires encryption with the block for strict mode", async () => {
    await connect();
    const options = await client.ok("grep ' ceph ' /proc/mounts; cat /sys/bus/rbd/devices/*/config_info");
    expect(options.match(/ms_mode=[\w-]+/g)).toEqual(["ms_mode=secure", "ms_mode=secure"]);
    expect(await readablePackets("/mnt/files/note", rbdDevice)).toBe(0);
  });
});
