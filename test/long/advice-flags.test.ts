// Every flag of the cluster, a pool or an OSD that makes Ceph warn is cleared by the advice, as it is printed.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("the advice for Ceph's flags", () => {
  const pool = "Fotos d'été";
  const osdFlags = "nodown,noin,noout,noup";
  const clusterFlags = `${osdFlags},nobackfill,nodeep-scrub,norebalance,norecover,noscrub,nosnaptrim,notieragent,pause`;
  const wait = { timeout: minutes(1).deadlineMs, interval: 1000 };
  let lab: Lab;
  let cluster: LabCluster;
  let incidents: LabIncidents;

  const ceph = (...args: string[]): Promise<string> => cluster.ceph("n1", ...args);
  const checks = async (): Promise<string[]> =>
    Object.keys((await cluster.cephJson<{ checks: object }>("n1", "health")).checks);

  async function expectAdviceToClear(symptoms: string[], parts: string[]): Promise<void> {
    const explained = async (): Promise<Incident[]> =>
      (await incidents.list("n1")).filter((one) => one.symptoms.some((code) => symptoms.includes(code)));
    const commands = async (): Promise<string> =>
      (await explained()).map(({ action }) => action.command).join();
    for (const part of parts) await expect.poll(commands, wait).toContain(part);
    await expect.poll(explained, wait).toMatchObject([{ symptoms: expect.arrayContaining(symptoms) }]);
    for (const incident of await explained()) await incidents.follow("n1", incident);
    await expect.poll(checks, wait).not.toContain(symptoms[0]);
  }

  beforeAll(async () => {
    lab = await Lab.up("flags", { nodes: 1 });
    cluster = new LabCluster(lab);
    incidents = new LabIncidents(cluster);
    await cluster.bootstrappedWithDisks(["n1"]);
    await ceph("osd", "pool", "create", pool, "1");
    await ceph("osd", "pool", "application", "enable", pool, "test");
    await ceph("osd", "crush", "rm-device-class", "1");
    await ceph("osd", "crush", "set-device-class", "ssd", "1");
  });
  afterAll(() => lab?.down());

  it("clears the cluster's flags", async () => {
    for (const flag of clusterFlags.split(",")) await ceph("osd", "set", flag);
    await expectAdviceToClear(["OSDMAP_FLAGS"], clusterFlags.split(","));
  });

  it("clears the flags of an OSD, a host and a device class", async () => {
    const targets = ["osd.1", "n1", "ssd"];
    await ceph("osd", "set-group", osdFlags, ...targets);
    await expectAdviceToClear(["OSD_FLAGS"], targets);
  });

  it("clears a pool's flags, instead of waiting for the scrubs that they prevent", async () => {
    for (const flag of ["noscrub", "nodeep-scrub"]) await ceph("osd", "pool", "set", pool, flag, "1");
    await ceph("osd", "pool", "set", pool, "deep_scrub_interval", "1");
    await expectAdviceToClear(["POOL_SCRUB_FLAGS", "PG_NOT_DEEP_SCRUBBED"], ["noscrub 0", "nodeep-scrub 0"]);
  });
});
