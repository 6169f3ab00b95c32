import { copyFile, mkdir, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { messageOf } from "#errors/microceph-error.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { webhookServer } from "#test/lab/support/alert-receivers.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDefaultTimers } from "#test/lab/support/default-timers.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { Random } from "#test/support/virtual-time.ts";
import { AnnouncementWatch } from "./announcements.ts";
import { stayCalm } from "./calm.ts";
import { CheckingClient, type ClientKind, clientKinds } from "./checking-client.ts";
import { drawFaults, type FaultName } from "./faults.ts";
import { aimed, type Outage, Rounds } from "./rounds.ts";
import { clientHost, prepare } from "./setup.ts";
import { untilWritten, whole } from "./waits.ts";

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

export interface SoakReport {
  readonly clients: readonly Pick<CheckingClient, "kind" | "counts">[];
  readonly outages: readonly Outage[];
  readonly violations: readonly string[];
}

/** Three members meet one fault after the other while six clients check what they wrote. */
export async function soak(options: SoakOptions): Promise<SoakReport> {
  // The soak judges how soon faults are reported, so it needs the real delays of the product and of Ceph.
  delete process.env.MICROCEPH_LAB_DELAYS;
  await using directory = await mkdtempDisposable(join(tmpdir(), "microceph-soak-"));
  process.env.MICROCEPH_LAB_CEPH_CONFIG ??= await configWithDefaultTimers(directory.path);
  const hasFaults = options.minutes > 0;
  const stateBytes = (hasFaults ? 1 : 4) * 2 ** 30;
  const lab = await Lab.up("soak", { nodes: 3, stateBytes, faultyDisks: hasFaults });
  const stop = new AbortController();
  try {
    const cluster = new LabCluster(lab);
    const args = await prepare(cluster, options.worstCase !== true);
    const { holder } = lab.hosts.node(clientHost);
    const clients = (options.worstCase ? fileClients : clientKinds).map(
      (kind, index) =>
        new CheckingClient({ kind, holder, args, random: new Random(options.seed + 1 + index) }),
    );
    const violations: string[] = [];
    const violated = (text: string): void => {
      violations.push(text);
      options.say(`  violation: ${text.split("\n", 2).join(" ")}`);
    };
    const announcements = new AnnouncementWatch();
    const rounds = new Rounds({ cluster, clients, announcements, say: options.say, violated });
    const working = Promise.all([
      ...clients.map((client) => client.work(stop.signal)),
      announcements.run(lab, stop.signal, violated),
    ]);
    try {
      await whole(cluster, clients);
      if (options.calm > 0) violations.push(...(await watchCalm(cluster, options)));
      const end = performance.now() + options.minutes * 60_000;
      for (const drawn of drawFaults(new Random(options.seed), options.faults)) {
        if (performance.now() >= end || options.signal?.aborted) break;
        const fault = options.worstCase ? await aimed(cluster, drawn) : drawn;
        if (options.worstCase) await untilWritten(cluster, clients);
        await rounds.play(fault);
      }
      stop.abort();
      await working;
      await Promise.all(clients.map((client) => client.readAll()));
    } catch (error) {
      violated(messageOf(error));
    }
    return {
      clients,
      outages: rounds.outages,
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
