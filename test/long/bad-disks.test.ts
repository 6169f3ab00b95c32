// A cluster with an SMB share at its virtual IP, on disks that are slow, fail or lose power. Ceph has its default timers.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { activateMdsOn } from "#test/lab/support/active-mds.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDefaultTimers } from "#test/lab/support/default-timers.ts";
import { healthyTrio, trio } from "#test/lab/support/healthy-trio.ts";
import { LabIncidents, textOf } from "#test/lab/support/incidents.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { watchWhile } from "#test/lab/support/watch-lease.ts";

const client = "n4";
const contentOf = (name: string): string => `${name}\n`.repeat(1000);

rootSuite("a share on bad disks", "block devices", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "bad-disks-"));
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;
  let incidents: LabIncidents;
  let vip: string;
  let attempts = 0;
  const acknowledged: string[] = [];

  /** Writes a new file, and returns whether the gateway has acknowledged it. */
  async function writeFile(seconds = 20): Promise<boolean> {
    const name = `file${++attempts}`;
    const put = ["timeout", String(seconds), ...smb.command("alice", "work"), "-c", `put - ${name}`];
    const { exitCode } = await lab.exec(client, put, { ...minutes(1), input: contentOf(name) });
    if (exitCode === 0) acknowledged.push(name);
    return exitCode === 0;
  }

  async function roles(): Promise<object> {
    const { nodes } = (await lab.get("n1", "/1.0/services/smb")) as PlacedReport;
    const { osds } = await cluster.cephJson<{ osds: { up: number; up_from: number }[] }>("n1", "osd", "dump");
    const { holder, epoch } = (await lab.mesh("n1")).lease;
    return {
      ...{ holder, epoch, gateways: nodes.map(({ node }) => node) },
      osds: osds.map(({ up, up_from }) => [up, up_from]),
      monitors: await cluster.monitors("n1"),
    };
  }

  async function untilWritable(event: string, wait = minutes(1), began = performance.now()): Promise<void> {
    await lab.waitFor("the share to accept a file", () => writeFile(4), wait);
    process.stderr.write(
      `${event}: a file was accepted after ${Math.round(performance.now() - began)} ms.\n`,
    );
  }

  async function writeFor(seconds: number, timeoutSeconds?: number): Promise<void> {
    for (const end = performance.now() + 1000 * seconds; performance.now() < end;)
      expect(await writeFile(timeoutSeconds)).toBe(true);
  }

  async function expectAllFiles(): Promise<void> {
    const gets = acknowledged.map((name) => `get ${name} -`).join(";");
    const read = await lab.run(client, [...smb.command("alice", "work"), "--stderr", "-c", gets], minutes(2));
    expect(acknowledged.filter((name) => !read.includes(contentOf(name)))).toEqual([]);
    process.stderr.write(`All ${acknowledged.length} acknowledged files are intact.\n`);
  }

  /** The hosts that have the virtual IP on an interface. */
  async function holders(): Promise<string[]> {
    const lists = await Promise.all(
      trio.map((host) => lab.run(host, ["ip", "-o", "addr", "show", "to", vip])),
    );
    return trio.filter((_, index) => lists[index] !== "");
  }

  const monitorOf = (host: string): number | undefined =>
    lab.processes(host).find(({ args }) => args[0]?.endsWith("ceph-mon"))?.pid;
  const othersThan = (host: string): string[] => trio.filter((other) => other !== host);

  /** Gives the leader the virtual IP, the gateway, the active MDS and the active manager. Returns its name. */
  async function loadLeader(): Promise<string> {
    const { lease, members } = await lab.mesh("n1");
    const host = members.find(({ id }) => id === lease.holder)?.name ?? "";
    await activateMdsOn(cluster, host);
    await lab.waitFor(
      `${host} to have the active manager and the virtual IP`,
      async () => {
        const manager = (await cluster.cephJson<{ active_name: string }>(host, "mgr", "stat")).active_name;
        if (manager !== host && manager !== "") await cluster.ceph(host, "mgr", "fail", manager);
        if ((await holders()).join() === host) return manager === host;
        await Promise.all(othersThan(host).map((other) => lab.exec(other, ["pkill", "-ox", "keepalived"])));
        return false;
      },
      { ...minutes(2), everyMs: 4000 },
    );
    await untilWritable("The planned move");
    await cluster.settled(host);
    return host;
  }

  /** Fails the system disk of `host`. Another host must then serve all files, and one incident must name the disk. */
  async function expectTakeover(host: string, fault: "hang" | "dead"): Promise<void> {
    const began = performance.now();
    await lab.fault(host, "system", fault);
    await lab.waitFor(`${host} to lose the address`, async () => !(await holders()).includes(host), {
      deadlineMs: 30_000,
      everyMs: 500,
    });
    await untilWritable(`The fault "${fault}" on ${host}`, minutes(1), began);
    await writeFor(10);
    await expectAllFiles();
    expect(await holders()).toHaveLength(1);
    const title = `The system disk of ${host} ${fault === "hang" ? "does not respond" : "cannot be written"}`;
    const incident = await incidents.only(othersThan(host)[0] ?? "", "SYSTEM_DISK_FAILED", title);
    expect(textOf(incident)).not.toMatch(/start the host|shares are offline|takes over/);
  }

  /** Expects that `host` rejoins without a command, and leaves the address and the gateway to its successor. */
  async function expectReturn(host: string, bringBack: () => Promise<void>): Promise<void> {
    const successor = await holders();
    await bringBack();
    await cluster.formed(trio);
    await incidents.none(host);
    await expect
      .poll(() => trio.filter((one) => lab.processes(one).some(({ args }) => args[0]?.includes("smbd"))), {
        timeout: 60_000,
      })
      .toEqual(successor);
    expect(await holders()).toEqual(successor);
    expect(await writeFile()).toBe(true);
  }

  async function powerCycle(host: string): Promise<void> {
    await lab.cutPower(host);
    await lab.start(host);
    // The monitor may have reported its crash on the dead disk, which stays an incident until it is acknowledged.
    await cluster.ceph(othersThan(host)[0] ?? "", "crash", "archive-all");
  }

  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    for (const host of trio) {
      const report = "timeout 5 microceph status; timeout 5 microceph history | tail -n 12; ps -eo stat,comm";
      const { stdout } = await lab.exec(host, ["sh", "-c", report]).catch(() => ({ stdout: "" }));
      process.stderr.write(`--- ${host}\n${stdout}\n`);
    }
    process.stderr.write(lab.logs());
  }, 120_000);

  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    directory.remove();
  });

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(directory.path);
    ({ lab, cluster } = await healthyTrio("bad-disks", { devices: true, faultyDisks: true }));
    await lab.add(client, { bare: true });
    const { ip } = await lab.node(client);
    vip = ip.replace(/\.\d+$/, ".100");
    smb = new SmbClient(lab, client, vip);
    incidents = new LabIncidents(cluster);
    await addUser(lab, "n2", "alice");
    await cluster.run("n3", "share", "create", "work", "--client", ip, "--vip", `${vip}/24`);
    await cluster.run("n3", "enable", "ingress", "--vip", `${vip}/24`, "--count", "3");
    await untilWritable("The start", minutes(2));
    await cluster.settled("n1");
  }, 600_000);

  it("moves no role while the system disks are slow", async () => {
    const before = await roles();
    for (const host of trio) await lab.fault(host, "system", "slow-flushes 100 1500 30");
    onTestFinished(async () => {
      await Promise.all(trio.map((host) => lab.fault(host, "system", "none")));
    });
    // Each write opens a new connection, which waits for several Paxos rounds of up to seven seconds.
    const { watched } = await watchWhile(lab, trio, () => writeFor(60, 40));
    expect([...watched.presence.keys()].filter((seen) => seen.endsWith("failed"))).toEqual([]);
    expect(await roles()).toEqual(before);
    // The answer can be unknown for a while, for example while placement groups are peering.
    const survives = await lab.waitFor(
      "the cluster to say which failures it survives",
      async (note) => {
        const { headroom } = await lab.cephStatus("n1");
        note(headroom?.survives.text);
        return headroom?.survives.hosts !== null && headroom?.survives;
      },
      { ...minutes(2), everyMs: 1000 },
    );
    expect(survives).toMatchObject({ hosts: 1, slowHosts: trio });
  });

  it("moves the share while the leader's system disk hangs", async () => {
    const host = await loadLeader();
    await expectTakeover(host, "hang");
    await expectReturn(host, () => lab.fault(host, "system", "none"));
  }, 600_000);

  it("moves the share when the leader's system disk dies", async () => {
    const host = await loadLeader();
    await expectTakeover(host, "dead");
    await expectReturn(host, () => powerCycle(host));
  }, 600_000);

  it("moves nothing while all system disks hang", async () => {
    const [before, monitors] = [await holders(), trio.map((host) => monitorOf(host))];
    await Promise.all(trio.map((host) => lab.fault(host, "system", "hang")));
    try {
      for (const end = performance.now() + 20_000; performance.now() < end; await writeFile(2))
        expect(await holders()).toEqual(before);
    } finally {
      await Promise.all(trio.map((host) => lab.fault(host, "system", "none")));
    }
    await untilWritable("The return of all disks");
    await incidents.none("n1");
    expect(trio.map((host) => monitorOf(host))).toEqual(monitors);
  });

  it("names a system disk that hangs while the quorum needs its host", async () => {
    const monitor = monitorOf("n2");
    await lab.cutPower("n3");
    await lab.fault("n2", "system", "hang");
    try {
      const { headroom } = await lab.waitFor(
        "an incident to name the system disk",
        async (note) => {
          const status = await lab.cephStatus("n1");
          note(status.incidents);
          return status.incidents?.some(({ title }) => title.startsWith("The system disk of n2")) && status;
        },
        minutes(1.5),
      );
      expect(headroom?.survives.text).toMatch(/^unknown/);
      expect(monitorOf("n2")).toBe(monitor);
    } finally {
      await lab.fault("n2", "system", "none");
      await lab.start("n3");
    }
    await cluster.formed(trio);
    await untilWritable("The return of the disk and the host", minutes(3));
    await incidents.none("n1");
  }, 600_000);

  it("leaves the share on a host without microcephd, until its system disk dies too", async () => {
    const [host = ""] = await holders();
    await lab.kill(host, "daemon");
    await writeFor(15);
    expect(await holders()).toEqual([host]);
    await expectTakeover(host, "dead");
    await expectReturn(host, () => powerCycle(host));
  }, 600_000);

  it("moves the share away from a gateway that hangs", async () => {
    const [host = ""] = await holders();
    await lab.run(host, ["pkill", "-STOP", "^smbd"]);
    await untilWritable("The hang of the gateway", minutes(1.25));
    expect(await holders()).not.toContain(host);
    await expectAllFiles();
  });

  it("keeps the share online while the system disk of its host is full", async () => {
    const [host = ""] = await holders();
    await cluster.settled(host);
    await lab.fill(host);
    try {
      // Samba can accept a few more connections, so a single write does not show that the share has recovered.
      const acceptsFiles = (): Promise<boolean> =>
        writeFor(20).then(
          () => true,
          () => false,
        );
      await lab.waitFor("the share to accept files for 20 seconds", acceptsFiles, minutes(2));
      await expectAllFiles();
      const [holder, ...others] = await holders();
      process.stderr.write(`The disk of ${host} is full, and ${holder} has the address.\n`);
      expect(others).toEqual([]);
      await incidents.only(
        othersThan(host)[0] ?? "",
        "SYSTEM_DISK_FULL",
        `The system disk of ${host} is full`,
      );
    } finally {
      await lab.drain(host);
    }
    await cluster.settled(host);
  }, 600_000);

  it("keeps every acknowledged file when all hosts lose power", async () => {
    const enough = acknowledged.length + 20;
    let hasPower = true;
    const writers = [1, 2, 3].map(async () => {
      while (hasPower) await writeFile();
    });
    await expect.poll(() => acknowledged.length, { timeout: 120_000 }).toBeGreaterThan(enough);
    await lab.cutPower(...trio);
    hasPower = false;
    await Promise.all([...writers, ...trio.map((host) => lab.start(host))]);
    await lab.waitFor("the share to accept a file again", () => writeFile(), minutes(4));
    await expectAllFiles();
  }, 600_000);
});
