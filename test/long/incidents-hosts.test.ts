// Faults of hosts, daemons and the network in a used cluster. Each yields one incident, whose advice leads back to health.
// Ceph has its default timers. The tests run in order, and those that check alerts come first.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { openAfterMs } from "#features/monitoring/alerts/incident-tracker.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import type { WebhookRequest } from "#test/lab/support/alert-receivers.ts";
import { LabAlerts } from "#test/lab/support/alerts.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDefaultTimers } from "#test/lab/support/default-timers.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { type LabIncidents, textOf } from "#test/lab/support/incidents.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { type Act, followAdvice, type } from "#test/lab/support/owner/follow-advice.ts";
import { OwnerCluster } from "#test/lab/support/owner/owner-cluster.ts";
import { withAllStandbys } from "#test/lab/support/standbys.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";

/** Takes port 8080 as soon as it is free, and answers every request with status 200. */
const webServer = `import http.server, socketserver, time
socketserver.TCPServer.allow_reuse_address = True
while True:
    try: socketserver.TCPServer(("", 8080), http.server.SimpleHTTPRequestHandler).serve_forever()
    except OSError: time.sleep(0.01)`;

rootSuite("incidents and alerts of hosts and daemons", "block devices", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "incidents-hosts-"));
  let owner: OwnerCluster;
  let lab: Lab;
  let cluster: LabCluster;
  let incidents: LabIncidents;
  let alerts: LabAlerts;
  const expectedAlerts: string[] = [];

  /** Waits for an alert, and checks that no other has arrived. */
  async function nextAlert(event: string): Promise<WebhookRequest> {
    expectedAlerts.push(event);
    const message = await alerts.receive(event);
    expect(alerts.events, JSON.stringify(alerts.messages)).toEqual(expectedAlerts);
    return message;
  }

  const startHost = (host: string): Act => ({
    when: new RegExp(`^Check the power and the network of ${host}, and start the host`),
    does: async () => {
      await lab.heal(host);
      await lab.start(host);
    },
  });

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(directory.path);
    owner = await OwnerCluster.up("inc-hosts");
    ({ lab, cluster, incidents } = owner);
    await withAllStandbys(cluster, "n1");
    await incidents.none("n1");
    // The first test kills the leader, so the channel must work without the host on which it was added.
    alerts = await LabAlerts.subscribe(cluster, (await cluster.holder("n1")).name);
  });
  stopAfterFailure();
  afterAll(async () => {
    alerts?.[Symbol.dispose]();
    await owner?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    directory.remove();
  });

  // Advice: QUORUM_LOST
  it("reports the leader's death as one dead host, then a lost majority, and then the end of both", async () => {
    const { name: leader, epoch } = await cluster.holder("n1");
    const [witness = "", other = ""] = trio.filter((node) => node !== leader);
    owner.terminal = witness;
    // A lab host keeps its addresses when its processes are killed, so its cable is pulled too.
    await lab.cut(leader);
    await lab.kill(leader, "all");
    const seen: string[] = [];
    await lab.waitFor(
      "another leader",
      async () => {
        const { conditions, incidents: listed = [], lease, members } = await lab.cephStatus(witness);
        seen.push(...conditions.map(({ text }) => text), ...listed.map(textOf));
        return (
          lease.quorum === "ok" && members.some(({ id, name }) => id === lease.holder && name !== leader)
        );
      },
      { ...minutes(1), everyMs: 100 },
    );
    expect(seen.filter((text) => text.includes("cluster recover"))).toEqual([]);
    expect((await cluster.holder(witness)).epoch).toBeGreaterThan(epoch);
    const risk = `Your data is safe and available: 2 of 3 copies remain. Another failure on ${witness} or ${other}`;
    const action = `Check the power and the network of ${leader}, and start the host.`;
    for (const node of [witness, other])
      await incidents.only(node, "HOST_DOWN", `Host ${leader} does not answer.`, risk, action);
    await owner.compare();
    expect(await nextAlert(`opened host:${leader}`)).toMatchObject({ nodes: [leader] });

    await lab.cut(other);
    await lab.kill(other, "all");
    const lost = [leader, other].sort().join(" and ");
    await incidents.only(
      witness,
      "QUORUM_LOST",
      `${lost} do not answer`,
      "The state of your data is unknown",
      `Check the power and the network of ${lost}`,
    );
    expect((await nextAlert("opened quorum")).body).toContain(`Reported by ${witness}`);

    // The only member that knows of the lost quorum restarts.
    await lab.kill(witness, "daemon");
    await lab.start(witness);
    const startOne: Act = {
      when: new RegExp(`^Check the power and the network of ${lost}`),
      does: async (...advice) => {
        await startHost(other).does(...advice);
        expect((await nextAlert("resolved quorum")).body).toContain(`Host ${leader}`);
      },
    };
    await followAdvice(owner, { acts: [startOne, startHost(leader)] });
    await nextAlert(`resolved host:${leader}`);
    await cluster.formed(trio);
    await cluster.seated(leader, 3);
    owner.terminal = "n1";
    const daemons = [...cluster.daemons(leader).keys()].map((name) => name.split(".")[0]);
    expect(daemons.sort()).toEqual(["mds", "mgr", "mon", "osd"]);
  });

  it("sends no alert while a host is off for maintenance, and sends the heartbeat", async () => {
    await cluster.run("n1", "cluster", "maintenance", "enter", "n2", "--stop-osds");
    await lab.kill("n2", "all");
    await delay(2 * openAfterMs);
    await lab.start("n2");
    await cluster.formed(trio);
    await cluster.run("n1", "cluster", "maintenance", "exit", "n2");
    await cluster.healthy("n1");
    expect(alerts.events, JSON.stringify(alerts.messages)).toEqual(expectedAlerts);
    expect(alerts.hasHeartbeat).toBe(true);
  });

  // Advice: SERVICE_DOWN
  it("names the S3 gateway whose port a web server has taken, and alerts", async () => {
    await cluster.run("n1", "enable", "rgw", "--target", "n2", "--port", "8080");
    await cluster.healthy("n1");
    await lab.run("n2", [
      "sh",
      "-c",
      'cd /tmp; setsid python3 -c "$0" </dev/null >/dev/null 2>&1 &',
      webServer,
    ]);
    process.kill(await pidOf(lab, "n2", "rgw.n2"), "SIGKILL");
    const listeners = expect.poll(() => lab.run("n2", ["ss", "-ltnp"]), { timeout: 20_000, interval: 1000 });
    await listeners.toMatch(/:8080 .*python/);
    const parts = [
      "S3 gateway on n2",
      "All S3 buckets are offline.",
      "Stop the program that uses the daemon's port.",
    ];
    await incidents.only("n1", "SERVICE_DOWN", ...parts);
    expect(await nextAlert("opened service:rgw:n2")).toMatchObject({
      severity: "error",
      body: expect.stringContaining("microceph restart rgw --target n2"),
    });
    const stopProgram: Act = {
      when: /`(.+)` on (n2) shows that program/,
      does: async ([, command = "", host = ""]) => {
        const [, pid = ""] = /:8080 .*pid=(\d+)/.exec(await type(owner, command, { host })) ?? [];
        await lab.run(host, ["sh", "-c", `kill ${pid}`]);
      },
      precedesCommand: true,
    };
    await followAdvice(owner, { acts: [stopProgram] });
    expect(await lab.run("n2", ["curl", "-sSf", "http://127.0.0.1:8080"])).toContain(
      "ListAllMyBucketsResult",
    );
    await nextAlert("resolved service:rgw:n2");
  });

  // Advice: DAEMON_DOWN
  it("tells a stopped microcephd from a dead host", async () => {
    await lab.kill("n3", "daemon");
    await incidents.only("n1", "DAEMON_DOWN");
    // A lab host has no systemd, so the lab starts the daemon in its place.
    const when = /run this on n3:\nsystemctl restart microcephd$/;
    await followAdvice(owner, { acts: [{ when, does: () => lab.start("n3") }] });
  });

  // Advice: MON_DOWN
  it("names a monitor that runs, but is out of quorum", async () => {
    await cluster.ceph("n3", "daemon", "mon.n3", "quorum", "exit");
    await incidents.only("n1", "MON_DOWN", "The monitor on n3");
    await followAdvice(owner);
  });

  it("ends the outage of an S3 gateway whose key was deleted by itself", async () => {
    const pid = await pidOf(lab, "n2", "rgw.n2");
    await cluster.ceph("n1", "auth", "rm", "client.rgw.n2");
    process.kill(pid, "SIGKILL");
    await lab.waitFor(
      "the gateway to answer",
      async () =>
        (await lab.exec("n2", ["curl", "--fail", "--max-time", "2", "http://127.0.0.1:8080"])).exitCode === 0,
      { ...minutes(1), everyMs: 1000 },
    );
  });

  it("names an S3 gateway that accepts requests, but gets no answer from the OSDs", async () => {
    const blackhole = "ceph daemon $0/ceph-client.rgw.n2.$1.asok config set ms_blackhole_osd true";
    const pid = (await lab.run("n2", ["pgrep", "--exact", "radosgw"])).trim();
    await lab.run("n2", ["sh", "-c", blackhole, cephPaths(nodeStateDir).run, pid]);
    const parts = ["S3 gateway on n2", "cannot read from Ceph's disks", "restart it:"];
    await incidents.only("n1", "SERVICE_DOWN", ...parts);
    await followAdvice(owner);
  });

  // Advice: IN_MAINTENANCE
  it("warns before the maintenance of the only NFS gateway's host, and treats the maintenance as planned", async () => {
    await cluster.run("n1", "enable", "nfs", "--cluster-id", "shares", "--target", "n3");
    await incidents.none("n1");
    const { conditions } = await lab.cephStatus("n1");
    expect(conditions.map(({ text }) => text).join()).toContain("only n3 runs the NFS gateway");
    const { stderr } = await cluster.cli("n1", "cluster", "maintenance", "enter", "n3");
    expect(stderr).toContain("While n3 is down: All NFS shares are offline.");
    const incident = await incidents.only("n1", "IN_MAINTENANCE", "n3 is in maintenance.");
    expect(incident.planned).toBe(true);
    await followAdvice(owner);
  });

  // Advice: HOST_DOWN
  it("says that the shares are offline when the only NFS gateway's host dies", async () => {
    await lab.cut("n3");
    await lab.kill("n3", "all");
    const parts = ["Host n3", "All NFS shares are offline.", "2 of 3 copies remain"];
    expect((await incidents.only("n1", "HOST_DOWN", ...parts)).severity).toBe("error");
    await lab.waitFor(
      "the gateway's address to be withdrawn",
      async () => ((await lab.get("n1", "/1.0/services/nfs")) as PlacedReport).nodes[0]?.state === "waiting",
      minutes(0.5),
    );
    await followAdvice(owner, { acts: [startHost("n3")] });
  });

  // Advice: LINK_BROKEN
  it("names the two hosts whose link is broken", async () => {
    await lab.cutOneWay("n2", "n3");
    await incidents.listed("n1", "LINK_BROKEN");
    await followAdvice(owner, { acts: [{ when: /^Repair the network between/, does: () => lab.heal() }] });
  });

  // Advice: CLUSTER_SHUT_DOWN
  it("says how to start a cluster that was shut down", async () => {
    await cluster.run("n1", "cluster", "shutdown", "--yes", "--keep-power");
    await incidents.only("n1", "CLUSTER_SHUT_DOWN");
    await followAdvice(owner);
  });
});
