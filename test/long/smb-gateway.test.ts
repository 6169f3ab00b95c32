// The SMB gateway under more connections, failed sign-ins and log output than it has room for.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { damagedRankTests } from "#test/lab/support/damaged-rank-tests.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

labSuite("the SMB gateway", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(2));
  const work = `${nodeStateDir}/data/smb/samba`;
  const gatewayPid = async (): Promise<string> => (await sh(`cat ${work}/pid/smbd.pid`)).trim();

  const output = `${nodeStateDir}/supervisors/smb.n1/log`;

  async function rotateOutput(): Promise<void> {
    await sh(`head -c 17M /dev/zero >>${output}`);
    const isRotated = async (): Promise<boolean> => Number(await sh(`stat -c %s ${output}`)) < 2 ** 20;
    await lab.waitFor("the log to be rotated", isRotated, { ...minutes(1), everyMs: 1_000 });
  }

  beforeAll(async () => {
    lab = await Lab.up("smb", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,1G,1");
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "photos", "--no-vip");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
  });
  afterAll(() => lab?.down());

  it("logs each failed sign-in, and holds further failures back without delaying the right password", async () => {
    const logger = await sh("pgrep -x smb-sign-in-log");
    // With its reader stopped, the pipe fills as it does when failures arrive faster than they are read.
    await sh(`kill -STOP ${logger}`);
    const guess = ["timeout", "5", ...smb.command("alice", "photos", "a wrong password"), "-c", "ls"];
    let answered = 0;
    while (answered < 500 && (await lab.exec("n1", guess, minutes(1))).exitCode !== 124) answered += 1;
    expect(answered).toBeLessThan(500);
    await smb.run("alice", "photos", "ls");

    await sh(`kill -CONT ${logger}`);
    expect(await smb.try("alice", "photos", "ls", "a wrong password")).toContain("NT_STATUS_LOGON_FAILURE");
    const failure = /\[alice\].*NT_STATUS_WRONG_PASSWORD.*remote host \[ipv4:10\./g;
    await lab.waitFor(
      "every failure to be logged",
      async (note) => {
        const log = await sh(`cat ${nodeStateDir}/logs/smb-failed-sign-ins.log`);
        note(log);
        return log.match(failure)?.length === answered + 2;
      },
      minutes(1),
    );
  });

  it("accepts SMB 2.0.2, and names a device that it refuses for SMB1 or NTLMv1 without becoming less healthy", async () => {
    const list = async (...options: string[]): Promise<string> => {
      const line = [
        ...smb.command("alice", "photos"),
        ...options.map((one) => `--option=${one}`),
        "-c",
        "ls",
      ];
      const { stdout, stderr } = await lab.exec("n1", line, minutes(1));
      return stdout + stderr;
    };
    const doctor = async (): Promise<Examination> =>
      JSON.parse((await cluster.cli("n1", "doctor", "--format", "json")).stdout);
    const refusals = async (): Promise<Examination["findings"]> =>
      (await doctor()).findings.filter(({ code }) => code === "CLIENT_PROTOCOL_REFUSED");
    const oldClient = "client min protocol=NT1";
    // This client begins with a request of SMB1, as many devices do.
    expect(await list(oldClient, "client max protocol=SMB2_02")).toContain("blocks available");
    expect(await list("client max protocol=SMB2_02", "client signing=required")).toContain(
      "blocks available",
    );
    expect(await smb.try("guest", "photos", "ls", "")).toContain("NT_STATUS_LOGON_FAILURE");
    expect(await refusals()).toEqual([]);

    expect(await list(oldClient, "client max protocol=NT1")).toContain("No compatible protocol");
    expect(await list("client ntlmv2 auth=no")).toContain("NT_STATUS_LOGON_FAILURE");
    await lab.waitFor(
      "doctor to name both refusals",
      async () => (await refusals()).length === 2,
      minutes(1),
    );
    const { ip } = await lab.node("n1");
    const [ntlm, smb1] = (await refusals()).map((one) => `${one.severity} ${one.text} ${one.remedy}`);
    expect(ntlm).toMatch(new RegExp(`^info .* ${ip} .*used NTLMv1.*use NTLMv2`));
    expect(smb1).toMatch(new RegExp(`^info .* ${ip} .*used SMB1.*use SMB2 or SMB3`));
    expect(JSON.stringify((await doctor()).incidents)).not.toContain("CLIENT_PROTOCOL_REFUSED");
  });

  it("is restarted when its logger has died, but not in the middle of a write", async () => {
    await smb.write("alice", "photos", "open", "text");
    const client = await smb.connect("alice", "photos");
    await client("open open");
    expect(await sh("ss -Htno state established 'sport = :445'")).toMatch(/timer:\(keepalive,[45]min/);
    const pid = await gatewayPid();
    await sh("pkill -KILL -x smb-sign-in-log");
    // The rotation of this log shows that the member's reconcilers have run since.
    await rotateOutput();
    expect(await gatewayPid()).toBe(pid);
    await sh("pkill smbclient");
    await lab.waitFor(
      "a new gateway with a logger to serve",
      async () =>
        (await lab.exec("n1", ["pgrep", "-x", "smb-sign-in-log"])).exitCode === 0 &&
        !(await smb.try("alice", "photos", "ls")).includes("NT_STATUS_"),
      { ...minutes(2), everyMs: 1_000 },
    );
  });

  it("refuses connections beyond its memory budget, reports that, and keeps serving the others", async () => {
    await cluster.run("n1", "memory", "set", "4G");
    await lab.waitFor(
      "the limit to follow the budget",
      async () => (await sh(`cat ${work}/smb.conf`)).includes("max smbd processes = 22\n"),
      minutes(1),
    );
    const pid = await gatewayPid();
    const first = await smb.connect("alice", "photos");
    await first("mkdir before");
    await lab.waitFor(
      "a connection to be refused",
      async () => {
        if ((await smb.try("alice", "photos", "ls")).includes("NT_STATUS_")) return true;
        await smb.connect("alice", "photos");
        return false;
      },
      minutes(3),
    );
    expect(Number(await sh("pgrep -c smbclient"))).toBe(20);
    await lab.waitFor(
      "the limit to be reported",
      async (note) => {
        const status = JSON.stringify(await lab.cephStatus("n1"));
        note(status);
        expect(status).not.toContain("SERVICE_NOT_ANSWERING");
        return status.includes("SMB_CONNECTION_LIMIT");
      },
      { ...minutes(2), everyMs: 1_000 },
    );
    expect(await first("ls")).toContain("before");

    await cluster.run("n1", "memory", "set", "8G");
    await lab.waitFor(
      "the report to end",
      async () => !JSON.stringify(await lab.cephStatus("n1")).includes("SMB_CONNECTION_LIMIT"),
      { ...minutes(1), everyMs: 1_000 },
    );
    await smb.run("alice", "photos", "ls");
    expect(await gatewayPid()).toBe(pid);
    await sh("pkill smbclient");
  });

  it("shows a snapshot that Ceph took as a previous version, and stops showing a removed one", async () => {
    const snapshot = (verb: string): Promise<string> =>
      sh(`ceph fs subvolume snapshot ${verb} shares photos by-hand --group_name microceph-shares`);
    const labels = async (): Promise<number> =>
      (await smb.try("alice", "photos", "allinfo note")).match(/^@GMT-/gm)?.length ?? 0;
    await cluster.run("n1", "snapshot", "policy", "remove", "photos");
    await smb.write("alice", "photos", "note", "first");
    await snapshot("create");
    await smb.write("alice", "photos", "note", "second");
    const wait = { ...minutes(3), everyMs: 2_000 };
    const isShown = async (): Promise<boolean> =>
      (await smb.previousVersions("alice", "photos", "note")).includes("first");
    await lab.waitFor("the snapshot to be shown", isShown, wait);
    const shown = await labels();
    await snapshot("rm");
    await lab.waitFor("its label to disappear", async () => (await labels()) === shown - 1, wait);
  });

  it("has its output rotated while it runs", async () => {
    const pid = await gatewayPid();
    await rotateOutput();
    expect(Number(await sh(`zcat ${output}.old.gz | wc -c`))).toBeGreaterThan(17 * 2 ** 20 - 1);
    expect(await gatewayPid()).toBe(pid);
  });

  // These tests come last, because they destroy the file system.
  damagedRankTests(() => ({ lab, smb }));
});
