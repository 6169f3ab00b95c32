// Members are maintained, restarted and removed, and the failure domain changes, on a cluster that is in use.
import { afterAll, beforeAll, expect, it } from "vitest";
import { minutes } from "#test/lab/support/cluster.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { UsedCluster } from "#test/lab/support/used-cluster.ts";
import { refusal, whileWriting } from "#test/lab/support/used-operations.ts";

const ssd = { mib: 512, deviceClass: "ssd" } as const;
const hdd = (mib: number) => ({ mib, deviceClass: "hdd" }) as const;
/** n4 has osd.7. */
const disks = { n1: [hdd(640), ssd], n2: [hdd(768), ssd], n3: [hdd(896), ssd], n4: [ssd] };

labSuite("the members of a used cluster", () => {
  let used: UsedCluster;

  const run = (command: string): Promise<string> => used.cluster.run("n1", ...command.split(" "));

  /** Runs the checks while an empty erasure-coded pool exists. */
  async function withCodedPool(name: string, profile: string[], checks: () => Promise<void>): Promise<void> {
    await used.commands(
      { prefix: "config set", who: "mon", name: "mon_allow_pool_delete", value: "true" },
      { prefix: "osd erasure-code-profile set", name, profile },
      {
        prefix: "osd pool create",
        pool: name,
        pg_num: 2,
        pool_type: "erasure",
        erasure_code_profile: name,
        autoscale_mode: "off",
      },
    );
    await checks();
    await used.commands({
      prefix: "osd pool rm",
      pool: name,
      pool2: name,
      yes_i_really_really_mean_it: true,
    });
  }

  beforeAll(async () => {
    used = await UsedCluster.up("used-members", { disks, fill: 0.55 });
  }, 600_000);
  afterAll(() => used?.down());

  it("refuses removals after which an erasure-coded pool could not be placed", async () => {
    await withCodedPool("two_two", ["k=2", "m=2", "crush-failure-domain=host"], async () => {
      expect(await refusal(used, "cluster remove n4")).toMatch(/pool two_two keeps 4 shards .* only 3 hosts/);
    });
    await withCodedPool("five_two", ["k=5", "m=2", "crush-failure-domain=osd"], async () => {
      expect(await refusal(used, "disk remove 7")).toMatch(/pool five_two keeps 7 shards .* at least 7 OSDs/);
    });
    await used.cluster.healthy("n1");
  }, 300_000);

  it("removes a member and its data", async () => {
    await whileWriting(used, () => run("cluster remove n4"));
    expect((await used.usage()).map(({ id }) => id)).not.toContain(7);
  }, 600_000);

  it("maintains one host, and refuses a second one by naming the pools", async () => {
    expect(await run("cluster maintenance enter n2 --dry-run")).toMatch(/coded +\| no further failure/);
    await whileWriting(used, async () => {
      await run("cluster maintenance enter n2 --stop-osds");
      const second = await used.cluster.cli("n1", "cluster", "maintenance", "enter", "n3");
      expect(second.stderr).toMatch(/pool data would stop serving I\/O/);
      await run("cluster maintenance exit n2");
    });
  }, 600_000);

  it("refuses a restart of all OSDs that a pool cannot take, before any daemon restarts", async () => {
    const setMinSize = (val: string) =>
      used.commands({ prefix: "osd pool set", pool: "coded", var: "min_size", val });
    await run("cluster upgrade run --all --dry-run");
    const daemons = used.cluster.daemons("n1");
    await setMinSize("3");
    expect(await refusal(used, "cluster upgrade run --all --dry-run")).toContain(
      "pool coded has no replica to spare",
    );
    expect(await refusal(used, "cluster upgrade run --all")).toContain("pool coded has no replica to spare");
    expect(used.cluster.daemons("n1")).toEqual(daemons);
    await setMinSize("2");
  }, 300_000);

  it("narrows the failure domain", async () => {
    const command = "cluster failure-domain set osd --force";
    expect(await run(`${command} --dry-run`)).toMatch(/data +\| loss of 1 disk/);
    expect((await used.cluster.defaultRule("n1")).domain).toBe("host");
    const mapping = async (): Promise<string> => {
      const [listing] = await used.commands({ prefix: "pg ls-by-pool", poolstr: "data" });
      return JSON.stringify((listing as { pg_stats: { up: number[] }[] }).pg_stats.map(({ up }) => up));
    };
    const before = await mapping();
    await whileWriting(used, async () => {
      await run(command);
      // Young groups move by recovery, so they may never be reported as remapped.
      const hasMoved = async (): Promise<boolean> => (await mapping()) !== before;
      await used.lab.waitFor("the groups to get other OSDs", hasMoved, { ...minutes(2), everyMs: 1000 });
    });
    expect((await used.cluster.defaultRule("n1")).domain).toBe("osd");
  }, 600_000);
});
