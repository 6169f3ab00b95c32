// What becomes of open files when the SMB gateway of one host restarts, or when one of its processes dies.
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DurableClient, statuses } from "#test/lab/support/durable-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

labSuite("open files of the SMB gateway", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let server: string;

  const work = `${nodeStateDir}/data/smb/samba`;
  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  const gatewayPid = (): Promise<string> => sh(`cat ${work}/pid/smbd.pid`);
  const restart = (): Promise<string> => cluster.run("n1", "restart", "smb");
  const status = (options: string): Promise<string> =>
    sh(`smbstatus --configfile=${work}/smb.conf ${options}`);
  const plan = async (): Promise<string> =>
    (await cluster.cli("n1", "cluster", "maintenance", "enter", "n1", "--dry-run")).stderr;
  const countBlocklisted = async (): Promise<number> =>
    Object.keys((await cluster.cephJson<{ blocklist: object }>("n1", "osd", "dump")).blocklist).length;
  const refused = { status: statuses.notFound };

  function connect(): Promise<DurableClient> {
    const client = new DurableClient({
      holder: lab.hosts.node("n1").holder,
      server,
      share: "photos",
      user: "alice",
    });
    onTestFinished(() => client.disconnect());
    return client.connect();
  }

  beforeAll(async () => {
    lab = await Lab.up("open-files", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,1G,1");
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "photos", "--no-vip");
    server = (await lab.node("n1")).ip;
  });
  afterAll(() => lab?.down());

  it("evicts the session of a process that has died, and no other, and keeps running", async () => {
    const smb = new SmbClient(lab, "n1", server);
    await smb.run("alice", "photos", "mkdir work");
    const victim = await connect();
    await victim.write(await victim.open("work\\victim"), 0, Buffer.from("confirmed"));
    const [pid] = /^\d+/m.exec(await status("--locks")) ?? [];
    // A socket that an orderly exit left behind would cost a listing of the sessions.
    expect.soft((await sh(`ls ${nodeStateDir}/run`)).match(/(?<=smb\.n1\.)\d+(?=\.asok)/g)).toEqual([pid]);
    const other = await connect();
    const file = await other.open("other");
    const gateway = await gatewayPid();
    const blocklisted = await countBlocklisted();
    await sh(`kill -KILL ${pid}`);
    const killedAt = performance.now();
    expect(await smb.run("alice", "photos", "ls work/*")).toMatch(/victim +\w+ +9 /);
    process.stderr.write(`the listing took ${Math.round(performance.now() - killedAt)} ms\n`);
    // Ceph itself lets such a session go stale after a minute, and does not blocklist it then.
    expect(await countBlocklisted()).toBe(blocklisted + 1);
    // No event marks the comparison of the blocklist with the node's daemons, which runs every ten seconds.
    await delay(25_000);
    await other.write(file, 0, Buffer.from("still connected"));
    await other.close(file);
    expect(await gatewayPid()).toBe(gateway);
  });

  it("evicts the session of a process that has crashed in a thread of libcephfs", async () => {
    const victim = await connect();
    await victim.write(await victim.open("work\\crashing"), 0, Buffer.from("confirmed"));
    const [pid] = /^\d+(?=.*crashing)/m.exec(await status("--locks")) ?? [];
    const blocklisted = await countBlocklisted();
    const dispatcher = await sh(`grep -lx ms_dispatch /proc/${pid}/task/*/comm | head -n 1 | cut -d / -f 5`);
    await sh(`kill -SEGV ${dispatcher.trim()}`);
    expect(await new SmbClient(lab, "n1", server).run("alice", "photos", "ls work/*")).toContain("crashing");
    await expect.poll(countBlocklisted, { timeout: 20_000 }).toBe(blocklisted + 1);
  });

  it("keeps a handle with its lease and its lock through two restarts, and lets an unclaimed one expire", async () => {
    const client = await connect();
    const file = await client.open("kept");
    await client.lock(file);
    for (const round of [1, 2]) {
      if (round === 2) await client.open("abandoned", 25_000);
      await restart();
      await (await client.connect()).reclaim(file);
      await client.write(file, round, Buffer.from("x"));
      expect(await client.isLocked(file), `after restart ${round}`).toBe(true);
    }
    // A maintenance prepares a reboot, and this host has no successor.
    expect(await plan()).toMatch(/unable to keep these files open.*"kept"/);
    expect(await status("--locks --fast")).toContain("abandoned");
    await expect
      .poll(() => status("--locks --fast"), { timeout: 60_000, interval: 1000 })
      .not.toContain("abandoned");
    await client.close(file);
  });

  it("does not use the records again after a crash, when they lack a later lock", async () => {
    const client = await connect();
    const file = await client.open("crashed");
    await restart();
    await (await client.connect()).reclaim(file);
    await client.lock(file);
    await sh(`kill -s KILL -- -${await gatewayPid()}`);
    await lab.waitFor("a new gateway", () => client.connect(), minutes(1));
    await expect(client.reclaim(file)).rejects.toMatchObject(refused);
    expect(await lab.api("n1", "POST", "/1.0/services/smb/records")).toMatchObject({
      body: { metadata: { records: null } },
    });
  });

  it("names a writer and waits for it if the series of Samba changes, and then starts empty", async () => {
    const client = await connect();
    const file = await client.open("report.odt");
    await sh(`printf "4.22 $(uname -m)" >${work}/private/record-format`);
    expect.soft(await plan()).toMatch(/unable to keep these files open.*"report\.odt"/);
    const startedAt = performance.now();
    await restart();
    expect(performance.now() - startedAt).toBeGreaterThan(20_000);
    await expect((await client.connect()).reclaim(file)).rejects.toMatchObject(refused);
  });
});
