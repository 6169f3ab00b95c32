// Ceph's own ways to manage hosts, disks and services: `ceph orch`, and the pages of its dashboard. Nobody set them up.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { browserOn } from "./support/browser.ts";
import { LabCluster, minutes } from "./support/cluster.ts";
import { configWithDashboard, openDashboard, overviewOf, tableOn } from "./support/dashboard.ts";
import { Lab } from "./support/lab.ts";
import { labSuite } from "./support/lab-suite.ts";

const three = ["n1", "n2", "n3"];

interface Daemon {
  readonly daemon_name: string;
  readonly hostname: string;
  readonly status_desc: string;
}

labSuite("Ceph's orchestrator", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let folder = "";
  const orch = <T>(...words: string[]): Promise<T> => cluster.cephJson<T>("n1", "orch", ...words);
  const refused = async (...words: string[]): Promise<string> => {
    const { exitCode, stderr } = await lab.exec("n1", ["ceph", "orch", ...words], minutes(1));
    expect(exitCode).not.toBe(0);
    return stderr;
  };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "microceph-orchestrator-"));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDashboard(folder);
    lab = await Lab.up("orchestrator", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formedWithDisks(three);
    await cluster.settled("n1");
    // The monitors know the commands only after the first manager has loaded its modules.
    await lab.waitFor("the orchestrator's commands", () => orch("status"), minutes(2));
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  });

  it("knows hosts, disks, daemons and services from the start", async () => {
    const [disk = ""] = await lab.disk("n1", "1G");
    expect(await orch("status")).toMatchObject({ available: true, backend: "microceph" });
    const hosts = await orch<{ hostname: string; status: string }[]>("host", "ls");
    expect(hosts.map(({ hostname, status }) => [hostname, status])).toEqual(three.map((name) => [name, ""]));
    await lab.waitFor(
      "the new disk",
      async (note) => {
        const rows = await orch<{ name: string; devices: { path: string; available: boolean }[] }[]>(
          "device",
          "ls",
        );
        note(rows);
        const devices = rows.find(({ name }) => name === "n1")?.devices ?? [];
        return devices.some(({ path, available }) => path === disk && available);
      },
      minutes(1),
    );
    // Standby daemons are placed last, and members tell each other every few seconds what runs on them.
    await lab.waitFor(
      "all services",
      async (note) => {
        const services = await orch<{ service_name: string; status: { running: number } }[]>("ls");
        const seen = services.map(({ service_name, status }) => `${service_name} ${status.running}`);
        note(seen);
        return `${seen}` === "mds.microceph 3,mgr 3,mon 3,osd 3";
      },
      minutes(2),
    );
    const daemons = await orch<Daemon[]>("ps");
    const running = three.flatMap((node) => [...cluster.daemons(node).keys()].map((unit) => [unit, node]));
    expect(daemons.map((one) => [one.daemon_name, one.hostname]).sort()).toEqual(running.sort());
    expect(new Set(daemons.map(({ status_desc }) => status_desc))).toEqual(new Set(["running"]));
  });

  it("makes OSDs and gateways that microceph knows as its own, and takes them off again", async () => {
    const [disk = ""] = await lab.disk("n2", "1G");
    // What is only asked about, or not to be managed, is not done.
    for (const flag of ["--dry-run", "--unmanaged=true"]) {
      await lab.exec("n1", ["ceph", "orch", "apply", "osd", "--all-available-devices", flag], minutes(1));
    }
    expect((await lab.cephStatus("n1")).disks).toHaveLength(3);
    await cluster.ceph("n1", "orch", "daemon", "add", "osd", `n2:${disk}`);
    await lab.waitFor(
      "the OSD to be up",
      async (note) => {
        const { disks } = await lab.cephStatus("n1");
        note(disks);
        return disks.some(
          ({ location, path, state }) => location === "n2" && path === disk && state === "running",
        );
      },
      minutes(2),
    );
    await cluster.ceph("n1", "orch", "apply", "rgw", "store", "--placement=n2 n3", "--port=8080");
    await cluster.ceph("n1", "orch", "apply", "rgw", "store", "--placement=n3", "--port=8080");
    const wanted = async (): Promise<PlacedReport["wanted"]> =>
      ((await lab.get("n1", "/1.0/services/rgw")) as PlacedReport).wanted;
    expect(await wanted()).toMatchObject({ targets: ["n3"], port: 8080 });
    await lab.waitFor(
      "one gateway",
      async (note) => {
        const found = await orch<Daemon[]>("ps", "--daemon_type=rgw");
        note(found);
        return found.length === 1 && found[0]?.daemon_name === "rgw.n3" && found[0].status_desc === "running";
      },
      minutes(2),
    );
    expect(await refused("rm", "rgw.other")).toContain("there is no service rgw.other");
    expect(await refused("apply", "rgw", "other", "--placement=n1")).toContain("it is rgw.store");
    expect(await wanted()).toMatchObject({ targets: ["n3"] });
    await cluster.ceph("n1", "orch", "rm", "rgw.store");
    await lab.waitFor("no gateway", async () => (await wanted()) === null, minutes(1));
  });

  it("brings hosts into maintenance and out of it, and names the command for what it does not do", async () => {
    const status = async (): Promise<string | undefined> =>
      (await orch<{ hostname: string; status: string }[]>("host", "ls")).find(
        ({ hostname }) => hostname === "n3",
      )?.status;
    await cluster.ceph("n1", "orch", "host", "maintenance", "enter", "n3");
    await lab.waitFor("maintenance", async () => (await status()) === "maintenance", minutes(1));
    await cluster.ceph("n1", "orch", "host", "maintenance", "exit", "n3");
    await lab.waitFor("its end", async () => (await status()) === "", minutes(1));
    expect(await refused("stop", "osd")).toContain("supports only restart");
    expect(await refused("host", "add", "n9")).toContain("NOT_FOUND");
  });

  // Gate: mgr-modules
  it("fills the dashboard's pages in a real browser", async () => {
    await using browser = await browserOn(lab, "n3", folder);
    const page = await openDashboard(cluster, browser);
    const overview = await overviewOf(page);
    expect(overview.failed).toEqual([]);
    expect(overview.text).toMatch(/Orchestrator\s+microceph/i);
    const hosts = await tableOn(page, "hosts", "n3");
    for (const node of three) expect(hosts).toMatch(new RegExp(`${node}\\s[^]*?available`));
    await tableOn(page, "inventory", "/dev/loop");
    expect(await tableOn(page, "services", "mon")).toMatch(/mgr\s+3 \/ 3/);
    await tableOn(page, "osd", "n2");
  });
});
