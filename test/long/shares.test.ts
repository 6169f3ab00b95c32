// Shares and users on one host, through Samba's and libnfs's own clients on another.

import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { ntHash } from "#features/access/users/nt-hash.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, gatewayLog, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";

labSuite("shares", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;
  let server: string;
  let clientAddress: string;

  const run = (...args: string[]): Promise<string> => cluster.run("n1", ...args);
  const refusal = async (...args: string[]): Promise<string> => (await cluster.cli("n1", ...args)).stderr;
  const show = async (name: string): Promise<ShareRow> =>
    JSON.parse(await run("share", "show", name, "--format", "json"));
  const onClient = (script: string): Promise<string> => lab.run("n2", ["sh", "-ec", script], minutes(1));

  beforeAll(async () => {
    lab = await Lab.up("shares", { nodes: 1 });
    cluster = new LabCluster(lab);
    await lab.add("n2", { bare: true });
    await run("cluster", "bootstrap");
    await run("disk", "add", "loop,1G,3");
    server = (await lab.node("n1")).ip;
    clientAddress = (await lab.node("n2")).ip;
    smb = new SmbClient(lab, "n2", server);
    for (const user of ["alice", "Bob"]) await addUser(lab, "n1", user);
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(`${await gatewayLog(lab, "n1")}${lab.logs(8)}\n`);
  });
  afterAll(() => lab?.down());

  it("creates everything with one command, and returns a large file unchanged", async () => {
    const output = await run("share", "create", "photos", "--user", "alice", "--read-only", "bob");
    expect(output).toContain("\\\\microceph.local\\photos");
    expect(output).toContain(`If a client cannot resolve microceph.local, use ${server} instead.`);
    expect(output).toMatch(/^State: +served$/m);
    await onClient("head -c 40000001 /dev/urandom >/tmp/large");
    await smb.run("alice", "photos", "put /tmp/large large; get large /tmp/copy");
    await onClient("cmp /tmp/large /tmp/copy");
  });

  it("admits each user with the rights that the share gives, and nobody else", async () => {
    await addUser(lab, "n1", "carol");
    await smb.write("alice", "photos", "note", "from alice");
    expect(await smb.read("Bob", "photos", "note")).toBe("from alice");
    expect(await smb.try("Bob", "photos", "mkdir new")).toContain("NT_STATUS_ACCESS_DENIED");
    expect(await smb.try("carol", "photos", "ls")).toContain("NT_STATUS_ACCESS_DENIED");
    expect(await smb.try("alice", "photos", "ls", "wrong password")).toContain("NT_STATUS_LOGON_FAILURE");
    const connect = `smbclient -s /dev/null //${server}/photos -c ls`;
    expect(await onClient(`${connect} -U% 2>&1 || true`)).toContain("NT_STATUS_ACCESS_DENIED");
    const smb1 = "--option='client min protocol=NT1' -m NT1";
    expect(await onClient(`${connect} -U% ${smb1} 2>&1 || true`)).toMatch(/No compatible protocol/);
  });

  it("lets one user replace another's files and their streams", async () => {
    await run("share", "set", "photos", "--user", "carol");
    await smb.write("carol", "photos", "note", "from carol");
    await smb.write("carol", "photos", "note:comment", "a stream");
    await smb.run("carol", "photos", "mkdir album; rename note album/note; setmode album/note +h");
    expect(await smb.read("alice", "photos", "ALBUM/Note:comment")).toBe("a stream");
  });

  it("keeps connections when a user gains access, and closes them when one loses it", async () => {
    const session = await smb.connect("carol", "photos");
    expect(await session("ls")).toContain("album");
    await run("share", "set", "photos", "--user", "bob");
    expect(await session("ls")).toContain("album");
    await run("share", "set", "photos", "--remove-user", "carol");
    expect(await session("ls")).toContain("NT_STATUS_NETWORK_NAME_DELETED");
    expect(await session("tcon photos")).toContain("NT_STATUS_ACCESS_DENIED");
    await run("share", "set", "photos", "--read-only", "carol");
    await run("user", "remove", "carol");
    expect(await show("photos")).toMatchObject({ users: ["alice", "bob"], read_only_users: [] });
    expect(await smb.try("carol", "photos", "ls")).toContain("NT_STATUS_LOGON_FAILURE");
  });

  it("changes a password at once, and stores it in no log and not in the document", async () => {
    await lab.run("n1", ["microceph", "user", "set-password", "bob"], { input: "another password\n" });
    expect(await smb.try("Bob", "photos", "ls")).toContain("NT_STATUS_LOGON_FAILURE");
    expect(await smb.try("bob", "photos", "ls", "another password")).toContain("album");
    const secrets = [passwordOf("alice"), ntHash(passwordOf("alice"))].flatMap((text) => ["-e", text]);
    const search = ["grep", "-rlFi", "-D", "skip", "--exclude-dir=osd", "--exclude-dir=mon", ...secrets];
    const found = await lab.exec("n1", [...search, "/var/lib/microceph"], minutes(1));
    expect(found.stdout.trim().split("\n").sort()).toEqual([
      expect.stringMatching(/^\/var\/lib\/microceph\/copies\/[\w-]+\+data\+smb\+ceph-n1\+server\.json$/),
      "/var/lib/microceph/data/smb/ceph-n1/server.json",
      "/var/lib/microceph/data/smb/ceph-n1/smbpasswd",
    ]);
    expect(lab.logs(10_000)).not.toContain("$ecret");
    expect((await lab.exec("n1", ["id", "alice"])).exitCode).toBe(1);
  });

  it("serves and lists a name with spaces and umlauts, and enforces its quota", async () => {
    const name = "Büro & Müller's (2)";
    await run("share", "create", name, "--quota", "8M", "--time-machine");
    await smb.write("alice", name.toUpperCase(), "Übersicht.txt", "text");
    const [, blocks, size] = /(\d+) blocks of size (\d+)/.exec(await smb.run("alice", name, "ls")) ?? [];
    expect.soft(Number(blocks) * Number(size)).toBe(8 * 2 ** 20);
    expect.soft(await smb.try("alice", name, "put /tmp/large large")).toContain("NT_STATUS_DISK_FULL");
    const list = [...smb.command("alice", "").filter((word) => !word.startsWith("//")), "-L", server];
    expect.soft(await lab.run("n2", list)).toContain(name);
    await run("share", "set", name, "--quota", "none", "--time-machine", "false");
    await smb.run("alice", name, "put /tmp/large large");
    expect(await refusal("share", "create", "100%U")).toContain("may contain only");
    expect(await refusal("share", "create", "PHOTOS")).toContain("NAME_TAKEN");
  });

  it("admits only the listed clients", async () => {
    await run("share", "set", "photos", "--client", "192.0.2.0/24");
    expect(await smb.try("alice", "photos", "ls")).toContain("NT_STATUS_ACCESS_DENIED");
    await run("share", "set", "photos", "--client", clientAddress);
    await smb.run("alice", "photos", "ls");
  });

  it("lets NFS only read what SMB writes", async () => {
    await run("enable", "nfs", "--cluster-id", "shares", "--v4-min-version", "0");
    expect(await run("share", "set", "photos", "--nfs", "true")).toContain("microceph.local:/photos");
    const url = (file: string): string => `'nfs://${server}/photos/${file}?version=4'`;
    const text = await lab.waitFor(
      "NFS to serve",
      () => onClient(`nfs-cat ${url("album/note")}`),
      minutes(2),
    );
    expect(text).toBe("from carol");
    await expect(onClient(`nfs-cp /etc/hostname ${url("new")}`)).rejects.toThrow(/ROFS/);
    const whole = ["/all", "--fs", "shares", "--client", server];
    expect(await refusal("nfs", "export", "create", ...whole)).toContain("[SHARE_EXPOSED]");
    expect(await refusal("nfs", "export", "remove", "/photos")).toContain("USED_BY_SHARE");
  });

  it("says how to make a share writable again after its writing protocol was turned off", async () => {
    const advice = "microceph share set photos --smb true";
    expect(await run("share", "set", "photos", "--smb", "false")).toContain(advice);
    expect(await run("share", "set", "photos", "--smb", "true")).not.toContain(advice);
  });

  it("does not count a share as served while the gateway cannot apply a change", async () => {
    const config = "/var/lib/microceph/data/smb/samba/smb.conf";
    const problem = async () =>
      (await show("photos")).endpoints.find(({ protocol }) => protocol === "smb")?.problem;
    await lab.run("n1", ["sh", "-ec", `mv ${config} ${config}.aside; mkdir ${config}`]);
    expect(await refusal("share", "set", "photos", "--quota", "7T")).toContain(
      "has not confirmed the change",
    );
    expect(await problem()).toContain("has not confirmed the current shares");
    const codes = async () => (await lab.cephStatus("n1")).conditions.map(({ code }) => code);
    expect(await codes()).toContain("SMB_SETTINGS_NOT_APPLIED");
    await lab.run("n1", ["sh", "-ec", `rmdir ${config}; mv ${config}.aside ${config}`]);
    await expect.poll(problem, { timeout: 60_000, interval: 1_000 }).toBeNull();
    await expect.poll(codes, { timeout: 10_000 }).not.toContain("SMB_SETTINGS_NOT_APPLIED");
  });

  it("keeps the files of a removed share until their deletion is confirmed", async () => {
    const session = await smb.connect("alice", "photos");
    expect(await session("ls")).toContain("album");
    await run("share", "remove", "photos");
    expect(await session("ls")).toContain("NT_STATUS_NETWORK_NAME_DELETED");
    expect(await session("tcon photos")).toMatch(/NT_STATUS_(?:BAD_NETWORK_NAME|ACCESS_DENIED)/);
    expect(await run("nfs", "export", "list")).not.toContain("photos");
    expect(await refusal("share", "create", "Photos")).toContain("[SHARE_EXPOSED]");
    expect(await refusal("share", "create", "Photos", "--nfs", "--client", "*")).toContain("[SHARE_EXPOSED]");
    const listMetadata = "fs subvolume metadata ls shares photos --group_name=microceph-shares".split(" ");
    const metadata = await cluster.cephJson("n1", ...listMetadata);
    expect(metadata).toHaveProperty("microceph-generation");
    await run("share", "create", "Photos", "--user", "alice");
    expect(await cluster.cephJson("n1", ...listMetadata)).not.toEqual(metadata);
    expect(await smb.read("alice", "photos", "album/note")).toBe("from carol");
    expect((await show("photos")).used_bytes).toBeGreaterThan(40_000_000);
    await run("share", "remove", "photos");
    expect(await refusal("share", "remove", "photos", "--delete-files")).toContain("DATA_LOSS_UNCONFIRMED");
    await run("share", "remove", "photos", "--delete-files", "--yes-i-really-mean-it");
    await run("share", "create", "photos");
    expect(await smb.run("alice", "photos", "ls")).not.toContain("album");
  });

  it("completes a creation after microcephd was killed in the middle of it", async () => {
    const jobs = async (): Promise<string> => run("jobs", "list", "--format", "json");
    await lab.api("n1", "POST", "/1.0/shares", { name: "resumed" });
    await lab.kill("n1", "daemon");
    await smb.write("alice", "photos", "meanwhile", "microcephd is not in the data path");
    await lab.start("n1");
    await lab.waitFor(
      "the share to be served",
      async (note) => {
        note(await jobs());
        return !(await smb.try("alice", "resumed", "ls")).includes("NT_STATUS_");
      },
      minutes(1),
    );
  });

  it("serves again after a loss of power, and stops when it is disabled", async () => {
    await run("share", "set", "photos", "--nfs", "true", "--nfs-client", "*");
    const readByNfs = () => onClient(`nfs-cat 'nfs://${server}/photos/meanwhile?version=4'`);
    await lab.waitFor("NFS to serve", readByNfs, minutes(2));
    await lab.kill("n1", "all");
    await lab.start("n1");
    const text = await lab.waitFor("the share to return", () => smb.read("alice", "photos", "meanwhile"), {
      ...minutes(3),
      everyMs: 1000,
    });
    expect(text).toBe("microcephd is not in the data path");
    // The NFS gateway waits for the client that has used it before.
    const state = expect.poll(() => run("share", "show", "photos"), { timeout: 120_000, interval: 1000 });
    await state.toMatch(/State: +NFS: .*grace period/);
    await run("disable", "smb");
    expect(await run("share", "list")).toContain("the SMB gateway is disabled");
    await lab.waitFor(
      "smbd to stop",
      async () => lab.processes("n1").every(({ args }) => !args[0]?.includes("smbd")),
      minutes(1),
    );
  });
});
