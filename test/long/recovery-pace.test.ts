// The speed of recovery follows the clients. The OSDs have Ceph's own limits, because the lab's would count as tuning.
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { nodeStateDir } from "../../scripts/lab/layout.ts";
import { labConfig } from "../../scripts/lab/node-daemon.ts";
import { cephPaths } from "../../src/ceph/config/ceph-paths.ts";
import { restoreTimers, useBuildTimers } from "../../src/ceph/daemons/build-timers.ts";
import { osdState } from "../../src/ceph/daemons/osd/osd.ts";
import { tunableOf } from "../../src/ceph/plan/memory-budget.ts";
import { setRecoveryLimit } from "../../src/features/cluster/config/recovery-limit.ts";
import { applyTarget } from "../../src/features/cluster/memory/daemon-targets.ts";
import { osdId } from "../../src/ids/ids.ts";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import { rootSuite } from "../lab/support/lab-suite.ts";

rootSuite("the pace of recovery", "shares", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "recovery-pace-"));
  const poll = { timeout: 60_000, interval: 1000 };
  let lab: Lab;
  let cluster: LabCluster;

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(4));
  /** The limit that the OSD enforces, whatever its configuration says. */
  const limit = async (): Promise<number> =>
    Number(/"max_allowed": (\d+)/.exec(await sh("ceph daemon osd.2 dump_recovery_reservations"))?.[1]);

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(directory.path, "ceph.conf");
    // Short logs make Ceph backfill, as it does for a new disk.
    const shortLogs = "osd min pg log entries = 5\nosd max pg log entries = 5\nosd pg log trim min = 1";
    const settings = readFileSync(labConfig, "utf8")
      .replace(/^osd recovery max active.*/m, shortLogs)
      .replace(/^osd memory target.*/m, "");
    writeFileSync(process.env.MICROCEPH_LAB_CEPH_CONFIG, settings);
    lab = await Lab.up("pace", { nodes: 1 });
    cluster = new LabCluster(lab);
    await sh(`microceph cluster bootstrap; microceph disk add loop,4G,3; microceph pool create copies --pg-num 8
      ceph osd erasure-code-profile set coded k=2 m=1 crush-failure-domain=osd
      ceph osd pool create coded 8 8 erasure coded --autoscale-mode=off; ceph osd pool application enable coded rados
      microceph enable rgw; microceph share create photos --no-vip
      ceph osd set noout; ceph osd set noup; ceph osd down 1`);
  }, 300_000);

  afterAll(async () => {
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await lab?.down();
    directory.remove();
  });

  it("is high without clients, and low while a client writes in bulk", async () => {
    await expect.poll(limit, poll).toBe(6);
    const writing = sh(`head -c 16M /dev/urandom >/run/large
      until [ -e /run/enough ]; do rados -p copies put large /run/large; done`);
    try {
      await expect.poll(limit, poll).toBe(1);
    } finally {
      await sh("touch /run/enough");
      await writing;
    }
    await expect.poll(limit, poll).toBe(6);
  });

  it("does not mistake idle gateways and their probes for clients", async () => {
    const limits = await sh(
      "for n in $(seq 30); do ceph daemon osd.2 config get osd_max_backfills; sleep 1; done",
    );
    expect(limits.match(/"6"/g)?.length, limits).toBeGreaterThanOrEqual(24);
  });

  it("gives way to a limit that the owner has set while microcephd was dead", async () => {
    await expect.poll(limit, poll).toBe(6);
    await lab.kill("n1", "daemon");
    await sh("ceph config set osd osd_max_backfills 4");
    await lab.start("n1");
    await expect.poll(limit, poll).toBe(4);
    await sh("ceph config rm osd osd_max_backfills");
  });

  it("rebuilds replicas and erasure-coded data while the limit changes, and restores the limit", async () => {
    await sh(`for pool in copies coded; do
        rados -p $pool bench 60 write -b 16384 --max-objects 3000 --no-cleanup
      done`);
    await expect.poll(limit, poll).toBe(6);
    await sh(`head -c 16M /dev/urandom >/run/large; ceph osd unset noup; ceph osd unset noout
      while ceph pg stat | grep -E 'degraded|backfill'; do rados -p copies put large /run/large; sleep 3; done`);
    await cluster.healthy("n1");
    await expect.poll(limit, poll).toBe(2);
    expect.soft(await sh("ceph log last 1000 warn")).not.toContain("did not take effect");
    expect.soft(await cluster.cephJson("n1", "crash", "ls")).toEqual([]);
    // `rados bench` compares the contents, for which it now needs the rebuilt OSD.
    await sh(`ceph osd set noout; ceph osd set noup; ceph osd down 3
      for pool in copies coded; do rados -p $pool bench 60 seq; done`);
  });

  it("lets an OSD start while its limit, its memory target and its timers keep changing", async () => {
    const paths = cephPaths(`/proc/${lab.hosts.node("n1").holder}/root${nodeStateDir}`);
    const socket = paths.adminSocket("osd", 2);
    const memory = tunableOf("osd") ?? expect.unreachable();
    const readState = (): Promise<string | undefined> => osdState({ paths }, osdId(2));
    let changes = 0;
    const changeSettings = async (): Promise<string | undefined> => {
      const isEven = ++changes % 2 === 0;
      // These requests fail for as long as the OSD does not answer.
      await Promise.allSettled([
        setRecoveryLimit(socket, isEven ? 1 : 6),
        applyTarget(socket, memory, 2 ** 30 + changes),
        (isEven ? useBuildTimers : restoreTimers)(paths, "osd", "2"),
      ]);
      return readState();
    };
    await sh("ceph osd unset noup");
    const osd = lab.processes("n1").find(({ args }) => args.join(" ").includes("ceph-osd -f -i 2 "));
    process.kill(osd?.pid ?? expect.unreachable(), "SIGKILL");
    await expect.poll(readState, { ...poll, interval: 5 }).toBeUndefined();
    await expect.poll(changeSettings, { ...poll, interval: 5 }).toBe("active");
  });
});
