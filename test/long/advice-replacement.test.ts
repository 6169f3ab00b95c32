// A replacement gives the old disk up only when that is safe. Real Ceph on disks that can fail.
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { quorumWaitTimeoutMs } from "#node/decision-wait.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { plugIn, unplug } from "#test/lab/support/disk-cable.ts";
import { healthyTrio } from "#test/lab/support/healthy-trio.ts";
import { LabIncidents, textOf } from "#test/lab/support/incidents.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

let lab: Lab;
let cluster: LabCluster;
let incidents: LabIncidents;

const osdAt = async (path: string): Promise<number> =>
  (await lab.cephStatus("n1")).disks.find((disk) => disk.path === path)?.osd ?? -1;
const sh = (script: string, node = "n1"): Promise<string> => lab.run(node, ["sh", "-ec", script], minutes(3));
const newDisk = async (node: string): Promise<string> => (await lab.disk(node, "1G"))[0] ?? "";
const diskOn = async (node: string): Promise<{ osd: number; path: string }> =>
  (await lab.cephStatus("n1")).disks.find(({ location }) => location === node) ??
  expect.unreachable(`${node} has no OSD`);
const infoOf = (osd: number): Promise<{ uuid: string; up_from: number }> =>
  cluster.cephJson("n1", "osd", "info", String(osd));
const lastJob = async (node: string): Promise<Job | undefined> =>
  ((await lab.get(node, "/1.0/jobs")) as Job[])
    .filter(({ kind }) => kind.startsWith("disk.replace"))
    .toSorted((a, b) => a.createdAt.localeCompare(b.createdAt))
    .at(-1);
const jobReaches = (node: string, isReached: (job: Job) => boolean): Promise<Job> =>
  lab.waitFor(
    `the job on ${node}`,
    async (note) => {
      const job = await lastJob(node);
      note(job);
      return job !== undefined && isReached(job) && job;
    },
    { ...minutes(3), everyMs: 500 },
  );
const advised = (command: RegExp): Promise<Incident> =>
  lab.waitFor(
    `the advice ${command}`,
    async (note) => {
      const all = await incidents.list("n1");
      note([all.map(textOf), await sh("ceph pg stat")]);
      const incident = all.find(({ action }) => command.test(action.command ?? ""));
      if (incident) process.stdout.write(`${all.map(textOf).join("\n")}\n\n`);
      return incident;
    },
    { ...minutes(1.5), everyMs: 2000 },
  );

rootSuite("the replacement of a working disk", "block devices", () => {
  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("replacement", { devices: true, faultyDisks: true }));
    incidents = new LabIncidents(cluster);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("leaves the old disk alone if the new disk does not store its writes", async () => {
    const { osd } = await diskOn("n2");
    const [before, disk] = [await infoOf(osd), await newDisk("n2")];
    for (const fault of ["write-errors", "lost-writes"] as const) {
      await lab.fault("n2", disk, fault);
      for (const options of [[], ["--erase-first"]]) {
        const { stderr } = await cluster.cli("n1", "disk", "replace", String(osd), disk, ...options);
        process.stdout.write(stderr);
        expect(stderr, `${fault} ${options}`).toContain("DISK_FAULTY");
      }
    }
    expect(await infoOf(osd)).toMatchObject({ uuid: before.uuid, up_from: before.up_from });
    await sh(`cmp -n 1073741824 ${disk} /dev/zero`, "n2");
    await unplug(lab, "n2", disk);
  });

  it("outlasts a long outage of the network, and then creates the new OSD", async () => {
    const [behind, { osd }] = [await diskOn("n2"), await diskOn("n3")];
    // The flag stands for the hours that a large disk needs to catch up.
    await sh(`ceph osd set norecover; microceph disk stop ${behind.osd}
      rados -p data put during /etc/passwd; microceph disk start ${behind.osd}`);
    const path = await newDisk("n3");
    await lab.api("n3", "POST", `/1.0/disks/${osd}/replace`, { path, add_first: false });
    await jobReaches("n3", ({ progress }) => progress >= 10);
    await lab.cut("n3");
    await jobReaches("n3", ({ step }) => step.includes("majority"));
    await delay(quorumWaitTimeoutMs + 5000);
    expect(await lastJob("n3")).toMatchObject({ state: "running" });
    await lab.heal();
    await sh("ceph osd unset norecover");
    expect(await jobReaches("n3", ({ state }) => state !== "running")).toMatchObject({ error: null });
    await cluster.healthy("n1");
    expect(await diskOn("n3")).toMatchObject({ osd, path });
    await sh("rados -p data get during - | cmp - /etc/passwd");
  });

  it("can go back to the disk that has left its only bay, when another disk dies", async () => {
    // Short logs make Ceph fill the new disk by backfill, as it does in a used cluster.
    await sh(`for option in osd_min_pg_log_entries osd_max_pg_log_entries osd_pg_log_trim_min; do ceph config set osd $option 2; done
      ceph osd erasure-code-profile set pair k=2 m=1 crush-failure-domain=host
      ceph osd pool create pair 4 erasure pair --autoscale-mode off; ceph osd pool application enable pair test`);
    const countObjects = async (expression: string): Promise<number> => {
      const program = `import hashlib, os, rados
objects = {str(n): hashlib.shake_128(bytes([n])).digest(200000) for n in range(64)}
with rados.Rados(conffile=os.environ["CEPH_CONF"]) as cluster, cluster.open_ioctx("pair") as pool:
  print(sum(${expression} for name, data in objects.items()))`;
      return Number(await lab.run("n1", ["python3", "-c", program], minutes(1.5)));
    };
    const countIntact = (): Promise<number> => countObjects("pool.read(name, 300000) == data");
    await countObjects("pool.write_full(name, data) == 0");
    await cluster.healthy("n1");
    const [old, dying] = [await diskOn("n2"), await diskOn("n3")];
    const { uuid } = await infoOf(old.osd);

    await unplug(lab, "n2", old.path);
    process.kill(await pidOf(lab, "n2", `osd.${old.osd}`), "SIGKILL");
    const path = await newDisk("n2");
    const swapped = await advised(new RegExp(`^microceph disk replace ${old.osd} ${path} --add-first$`));
    await sh("ceph osd set nobackfill");
    const replacement = Promise.allSettled([
      lab.run("n1", ["sh", "-c", String(swapped.action.command)], minutes(8)),
    ]);
    await jobReaches("n2", ({ step }) => step.includes("nobackfill"));
    expect(await infoOf(old.osd)).toMatchObject({ uuid });

    await lab.fault("n3", dying.path, "dead");
    process.kill(await pidOf(lab, "n3", `osd.${dying.osd}`), "SIGKILL");
    await sh("ceph osd unset nobackfill");
    const needed = await advised(new RegExp(`^microceph disk start ${old.osd}$`));
    // Ceph forgets what an OSD stores once the OSD is out.
    await sh(`ceph osd out ${old.osd}`);
    await plugIn(lab, "n2", old.path);
    await incidents.follow("n1", needed);
    await incidents.follow("n1", await advised(new RegExp(`osd lost ${dying.osd} `)));
    expect(await countIntact()).toBe(64);

    const dead = await advised(new RegExp(`^microceph disk replace ${dying.osd} `));
    const command = dead.action.command?.replace("PATH", await newDisk("n3")) ?? "";
    await sh(command);
    expect(await replacement).toMatchObject([{ status: "fulfilled" }]);
    expect(await cluster.cephJson<number[]>("n1", "osd", "ls")).not.toContain(old.osd);
    await sh("ceph crash archive-all");
    await cluster.healthy("n1");
    expect(await countIntact()).toBe(64);
  });
});

rootSuite("a disk that is added first", "block devices", () => {
  let old: string;

  beforeAll(async () => {
    lab = await Lab.up("add-first", { nodes: 1, admission: "approve" });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", ...(await lab.disk("n1", "1G", 2)));
    old = await newDisk("n1");
    const matches = `--osd-match "eq(@devnode,'${old}')" --db-match "eq(@devnode,'${await newDisk("n1")}')"`;
    await sh(`microceph disk add ${matches} --db-size 400MiB
      ceph osd pool create data 8; ceph osd pool application enable data test`);
    await cluster.put("n1", "data", "kept", "what must not be lost");
    await cluster.healthy("n1");
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("is the page's way to replace a working disk, and inherits the class and a DB partition", async () => {
    const [osd, next] = [await osdAt(old), await newDisk("n1")];
    await sh(`ceph osd crush rm-device-class ${osd}; ceph osd crush set-device-class nvme ${osd}`);
    await using web = await WebPage.open(lab, "n1");
    await web.go("Disks");
    await web.choose(`disk ${osd}`, "Replace");
    await web.sees("Afterwards", web.dialog);
    await web.sees("only then gives up the old disk", web.dialog);
    await web.inspect("disk-add-first");
    await web.confirm(`replace disk ${osd}`);
    expect(await jobReaches("n1", ({ state }) => state !== "running")).toMatchObject({ error: null });
    const added = String(await osdAt(next));
    expect(await cluster.cephJson<number[]>("n1", "osd", "ls")).not.toContain(osd);
    expect(await cluster.cephJson("n1", "osd", "metadata", added)).toMatchObject({
      bluefs_dedicated_db: "1",
    });
    expect(await sh(`ceph osd crush get-device-class ${added}`)).toContain("nvme");
    expect(await cluster.object("n1", "data", "kept")).toBe("what must not be lost");
  });

  it("can have the path of the absent disk, which still starts after a cancellation", async () => {
    await cluster.healthy("n1");
    const [{ osd, path }, next] = [await diskOn("n1"), await newDisk("n1")];
    await unplug(lab, "n1", path);
    process.kill(await pidOf(lab, "n1", `osd.${osd}`), "SIGKILL");
    await sh(`ceph osd down ${osd}; ceph osd set norecover; ceph osd set nobackfill; ln -s ${next} ${path}`);
    const replacement = cluster.cli("n1", "disk", "replace", String(osd), path, "--add-first");
    await Promise.race([replacement, jobReaches("n1", ({ step }) => step.includes("norecover"))]);
    expect(await lastJob("n1")).toMatchObject({ state: "running", error: null });
    await cluster.run("n1", "disk", "remove", String(osd), "--cancel");
    expect((await replacement).stderr).toMatch(/was kept.*CANCELLED.*microceph disk remove/s);
    const again = await cluster.cli("n1", "disk", "replace", String(osd), next, "--add-first");
    expect(again.stderr).toMatch(new RegExp(`DISK_IN_USE.*microceph disk remove ${osd}`, "s"));
    await sh(`rm ${path}; ceph osd unset norecover; ceph osd unset nobackfill`);
    await plugIn(lab, "n1", path);
    await cluster.run("n1", "disk", "restart", String(osd));
    await cluster.healthy("n1");
    expect(await cluster.object("n1", "data", "kept")).toBe("what must not be lost");
  });
});
