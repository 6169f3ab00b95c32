// The kernel throttles one disk and one link, and the benchmark has to name both.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { ConfiguredDisk } from "#api/contract/disks.ts";
import type { Job } from "#api/contract/jobs.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { healthyTrio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { canSlowDisks, SlowDisk } from "#test/support/slow-disk.ts";

labSuite("the benchmark", () => {
  describe.skipIf(!canSlowDisks)("with a throttled disk", () => {
    let lab: Lab;
    let cluster: LabCluster;
    let slow: SlowDisk;
    let osd = -1;

    const objects = async (): Promise<string[]> =>
      (await cluster.rados("n3", ["-p", "data", "ls", "--all"]))
        .split("\n")
        .filter((line) => line.includes("bench"));

    beforeAll(async () => {
      ({ lab, cluster } = await healthyTrio("bench", { devices: true }));
      const disks = (await lab.get("n1", "/1.0/disks")) as ConfiguredDisk[];
      const disk = disks.find(({ location }) => location === "n2") ?? expect.unreachable();
      osd = disk.osd;
      const ceph = (line: string): Promise<string> => cluster.ceph("n1", ...line.split(" "));
      // Latencies are not sampled while data moves, and the limit for hard disks would need a much slower test.
      await ceph("osd pool set noautoscale");
      await ceph("osd crush rm-device-class all");
      await ceph("osd crush set-device-class ssd all");
      await ceph("osd pool create load 1");
      await ceph("osd pool application enable load test");
      slow = new SlowDisk(disk.path);
      slow.limitWrites(await pidOf(lab, "n2", `osd.${osd}`), 20);
      // Ceph has latencies only while something writes. The writer ends with the lab.
      void lab
        .exec("n3", "rados -p load bench 900 write -b 4096 -t 1".split(" "), minutes(16))
        .catch(() => undefined);
    });
    afterAll(async () => {
      await lab?.down();
      slow?.remove();
    });

    it("names the slow disk and the slow link", async ({ annotate }) => {
      const shaper = "tc qdisc add dev eth0 root tbf rate 100mbit burst 64k latency 50ms";
      await lab.run("n3", shaper.split(" "));
      const text = await cluster.run("n1", "bench", "--pool", "data");
      await lab.run("n3", "tc qdisc del dev eth0 root".split(" "));
      await annotate(text);
      expect(text).toMatch(new RegExp(`osd.${osd} on n2 completes [\\d.]+ synchronous writes a second`));
      expect(text).toContain("The network link of n3 carries");
    });

    it("removes its objects after kill -9", async () => {
      const job = ((await lab.api("n1", "POST", "/1.0/bench", { pool: "data" })).body as { metadata: Job })
        .metadata;
      const step = async (): Promise<string> => ((await lab.get("n1", `/1.0/jobs/${job.id}`)) as Job).step;
      await lab.waitFor("the client's turn", async () => (await step()).includes("client"), minutes(2));
      await lab.waitFor("its first objects", async () => (await objects()).length > 0, minutes(1));
      await lab.kill("n1", "daemon");
      expect(await objects()).not.toEqual([]);
      await lab.start("n1");
      await lab.waitFor("the job to finish", async () => (await step()) === "done", {
        ...minutes(3),
        everyMs: 2000,
      });
      await expect.poll(objects, { timeout: 90_000, interval: 3000 }).toEqual([]);
      expect(await cluster.object("n1", "data", "before")).toBe("written when all was well");
    });

    it("has doctor name the slow disk from Ceph's own figures", async ({ annotate }) => {
      // The condition ends as soon as Ceph's figures are ordinary for a moment, so it may be gone when doctor runs.
      const text = await lab.waitFor(
        "doctor to report DISK_SLOW",
        async (note) => {
          const { conditions } = await lab.cephStatus("n3");
          const report = conditions.some(({ code }) => code === "DISK_SLOW")
            ? await cluster.run("n3", "doctor")
            : "";
          note(report);
          return /\bDISK_SLOW\b/.test(report) ? report : undefined;
        },
        { ...minutes(6), everyMs: 2000 },
      );
      await annotate(text);
      expect(text).toContain(`osd.${osd} on n2`);
    });
  });
});
