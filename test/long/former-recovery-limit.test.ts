// Version 0.3.0 is killed while it has raised the recovery limit of its OSDs, and the current version takes over.
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { labConfig } from "#scripts/lab/node-daemon.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";

labSuite("the recovery limit of version 0.3.0", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "recovery-limit-"));
  const poll = { timeout: 60_000, interval: 1000 };
  let lab: Lab;

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(4));
  /** The limit that the OSD enforces, whatever its configuration says. */
  const limit = async (): Promise<number> =>
    Number(/"max_allowed": (\d+)/.exec(await sh("ceph daemon osd.2 dump_recovery_reservations"))?.[1]);
  const writeCost = (): Promise<string> =>
    sh("ceph daemon osd.2 config get bluestore_throttle_cost_per_io_hdd");

  beforeAll(async () => {
    // That version would take the lab's own limit for the owner's tuning.
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(directory.path, "ceph.conf");
    const settings = readFileSync(labConfig, "utf8").replace(/^osd recovery max active.*/m, "");
    writeFileSync(process.env.MICROCEPH_LAB_CEPH_CONFIG, settings);
    useVersion("ab3db65");
    lab = await Lab.up("pace", { nodes: 1 });
    await sh(`microceph cluster bootstrap; microceph disk add loop,1G,3; microceph pool create copies --pg-num 8
      rados -p copies put kept /etc/hostname; ceph osd set noout; ceph osd set noup; ceph osd down 1`);
  }, 300_000);

  afterAll(async () => {
    useVersion("current");
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await lab?.down();
    directory.remove();
  });

  it("is removed from the running OSDs", async () => {
    await expect.poll(limit, poll).toBe(6);
    await lab.kill("n1", "daemon");
    await sh("ceph config set osd osd_max_backfills 4");
    expect([await limit(), await writeCost()]).toEqual([6, expect.stringContaining('"100000"')]);
    useVersion("current");
    await lab.start("n1");
    await expect.poll(limit, poll).toBe(4);
    await expect.poll(writeCost, poll).toContain('"670000"');
  });
});
