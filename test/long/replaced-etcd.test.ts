// apt replaces the distribution's etcd with the next series while microcephd is running.
import { afterAll, beforeAll, expect, it } from "vitest";
import { installedPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("a new series of the distribution's etcd", () => {
  let lab: Lab;
  let cluster: LabCluster;

  /** The lab has one version of etcd, so a script claims the other. Each host has its own /dev. */
  function install(host: string, version: string): Promise<string> {
    const input = `#!/bin/sh\n[ "$1" != --version ] || exec echo etcd Version: ${version}\nexec /dev/etcd "$@"\n`;
    const script = `cat >/dev/next-etcd; chmod 755 /dev/next-etcd
      [ -e /dev/etcd ] || { touch /dev/etcd; mount --bind /usr/bin/etcd /dev/etcd; mount --bind /dev/next-etcd /usr/bin/etcd; }`;
    return lab.run(host, ["sh", "-ec", script], { input });
  }
  const runningVersions = (): Promise<(string | undefined)[]> =>
    Promise.all(
      trio.map(async (host) => installedPrograms.parse(await lab.get(host, "/1.0/programs")).running_etcd),
    );
  const upgrade = () => lab.exec("n1", ["microceph", "cluster", "upgrade", "run"], minutes(5));

  beforeAll(async () => {
    lab = await Lab.up("new-etcd", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formedWithDisks(trio);
    await cluster.settled("n1");
    await cluster.healthy("n1");
  });
  afterAll(() => lab?.down());

  it("is refused if it skips a series, or if a member lacks it", async () => {
    await install("n2", "3.7.0");
    expect.soft((await upgrade()).stderr).toMatch(/n2 cannot .* provides etcd 3\.6\.11/);
    await install("n2", "3.6.11");
    expect((await upgrade()).stderr).toContain("etcd 3.6 must be installed on every member");
  });

  it("starts on every voter before `cluster upgrade run` succeeds", async () => {
    for (const host of trio) await install(host, "3.6.11");
    expect.soft(await runningVersions()).not.toContain("3.6.11");
    expect
      .soft(await cluster.run("n1", "cluster", "upgrade", "plan"))
      .toContain("cannot be downgraded from 3.6");
    const { exitCode, stderr } = await upgrade();
    expect(exitCode, stderr).toBe(0);
    expect(await runningVersions()).toEqual(trio.map(() => "3.6.11"));
    await cluster.settled("n1");
  });
});
