import { it } from "vitest";
import { LabIncidents } from "../support/incidents.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("reports a stopped OSD as one incident, whose action restores HEALTH_OK", async () => {
    const incidents = new LabIncidents(shared.cluster);
    const { disks } = await shared.lab.cephStatus("n1");
    const osd = disks.find(({ location }) => location === "n2")?.osd;
    await shared.cluster.run("n1", "disk", "stop", String(osd));
    await incidents.follow(
      "n3",
      await incidents.only("n3", "OSD_STOPPED", `osd.${osd} on n2`, "2 of 3 copies remain"),
    );
    await incidents.none("n3");
  });
}
