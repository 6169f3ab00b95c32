import { expect, it } from "vitest";
import { minutes } from "../support/cluster.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

interface Crash {
  readonly crash_id: string;
  readonly entity_name: string;
}

export function gate(shared: SharedCluster): void {
  it("starts managers without an AttributeError", async () => {
    for (const node of ["n1", "n2", "n3"]) {
      const log = await shared.lab.run(node, ["ceph-conf", "--name", `mgr.${node}`, "--lookup", "log_file"]);
      const found = await shared.lab.exec(node, ["grep", "NOTIFY_TYPES", log.trim()]);
      expect(found, node).toMatchObject({ exitCode: 1, stdout: "" });
    }
  });

  it("posts the dump of an OSD that crashed, so that Ceph warns until it is archived", async () => {
    const { lab, cluster } = shared;
    const [name, pid] = [...cluster.daemons("n2")].find(([daemon]) => daemon.startsWith("osd.")) ?? [];
    if (pid === undefined) throw new Error("n2 has no OSD");
    process.kill(pid, "SIGABRT");
    const crash = await lab.waitFor(
      `the crash of ${name} to be posted`,
      async () =>
        (await cluster.cephJson<Crash[]>("n1", "crash", "ls-new")).find((one) => one.entity_name === name),
      { ...minutes(2), everyMs: 2000 },
    );
    const patient = { timeout: 60_000, interval: 2000 };
    await expect
      .poll(() => cluster.ceph("n1", "health", "detail"), patient)
      .toContain(`${name} crashed on host n2`);
    await cluster.ceph("n1", "crash", "archive", crash.crash_id);
    await cluster.healthy("n1");
  });
}
