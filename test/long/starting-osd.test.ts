// Some options deadlock an OSD if they change while it opens its store. These are the options that microcephd changes.
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { restoreTimers, useBuildTimers } from "#ceph/daemons/build-timers.ts";
import { osdState } from "#ceph/daemons/osd/osd.ts";
import { tunableOf } from "#ceph/plan/memory-budget.ts";
import { applyTarget } from "#features/cluster/memory/daemon-targets.ts";
import { osdId } from "#ids/ids.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { labConfig } from "#scripts/lab/node-daemon.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

rootSuite("a starting OSD", "mounts", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "starting-osd-"));
  const poll = { timeout: 60_000, interval: 5 };
  let lab: Lab;

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(directory.path, "ceph.conf");
    const settings = readFileSync(labConfig, "utf8").replace(/^osd memory target.*/m, "");
    writeFileSync(process.env.MICROCEPH_LAB_CEPH_CONFIG, settings);
    lab = await Lab.up("starting", { nodes: 1 });
    await lab.run(
      "n1",
      ["sh", "-ec", "microceph cluster bootstrap; microceph disk add loop,1G,3"],
      minutes(4),
    );
  }, 300_000);

  afterAll(async () => {
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await lab?.down();
    directory.remove();
  });

  it("becomes active while its memory target and its timers keep changing", async () => {
    const paths = cephPaths(`/proc/${lab.hosts.node("n1").holder}/root${nodeStateDir}`);
    const socket = paths.adminSocket("osd", 2);
    const memory = tunableOf("osd") ?? expect.unreachable();
    const readState = (): Promise<string | undefined> => osdState({ paths }, osdId(2));
    let changes = 0;
    const changeSettings = async (): Promise<string | undefined> => {
      const isEven = ++changes % 2 === 0;
      // These requests fail for as long as the OSD does not answer.
      await Promise.allSettled([
        applyTarget(socket, memory, 2 ** 30 + changes),
        (isEven ? useBuildTimers : restoreTimers)(paths, "osd", "2"),
      ]);
      return readState();
    };
    const osd = lab.processes("n1").find(({ args }) => args.join(" ").includes("ceph-osd -f -i 2 "));
    process.kill(osd?.pid ?? expect.unreachable(), "SIGKILL");
    await expect.poll(readState, poll).toBeUndefined();
    await expect.poll(changeSettings, poll).toBe("active");
  });
});
