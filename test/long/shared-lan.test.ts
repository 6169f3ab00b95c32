// What a new cluster shows to its network: Ceph's traffic in each encryption mode, and the manager's listeners.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const counter = join(import.meta.dirname, "..", "lab", "fixtures", "count-on-wire.py");
const text = "a-sentence-that-is-private";

labSuite("a new cluster on a shared network", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let [address, folder] = ["", ""];

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  /** A stock client, which knows only a monitor's msgr1 port and a key. */
  const put = (...options: string[]): string[] => [
    ...["timeout", "20", "rados", "-c", "/dev/null", "-m", `${address}:6789`],
    ...["-k", "/var/lib/microceph/conf/ceph.keyring", ...options, "-p", "data", "put", "object", "/tmp/text"],
  ];
  const readablePackets = async (command: readonly string[]): Promise<number> =>
    Number(await lab.run("n1", ["python3", counter, text, ...command], minutes(1)));
  const unencrypting = ["--ms-client-mode", "crc"];
  const shown = (): Promise<string> => cluster.run("n1", "cluster", "encryption", "show");

  beforeAll(async () => {
    // The lab normally leaves these two modules out.
    folder = await mkdtemp(join(tmpdir(), "microceph-shared-lan-"));
    const config = await readFile(join(import.meta.dirname, "../../scripts/lab/ceph-extra.conf"), "utf8");
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(folder, "ceph.conf");
    await writeFile(join(folder, "ceph.conf"), config.replace(/\b(?:dashboard|prometheus),/g, ""));
    lab = await Lab.up("shared-lan", { nodes: 1 });
    cluster = new LabCluster(lab);
    address = (await lab.node("n1")).ip;
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,1G,3");
    await sh(
      `ceph osd pool create data 8; ceph osd pool application enable data test; echo ${text} >/tmp/text`,
    );
    await cluster.run("n1", "fs", "create", "home");
    await cluster.healthy("n1");
  });
  afterAll(async () => {
    await lab?.down();
    await rm(folder, { recursive: true, force: true });
  });

  let oneHop = 0;

  it("encrypts the writes of a stock client and their replication, and accepts a client that does not", async () => {
    expect(await shown()).toContain("encryption: prefer");
    expect(await readablePackets(put())).toBe(0);
    oneHop = await readablePackets(put(...unencrypting));
    expect(oneHop).toBeGreaterThan(0);
  });

  it("serves the dashboard and Prometheus on the public address only, unless Ceph's option says otherwise", async () => {
    const listeners = (port: number): Promise<string> => sh(`ss -Hltn 'sport = :${port}' | awk '{print $4}'`);
    await cluster.run("n1", "enable", "prometheus");
    // Ceph's exporter closes its port for a moment whenever the manager's configuration changes.
    expect(await lab.waitFor("the exporter", async () => (await listeners(9283)) || false, minutes(1))).toBe(
      `${address}:9283\n`,
    );
    await cluster.ceph("n1", "config", "set", "mgr", "mgr/prometheus/server_addr", "0.0.0.0");
    await cluster.run("n1", "enable", "dashboard");
    expect(await listeners(8443)).toBe(`${address}:8443\n`);
    await expect.poll(() => listeners(9283), { timeout: 60_000, interval: 1000 }).toBe("0.0.0.0:9283\n");
    await cluster.run("n1", "disable", "dashboard");
    await cluster.run("n1", "disable", "prometheus");
  });

  it("refuses unencrypted clients in strict mode, although microcephd is killed during the change", async () => {
    const change = cluster.cli("n1", "cluster", "encryption", "set", "strict").catch(String);
    const job = async (): Promise<Job | undefined> =>
      ((await lab.get("n1", "/1.0/jobs")) as Job[]).find(({ kind }) => kind === "cluster.encryption");
    await lab.waitFor("an OSD to restart", async () => /osd\.1/.test((await job())?.step ?? ""), minutes(2));
    expect(await shown()).toContain("not complete");
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await lab.waitFor("the change to end", async () => (await job())?.state !== "running", minutes(3));
    await change;
    expect(await job()).toMatchObject({ error: null, result: { mode: "strict" } });
    expect(await shown()).toContain("are refused");
    expect(await readablePackets(put())).toBe(0);
    expect((await lab.exec("n1", put(...unencrypting), minutes(1))).exitCode).not.toBe(0);
    expect(await sh("ceph osd dump; ceph fs dump; ceph mgr dump | grep -A12 active_addrs")).not.toMatch(
      /v1[:"]/,
    );
    expect(await cluster.run("n1", "connect", "linux", "laptop")).toContain("--options ms_mode=secure");
  });

  it("returns to Ceph's defaults when encryption is turned off", async () => {
    await cluster.run("n1", "cluster", "encryption", "set", "off");
    expect(await readablePackets(put()), "the replicas are readable too").toBeGreaterThan(oneHop);
    expect(await cluster.ceph("n1", "config", "dump")).not.toMatch(/ms_\w+_mode|ms_bind|map_options/);
    expect(await cluster.ceph("n1", "osd", "dump")).toContain("v1:");
  });
});
