// A member is revoked, and then the only monitor's host is rolled back to a snapshot that still trusts that member.
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  conditionCleared,
  conditionsOf,
  conditionText,
  restoreHost,
  snapshotHost,
} from "../lab/support/cloned-hosts.ts";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

labSuite("the keys after a rollback", () => {
  const hosts = ["n1", "n2"];
  let lab: Lab;
  let cluster: LabCluster;
  let formerAdminKey: string;

  const adminKey = (): Promise<string> => cluster.ceph("n1", "auth", "get-key", "client.admin");

  async function usersOfN3(): Promise<string[]> {
    const users = await cluster.cephJson<{ auth_dump: { entity: string }[] }>("n1", "auth", "ls");
    return users.auth_dump.map(({ entity }) => entity).filter((entity) => entity.endsWith("n3"));
  }

  beforeAll(async () => {
    lab = await Lab.up("keys-back", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.formed(hosts);
    await cluster.run("n1", "mesh", "setting", "set", "voters", "n1");
    await Promise.all([
      lab.add("n3"),
      ...hosts.map(async (host) => {
        await cluster.run(host, "waitready", "--timeout", "120");
        await cluster.run(host, "disk", "add", "loop,1G,1");
      }),
    ]);
    await cluster.formed([...hosts, "n3"]);
    await cluster.run("n3", "waitready", "--timeout", "120");
    await cluster.ceph("n1", "auth", "get-or-create", "client.kernel-rbd-n3", "mon", "profile rbd");
    await cluster.settled("n1");
    formerAdminKey = await adminKey();

    for (const program of ["ceph-osd", "ceph-mon", undefined]) await lab.pause("n1", program);
    const image = await snapshotHost(lab, "n1").finally(() => lab.resume("n1"));
    await cluster.formed([...hosts, "n3"]);
    await cluster.run("n1", "cluster", "remove", "n3", "--revoke");
    await lab.kill("n3", "all");
    expect(await usersOfN3()).toEqual([]);
    expect(await adminKey()).not.toBe(formerAdminKey);
    const changes = "osd set noscrub\nosd unset noscrub\n".repeat(15);
    await lab.run("n1", ["ceph"], { ...minutes(2), input: changes });
    await conditionCleared(lab, "n2", "REVOCATION_INCOMPLETE");

    await lab.kill("n1", "all");
    await restoreHost(lab, "n1", image, "n1");
    await lab.start("n1");
    // n2 first has to notice that its admin key no longer works.
    await lab.waitFor(
      "the rollback to be reported",
      async (note) => {
        const conditions = await conditionsOf(lab, "n1");
        note(conditions);
        return conditions.some(({ code }) => code === "MONITOR_ROLLED_BACK");
      },
      { ...minutes(2), everyMs: 1_000 },
    );
    expect(await usersOfN3()).toContain("client.kernel-rbd-n3");
    await cluster.run("n1", "cluster", "recover", "--rolled-back", "--yes-i-really-mean-it");
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("deletes the revoked member's own keys again, and warns about the other keys", async () => {
    expect(await usersOfN3()).toEqual([]);
    expect(await adminKey()).toBe(formerAdminKey);
    for (const host of hosts) {
      expect(await conditionText(lab, host, "REVOCATION_INCOMPLETE"), host).toContain("n3");
    }
  });

  it("ends the warning with a key rotation", async () => {
    await cluster.run("n1", "cluster", "rotate-keys", "--force");
    expect(await adminKey()).not.toBe(formerAdminKey);
    for (const host of hosts) await conditionCleared(lab, host, "REVOCATION_INCOMPLETE");
  });

  it("reports an encrypted OSD whose key the monitors lack, on every member", async () => {
    // A lab cannot map encrypted devices, so the OSD only claims to have one. The unit test uses real LUKS headers.
    const osds = join(lab.hosts.node("n2").files.state, "data", "osd");
    const [directory = ""] = readdirSync(osds);
    const wal = { path: "/dev/null", partition: null, backingFile: null, encrypted: true };
    await lab.kill("n2", "daemon");
    writeFileSync(
      join(osds, directory, "parts.json"),
      JSON.stringify({ v: 1, backingFile: null, wal, db: null }),
    );
    await lab.start("n2");
    await lab.waitFor(
      "n2 to report the lost key",
      async () => (await conditionsOf(lab, "n2")).some(({ code }) => code === "DISK_KEY_LOST"),
      { ...minutes(2), everyMs: 1_000 },
    );
    expect(await conditionText(lab, "n1", "DISK_KEY_LOST")).toContain(
      `Replace ${directory.replace("ceph-", "osd.")} before n2 restarts`,
    );
  });
});
