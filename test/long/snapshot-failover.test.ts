// The schedule of an image goes on when the leader dies, with exactly one snapshot for each slot.
import { afterAll, beforeAll, expect, it } from "vitest";
import { scheduledTime } from "#features/storage/snapshots/scheduling/retention.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const nodes = ["n1", "n2", "n3"];

labSuite("snapshots of an image across a change of the leader", () => {
  let lab: Lab;
  let cluster: LabCluster;

  beforeAll(async () => {
    lab = await Lab.up("snapha", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formedWithDisks(nodes);
    const createImage = "ceph osd pool create vms 8; rbd pool init vms; rbd create --size 8M vms/disk";
    await lab.run("n1", ["sh", "-ec", createImage], minutes(3));
  }, 600_000);
  afterAll(() => lab?.down());

  it("takes each slot's snapshot once, and prunes only scheduled ones", async () => {
    /** Every scheduled snapshot that was ever seen, by RBD's ID. One that is taken again gets another ID. */
    const seen = new Map<number, string>();
    const untilSeen = (count: number): Promise<string[]> =>
      lab.waitFor(
        `${count} scheduled snapshots to have been taken, and all but two to be pruned`,
        async (note) => {
          const listed = (await lab.json(
            "n1",
            ["rbd", "snap", "ls", "vms/disk", "--format=json"],
            minutes(1),
          )) as { id: number; name: string }[];
          note(listed);
          for (const { id, name } of listed) if (name !== "mine") seen.set(id, name);
          return seen.size >= count && listed.length <= 3 ? listed.map(({ name }) => name) : undefined;
        },
        { ...minutes(3), everyMs: 3000 },
      );
    const { name: leader } = await cluster.holder("n1");
    const other = nodes.find((node) => node !== leader) ?? "";
    await cluster.run(other, "snapshot", "create", "image:vms/disk", "mine");
    await cluster.run(other, "snapshot", "policy", "set", "image:vms/disk", "--keep", "2min");
    await untilSeen(1);
    await lab.kill(leader, "daemon");
    await cluster.holder(other, ({ name }) => name !== leader);
    await untilSeen(2);
    await lab.start(leader);
    const left = await untilSeen(3);

    const names = [...seen.values()];
    const slots = names.map((name) => (scheduledTime(name) ?? 0) / 60_000);
    expect(slots).toEqual(slots.map((_, index) => Math.floor(slots[0] ?? 0) + index));
    expect(left).toEqual(["mine", ...names.slice(-2)]);
  }, 600_000);
});
