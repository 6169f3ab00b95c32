// An SMB share at the virtual IP of three hosts, whose gateway is handed over, and then loses its network and its power.

import { setTimeout as delay } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { openAfterMs } from "#features/monitoring/alerts/incident-tracker.ts";
import { pythonDirectory } from "#python/task.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { activateMdsOn } from "#test/lab/support/active-mds.ts";
import { webhookServer } from "#test/lab/support/alert-receivers.ts";
import { occupyPort } from "#test/lab/support/busy-port.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { healthyTrio, trio } from "#test/lab/support/healthy-trio.ts";
import { shutDownHost } from "#test/lab/support/host-shutdown.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, gatewayLog, SmbClient } from "#test/lab/support/smb-client.ts";

labSuite("an SMB share at the virtual IP", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;

  async function gatewayHost(): Promise<string> {
    const { nodes } = (await lab.get("n1", "/1.0/services/smb")) as PlacedReport;
    expect(nodes).toHaveLength(1);
    return nodes[0]?.node ?? "";
  }

  function sambaOn(host: string): number[] {
    return lab.processes(host).flatMap(({ pid, args }) => (args[0]?.includes("smbd") ? pid : []));
  }

  async function untilWritable(): Promise<void> {
    const began = performance.now();
    const write = ["timeout", "10", ...smb.command("alice", "work"), "-c", "put /etc/hostname probe"];
    await lab.waitFor("the share to accept a file", () => lab.run("n4", write), {
      ...minutes(2),
      everyMs: 500,
    });
    process.stderr.write(`The share accepted a file after ${Math.round(performance.now() - began)} ms.\n`);
  }

  /** Stores one new file after another during `work`, and then compares every file whose write was acknowledged. */
  async function whileWriting(work: () => Promise<void>): Promise<void> {
    const name = `planned${Date.now()}`;
    const loop = `cd "/tmp/$0"; n=0
      until [ -e stop ]; do
        n=$((n + 1)); head -c 200001 /dev/urandom >$n
        if out=$("$@" -c "put $n $0-$n; ls $0-$n" 2>&1) && echo "$out" | grep -q " 200001 "; then echo $n >>acknowledged; fi
        sleep 0.3
      done; touch stopped`;
    const start = 'mkdir "/tmp/$1"; setsid sh -c "$0" "$@" >/dev/null 2>&1 </dev/null &';
    await lab.run("n4", ["sh", "-ec", start, loop, name, ...smb.command("alice", "work")]);
    const inDirectory = (script: string): Promise<string> =>
      lab.run("n4", ["sh", "-ec", `cd /tmp/${name}; ${script}`]);
    await lab.waitFor("the first file", () => inDirectory("cat acknowledged"), minutes(1));
    await work().finally(() => inDirectory("touch stop"));
    await lab.waitFor("the writer to stop", () => inDirectory("ls stopped"), minutes(2));
    await smb.run("alice", "work", `lcd /tmp/${name}; prompt; mget ${name}-*`);
    expect(await inDirectory(`for n in $(cat acknowledged); do cmp -s $n ${name}-$n || echo $n; done`)).toBe(
      "",
    );
  }

  /** Leaves a session with the name of an active manager that survives `failingHost`. Returns the session's ID. */
  async function abandonManagerSession(failingHost: string): Promise<string> {
    const activeManager = async (): Promise<string> =>
      (await cluster.cephJson<{ active_name: string }>("n1", "mgr", "stat")).active_name;
    if ((await activeManager()) === failingHost) await cluster.ceph("n1", "mgr", "fail", failingHost);
    const manager = await lab.waitFor(
      "another manager to be active",
      async () => {
        const name = await activeManager();
        return name !== "" && name !== failingHost && name;
      },
      minutes(1),
    );
    const mount = `import cephfs, os
fs = cephfs.LibCephFS(conffile="${nodeStateDir}/conf/ceph.conf")
fs.conf_set("client_metadata", "entity_id=${manager}")
fs.mount()
print(fs.get_instance_id(), flush=True)
os._exit(0)`;
    return (await lab.run(manager, ["python3", "-c", mount])).trim();
  }

  /** Kills one of microcephd's CephFS helpers on the host while it has a session. Returns the session's ID. */
  async function abandonHelperSession(host: string): Promise<string> {
    const conf = `${nodeStateDir}/conf`;
    const request = { conf: `${conf}/ceph.conf`, keyring: `${conf}/ceph.client.admin.keyring`, fs: "shares" };
    const input = `import os
from microceph_tasks.ceph.admin import with_mount
with_mount()(lambda client, _: (print(client.get_instance_id(), flush=True), os._exit(0)))(${JSON.stringify(request)})`;
    const command = ["env", `PYTHONPATH=${pythonDirectory}`, "python3", "-B", "-"];
    return (await lab.run(host, command, { input })).trim();
  }

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("smbha"));
    await lab.add("n4", { bare: true });
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    smb = new SmbClient(lab, "n4", vip);
    await addUser(lab, "n2", "alice");
    await cluster.run("n3", "share", "create", "work", "--client", (await lab.node("n4")).ip);
    // The gateway starts on n1, which cannot hold the address, so it has to move.
    await cluster.run("n1", "enable", "ingress", "--vip", `${vip}/24`, "--target", "n2", "--target", "n3");
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    for (const node of trio) process.stderr.write(await gatewayLog(lab, node).catch(String));
    process.stderr.write(await cluster.run("n1", "history").catch(String));
  });
  afterAll(() => lab?.down());

  it("moves to the holder of the virtual IP, where its client list applies", async () => {
    await untilWritable();
    expect(await gatewayHost()).not.toBe("n1");
    await expect
      .poll(() => lab.get("n1", "/1.0/shares/work"), { timeout: 30_000, interval: 1000 })
      .toMatchObject({ gateways_fail_over: true, endpoints: [{ problem: null }] });
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    expect(await new SmbClient(lab, "n1", vip).try("alice", "work", "ls")).toContain("ACCESS_DENIED");
    const codes = (await lab.cephStatus("n1")).conditions.map(({ code }) => code);
    expect(codes).not.toContain("SERVICE_NOT_REDUNDANT");
  });

  it("leaves a holder whose port is in use, and does not count that host as a spare", async () => {
    const host = await gatewayHost();
    const share = () =>
      expect.poll(() => lab.get("n1", "/1.0/shares/work"), { timeout: 60_000, interval: 1000 });
    await cluster.run("n1", "disable", "smb");
    await lab.waitFor("the gateway to stop", async () => sambaOn(host).length === 0, minutes(1));
    const release = await occupyPort(lab, host, 445);
    await cluster.run("n1", "enable", "smb", "--wait=false");
    await untilWritable();
    expect(await gatewayHost()).not.toBe(host);
    await share().toMatchObject({ gateways_fail_over: false, endpoints: [{ problem: null }] });
    expect(JSON.stringify((await lab.cephStatus("n1")).conditions)).toContain(
      `${host} cannot take over, because another program listens on port 445`,
    );
    await release();
    await share().toMatchObject({ gateways_fail_over: true });
  });

  it("is handed over before a maintenance, stays where nobody can take it, and does not move back", async () => {
    const host = await gatewayHost();
    const other = host === "n2" ? "n3" : "n2";
    await activateMdsOn(cluster, host);
    const abandoned = await abandonHelperSession(host);
    await whileWriting(async () => {
      await cluster.run("n1", "cluster", "maintenance", "enter", host);
      expect([await gatewayHost(), sambaOn(host)]).toEqual([other, []]);
      await smb.run("alice", "work", "ls");
      const forced = await cluster.cli("n1", "cluster", "maintenance", "enter", other, "--force");
      expect(forced.stderr).toContain("no other member runs the SMB gateway");
      await smb.run("alice", "work", "ls");
      for (const node of [other, host]) await cluster.run("n1", "cluster", "maintenance", "exit", node);
    });
    expect(await gatewayHost()).toBe(other);
    // Ceph's own eviction, after 45 s, calls the client unresponsive.
    const log = await cluster.ceph("n1", "log", "last", "1000");
    expect(log).toContain(`Evicting (and blocklisting) client session ${abandoned} `);
    expect(log).not.toContain("after waiting");
  });

  it("answers on the next host when the restart of its ingress has succeeded", async () => {
    const host = await gatewayHost();
    await whileWriting(async () => {
      await cluster.run("n1", "restart", "ingress", "--target", host);
      await smb.run("alice", "work", "ls");
    });
    expect(await gatewayHost()).not.toBe(host);
  });

  it("is handed over before a reboot, which raises no alert and ends by itself", async () => {
    using webhook = await webhookServer(lab, "n4");
    await cluster.run("n1", "alert", "add", "hook", "--webhook", `${webhook.url}/hook`);
    await cluster.run("n1", "alert", "test");
    const host = await gatewayHost();
    const flags = async (): Promise<unknown> =>
      (await cluster.cephJson<{ crush_node_flags: unknown }>("n1", "osd", "dump")).crush_node_flags;
    await whileWriting(async () => {
      await shutDownHost(lab, host);
      await smb.run("alice", "work", "ls");
      expect(await flags()).toEqual({ [host]: ["noout"] });
      await delay(2 * openAfterMs);
      await lab.start(host);
      await lab.waitFor(
        "the maintenance to end",
        async () => (await lab.mesh("n1")).members.every(({ maintenance }) => !maintenance),
        minutes(3),
      );
      await cluster.healthy("n1");
    });
    expect(await cluster.ceph("n1", "log", "last", "1000")).not.toContain("after waiting");
    expect(await flags()).toEqual({});
    // On a busy test machine, the daemons rightly report that they are short of CPU time.
    const alerts = webhook.seen.filter(({ code }) => code !== "EVENT_LOOP_SLOW");
    expect(alerts).toEqual([expect.objectContaining({ event: "test" })]);
    expect(await gatewayHost()).not.toBe(host);
    await cluster.run("n1", "alert", "remove", "hook");
  });

  it("fences a gateway that is cut off before its successor serves", async () => {
    const host = await gatewayHost();
    const address = (await lab.node(host)).ip;
    // This client runs on the gateway's host, so its connection survives the cut.
    const local = new SmbClient(lab, host, "127.0.0.1");
    const session = await local.connect("alice", "work");
    expect(await session("open probe")).not.toContain("NT_STATUS_");
    const sessionsOfHost = async (): Promise<string[]> => {
      type Session = { inst: string; client_metadata: { entity_id?: string } };
      const all = await cluster.cephJson<Session[]>("n1", "tell", "mds.shares:0", "client", "ls");
      return all.filter((one) => one.client_metadata.entity_id === `smb.${host}`).map(({ inst }) => inst);
    };
    const sessions = await sessionsOfHost();
    expect(sessions).not.toEqual([]);
    const fenced = sambaOn(host);
    await lab.cut(host);
    await untilWritable();
    expect(await sessionsOfHost()).toEqual([]);
    const { blocklist } = await cluster.cephJson<{ blocklist: object }>("n1", "osd", "dump");
    const nonces = sessions.map((inst) => `${address}:0/${inst.split("/").at(-1)}`);
    expect(Object.keys(blocklist)).toEqual(expect.arrayContaining(nonces));
    expect(await cluster.ceph("n1", "auth", "ls")).not.toContain(`client.smb.${host}`);
    await lab.heal(host);
    await lab.waitFor(
      "the fenced gateway to stop",
      async () => sambaOn(host).every((pid) => !fenced.includes(pid)),
      minutes(2),
    );
    await cluster.formed(trio);
    await cluster.healthy("n1");
    await untilWritable();
  });

  it("keeps every acknowledged file, and wakes silent clients, when the gateway and the metadata server lose power together", async () => {
    const host = await gatewayHost();
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    await cluster.run("n1", "enable", "mds", "--target", host);
    await cluster.ceph("n1", "config", "set", `mds.${host}`, "mds_join_fs", "shares");
    await lab.waitFor(
      `${host} to run the active metadata server`,
      async () => (await cluster.ceph("n1", "mds", "stat")).includes(`${host}=up:active`),
      { ...minutes(2), everyMs: 1000 },
    );
    const abandoned = [await abandonManagerSession(host), await abandonHelperSession(host)];
    // Samba closes a connection without a share after a minute, so this client connects late.
    const silentClient = lab.exec(
      "n4",
      ["python3", "-c", `import socket; socket.create_connection(("${vip}", 445), 240).recv(1)`],
      minutes(5),
    );
    // The other members ask for the holder's connections every ten seconds, and do not show what they have learned.
    const isConnectionKnown = delay(15_000);
    // Each file is saved as an editor does it. smbclient lists a file only after its renaming was acknowledged.
    const saves = Array.from(
      { length: 5000 },
      (_, n) => `put /tmp/data new\nrename new file${n}\nls file${n}\n`,
    );
    const start =
      'head -c 300001 /dev/urandom >/tmp/data; cat >/tmp/saves; setsid "$@" </tmp/saves >/tmp/saved 2>&1 &';
    const writer = ["stdbuf", "-o0", ...smb.command("alice", "work")];
    await lab.run("n4", ["sh", "-ec", start, "sh", ...writer], { input: saves.join("") });
    const saved = async (): Promise<string[]> =>
      (await lab.run("n4", ["cat", "/tmp/saved"])).match(/(?<=^ {2})file\d+(?= .* 300001 )/gm) ?? [];
    await lab.waitFor("twenty saved files", async () => (await saved()).length >= 20, minutes(1));
    await isConnectionKnown;
    // A host without power does not close its connections.
    await lab.cut(host);
    await lab.kill(host, "all");
    await untilWritable();
    expect((await silentClient).stderr).toContain("ConnectionResetError");
    const files = await saved();
    await smb.run("alice", "work", "lcd /tmp; prompt; mget file*");
    const check = 'cd /tmp; for file; do cmp -s data "$file" || echo "$file"; done';
    expect(await lab.run("n4", ["sh", "-c", check, "sh", ...files])).toBe("");
    await smb.run("alice", "work", "put /tmp/data FILE0");
    expect((await smb.try("alice", "work", "ls *0")).match(/\bfile0\b/gi)).toEqual(["file0"]);
    expect(await gatewayHost()).not.toBe(host);
    // Ceph's own eviction, after 45 s, calls the client unresponsive.
    const log = await cluster.ceph("n1", "log", "last", "1000");
    for (const session of abandoned) {
      expect(log).toContain(`Evicting (and blocklisting) client session ${session} `);
      expect(log).not.toContain(`(${session}), after waiting`);
    }
  });
});
