// Jobs that wait while the names of disks change, and commands that are repeated. Real Ceph on block devices.

import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";

const inTerminal = "import pty, sys; sys.exit(pty.spawn(sys.argv[1:]) != 0)";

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
        const job = jobs
          .filter(({ kind }) => kind !== "disk.erase")
          .toSorted((a, b) => a.createdAt.localeCompare(b.createdAt))
          .at(-1);
        note(job);
        return job !== undefined && isReached(job) && job;
      },
      minutes(3),
    );
  const ended = (): Promise<Job> => lastJob("the job to end", ({ state }) => state !== "running");
  const startWaiting = async (path: string, order: object = { add_first: false }): Promise<void> => {
    const request = { path, wipe: true, ...order, confirm_no_redundancy: true };
    const reply = await lab.api("n1", "POST", "/1.0/disks/3/replace", request);
    expect(reply.status, JSON.stringify(reply.body)).toBe(202);
    // The job reports 5 while it tests the new disk, and has not yet stored that disk's contents.
    expect(
      await lastJob("the job to wait", ({ state, progress }) => state !== "running" || progress > 5),
    ).toMatchObject({ state: "running", error: null });
  };
  /** Gives each disk the other's name, as a reboot can. */
  const swapNames = (): Promise<string> =>
    sh(`mv ${named} /dev/swap; mv ${other} ${named}; mv /dev/swap ${other}`);
  const recover = async (): Promise<void> => {
    await sh("ceph osd unset norecover; ceph osd unset noout");
    await cluster.healthy("n1");
  };
  /** Leaves osd.1 incomplete, so that a replacement of osd.3 has to wait. */
  const degrade = async (): Promise<void> => {
    await sh(`ceph osd set norecover; ceph osd set noout; microceph disk stop 1
      for n in $(seq 4); do timeout 30 rados -p data put $(date +%s%N) /etc/passwd; done; microceph disk start 1`);
    const isBehind = async (): Promise<boolean> => (await sh("ceph pg stat")).includes("recover");
    await lab.waitFor("osd.1 to need a recovery", isBehind, minutes(1));
  };

  beforeAll(async () => {
    useVersion("6fb8956");
    lab = await Lab.up("disk-identity", { nodes: 1, steps: true, admission: "approve" });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", ...(await lab.disk("n1", "1G", 3)));
    await sh("ceph osd pool create data 8; ceph osd pool application enable data test");
    await cluster.put("n1", "data", "kept", "what must not be lost");
    [named = "", other = ""] = await lab.disk("n1", "1G", 2);
    for (const disk of [named, other]) await lab.mkfs("n1", disk);
    await cluster.healthy("n1");
    await degrade();
  });
  afterAll(async () => {
    useVersion("current");
    await lab?.down();
  });

  it.each([
    // That version always erases first.
    ["the released version", {}],
    ["this version", undefined],
  ])(
    "keeps the old OSD and both disks if a replacement that %s began finds another disk under the name",
    async (_, order) => {
      const before = await uuidOf(3);
      await startWaiting(named, order);
      await lab.kill("n1", "daemon");
      await swapNames();
      useVersion("current");
      await lab.start("n1");
      const { error } = await ended().finally(swapNames);
      expect(error?.code, error?.message).toBe("DISK_CHANGED");
      expect([await typeOf(named), await typeOf(other), await uuidOf(3)], lab.logs()).toEqual([
        "ext4",
        "ext4",
        before,
      ]);
      expect((await cluster.cli("n1", "disk", "remove", "3", "--cancel")).stderr).toContain(
        "is not being removed",
      );
    },
  );

  it("keeps that OSD after the other copies are complete", async () => {
    await recover();
    await cluster.run("n1", "disk", "replace", "3", named, "--wipe", "--erase-first", "--dry-run");
    expect((await cluster.journal("n1")).filter(({ kind }) => kind.includes("purge"))).toEqual([]);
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

  it("recognises a repeated replacement after its job is forgotten, and repeats it for a stopped OSD", async () => {
    const before = await uuidOf(3);
    for (let count = 0; count < 105; count += 1)
      await lab.api("n1", "POST", "/1.0/disks", { path: [`/dev/none${count}`] });
    await ended();
    await lab.api("n1", "POST", "/1.0/disks", { path: ["/dev/none"] });
    // The failed replacements are kept for longer.
    expect(await lab.get("n1", "/1.0/jobs")).not.toContainEqual(
      expect.objectContaining({ kind: "disk.replace", state: "success" }),
    );
    const replace = `microceph disk replace 3 ${named} --wipe --erase-first --yes`;
    expect(await sh(replace)).toContain("has already been replaced");
    expect(await uuidOf(3)).toBe(before);
    await sh(`microceph disk stop 3; ${replace}`);
    expect(await uuidOf(3)).not.toBe(before);
  });

  it("does not remove a later OSD when a removal is repeated", async () => {
    const remove = "microceph disk remove 3 --bypass-safety-checks";
    await sh(remove);
    await sh(
      `microceph disk add --osd-match "eq(@devnode, '${named}')" --db-match "eq(@devnode, '${other}')" --db-size 512MiB --db-wipe`,
    );
    await expect(sh(remove)).rejects.toThrow("there is no osd.3");
    expect(await sh("ceph osd ls")).toBe("1\n2\n4\n");
  });

  it("asks in a terminal before it repeats a restore in place", async () => {
    const restore = (answer: string): Promise<string> =>
      sh(
        `echo ${answer} | python3 -c '${inTerminal}' microceph snapshot restore image:data/disk empty --in-place`,
      );
    const checksum = (): Promise<string> => sh("rbd export data/disk - | md5sum");
    await sh(`ceph osd pool application enable data rbd --yes-i-really-mean-it
      rbd create data/disk --size 4M; microceph snapshot create image:data/disk empty`);
    await restore("n");
    const empty = await checksum();
    await sh("rbd bench --io-type write --io-total 16K data/disk");
    await expect(restore("n")).rejects.toThrow();
    await expect(sh("microceph snapshot restore image:data/disk empty --in-place")).rejects.toThrow("--yes");
    expect(await checksum()).not.toBe(empty);
    expect(await restore("y")).toContain("has already run");
    expect(await checksum()).toBe(empty);
  });

  it("does not remove the successor of a dead member when a forced removal is repeated", async () => {
    const reaches = (node: string, state: string): Promise<string> =>
      lab.waitFor(
        `${node} to be ${state}`,
        async () =>
          (await lab.mesh("n1")).members.find(({ name, presence }) => name === node && presence === state)
            ?.id,
        minutes(2),
      );
    const join = async (node: string): Promise<string> => {
      await lab.add(node);
      await cluster.run(node, "cluster", "join", (await sh(`microceph cluster add ${node}`)).trim());
      return reaches(node, "alive");
    };
    const remove = "microceph cluster remove n2 --force";
    await join("n2");
    await lab.kill("n2", "all");
    await reaches("n2", "failed");
    await sh(remove);
    const id = await join("n3");
    await sh("microceph cluster rename n3 n2");
    await expect(sh(remove)).rejects.toThrow(`microceph cluster remove ${id} --force`);
    await sh(`microceph cluster remove ${id} --force`);
    await cluster.removed("n3");
  });
});
