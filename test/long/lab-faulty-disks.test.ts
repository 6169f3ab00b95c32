// The lab's faulty disks and power cuts, on which other tests rely. The daemon is a stand-in here.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { loopDevices } from "#scripts/lab/node-disks.ts";
import { allPids, commandLine, processesOf } from "#scripts/lab/processes.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

rootSuite("a lab with faulty disks", "block devices", () => {
  let lab: Lab;
  let disk = "";
  const shell = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script]);
  const read = (block: number) =>
    lab.exec("n1", ["dd", `if=${disk}`, "iflag=direct", "bs=4096", "count=1", `skip=${block}`]);
  const untilBlocked = (): Promise<unknown> =>
    lab.waitFor(
      "a read to block",
      async () =>
        processesOf(lab.hosts.node("n1").holder).some(({ args, state }) => args[0] === "dd" && state === "D"),
      { deadlineMs: 30_000 },
    );

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_DAEMON = join(checkout, "test", "lab", "support", "microcephd-stand-in");
    lab = await Lab.up("faulty", { nodes: 1, faultyDisks: true, stateBytes: 64 * 2 ** 20 });
    [disk = ""] = await lab.disk("n1", "16M");
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_DAEMON;
  });

  it("stores data, and fails the requests that a fault names", async () => {
    await shell(`echo stored | dd of=${disk} conv=fsync`);
    await lab.fault("n1", disk, "read-errors 4096 8192");
    expect((await read(0)).stdout).toMatch(/^stored/);
    expect((await read(1)).stderr).toContain("Input/output error");
    expect((await read(2)).exitCode).toBe(0);
    await lab.fault("n1", disk, "dead");
    expect((await read(0)).stderr).toContain("Input/output error");
    await lab.fault("n1", disk, "hard-disk");
    expect(await shell(`echo slowly | dd of=${disk} conv=fsync; lsblk -ndo ROTA ${disk}`)).toMatch(
      /^\s*1\n$/,
    );
    expect((await read(0)).stdout).toMatch(/^slowly/);
  });

  it("holds a request until the disk no longer hangs", async () => {
    await lab.fault("n1", disk, "hang");
    const reading = read(0);
    await untilBlocked();
    await lab.fault("n1", disk, "none");
    expect((await reading).stdout).toMatch(/^slowly/);
  });

  it("keeps a synced file across a power cut, and loses an unsynced one", async () => {
    await shell("cd $MICROCEPH_STATE_DIR; echo kept >synced; sync synced .; echo lost >unsynced");
    await lab.cutPower("n1");
    await lab.heal();
    await lab.start("n1");
    expect(await shell("cd $MICROCEPH_STATE_DIR; cat *synced")).toBe("kept\n");
    expect((await read(0)).stdout).toMatch(/^slowly/);
  });

  it("leaves no trace, even if a disk hangs", async () => {
    await lab.fault("n1", disk, "hang");
    const reading = read(0);
    await untilBlocked();
    const { dir } = lab.hosts;
    await lab.down();
    await reading;
    await expect.poll(() => loopDevices(dir)).toEqual([]);
    await expect.poll(() => allPids().filter((pid) => commandLine(pid).join().includes(dir))).toEqual([]);
  });
});
