// Faults of disks and of Ceph's settings in a used cluster. Each yields one incident, whose advice leads back to health.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabAlerts } from "#test/lab/support/alerts.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { plugIn, unplug } from "#test/lab/support/disk-cable.ts";
import type { LabIncidents } from "#test/lab/support/incidents.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { followAdvice, quotedCommand } from "#test/lab/support/owner/follow-advice.ts";
import { OwnerCluster, sharePool } from "#test/lab/support/owner/owner-cluster.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";

rootSuite("incidents of disks and settings", "block devices", () => {
  let owner: OwnerCluster;
  let lab: Lab;
  let cluster: LabCluster;
  let incidents: LabIncidents;
  /** n1 serves this object and keeps an intact copy. A primary would repair its own copy at the next read. */
  let object: string;

  /** Ceph does not always start a requested scrub, so the request is repeated. */
  const scrubUntilDamaged = async (): Promise<void> => {
    const { pgid } = await cluster.cephJson<{ pgid: string }>("n1", "osd", "map", sharePool, object);
    await lab.waitFor(
      `a scrub to find the damage in ${pgid}`,
      async () => {
        if ((await cluster.ceph("n1", "health", "detail")).includes("OSD_SCRUB_ERRORS")) return true;
        await cluster.ceph("n1", "pg", "deep-scrub", pgid);
        return false;
      },
      { ...minutes(2), everyMs: 10_000 },
    );
  };

  beforeAll(async () => {
    owner = await OwnerCluster.up("inc-disks", { lab: { stateBytes: 2 ** 30 } });
    ({ lab, cluster, incidents } = owner);
    // A split can change the object's primary. It also discards a scrub's result, so no disk could be named.
    await cluster.stopAutoscaler("n1", sharePool);
    object = await owner.objectServedBy("n1");
    await cluster.ceph("n1", "config", "set", "osd", "bluestore_debug_inject_read_err", "true");
    await incidents.none("n1");
  });
  afterAll(() => owner?.down());
  stopAfterFailure();

  // This test runs first, so that no alert can stem from another fault.
  // Advice: DISK_FAILED
  it("names a disk that has lost its contents, alerts, and replaces it", async () => {
    using alerts = await LabAlerts.subscribe(cluster, "n1");
    const { osd, path } = await owner.diskOn("n2");
    const [spare = ""] = await lab.disk("n2", "1G");
    await cluster.ceph("n2", "daemon", `osd.${osd}`, "injectdataerr", sharePool, object);
    await scrubUntilDamaged();
    const { id } = await incidents.only("n1", "DISK_DAMAGED_DATA", `Disk ${basename(path)} in n2`);
    // An OSD that runs while its disk is erased crashes at a random moment.
    const pid = await pidOf(lab, "n2", `osd.${osd}`);
    process.kill(pid, "SIGSTOP");
    const erase = 'blkdiscard --force "$0" || dd if=/dev/zero of="$0" bs=1M count=512 oflag=direct';
    await lab.run("n2", ["sh", "-c", erase, path], minutes(1));
    process.kill(pid, "SIGKILL");
    const title = `Disk ${basename(path)} in n2 has failed (osd.${osd}).`;
    const incident = await incidents.only(
      "n1",
      "DISK_FAILED",
      title,
      `microceph disk replace ${osd} ${spare}`,
    );
    expect(incident.id).toBe(id);
    // The time of a member's inventory is the time at which its facts last changed.
    const published = async (): Promise<string | undefined> =>
      ((await lab.get("n1", "/1.0/disks/inventory")) as { location: string; asOf: string }[]).find(
        ({ location }) => location === "n2",
      )?.asOf;
    const afterRestarts = async (least: number): Promise<number> =>
      lab.waitFor(
        `${least} restarts of osd.${osd}`,
        async () => {
          const file = `${nodeStateDir}/supervisors/osd.${osd}/status`;
          const { restarts } = JSON.parse(await lab.run("n2", ["cat", file])) as { restarts: number };
          return restarts >= least ? restarts : undefined;
        },
        { ...minutes(2), everyMs: 1000 },
      );
    // The first attempts are reported with the last error of the process that was killed.
    await lab.waitFor(
      "the lasting cause",
      async () => /label/.test((await owner.diskOn("n2")).logLines?.join() ?? ""),
      minutes(1),
    );
    const restarts = await afterRestarts(4);
    const before = await published();
    expect(before).toBeDefined();
    await afterRestarts(restarts + 2);
    expect(await published()).toBe(before);
    expect(await owner.diskOn("n2")).toMatchObject({
      state: "waiting",
      logLines: [expect.stringMatching(/label/)],
    });
    await expect
      .poll(() => alerts.messages.at(-1), { timeout: 60_000 })
      .toMatchObject({ code: "DISK_FAILED", body: expect.stringContaining("disk replace") });
    await followAdvice(owner);
    // Ceph keeps the result of the scrub until the placement group is scrubbed again.
    const aftereffects = ["COPIES_DIFFER", "DAEMON_CRASHED"];
    await alerts.receive(`resolved osd:${osd}`);
    // The incident worsens if the damage was reported before the OSD died.
    expect(
      alerts.messages.filter(({ event, code }) => event !== "worsened" && !aftereffects.includes(code ?? "")),
    ).toMatchObject(["opened", "resolved"].map((event) => ({ event, incident: `osd:${osd}` })));
  });

  // Advice: OSD_STOPPED
  it("reports an OSD that an operator stopped, in the same words in every view", async () => {
    const { osd } = await owner.diskOn("n2");
    await cluster.run("n1", "disk", "stop", String(osd));
    const parts = ["2 of 3 copies remain. Another failure on n1 or n3", "cannot restore the missing copies"];
    const incident = await incidents.only("n1", "OSD_STOPPED", `osd.${osd} on n2`, ...parts);
    expect(await incidents.only("n3", "OSD_STOPPED", ...parts)).toMatchObject({
      id: incident.id,
      planned: true,
    });
    const [status, doctor, plan] = await Promise.all(
      ["status", "doctor", "plan"].map((view) => cluster.cli("n1", view)),
    );
    for (const text of [status?.stderr, doctor?.stdout, plan?.stdout]) {
      expect(text).toContain(incident.title);
      expect(text).toContain(incident.action.command);
    }
    await followAdvice(owner);
  });

  // Advice: DISK_MISSING
  it("names a disk whose cable has come loose", async () => {
    const { osd, path } = await owner.diskOn("n1");
    await unplug(lab, "n1", path);
    process.kill(await pidOf(lab, "n1", `osd.${osd}`), "SIGKILL");
    await incidents.only("n1", "DISK_MISSING", `in n1 has disappeared (osd.${osd})`);
    await owner.write("while-missing", 3);
    const reconnect = () => plugIn(lab, "n1", path);
    await followAdvice(owner, { acts: [{ when: /^Check the disk's cables/, does: reconnect }] });
  });

  // Advice: DAEMON_CRASHED
  it("names an OSD that has crashed once", async () => {
    const { osd } = await owner.diskOn("n1");
    process.kill(await pidOf(lab, "n1", `osd.${osd}`), "SIGABRT");
    await incidents.only("n1", "DAEMON_CRASHED", `osd.${osd} on n1 has crashed`);
    await followAdvice(owner);
  });

  // Advice: FLAGS_SET
  it("reports forgotten flags, and says that a pause blocks the clients", async () => {
    await cluster.ceph("n1", "osd", "set", "noout");
    await cluster.ceph("n1", "osd", "set", "pause");
    await incidents.only("n1", "FLAGS_SET", "pause and noout", "All reads and writes wait.");
    await followAdvice(owner);
  });

  it("reports a flag on one host", async () => {
    await cluster.ceph("n1", "osd", "set-group", "noout", "n3");
    await incidents.only("n1", "FLAGS_SET", "noout on n3");
    await followAdvice(owner);
  });

  // Advice: TOO_FEW_DISKS
  it("reports a pool that has more copies than there are hosts", async () => {
    await cluster.ceph("n1", "osd", "pool", "set", sharePool, "size", "4");
    await incidents.only("n1", "TOO_FEW_DISKS", `pool ${sharePool}`, "3 of 4 copies");
    const acts = [quotedCommand(owner, "If you accept fewer copies", { N: "3", POOL: sharePool })];
    await followAdvice(owner, { acts });
  });

  // Advice: POOL_FULL
  it("reports a pool that has used up its quota", async () => {
    await cluster.ceph("n1", "osd", "pool", "set-quota", sharePool, "max_bytes", "1");
    await incidents.only("n1", "POOL_FULL", `pool ${sharePool}`, "0 removes the quota");
    await followAdvice(owner, { acts: [quotedCommand(owner, "Raise the quota", { SIZE: "0" })] });
  });

  // Advice: SYSTEM_DISK_FULL
  it("names the host whose system disk is filling up", async () => {
    const ballast = `${nodeStateDir}/ballast`;
    // Ceph reports an error below 5 % of free space.
    const fill = 'fallocate -l $(($(df -B1 --output=avail "$0" | tail -1) - 40000000)) "$1"';
    await lab.run("n3", ["sh", "-c", fill, nodeStateDir, ballast]);
    await incidents.only("n1", "SYSTEM_DISK_FULL");
    const when = /^Free up space on n3, in the file system of the state directory/;
    await followAdvice(owner, { acts: [{ when, does: () => lab.run("n3", ["rm", ballast]) }] });
  });

  // Advice: DISK_DAMAGED_DATA
  it("names the disk on which a scrub found an unreadable copy", async () => {
    const { osd } = await owner.diskOn("n3");
    await cluster.ceph("n3", "daemon", `osd.${osd}`, "injectdataerr", sharePool, object);
    await scrubUntilDamaged();
    await incidents.only("n1", "DISK_DAMAGED_DATA", `in n3 has returned damaged data (osd.${osd})`);
    await followAdvice(owner);
  });

  it("says that a disk has no LED, and names the disk", async () => {
    const { osd, path } = await owner.diskOn("n2");
    const { exitCode, stderr } = await cluster.cli("n1", "disk", "locate", `osd.${osd}`);
    expect(exitCode).toBe(4);
    expect(stderr).toContain("not in an enclosure");
    expect(stderr).toContain(basename(path));
  });

  // Advice: DISK_FAILING
  it("names a disk that had I/O errors, although its OSD runs again", async () => {
    const { osd, path } = await owner.diskOn("n3");
    const [spare = ""] = await lab.disk("n3", "1G");
    const pid = await pidOf(lab, "n3", `osd.${osd}`);
    // A loop device turns the refusal to write to an immutable file into EIO.
    const file = readFileSync(`/sys/class/block/${basename(path)}/loop/backing_file`, "utf8").trim();
    execFileSync("chattr", ["+i", file]);
    try {
      await lab.waitFor(
        `osd.${osd} to crash`,
        async () => {
          await owner.write("during-errors", 4, 100_000);
          return (await pidOf(lab, "n3", `osd.${osd}`).catch(() => null)) !== pid;
        },
        { ...minutes(0.5), everyMs: 1000 },
      );
    } finally {
      execFileSync("chattr", ["-i", file]);
    }
    const title = `Disk ${basename(path)} in n3 is failing (osd.${osd}).`;
    // The OSD logs one error or several, depending on how many writes fail before it aborts.
    await incidents.only("n1", "DISK_FAILING", title, "I/O or checksum error", "all its copies", spare);
    await followAdvice(owner);
  });
});
