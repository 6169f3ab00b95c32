// Every monitor has lost its store: one is made anew of what the OSDs know.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { RebuildPlan } from "#features/lifecycle/recovery/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a cluster whose monitors have lost their stores", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const text = "what must not be lost";

  beforeAll(async () => {
    lab = await Lab.up("stores", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.holding(trio, text);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("has a monitor made of what the OSDs know", async () => {
    const rebuild = (...args: string[]) =>
      cluster.cli("n1", "cluster", "recover", "--monitors-from-osds", ...args);
    for (const pool of ["files.meta", "files.data"])
      await cluster.ceph("n1", "osd", "pool", "create", pool, "4");
    await cluster.ceph("n1", "fs", "new", "files", "files.meta", "files.data");
    await cluster.healthy("n1");
    const early = await rebuild("--yes-i-really-mean-it");
    expect([early.exitCode, early.stderr]).toEqual([
      4,
      expect.stringMatching(/the monitors are responding .*\[RECOVERY_REFUSED\]/),
    ]);

    for (const name of trio) {
      const store = `/var/lib/microceph/data/mon/ceph-${name}/store.db`;
      await lab.run(name, ["sh", "-c", `rm -rf ${store}; pkill -9 ceph-mon`], minutes(1));
    }
    await lab.waitFor(
      "nobody to answer any more",
      async (note) => {
        const plan = (await lab.get("n1", "/1.0/cluster/recovery/monitors")) as RebuildPlan;
        note(plan);
        return plan.refused === null;
      },
      minutes(2),
    );
    expect(await rebuild("--dry-run")).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining("build one monitor from the OSDs' cluster maps"),
    });
    await lab.waitFor(
      "the health of the node to say so",
      async (note) => {
        const { conditions } = (await lab.get("n1", "/1.0/health")) as { conditions: { code: string }[] };
        note(conditions);
        return conditions.some(({ code }) => code === "MONITORS_SILENT");
      },
      minutes(3),
    );
    const unconfirmed = await rebuild();
    expect([unconfirmed.exitCode, unconfirmed.stderr]).toEqual([
      4,
      expect.stringContaining("[RECOVERY_UNCONFIRMED]"),
    ]);

    // The one who builds loses its daemon in the middle; the job is another's.
    const builder = (await cluster.holder("n1")).name;
    const asker = trio.find((name) => name !== builder) ?? "";
    const begin = async (): Promise<string> => {
      const { body } = await lab.api(asker, "POST", "/1.0/cluster/recovery/monitors", { lost: [] });
      return (body as { metadata: { id: string } }).metadata.id;
    };
    const endOf = (job: string) =>
      lab.waitFor(
        "the rebuilding to have ended",
        async (note) => {
          const now = (await lab.get(asker, `/1.0/jobs/${job}`)) as { state: string };
          note(now);
          return now.state === "running" ? undefined : now;
        },
        minutes(8),
      );
    const id = await begin();
    await lab.waitFor(
      "the rebuilding to be in the builder's hands",
      async (note) => {
        const last = (await cluster.journal(asker)).findLast(({ kind }) => kind === "ceph.mon-rebuild");
        note(last);
        return last !== undefined;
      },
      { ...minutes(2), everyMs: 50 },
    );
    await lab.kill(builder, "daemon");
    await lab.start(builder);
    let ended = await endOf(id);
    let monitor = builder;
    // If the builder needs longer to start than the others need to elect a leader, the rebuild is withdrawn.
    if (JSON.stringify(ended).includes(`${builder} went offline before the rebuild started`)) {
      await lab.waitFor(
        "the builder to be online",
        async () => {
          const plan = (await lab.get(asker, "/1.0/cluster/recovery/monitors")) as RebuildPlan;
          return plan.refused === null && plan.hosts.every(({ presence }) => presence === "alive");
        },
        minutes(1),
      );
      monitor = (await cluster.holder(asker)).name;
      ended = await endOf(await begin());
    }
    expect(ended, JSON.stringify(ended)).toMatchObject({
      state: "success",
      result: { monitor, file_systems: ["files"] },
    });
    await cluster.seated(asker, 3);
    await cluster.settled(asker);
    await cluster.healthy(asker);
    expect(await cluster.object(asker, "data", "kept")).toBe(text);
    const { fsmap } = await cluster.cephJson<{ fsmap: { up: number } }>(asker, "status");
    expect(fsmap.up).toBe(1);
    expect(await cluster.run(asker, "cluster", "encryption", "show")).toContain("encryption: prefer");
  });
});
