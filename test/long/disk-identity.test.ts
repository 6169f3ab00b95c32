// Jobs that wait while the names of disks change, and commands that are repeated. Real Ceph on block devices.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "../../src/api/contract/jobs.ts";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

labSuite("the identity of disks and OSDs", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let named: string;
  let other: string;

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  const typeOf = async (disk: string): Promise<string> =>
    (await sh(`blkid -p -o value -s TYPE ${disk}`)).trim();
  const uuidOf = async (osd: number): Promise<string | undefined> => {
    const { osds } = await cluster.cephJson<{ osds: { osd: number; uuid: string }[] }>("n1", "osd", "dump");
    return osds.find((one) => one.osd === osd)?.uuid;
  };
  const lastJob = (what: string, isReached: (job: Job) => boolean): Promise<Job> =>
    lab.waitFor(
      what,
      async (note) => {
        const jobs = (await lab.get("n1", "/1.0/jobs")) as Job[];
        const job = jobs.toSorted((a, b) => a.createdAt.localeCompare(b.createdAt)).at(-1);
        note(job);
        return job !== undefined && isReached(job) && job;
      },
      minutes(3),
    );
  const ended = (): Promise<Job> => lastJob("the job to end", ({ state }) => state !== "running");
  const startWaiting = async (path: string): Promise<void> => {
    const request = { path, wipe: true, confirm_no_redundancy: true };
    const reply = await lab.api("n1", "POST", "/1.0/disks/3/replace", request);
    expect(reply.status, JSON.stringify(reply.body)).toBe(202);
    expect(
      await lastJob("the job to wait", ({ state, progress }) => state !== "running" || progress > 0),
    ).toMatchObject({ state: "running", error: null });
  };
  /** Gives each disk the other's name, as a reboot can. */
  const swapNames = (): Promise<string> =>
    sh(`mv ${named} /dev/swap; mv ${other} ${named}; mv /dev/swap ${other}`);
  const recover = async (): Promise<void> => {
    await sh("ceph osd unset norecover; ceph osd unset nobackfill");
    await cluster.healthy("n1");
  };
  /** Leaves osd.1 incomplete, so that a replacement of osd.3 has to wait. */
  const degrade = (): Promise<string> =>
    sh(`ceph osd set norecover; ceph osd set nobackfill; microceph disk stop 1
      rados -p data bench 1 write -b 4096 --no-cleanup; microceph disk start 1`);

  beforeAll(async () => {
    lab = await Lab.up("disk-identity", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", ...(await lab.disk("n1", "1G", 3)));
    await sh("ceph osd pool create data 8; ceph osd pool application enable data test");
    await cluster.put("n1", "data", "kept", "what must not be lost");
    [named = "", other = ""] = await lab.disk("n1", "1G", 2);
    for (const disk of [named, other]) await lab.mkfs("n1", disk);
    await cluster.healthy("n1");
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("keeps the old OSD and both disks if a waiting replacement finds another disk under the name", async () => {
    const before = await uuidOf(3);
    await degrade();
    await startWaiting(named);
    await lab.kill("n1", "daemon");
    await swapNames();
    await lab.start("n1");
    await recover();
    expect((await ended()).error?.code).toBe("DISK_CHANGED");
    await swapNames();
    expect([await typeOf(named), await typeOf(other), await uuidOf(3)]).toEqual(["ext4", "ext4", before]);
    expect((await cluster.cli("n1", "disk", "remove", "3", "--cancel")).stderr).toContain(
      "is not being removed",
    );
  });

  it("erases nothing if an interrupted addition finds another disk under the name", async () => {
    await lab.crashAtStep("n1", /flock/);
    await lab.api("n1", "POST", "/1.0/disks", { path: [named], wipe: true }).catch((error: unknown) => error);
    await lab.waitFor("the crash", async () => lab.crashedAt("n1"), minutes(1));
    await swapNames();
    await lab.start("n1");
    expect(JSON.stringify((await ended()).result)).toContain("DISK_CHANGED");
    await swapNames();
    expect([await typeOf(named), await typeOf(other)]).toEqual(["ext4", "ext4"]);
  });

  it("uses the chosen disk although its link has moved", async () => {
    await degrade();
    await sh(`ln -s ${named} /dev/new`);
    await startWaiting("/dev/new");
    await lab.kill("n1", "daemon");
    await sh(`ln -sf ${other} /dev/new`);
    await lab.start("n1");
    await recover();
    expect(await ended()).toMatchObject({ state: "success", error: null });
    expect([await typeOf(named), await typeOf(other)]).toEqual(["ceph_bluestore", "ext4"]);
    await cluster.healthy("n1");
    expect(await cluster.object("n1", "data", "kept")).toBe("what must not be lost");
  });
});
