// The overlay of large clusters on real daemons. With fewer than five, two ring neighbours and a voter can be everyone.
import { cpSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { peerId } from "#ids/ids.ts";
import { Overlay, overlayDefaults } from "#mesh/overlay/overlay.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Crowd } from "#test/lab/support/crowd.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const others = ["n1", "n2", "n3", "n4"];
const nonVoter = "n5";
const five = [...others, nonVoter];
const options = { fullMeshLimit: 4, rings: 1 };
const copy = join(checkout, "dist", "small-overlay");

/** Copies the build with other limits. The product has no setting for them, because all members must agree. */
function daemonWithSmallOverlay(): string {
  rmSync(copy, { recursive: true, force: true });
  const files = globSync(["bin", "dist/*.*", "dist/microceph_tasks"], { cwd: checkout });
  for (const file of files.filter((one) => one !== "dist/microcephd.cache"))
    cpSync(join(checkout, file), join(copy, file), { recursive: true });
  symlinkSync(join(checkout, "node_modules"), join(copy, "node_modules"));
  const bundle = join(copy, "dist", "microcephd.js");
  const defaults = `fullMeshLimit:\\s*${overlayDefaults.fullMeshLimit},\\s*rings:\\s*${overlayDefaults.rings}`;
  const parts = readFileSync(bundle, "latin1").split(new RegExp(defaults));
  expect(parts.length).toBe(2);
  writeFileSync(bundle, parts.join(JSON.stringify(options).slice(1, -1)), "latin1");
  return join(copy, "bin", "microcephd");
}

labSuite("a cluster with more members than the full mesh holds", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let crowd: Crowd;
  /** The members to which the non-voter has no link. */
  let distant: string[] = [];

  const metric = async (node: string, series: string): Promise<number> => {
    const lines = String((await lab.api(node, "GET", "/1.0/metrics")).body).split("\n");
    return Number(lines.find((line) => line.startsWith(`microceph_${series} `))?.split(" ")[1]);
  };
  const markedAsFailed = (lost: string, observers: readonly string[]): Promise<boolean> =>
    lab.waitFor(
      `${observers.join(", ")} to mark ${lost} as failed`,
      async (note) => {
        const meshes = [...(await cluster.meshes(observers)).values()];
        const states = meshes.map(({ members }) => members.find(({ name }) => name === lost)?.presence);
        note(states);
        return states.every((state) => state === "failed");
      },
      minutes(2),
    );

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_DAEMON = daemonWithSmallOverlay();
    lab = await Lab.up("overlay", { nodes: five.length, bare: true });
    cluster = new LabCluster(lab);
    crowd = new Crowd(lab);
    await crowd.start(others);
    await cluster.seated("n1", 3);
    await crowd.markStart();
  });
  afterAll(async () => {
    delete process.env.MICROCEPH_LAB_DAEMON;
    await lab?.down();
    rmSync(copy, { recursive: true, force: true });
  });

  it("links a new member only to its neighbours and one voter, and everyone sees it alive", async () => {
    await crowd.start([nonVoter]);
    await cluster.formed(five);
    const { members, self } = await lab.mesh(nonVoter);
    const ids = (some: readonly MemberStatus[]) => some.map(({ id }) => peerId(id));
    const facts = { members: ids(members), voters: ids(members.filter(({ voter }) => voter)) };
    const linked = new Overlay({ ...facts, down: new Set() }, options).linked(peerId(self.id));
    distant = members.filter(({ id }) => id !== self.id && !linked.has(peerId(id))).map(({ name }) => name);
    expect(distant.length).toBeGreaterThan(0);
    await expect.poll(() => metric(nonVoter, "connected_members"), { timeout: 60_000 }).toBe(linked.size);
  });

  it("relays commands between members without a link", async () => {
    for (const other of distant) {
      for (const [from, to] of [
        [nonVoter, other],
        [other, nonVoter],
      ] as const) {
        const { self } = (await lab.get(from, `/1.0/mesh?target=${to}`)) as { self: { name: string } };
        expect(self.name).toBe(to);
      }
    }
    await crowd.restartExited();
    expect(await crowd.troubles()).toMatchObject({ exits: 0, failures: [], unread: 0 });
  });

  it("tells members that do not monitor a lost member of its failure and its return", async () => {
    await lab.cut(nonVoter);
    await markedAsFailed(nonVoter, others);
    await lab.heal(nonVoter);
    await cluster.formed(five);
  });

  it("replaces a lost leader, and the non-voter learns of both", async () => {
    const lost = (await cluster.holder(nonVoter)).name;
    await lab.cut(lost);
    await markedAsFailed(
      lost,
      five.filter((name) => name !== lost),
    );
    await cluster.holder(nonVoter, ({ name }) => name !== lost);
  });
});
