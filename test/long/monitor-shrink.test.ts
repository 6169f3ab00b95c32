// One of three members leaves, so the cluster shrinks to one monitor and one voter. A host loses power at each step.
// The leader's daemon is ended right at the step, so the cluster is certain to be in that state when the power fails.
import { afterEach, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a cluster that shrinks from three monitors to one", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const slowly = { ...minutes(1.5), everyMs: 500 };

  afterEach(async () => {
    await lab?.down();
  });

  /** Every daemon gets the order, because any voter may take over as the leader. */
  async function stopAt(step: RegExp): Promise<void> {
    for (const node of trio) await lab.crashAtStep(node, step);
  }

  /** A daemon may reach its next stop before it answers. */
  async function start(nodes: readonly string[]): Promise<void> {
    await Promise.all(
      nodes.map((node) =>
        lab.start(node).catch((error: unknown) => {
          if (lab.crashedAt(node) === undefined) throw error;
        }),
      ),
    );
  }

  const reached = (step: RegExp): Promise<string> =>
    lab.waitFor(
      `the leader to reach ${step}`,
      async () => trio.map((node) => lab.crashedAt(node)?.name).find((name) => name !== undefined),
      { ...slowly, everyMs: 50 },
    );

  /** The last monitor continues alone, or asks for the operator because the lost one may have committed more. */
  const continuesAlone = (node: string): Promise<unknown> =>
    lab.waitFor(
      `the monitor ${node} to continue alone or to refuse`,
      async (note) => {
        const removals = (await cluster.journal(node)).filter(({ kind }) => kind === "ceph.mon-out");
        const plan = JSON.stringify(await lab.get(node, "/1.0/plan"));
        note({ removals, plan });
        if (plan.includes("might have committed a change")) return true;
        return removals.some(({ state, reason }) => state === "done" && reason.includes("continues alone"));
      },
      slowly,
    );

  it.for(["is to keep", "is to lose"])(
    "completes when the host that %s its monitor loses power at every step",
    { timeout: 600_000 },
    async (role) => {
      lab = await Lab.up("shrink", { nodes: 3, steps: true });
      cluster = new LabCluster(lab);
      await cluster.formed(trio);
      await cluster.seated("n1", 3);
      await cluster.settled("n1");
      await cluster.ceph("n1", "config-key", "set", "kept", "by three monitors");
      const { name: leader } = await cluster.holder("n1");
      const [follower = "", leaver = ""] = trio.filter((node) => node !== leader);
      const stayers = [leader, follower];
      const otherThan = (node: string): string => stayers.find((one) => one !== node) ?? "";
      const stops = [
        new RegExp(`^ceph mon remove ${leaver}`),
        new RegExp(`^ceph mon remove (?!${leaver})`),
        /member.remove$/,
        /member.remove: answered$/,
      ];

      await stopAt(stops[0] as RegExp);
      // The request is in the document, so the removal goes on when this command loses its daemon.
      const command = lab.exec(leaver, ["timeout", "20", "microceph", "cluster", "leave"], minutes(1));
      let keeper = leader;
      for (const [index, stop] of stops.entries()) {
        const step = await reached(stop);
        const hasTwoMonitors = index === 1;
        if (hasTwoMonitors) keeper = otherThan(step.split(" ")[3] ?? "");
        if (index === 2) [keeper = ""] = await cluster.monitors(leader);
        const victim = role === "is to keep" ? keeper : otherThan(keeper);
        await lab.cut(victim);
        await lab.kill(victim, "all");
        await stopAt(stops[index + 1] ?? /^never$/);
        await start(trio.filter((node) => node !== victim));
        await lab.waitFor(
          `${victim} to count as failed`,
          async () =>
            (await lab.mesh(otherThan(victim))).members.some(
              ({ name, presence }) => name === victim && presence === "failed",
            ),
          slowly,
        );
        if (hasTwoMonitors) await continuesAlone(otherThan(victim));
        await lab.heal(victim);
        await start([victim]);
      }
      await command;

      await cluster.removed(leaver, slowly);
      for (const node of stayers) await cluster.seated(node, 1, slowly);
      await cluster.settled(leader, slowly);
      expect(await cluster.monitors(leader)).toEqual([keeper]);
      expect([...cluster.daemons(otherThan(keeper)).keys()]).not.toContain(`mon.${otherThan(keeper)}`);
      for (const node of stayers) {
        expect(await cluster.ceph(node, "config-key", "get", "kept")).toBe("by three monitors");
      }
    },
  );
});
