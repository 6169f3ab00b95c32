import { copyFile, mkdir } from "node:fs/promises";
import { loadavg } from "node:os";
import { join, resolve } from "node:path";
import { nodeStateDir } from "../../scripts/lab/layout.ts";
import type { PlacedReport } from "../../src/api/contract/services.ts";
import { messageOf } from "../../src/errors/microceph-error.ts";
import type { S3User } from "../../src/features/access/s3/contract.ts";
import type { ShareRow } from "../../src/features/access/shares/contract.ts";
import { activateMdsOn } from "../lab/support/active-mds.ts";
import { webhookServer } from "../lab/support/alert-receivers.ts";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { makeHealthy, trio } from "../lab/support/healthy-trio.ts";
import { LabIncidents } from "../lab/support/incidents.ts";
import { Lab } from "../lab/support/lab.ts";
import { Random } from "../support/virtual-time.ts";
import { stayCalm } from "./calm.ts";
import { CheckingClient, type ClientKind, clientKinds, mostBlocks } from "./checking-client.ts";
import { drawFaults, type Fault, type FaultName, inflict } from "./faults.ts";
import { endure } from "./incidents.ts";
import { blockBytes, longestGap } from "./ledger.ts";

/** No member, and no fault meets it. */
const clientHost = "n4";

const fileClients: readonly ClientKind[] = ["cephfs", "nfs", "smb"];

export interface SoakOptions {
  /** No fault begins after this many minutes. With 0 there are no faults. */
  readonly minutes: number;
  /** Minutes without any fault before the first, in which no incident may appear. */
  readonly calm: number;
  readonly seed: number;
  readonly faults: readonly FaultName[];
  /**
   * Aims each fault at the host that has the virtual IP, both file gateways and the active metadata server.
   * Only the clients of the file system run.
   */
  readonly worstCase?: boolean;
  /** A directory in which the members' logs are saved at the end. */
  readonly logs?: string | undefined;
  readonly say: (line: string) => void;
  /** No further fault begins. */
  readonly signal?: AbortSignal;
}

export interface Outage {
  readonly fault: Fault;
  readonly client: ClientKind;
  /** The longest time without an acknowledged write, from the fault until the cluster was whole again. */
  readonly seconds: number;
}

export interface SoakReport {
  readonly clients: readonly Pick<CheckingClient, "kind" | "counts">[];
  readonly outages: readonly Outage[];
  readonly violations: readonly string[];
}

/** Three members meet one fault after the other while six clients check what they wrote. */
export async function soak(options: SoakOptions): Promise<SoakReport> {
  // The soak judges how soon faults are reported, so it needs the product's real delays.
  delete process.env.MICROCEPH_LAB_DELAYS;
  const lab = await Lab.up("soak", { nodes: 3, stateBytes: (options.minutes === 0 ? 4 : 1) * 2 ** 30 });
  const stop = new AbortController();
  try {
    const cluster = new LabCluster(lab);
    const { vip, args } = await prepare(cluster, options.worstCase !== true);
    const { holder } = lab.hosts.node(clientHost);
    const clients = (options.worstCase ? fileClients : clientKinds).map(
      (kind, index) =>
        new CheckingClient({ kind, holder, args, random: new Random(options.seed + 1 + index) }),
    );
    const working = Promise.all(clients.map((client) => client.work(stop.signal)));
    const outages: Outage[] = [];
    const violations: string[] = [];
    try {
      await whole(cluster, clients);
      if (options.calm > 0) violations.push(...(await watchCalm(cluster, options)));
      for await (const found of troubles(cluster, clients, vip, options)) {
        outages.push(...found.outages);
        violations.push(...found.violations);
      }
      stop.abort();
      await working;
      await Promise.all(clients.map((client) => client.readAll()));
    } catch (error) {
      violations.push(messageOf(error));
    }
    return {
      clients,
      outages,
      violations: [...clients.flatMap((client) => client.violations), ...violations],
    };
  } finally {
    stop.abort();
    if (options.logs !== undefined)
      await saveLogs(lab, options.logs).catch((error) => options.say(messageOf(error)));
    await lab.down();
  }
}

/** Saves each member's logs of microcephd, Ceph and the gateways. */
async function saveLogs(lab: Lab, directory: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  const tail = `find ${nodeStateDir}/ \\( -name log -o -name '*.log' \\) -type f ! -path '*/store.db/*' ! -name '*audit*' | xargs tail -n 2000`;
  for (const node of trio) {
    await copyFile(join(lab.hosts.dir, node, "daemon.log"), join(directory, `${node}-microcephd.log`));
    const target = resolve(directory, `${node}.log`);
    await lab.exec(node, ["sh", "-c", `${tail} >"$0"`, target]);
  }
}

/** The alerts go to the clients' host. A test message first proves that they would arrive. */
async function watchCalm(cluster: LabCluster, options: SoakOptions): Promise<string[]> {
  const incidents = new LabIncidents(cluster);
  for (const node of trio) await incidents.none(node);
  using webhook = await webhookServer(cluster.lab, clientHost);
  await cluster.run("n1", "alert", "add", "soak", "--webhook", `${webhook.url}/soak`);
  await cluster.run("n1", "alert", "test");
  await cluster.lab.waitFor("the test message", async () => webhook.seen.length > 0, minutes(1));
  const alerts = () => webhook.seen.filter(({ event }) => event !== "test");
  options.say("the cluster is healthy, and the calm period begins");
  const violations = await stayCalm({ ...options, incidents, alerts, minutes: options.calm });
  await cluster.run("n1", "alert", "remove", "soak");
  return violations;
}

/** The same fault, aimed at the host that has the virtual IP and the file gateways, and at the active metadata server. */
async function aimed(cluster: LabCluster, fault: Fault): Promise<Fault> {
  const host = await cluster.lab.waitFor(
    "the gateways to run at the virtual IP",
    async () => {
      const shares = (await cluster.lab.get("n1", "/1.0/shares")) as ShareRow[];
      const { nodes } = (await cluster.lab.get("n1", "/1.0/services/nfs")) as PlacedReport;
      const isReady = shares.every((one) => one.gateways_fail_over && one.endpoints[0]?.problem === null);
      return isReady && nodes[0]?.node;
    },
    { ...minutes(2), everyMs: 1000 },
  );
  const other = fault.other === host ? fault.host : fault.other;
  await activateMdsOn(cluster, fault.name === "one-way" ? other : host);
  return { ...fault, host, other, seconds: 15 };
}

async function* troubles(
  cluster: LabCluster,
  clients: readonly CheckingClient[],
  vip: string,
  options: SoakOptions,
): AsyncGenerator<{ outages: Outage[]; violations: readonly string[] }> {
  const end = performance.now() + options.minutes * 60_000;
  for (const drawn of drawFaults(new Random(options.seed), options.faults)) {
    if (performance.now() >= end || options.signal?.aborted) return;
    const fault = options.worstCase ? await aimed(cluster, drawn) : drawn;
    if (options.worstCase) await untilWritten(cluster, clients);
    const from = performance.now();
    const where = fault.name === "all-off" ? "" : ` on ${fault.host}`;
    options.say(`${new Date().toISOString()} ${fault.name}${where} for ${fault.seconds} s`);
    const mend = await inflict(cluster.lab, fault, vip);
    const { reported, violations } = await endure(new LabIncidents(cluster), fault);
    if (reported !== null)
      options.say(`  reported as ${reported.code} after ${reported.seconds.toFixed(0)} s`);
    // A fault that ends before the failover has would hide how long that takes.
    if (options.worstCase) await untilWritten(cluster, clients, minutes(1)).catch(() => undefined);
    const load = loadavg()[0] ?? 0;
    await mend();
    await whole(cluster, clients);
    const to = performance.now();
    const found = clients.map(({ kind, served }) => ({
      fault,
      client: kind,
      seconds: longestGap(served, from, to) / 1000,
    }));
    options.say(
      `  no writes for: ${found.map(({ client, seconds }) => `${client} ${seconds.toFixed(1)} s`).join(", ")} (load ${load.toFixed(1)})`,
    );
    yield { outages: found, violations };
  }
}

/** An image, a file system, two shares, gateways at one address, and a host for the clients. */
async function prepare(cluster: LabCluster, withRbdAndS3: boolean): Promise<{ vip: string; args: string[] }> {
  const { lab } = cluster;
  await makeHealthy(cluster, (node) => lab.disk(node, "4G"));
  const address = lab.hosts.node("n1").record.address.replace(/\.\d+\/\d+$/, ".100");
  const vip = `${address}/24`;
  const size = `${(mostBlocks * blockBytes) / 2 ** 20}M`;
  await Promise.all([
    // Small objects, so that the blocks lie in many placement groups.
    withRbdAndS3 && lab.run("n2", ["rbd", "create", "data/soak", "--size", size, "--object-size", "64K"]),
    cluster.run("n3", "fs", "create", "soak"),
    withRbdAndS3 && cluster.run("n1", "enable", "rgw", "--count", "2", "--port", "8080"),
    lab.add(clientHost, { bare: true }),
  ]);
  await lab.run("n1", ["microceph", "user", "add", "soak"], { ...minutes(1), input: "soak-password\n" });
  const client = ["--client", (await lab.node(clientHost)).ip];
  await cluster.run("n1", "share", "create", "soak-nfs", "--nfs", ...client, "--vip", vip);
  await cluster.run("n1", "share", "create", "soak-smb", ...client);
  const keys = withRbdAndS3 ? await createS3User(cluster) : [];
  const key = await cluster.ceph("n1", "auth", "get-key", "client.admin");
  const input = `${await cluster.ceph("n1", "config", "generate-minimal-conf")}\n[client]\nkey = ${key}\n`;
  await lab.run(clientHost, ["sh", "-c", `mkdir -p ${nodeStateDir}/conf && cat >"$CEPH_CONF"`], { input });
  await cluster.settled("n1");
  return { vip, args: [address, ...keys] };
}

async function createS3User(cluster: LabCluster): Promise<string[]> {
  const user = JSON.parse(
    await cluster.run("n1", "s3", "user", "create", "soak", "--format", "json"),
  ) as S3User;
  return user.keys.flatMap((one) => [one.access_key, one.secret_key]);
}

/** With nobody's help all members, voters, monitors, OSDs and copies are back, and each client writes. */
async function whole(cluster: LabCluster, clients: readonly CheckingClient[]): Promise<void> {
  const wait = minutes(4);
  await cluster.formed(trio, wait);
  await cluster.seated("n1", 3, wait);
  // Not HEALTH_OK: Ceph warns for long of slow pings, and of a monitor that ended on a full disk.
  await cluster.lab.waitFor(
    "three OSDs, and all placement groups active+clean",
    async (note) => {
      const { osdmap, pgmap } = await cluster.cephJson<CephStatus>(clientHost, "status");
      note({ osdmap, groups: pgmap.pgs_by_state });
      const clean = pgmap.pgs_by_state.every(({ state_name }) => state_name.startsWith("active+clean"));
      return clean && osdmap.num_up_osds === 3 && osdmap.num_in_osds === 3;
    },
    { ...wait, everyMs: 2000 },
  );
  await untilWritten(cluster, clients);
}

async function untilWritten(
  cluster: LabCluster,
  clients: readonly CheckingClient[],
  wait = minutes(4),
): Promise<void> {
  const since = performance.now();
  await cluster.lab.waitFor(
    "a write of every client",
    async (note) => {
      const waiting = clients.filter(({ served }) => (served.at(-1) ?? 0) < since);
      note(waiting.map(({ kind, lastError }) => [kind, lastError]));
      return waiting.length === 0;
    },
    wait,
  );
}

interface CephStatus {
  readonly osdmap: { readonly num_up_osds: number; readonly num_in_osds: number };
  readonly pgmap: { readonly pgs_by_state: readonly { readonly state_name: string }[] };
}
