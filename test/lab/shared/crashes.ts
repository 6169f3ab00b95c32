import { expect, it } from "vitest";
import { LabIncidents } from "../support/incidents.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("starts managers without an AttributeError", async () => {
    for (const node of ["n1", "n2", "n3"]) {
      const log = await shared.lab.run(node, ["ceph-conf", "--name", `mgr.${node}`, "--lookup", "log_file"]);
      const found = await shared.lab.exec(node, ["grep", "NOTIFY_TYPES", log.trim()]);
      expect(found, node).toMatchObject({ exitCode: 1, stdout: "" });
    }
  });

  it("posts the dump of an OSD that crashed, which is an incident until its action is followed", async () => {
    const { cluster } = shared;
    const [name, pid] = [...cluster.daemons("n2")].find(([daemon]) => daemon.startsWith("osd.")) ?? [];
    if (pid === undefined) throw new Error("n2 has no OSD");
    process.kill(pid, "SIGABRT");
    const incidents = new LabIncidents(cluster);
    await incidents.follow("n1", await incidents.only("n1", "DAEMON_CRASHED", `${name} on n2 has crashed`));
    await cluster.healthy("n1");
  });
}
