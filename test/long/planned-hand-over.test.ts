// Planned moves of the NFS and SMB gateways, while the soak's clients write, check their data and hold an NFS lock.

import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { checkout, nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { CheckingClient } from "#test/soak/checking-client.ts";
import { clientHost, prepare } from "#test/soak/setup.ts";
import { untilWritten } from "#test/soak/waits.ts";
import { Random } from "#test/support/virtual-time.ts";

labSuite("a planned hand-over of shares", () => {
  const stop = new AbortController();
  let lab: Lab;
  let cluster: LabCluster;
  let vip: string;
  let clients: CheckingClient[];
  let working: Promise<unknown>;

  async function gatewayHost(): Promise<string> {
    return ((await lab.get("n1", "/1.0/services/nfs")) as PlacedReport).nodes[0]?.node ?? "";
  }

  async function printingPauses(work: () => Promise<unknown>): Promise<void> {
    await untilWritten(cluster, clients);
    const since = performance.now();
    await work();
    await untilWritten(cluster, clients);
    for (const { kind, served } of clients) {
      const gaps = served.map((at, index) => (at > since ? Math.round(at - (served[index - 1] ?? at)) : 0));
      process.stderr.write(`${kind} paused for ${gaps.filter((gap) => gap > 1000).join(", ")} ms\n`);
    }
  }

  /** One step of an update. Without a new runtime, the daemon tries the active one. */
  async function tryDaemon(type: string, host: string): Promise<void> {
    const { body } = await lab.api(host, "POST", "/1.0/programs/trial", { type, id: host });
    const { id } = (body as { metadata: { id: string } }).metadata;
    const ended = await lab.api(host, "GET", `/1.0/jobs/${id}/wait?timeout=240`, undefined, 250_000);
    expect(ended.body).toMatchObject({ metadata: { state: "success", error: null } });
  }

  async function sessionsOf(user: string): Promise<string[]> {
    type Session = { inst: string; client_metadata: { entity_id?: string } };
    const all = await cluster.cephJson<Session[]>("n1", "tell", "mds.soak:0", "client", "ls");
    return all.flatMap((one) =>
      one.client_metadata.entity_id === user ? one.inst.replace(/.* (?:v\d:)?/, "") : [],
    );
  }

  async function blocklist(): Promise<string[]> {
    return Object.keys((await cluster.cephJson<{ blocklist: object }>("n1", "osd", "dump")).blocklist);
  }

  beforeAll(async () => {
    lab = await Lab.up("handover", { nodes: 3 });
    cluster = new LabCluster(lab);
    const args = await prepare(cluster, false);
    [vip = ""] = args;
    const { holder } = lab.hosts.node(clientHost);
    clients = (["nfs", "smb"] as const).map(
      (kind) => new CheckingClient({ kind, holder, args, random: new Random(1) }),
    );
    working = Promise.all(clients.map((client) => client.work(stop.signal)));
    await untilWritten(cluster, clients);
  });
  afterAll(async () => {
    stop.abort();
    await lab?.down();
  });

  it("fences all sessions of the previous gateways, and no other session", async () => {
    const host = await gatewayHost();
    // smbd closes its sessions when it stops, so the first mount stands for a process that hangs.
    const mounts = `import cephfs, os
mounts = {user: cephfs.LibCephFS(conffile="${nodeStateDir}/conf/ceph.conf") for user in ("smb.${host}", "other")}
for user, fs in mounts.items():
    fs.conf_set("client_metadata", "entity_id=" + user)
    fs.mount()
os._exit(0)`;
    const live = await sessionsOf(`smb.${host}`);
    await lab.run(host, ["python3", "-c", mounts]);
    const hanging = (await sessionsOf(`smb.${host}`)).filter((one) => !live.includes(one));
    const fenced = [...hanging, ...(await sessionsOf("nfs.shares.0"))];
    expect.soft(fenced).toHaveLength(2);
    await printingPauses(() => cluster.run("n1", "restart", "ingress", "--target", host));
    expect.soft(await gatewayHost()).not.toBe(host);
    expect.soft(await blocklist()).toEqual(expect.arrayContaining(fenced));
    expect.soft(await sessionsOf("other")).toHaveLength(1);
    await cluster.ceph("n1", "tell", "mds.soak:0", "client", "evict", "client_metadata.entity_id=other");
  });

  it("names the clients of NFS 4.0, and lets them cost an update only one grace period", async () => {
    await cluster.run(
      "n1",
      "enable",
      "nfs",
      "--cluster-id",
      "shares",
      "--follow-vip",
      "--v4-min-version",
      "0",
    );
    await untilWritten(cluster, clients);
    // This client has the name of a Linux mount of NFS 4.0, and never returns to complete its reclaims.
    const state = { owner: `Linux NFSv4.0 laptop/${vip}`, verifier: "01".repeat(8) };
    await lab.run(clientHost, ["sh", "-c", "cat >/tmp/laptop"], { input: JSON.stringify(state) });
    const client = [
      process.execPath,
      join(checkout, "test/lab/support/nfs-client.ts"),
      "/tmp/laptop",
      vip,
      "2049",
    ];
    expect(await lab.run(clientHost, [...client, "open", "/soak-nfs/laptop"])).toMatch(/^ok/);
    const url = `nfs://${vip}/soak-nfs/copied?version=4`;
    await lab.run(clientHost, ["nfs-cp", "/etc/passwd", url], minutes(1));
    const { ip } = await lab.node(clientHost);
    const host = await gatewayHost();
    const plan = await cluster.cli("n1", "cluster", "maintenance", "enter", host, "--dry-run");
    expect.soft(plan.stderr).toContain(`These clients use NFS 4.0: ${ip}, laptop at ${ip}.`);

    await printingPauses(async () => {
      await tryDaemon("ingress", host);
      const shares = async (): Promise<string> => JSON.stringify(await lab.get("n1", "/1.0/shares"));
      await expect.poll(shares, { timeout: 30_000, interval: 500 }).toContain(`laptop at ${ip}`);
      const successor = await gatewayHost();
      for (const type of ["nfs", "smb"]) await tryDaemon(type, successor);
      const log = await lab.run(successor, ["cat", `${nodeStateDir}/supervisors/nfs.${successor}/log`]);
      const changes = log.match(/(?<=Now )(?:NOT )?IN GRACE/g)?.slice(-3);
      expect.soft(changes).toEqual(["IN GRACE", "IN GRACE", "NOT IN GRACE"]);
    });
    await lab.run(clientHost, ["sh", "-c", 'nfs-cat "$0" | cmp - /etc/passwd', url], minutes(1));
  });

  it("has lost no acknowledged write, and no lock", async () => {
    stop.abort();
    await working;
    await Promise.all(clients.map((client) => client.readAll()));
    expect(clients.flatMap(({ violations }) => violations)).toEqual([]);
  });
});
