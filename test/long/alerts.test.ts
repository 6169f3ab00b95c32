// Real failures, with Ceph's default timers. The webhook server runs on a fourth host that is not a member.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it, type TestContext } from "vitest";
import { isRootless } from "../../scripts/lab/machine.ts";
import type { ConfiguredDisk } from "../../src/api/contract/disks.ts";
import { openAfterMs } from "../../src/features/monitoring/alerts/incident-tracker.ts";
import { inNetworkOf, type WebhookRequest, webhookServer } from "../lab/support/alert-receivers.ts";
import { LabCluster, minutes } from "../lab/support/cluster.ts";
import { configWithDefaultTimers } from "../lab/support/default-timers.ts";
import { makeHealthy } from "../lab/support/healthy-trio.ts";
import { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";
import { withAllStandbys } from "../lab/support/standbys.ts";
import { pidOf } from "../lab/support/supervised.ts";

labSuite("alerts", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let webhook: Awaited<ReturnType<typeof webhookServer>>;
  let directory = "";
  /** `event incident` of all messages that the tests have expected so far. */
  const expected: string[] = [];

  // On a busy test machine, the daemons rightly report that they are short of CPU time.
  const messages = (): WebhookRequest[] =>
    webhook.seen.filter(({ path, code }) => path === "/hook" && code !== "EVENT_LOOP_SLOW");
  const events = (): string[] => messages().map(({ event, incident }) => `${event} ${incident}`);

  /** Waits for a message, checks that no other has arrived, and notes how long it took. */
  async function receive(event: string, { annotate }: TestContext): Promise<WebhookRequest | undefined> {
    const begin = performance.now();
    expected.push(event);
    await lab.waitFor(
      `the message "${event}"`,
      async (note) => {
        if (events().includes(event)) return true;
        note({ messages: messages(), incidents: await lab.get("n3", "/1.0/incidents") });
        return false;
      },
      { ...minutes(2.5), everyMs: 1000 },
    );
    const message = messages().at(-1);
    await annotate(
      `After ${Math.round((performance.now() - begin) / 1000)} s: ${message?.title}\n${message?.body}`,
    );
    expect(events(), JSON.stringify(messages())).toEqual(expected);
    return message;
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "microceph-alerts-"));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(directory);
    lab = await Lab.up("alerts", { nodes: 3 });
    cluster = new LabCluster(lab);
    await makeHealthy(cluster, async (node) => (isRootless() ? ["loop,1G,1"] : lab.disk(node, "1G")));
    await withAllStandbys(cluster, "n1");
    await lab.add("n4", { bare: true });
    webhook = await webhookServer(lab, "n4");
    await cluster.run("n1", "alert", "add", "hook", "--webhook", `${webhook.url}/hook`);
    await cluster.run("n1", "alert", "add", "alive", "--heartbeat", `${webhook.url}/alive`);
  });
  afterAll(async () => {
    webhook?.[Symbol.dispose]();
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(directory, { recursive: true, force: true });
  });

  it("stays quiet while a host is off for maintenance, and sends the heartbeat", async () => {
    await cluster.run("n1", "cluster", "maintenance", "enter", "n2", "--stop-osds");
    await lab.kill("n2", "all");
    await delay(2 * openAfterMs);
    await lab.start("n2");
    await cluster.formed(["n1", "n2", "n3"]);
    await cluster.run("n1", "cluster", "maintenance", "exit", "n2");
    await cluster.healthy("n1");
    expect(messages()).toEqual([]);
    expect(webhook.seen).toContainEqual({ path: "/alive" });
  });

  it("reports the failure of the host on which the channel was added, and then the lost quorum", async (test) => {
    await lab.kill("n1", "all");
    expect(await receive("opened host:n1", test)).toMatchObject({ nodes: ["n1"] });
    await lab.kill("n2", "all");
    expect(await receive("opened quorum", test)).toMatchObject({
      body: expect.stringContaining("Reported by n3"),
    });
  });

  it("reports the end of both, although the only member that knew of the lost quorum has restarted", async (test) => {
    await lab.kill("n3", "daemon");
    await Promise.all([lab.start("n3"), lab.start("n2")]);
    expect(await receive("resolved quorum", test)).toMatchObject({
      body: expect.stringContaining("Host n1"),
    });
    await lab.start("n1");
    await receive("resolved host:n1", test);
  });

  it.skipIf(isRootless())("reports a failed disk, and its replacement", async (test) => {
    const disks = (await lab.get("n3", "/1.0/disks")) as ConfiguredDisk[];
    const { osd, path } = disks.find(({ location }) => location === "n2") ?? expect.unreachable();
    const [spare = ""] = await lab.disk("n2", "1G");
    const pid = await pidOf(lab, "n2", `osd.${osd}`);
    process.kill(pid, "SIGSTOP");
    await lab.run("n2", ["blkdiscard", "--force", path]);
    process.kill(pid, "SIGKILL");
    expect(await receive(`opened osd:${osd}`, test)).toMatchObject({
      body: expect.stringContaining("disk replace"),
    });
    await cluster.run("n2", "disk", "replace", String(osd), spare);
    await receive(`resolved osd:${osd}`, test);
  });

  it("reports an S3 gateway that cannot start, and its return", async (test) => {
    await cluster.run("n1", "enable", "rgw", "--target", "n2", "--port", "8080");
    await cluster.healthy("n1");
    const occupy = `import socket, time
s = socket.socket()
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
print(flush=True)
while True:
    try: s.bind(("", 8080)); break
    except OSError: time.sleep(0.01)
s.listen(); time.sleep(300)`;
    const [nsenter = "", ...network] = inNetworkOf(lab, "n2");
    const occupant = spawn(nsenter, [...network, "python3", "-c", occupy]);
    try {
      await once(occupant.stdout, "data");
      process.kill(await pidOf(lab, "n2", "rgw.n2"), "SIGKILL");
      expect(await receive("opened service:rgw:n2", test)).toMatchObject({
        severity: "error",
        body: expect.stringContaining("microceph restart rgw --target n2"),
      });
    } finally {
      occupant.kill("SIGKILL");
    }
    await cluster.run("n1", "restart", "rgw", "--target", "n2");
    await receive("resolved service:rgw:n2", test);
  });
});
