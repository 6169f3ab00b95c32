// A replacement never erases a copy that is still needed.
import { afterAll, beforeAll, expect } from "vitest";
import { isRootless } from "#scripts/lab/machine.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { healthyTrio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite, rootTest } from "#test/lab/support/lab-suite.ts";
import { pidOf } from "#test/lab/support/supervised.ts";

labSuite("copies that a replacement needs", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const slowly = { ...minutes(3), everyMs: 3000 };

  const ceph = (command: string): Promise<string> => cluster.ceph("n1", ...command.split(" "));
  const uuidOf = async (osd: number): Promise<string> =>
    (await cluster.cephJson<{ uuid: string }>("n1", "osd", "info", String(osd))).uuid;
  const diskOf = async (key: number | string): Promise<{ osd: number; location: string; path: string }> => {
    const disk = (await lab.cephStatus("n1")).disks.find(
      ({ osd, location }) => osd === key || location === key,
    );
    if (disk === undefined) throw new Error(`no OSD matches ${key}`);
    return disk;
  };
  const shows = (view: string, text: string): Promise<unknown> =>
    lab.waitFor(
      `${view} to show "${text}"`,
      async (note) => {
        const { stdout, stderr } = await cluster.cli("n1", view);
        note(stdout + stderr);
        return (stdout + stderr).includes(text);
      },
      slowly,
    );
  const reaches = (pgid: string, pattern: RegExp, request?: string): Promise<unknown> =>
    cluster.waitForCeph(
      "n1",
      `${pgid} to match ${pattern}`,
      async (query, note) => {
        const { pg_stats } = (await query("pg", "dump", "pgs_brief")) as {
          pg_stats: { pgid: string; state: string }[];
        };
        const state = pg_stats.find((group) => group.pgid === pgid)?.state ?? "";
        note(state);
        if (pattern.test(state)) return true;
        // Ceph does not always start a requested scrub.
        if (request !== undefined && !state.includes("scrubbing")) await ceph(`pg ${request} ${pgid}`);
        return false;
      },
      { ...slowly, everyMs: request === undefined ? 2000 : 12_000 },
    );
  const mapOf = (pool: string, object: string): Promise<{ pgid: string; acting: [number, number] }> =>
    cluster.cephJson("n1", "osd", "map", pool, object);

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("copies", { devices: !isRootless() }));
  });
  afterAll(async () => {
    await lab?.down();
  });

  rootTest(
    "replaces the disk with the damaged one of two copies, and not the other",
    "block devices",
    async () => {
      await ceph("config set osd bluestore_debug_inject_read_err true");
      await ceph("osd pool create pair 1 --size 2 --autoscale-mode off");
      await ceph("osd pool set pair min_size 1");
      await ceph("osd pool application enable pair test");
      await cluster.put("n1", "pair", "photo", "irreplaceable");
      const { pgid, acting } = await mapOf("pair", "photo");
      const [intact, damaged] = [await diskOf(acting[0]), await diskOf(acting[1])];
      await cluster.ceph(damaged.location, "daemon", `osd.${damaged.osd}`, "injectdataerr", "pair", "photo");
      await reaches(pgid, /^active\+clean\+inconsistent$/, "deep-scrub");
      await shows("status", "Survives: not every failure of one disk");

      const [unused = ""] = await lab.disk(intact.location, "1G");
      const replace = ["disk", "replace", String(intact.osd), unused, "--erase-first", "--yes"];
      const expectRefusal = async (command: readonly string[]): Promise<void> => {
        const { stdout, stderr, exitCode } = await cluster.cli("n1", ...command);
        expect(stdout + stderr, command.join(" ")).toContain(`ceph pg repair ${pgid}`);
        expect(exitCode, command.join(" ")).not.toBe(0);
      };
      await expectRefusal([...replace, "--dry-run"]);
      await expectRefusal(replace);
      await expectRefusal(["disk", "remove", String(intact.osd), "--yes"]);

      const [spare = ""] = await lab.disk(damaged.location, "1G");
      await cluster.run("n1", "disk", "replace", String(damaged.osd), spare, "--erase-first", "--yes");
      // Ceph still reports the damage, but no longer where it is.
      await reaches(pgid, /^active\+clean\+inconsistent$/);
      await expectRefusal(replace);
      await reaches(pgid, /^active\+clean$/, "repair");
      await cluster.run("n1", ...replace, "--dry-run");
      expect(await cluster.object("n1", "pair", "photo")).toBe("irreplaceable");
      await ceph("osd pool set pair size 3");
      await cluster.healthy("n1");
    },
  );

  rootTest(
    "waits while the OSD or its host is down, and continues when the disk dies",
    "block devices",
    async () => {
      const [behind, { osd, path }] = [await diskOf("n2"), await diskOf("n3")];
      const uuid = await uuidOf(osd);
      const { pgid } = await mapOf("data", "during");
      // The flag stands for the hours that a large disk needs to catch up.
      await ceph("osd set norecover");
      await cluster.run("n1", "disk", "stop", String(behind.osd));
      await cluster.put("n1", "data", "during", "on two disks");
      await cluster.run("n1", "disk", "start", String(behind.osd));
      await reaches(pgid, /^active\+recover/);
      const [spare = ""] = await lab.disk("n3", "1G");
      // The command ends with its host, and its job resumes afterwards.
      const command = Promise.allSettled([
        cluster.cli("n3", "disk", "replace", String(osd), spare, "--erase-first", "--yes"),
      ]);
      await shows("plan", `the replacement of osd.${osd} is waiting`);

      await cluster.run("n1", "disk", "stop", String(osd));
      await shows("plan", "not known to have failed");
      await cluster.run("n1", "disk", "start", String(osd));
      await reaches(pgid, /^active\+recover(?!.*undersized)/);
      await lab.kill("n3", "all");
      await reaches(pgid, /undersized/);
      await shows("plan", `the replacement of osd.${osd} is waiting`);
      await lab.start("n3");
      await reaches(pgid, /^active\+recover(?!.*undersized)/);
      expect(await uuidOf(osd)).toBe(uuid);

      await lab.run(
        "n3",
        ["dd", "if=/dev/zero", `of=${path}`, "bs=1M", "count=16", "oflag=direct"],
        minutes(1),
      );
      process.kill(await pidOf(lab, "n3", `osd.${osd}`), "SIGKILL");
      await lab.waitFor(
        "the new disk",
        async () => (await lab.cephStatus("n1")).disks.some((disk) => disk.path === spare),
        { ...slowly, ...minutes(4) },
      );
      await ceph("osd unset norecover");
      await reaches(pgid, /^active\+clean/);
      expect(await cluster.object("n1", "data", "during")).toBe("on two disks");
      await command;
    },
  );
});
