// The steps of the demo: a cluster forms, stores a file, and keeps it through a power cut.
import type { PageLinks } from "#features/admin/page-server/contract.ts";
import type { LabHosts } from "../lab/lab-hosts.ts";
import { readLabRecord } from "../lab/lab-record.ts";
import { isRootless } from "../lab/machine.ts";
import { execOn } from "../lab/node-exec.ts";
import { cutNode, healAll, killNode } from "../lab/node-verbs.ts";
import { processesOf, signal } from "../lab/processes.ts";
import { DemoCluster } from "./cluster.ts";
import { hostsForFailover } from "./health.ts";
import { DemoPool } from "./pool.ts";
import { type DemoResult, relayScript } from "./result.ts";
import { DemoShare } from "./share.ts";
import { type Steps, seconds } from "./steps.ts";
import { fileName, SampleFile, type Storage } from "./storage.ts";

export async function runDemo(lab: LabHosts, count: number, steps: Steps): Promise<DemoResult> {
  const cluster = await formCluster(lab, count, steps);
  const storage: Storage = isRootless() ? new DemoPool(cluster) : new DemoShare(cluster);
  const hasFailover = count >= hostsForFailover;
  const server = await steps.step(`Create a ${storage.kind}`, async (tell) => {
    const began = Date.now();
    await storage.create(tell);
    tell("created");
    tell(healthText(await cluster.healthy(began)));
    return storage.servingHost();
  });
  const client = cluster.nodes.find((node) => node !== server) ?? server;
  const file = new SampleFile(lab, client, storage);
  await steps.step(`Copy a file to the ${storage.kind}`, async (tell) => {
    await file.write();
    tell(`${client} wrote ${fileName} (1 MiB)`);
  });

  const powerOn = async (): Promise<void> => {
    await healAll(lab);
    await lab.start(server);
  };
  await steps.step(`Cut the power of ${server}, which serves the ${storage.kind}`, async (tell) => {
    const began = performance.now();
    await cutPower(lab, server, storage.virtualIp);
    if (!hasFailover) {
      tell(`a failover needs three hosts, so ${server} starts again`);
      await powerOn();
    }
    await file.readBack();
    tell(`${client} read the file back unchanged, after a pause of ${seconds(performance.now() - began)}`);
  });
  const last = hasFailover ? `Switch ${server} on again` : "Wait until the cluster is healthy";
  await steps.step(last, async (tell) => {
    const began = Date.now();
    await powerOn();
    tell(healthText(await cluster.healthy(began)));
  });

  stopRelays(cluster);
  const { links } = JSON.parse(await cluster.microceph(client, ["ui", "--format", "json"])) as PageLinks;
  return {
    lab: lab.name,
    node: client,
    link: links[0] ?? "",
    spare: server === client ? null : server,
    total: steps.total(),
  };
}

function healthText(survives: string): string {
  return survives.startsWith("any") ? `healthy; survives the failure of ${survives}` : "healthy";
}

async function formCluster(lab: LabHosts, count: number, steps: Steps): Promise<DemoCluster> {
  const isAlone = count === 1;
  const exists = (readLabRecord(lab.dir)?.nodes.length ?? 0) > 0;
  const hosts = isAlone ? "one virtual host" : `${count} virtual hosts on one network`;
  await steps.step(`${exists ? "Continue with" : "Start"} ${hosts}`, async () => {
    // Two hosts would wait for a third.
    await lab.up({ nodes: count, ...(count === 2 ? { expect: 2 } : {}) });
    if (exists) await healAll(lab);
  });
  const cluster = new DemoCluster(lab);
  const title = isAlone ? "Create a cluster" : "The hosts find each other and form a cluster by themselves";
  await steps.step(title, async (tell) => {
    if (isAlone && (await cluster.mesh("n1")).cluster === null) {
      tell("microceph cluster bootstrap");
      await cluster.microceph("n1", ["cluster", "bootstrap"]);
    }
    await cluster.formed(tell);
  });
  await steps.step(isAlone ? "Add three disks" : "Add a disk on each host", async (tell) => {
    const began = Date.now();
    await cluster.addDisks(isAlone ? 3 : 1, tell);
    tell(healthText(await cluster.healthy(began)));
  });
  return cluster;
}

/** A lab host keeps its network stack when its processes are killed, so it also loses its cable and the virtual IP. */
async function cutPower(lab: LabHosts, node: string, virtualIp: string | null): Promise<void> {
  await cutNode(lab, node);
  await killNode(lab, node, "all");
  if (virtualIp !== null) await execOn(lab, node, ["ip", "address", "flush", "to", `${virtualIp}/32`]);
}

/** Frees the port that an earlier run of the demo has opened. */
function stopRelays({ lab, nodes }: DemoCluster): void {
  const processes = nodes.flatMap((node) => processesOf(lab.node(node).holder));
  for (const { pid, args } of processes) if (args.includes(relayScript)) signal(pid, "SIGKILL");
}
