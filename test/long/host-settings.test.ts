// Mistakes in how a host or its service is set up. No Ceph daemon runs here.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { conditionTexts } from "#test/lab/support/extra-networks.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const daySeconds = 86_400;

labSuite("a host that is set up wrongly", () => {
  let lab: Lab;
  let cluster: LabCluster;

  const type = (node: string, lines: string) => lab.exec(node, ["sh", "-ec", lines], minutes(0.5));
  /** Starts the daemon of n1 in a shell that has run `before`, and waits until the daemon answers. */
  async function restart(options: string, before = ":"): Promise<void> {
    await lab.kill("n1", "daemon").catch(() => undefined);
    await type(
      "n1",
      `${before}; setsid microcephd --state-dir /var/lib/microceph ${options} >/dev/null 2>&1 &`,
    );
    await lab.waitFor("the daemon to answer", () => lab.mesh("n1"), minutes(0.5));
  }

  beforeAll(async () => {
    lab = await Lab.up("settings", { nodes: 2, bare: true, clock: true });
    cluster = new LabCluster(lab);
    await lab.partition(["n1"], ["n2"]);
    await type("n1", "echo MICROCEPH_ADMISION=approve >/run/settings");
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("a read-only state directory is named as the cause", async () => {
    await type("n1", "mkdir /run/state; mount -t tmpfs -o ro tmpfs /run/state");
    for (const directory of ["/run/state", "/run/state/new"]) {
      const { stderr } = await type("n1", `microcephd --state-dir ${directory}`);
      expect(stderr).toContain(`${directory} is on a read-only file system [STATE_READ_ONLY]`);
    }
  });

  it("a fresh node does not start with a misspelt setting", async () => {
    expect(await type("n1", "timeout 15 microcephd --settings /run/settings")).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining("did you mean MICROCEPH_ADMISSION?"),
    });
  });

  it("a missing interface is named, with the interfaces that the host has", async () => {
    await restart("--interface eht0");
    const problem =
      /--interface specifies eht0, which this host does not have \(its interfaces are: .*eth0.*did you mean eth0\?/;
    expect(await cluster.run("n1", "mesh", "status")).toMatch(problem);
    expect((await cluster.cli("n1", "cluster", "bootstrap")).stderr).toMatch(problem);
  });

  it("a list of interfaces is accepted, and the umask does not decide the modes of files", async () => {
    await restart("--interface eth0,lo", "umask 077");
    await cluster.run("n1", "cluster", "bootstrap", "--defer-ceph");
    expect((await lab.mesh("n1")).members[0]?.addresses).toContain((await lab.node("n1")).ip);
    const daemon = lab.processes("n1").find(({ args }) => args.includes("--interface"));
    expect(await lab.run("n1", ["grep", "Umask", `/proc/${daemon?.innerPid}/status`])).toContain("0022");
  });

  it("a member starts with a misspelt setting, and reports it", async () => {
    await restart("--settings /run/settings");
    expect(await conditionTexts(lab, "n1", "SETTING_IGNORED")).toEqual([
      expect.stringContaining("did you mean MICROCEPH_ADMISSION?"),
    ]);
  });

  it("automatic admission lasts 24 hours although the founder's clock was a year ahead", async () => {
    const hoursLeft = async (): Promise<number> => {
      const { cluster: found } = await lab.mesh("n2");
      return Math.round((Date.parse(found?.admission.until ?? "") - Date.now()) / 3_600_000);
    };
    await lab.clock("n2", 365 * daySeconds);
    await lab.start("n2");
    await cluster.run("n2", "cluster", "bootstrap", "--defer-ceph");
    await expect.poll(hoursLeft, { timeout: 20_000 }).toBe(366 * 24);
    await lab.clock("n2", 0);
    await expect.poll(hoursLeft, { timeout: 30_000 }).toBe(24);
  });
});
