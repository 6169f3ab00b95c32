// Parts of a machine hang or die, and finally a whole machine is lost. The advice leads back to health.
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { minutes } from "#test/lab/support/cluster.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { type Act, followAdvice, quotedCommand } from "#test/lab/support/owner/follow-advice.ts";
import { OwnerCluster, share, user } from "#test/lab/support/owner/owner-cluster.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";

rootSuite("advice about machines", "block devices", () => {
  let owner: OwnerCluster;

  async function powerCycle(host: string): Promise<void> {
    await owner.lab.cutPower(host);
    await owner.lab.start(host);
  }

  beforeAll(async () => {
    const disks = { n1: [512], n2: [512], n3: [576] };
    owner = await OwnerCluster.up("advice-hw", { disks, lab: { faultyDisks: true } });
  });
  afterAll(() => owner?.down());
  stopAfterFailure();

  // Advice: SYSTEM_DISK_FAILED
  it("brings a host back whose system disk has stopped working", async () => {
    await owner.lab.fault("n3", "system", "dead");
    await owner.incidents.listed("n1", "SYSTEM_DISK_FAILED");
    await followAdvice(owner, {
      acts: [{ when: /^Switch n3 off, .* switch it on/, does: () => powerCycle("n3") }],
    });
  });

  // Advice: DISK_HUNG
  it("brings a disk back that has hung", async () => {
    await owner.lab.fault("n3", (await owner.diskOn("n3")).path, "hang");
    // A disk hangs only when it has a request, and this first one may outlast the client's timeout.
    const request = owner.smb.try(user, share, "mkdir while-hung");
    await Promise.all([request, owner.incidents.listed("n1", "DISK_HUNG", minutes(2))]);
    await owner.write("while-hung", 2);
    await followAdvice(owner, { acts: [{ when: /or restart n3/, does: () => powerCycle("n3") }] });
  });

  // Advice: HOST_REINSTALLED
  it("takes a host back after its system was installed again", async () => {
    await owner.lab.kill("n2", "all");
    await owner.incidents.only("n1", "HOST_DOWN", "Host n2");
    const reinstall: Act = {
      when: /install MicroCeph Mesh on a new disk without erasing the data disks/,
      does: async () => {
        const state = `/proc/${owner.lab.hosts.node("n2").holder}/root/var/lib/microceph`;
        for (const name of readdirSync(state)) rmSync(join(state, name), { recursive: true });
        await owner.lab.start("n2");
      },
    };
    const steps = await followAdvice(owner, { acts: [reinstall] });
    expect(steps.map(({ code }) => code)).toContain("HOST_REINSTALLED");
  });

  it("replaces a host that is lost for good", async () => {
    await owner.lab.cutPower("n3");
    await owner.incidents.only("n1", "HOST_DOWN", "Host n3");
    const addMachine: Act = {
      when: /add another machine first/,
      does: async () => {
        await owner.lab.add("n4");
        await owner.cluster.waitsForApproval("n1", "n4");
        await owner.cluster.run("n1", "mesh", "approve", "n4");
        await owner.cluster.run("n4", "waitready", "--timeout", "180");
      },
    };
    const acts = [quotedCommand(owner, "permanently lost"), addMachine];
    await followAdvice(owner, { acts, disk: "640M" });
  });
});
