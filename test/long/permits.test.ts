// Operations that stop or erase something overlap on three hosts with slow disks, while a client writes.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { CheckedData, monitorCommands } from "#test/lab/support/checked-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { makeHealthy, trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

interface OsdMap {
  readonly epoch: number;
  readonly osds: readonly { readonly osd: number; readonly up: number; readonly uuid: string }[];
}

rootSuite("overlapping stops", "block devices", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let data: CheckedData;

  const osdMap = (): Promise<OsdMap> => cluster.cephJson<OsdMap>("n1", "osd", "dump");
  const osdOf = async (host: string): Promise<string> =>
    (await cluster.ceph("n1", "osd", "ls-tree", host)).trim();
  const microceph = (host: string, ...args: string[]) => lab.exec(host, ["microceph", ...args], minutes(20));
  const maintenance = (host: string, ...args: string[]) => microceph(host, "cluster", "maintenance", ...args);

  async function slowDisk(host: string, size: string): Promise<string> {
    const [disk = ""] = await lab.disk(host, size);
    await lab.fault(host, disk, "hard-disk");
    return disk;
  }

  async function startRestart(host: string): Promise<string> {
    await lab.api(host, "POST", "/1.0/cluster/restart", { service: "osd" });
    return (
      ((await lab.get(host, "/1.0/jobs")) as Job[]).findLast(({ kind }) => kind === "cluster.restart")?.id ??
      ""
    );
  }

  async function jobsOf(host: string, kind: string): Promise<Job[]> {
    return ((await lab.get(host, "/1.0/jobs")) as Job[]).filter((job) => job.kind === kind);
  }

  function jobCounts(kind: string): Promise<number[]> {
    return Promise.all(trio.map(async (host) => (await jobsOf(host, kind)).length));
  }

  function ended(host: string, id: string): Promise<Job> {
    const check = async (note: (seen: unknown) => void): Promise<Job | undefined> => {
      const job = (await lab.get(host, `/1.0/jobs/${id}`)) as Job;
      note(job);
      return job.state === "running" ? undefined : job;
    };
    return lab.waitFor("the rolling restart to end", check, { ...minutes(20), everyMs: 2_000 });
  }

  function shown(code: string, part: string): Promise<boolean> {
    const check = async (note: (seen: unknown) => void): Promise<boolean> => {
      const { conditions } = await lab.cephStatus("n1");
      note(conditions);
      return conditions.some((one) => one.code === code && one.text.includes(part));
    };
    return lab.waitFor(`status to report ${code} with "${part}"`, check, minutes(2));
  }

  /** Reads every OSD map since an epoch, so that no short outage is missed. */
  async function mostDownSince(first: number): Promise<number> {
    const requests = Array.from({ length: (await osdMap()).epoch - first + 1 }, (_, index) => ({
      prefix: "osd dump",
      epoch: first + index,
    }));
    const maps = (await monitorCommands(lab, "n1", requests)) as OsdMap[];
    return Math.max(...maps.map(({ osds }) => osds.filter(({ up }) => !up).length));
  }

  beforeAll(async () => {
    lab = await Lab.up("permits", { nodes: 3, faultyDisks: true, steps: true });
    cluster = new LabCluster(lab);
    await makeHealthy(cluster, async (host) => [await slowDisk(host, "2G")]);
    data = new CheckedData(lab, "n1");
    await data.write("data", 48 * 2 ** 20);
  }, 900_000);

  afterAll(() => lab?.down());

  it("runs three replacements, a maintenance and a rolling restart with one host down at a time", async () => {
    const before = await osdMap();
    const plans = [];
    for (const host of trio) plans.push({ host, osd: await osdOf(host), disk: await slowDisk(host, "3G") });
    const writer = await data.startWriter(["data"]);
    const maintain = async () => {
      const entered = await maintenance("n3", "enter", "n3", "--stop-osds");
      expect(await maintenance("n3", "exit", "n3")).toMatchObject({ exitCode: 0 });
      return entered;
    };
    const replace = async ({ host, osd, disk }: { host: string; osd: string; disk: string }) => {
      const first = await microceph(host, "disk", "replace", osd, disk, "--erase-first", "--yes");
      if (first.exitCode !== 4) return first;
      process.stderr.write(`The replacement on ${host} was refused: ${first.stderr}`);
      expect(first.stderr).toContain("maintenance");
      await maintained;
      return microceph(host, "disk", "replace", osd, disk, "--erase-first", "--yes");
    };
    const replacing = Promise.all(plans.map(replace));
    const maintained = maintain();
    const [replaced, entered, restarted] = await Promise.all([
      replacing,
      maintained,
      startRestart("n2").then((id) => ended("n2", id)),
      shown("PERMIT_AWAITED", "a disk replacement"),
    ]);
    const report = await writer.stop();
    process.stderr.write(`${JSON.stringify({ maintenance: entered.stdout, restarted, report })}\n`);

    expect(replaced).toMatchObject(trio.map(() => ({ exitCode: 0 })));
    if (entered.exitCode !== 0) expect(entered.stdout).toContain("cannot be safely stopped");
    expect(restarted).toMatchObject({ state: "success" });
    await cluster.healthy("n1");
    const uuids = [...before.osds, ...(await osdMap()).osds].map(({ uuid }) => uuid);
    expect(new Set(uuids).size).toBe(6);
    expect(await mostDownSince(before.epoch)).toBe(1);
    expect(report.errors).toEqual([]);
    await data.verify();
    await cluster.settled("n1");
  }, 1_800_000);

  it("refuses one of two maintenances, and every restart beside the other", async () => {
    const { epoch } = await osdMap();
    const hosts = ["n2", "n3"];
    const results = await Promise.all(hosts.map((host) => maintenance(host, "enter", host, "--stop-osds")));
    expect(results.map(({ exitCode }) => exitCode).sort(), JSON.stringify(results)).toEqual([0, 4]);
    const host = hosts[results.findIndex(({ exitCode }) => exitCode === 0)] ?? "";
    const advice = `microceph cluster maintenance exit ${host}`;
    for (const command of [
      ["disk", "restart", await osdOf("n1")],
      ["restart", "mon"],
      ["cluster", "upgrade", "run", "--all", "--dry-run"],
    ]) {
      const { exitCode, stderr } = await microceph("n1", ...command);
      expect([exitCode, stderr], command.join(" ")).toEqual([4, expect.stringContaining(advice)]);
    }
    const check = () => microceph("n1", "cluster", "upgrade", "check");
    await expect
      .poll(check, { timeout: 60_000, interval: 1000 })
      .toMatchObject({ exitCode: 4, stderr: expect.stringContaining("not active with all replicas") });
    await data.verify();
    await cluster.run("n1", "cluster", "maintenance", "exit", host);
    await cluster.run("n1", "disk", "restart", await osdOf("n1"));
    await cluster.healthy("n1");
    expect(await check()).toMatchObject({ exitCode: 0 });
    expect(await mostDownSince(epoch)).toBe(1);
  }, 900_000);

  it("restarts each OSD once although the leader is killed while it receives the request", async () => {
    const { name: leader } = await cluster.holder("n1");
    const asked = trio.find((host) => host !== leader) ?? "";
    const before = await jobCounts("disk.restart");
    await lab.crashAtStep(leader, /kv job\//);
    const id = await startRestart(asked);
    await lab.waitFor("the leader's death", async () => lab.crashedAt(leader), minutes(5));
    await cluster.holder(asked, ({ name }) => name !== leader);
    await lab.start(leader);
    const { error } = await ended(asked, id);
    expect(error, `${lab.crashedAt(leader)?.name}\n${lab.logs(40)}`).toBeNull();
    expect(await jobCounts("disk.restart")).toEqual(before.map((count) => count + 1));
  }, 900_000);

  it("replaces each key once although the leader that runs the rotation is killed", async () => {
    const { name: leader } = await cluster.holder("n1");
    const others = trio.filter((host) => host !== leader);
    const rotation = microceph(leader, "cluster", "rotate-keys");
    const restartElsewhere = async (): Promise<{ host: string; id: string } | undefined> => {
      for (const host of others) {
        const job = (await jobsOf(host, "service.restart")).find(({ state }) => state === "running");
        if (job !== undefined) return { host, id: job.id };
      }
      return undefined;
    };
    const { host, id } = await lab.waitFor("a restart", restartElsewhere, { ...minutes(3), everyMs: 100 });
    await lab.kill(leader, "daemon");
    await ended(host, id);
    await lab.start(leader);
    await rotation;
    const [job] = await jobsOf(leader, "cluster.rotate-keys");
    const { error, result } = await ended(leader, job?.id ?? "");
    expect(error).toBeNull();
    const { renewed } = result as { readonly renewed: readonly string[] };
    const restarts = (await Promise.all(trio.map((one) => jobsOf(one, "service.restart")))).flat();
    expect(restarts.filter(({ state }) => state === "success")).toHaveLength(
      renewed.filter((entity) => /^(?:mgr|mds)\./.test(entity)).length,
    );
    await data.verify();
  }, 900_000);

  it("keeps a silent member's permit until the owner ends it, and then stops that member's job", async () => {
    const osd = await osdOf("n1");
    await cluster.run("n1", "disk", "stop", osd);
    const id = await startRestart("n3");
    await shown("PERMIT_HELD", "cluster.restart on n3");
    await lab.kill("n3", "daemon");
    await shown("PERMIT_HELD", `microceph jobs cancel ${id}`);
    await cluster.run("n1", "disk", "restart", osd);
    const second = await startRestart("n2");
    await shown("PERMIT_AWAITED", "cluster.restart on n2");
    expect(await cluster.run("n1", "jobs", "cancel", id)).toContain("CANCELLED");
    await lab.start("n3");
    expect(await ended("n3", id)).toMatchObject({ error: { code: "CANCELLED" } });
    await ended("n2", second);
    await cluster.settled("n1");
    await data.verify();
  }, 900_000);
});
