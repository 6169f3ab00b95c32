// What a change of one user does to the others, and what SMB costs with 300 users. The tests run in order.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { type Account, accountEntry, passwordKey, uidFor } from "#features/access/users/accounts.ts";
import type { UserRow } from "#features/access/users/contract.ts";
import { ntHash } from "#features/access/users/nt-hash.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DurableClient } from "#test/lab/support/durable-client.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { countingLab, workDuring } from "#test/lab/support/work-counter.ts";

const storeKeys = `import json, os, sys, rados
with rados.Rados(conffile=os.environ["CEPH_CONF"]) as ceph:
    for key, value in json.load(sys.stdin).items():
        assert ceph.mon_command(json.dumps({"prefix": "config-key set", "key": key, "val": value}), b"")[0] == 0`;

labSuite("changes of one user among many", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;
  let server: string;

  const run = (...args: string[]): Promise<string> => cluster.run("n1", ...args);
  const wait = { timeout: 90_000, interval: 1_000 };
  const closed = "write failed with the status 0xc00000c9";
  let files = 0;

  /** `write` returns "written", or the error. */
  async function openFile(user: string, share: string) {
    const client = new DurableClient({ holder: lab.hosts.node("n1").holder, server, share, user });
    onTestFinished(() => client.disconnect());
    const file = await (await client.connect()).open(`file ${files++}`);
    const write = (): Promise<string> =>
      client.write(file, 0, Buffer.from("x")).then(() => "written", String);
    return { client, file, write };
  }

  const signsIn = async (user: string, password: string): Promise<boolean> =>
    !(await smb.try(user, "common", "ls", password)).includes("NT_STATUS_");

  beforeAll(async () => {
    lab = await countingLab("many-users", { nodes: 2 });
    cluster = new LabCluster(lab);
    await run("cluster", "bootstrap");
    await cluster.formed(["n1", "n2"]);
    await run("disk", "add", "loop,1G,1");
    await cluster.run("n2", "waitready", "--timeout", "120");
    // The member n2 does not lead.
    for (const user of ["anna", "bert", "cleo"]) await addUser(lab, "n2", user);
    for (const user of ["anna", "bert"]) await run("user", "set", user, "--group", "staff");
    await run("share", "create", "common", "--all-users", "true", "--no-vip");
    await run("enable", "smb", "--target", "n1");
    await run("share", "create", "Pläne", "--user", "@staff", "--no-vip");
    server = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", server);
  });
  afterAll(() => lab?.down());

  it("closes only the group's share for a user who leaves the group", async () => {
    const [anna, bert] = [await openFile("anna", "Pläne"), await openFile("bert", "Pläne")];
    const elsewhere = await openFile("bert", "common");
    expect
      .soft(await cluster.cli("n1", "user", "set", "bert", "--remove-group", "staff"))
      .toMatchObject({ exitCode: 0, stderr: expect.not.stringContaining("not confirmed") });
    expect.soft(await bert.write()).toContain(closed);
    expect.soft([await anna.write(), await elsewhere.write()]).toEqual(["written", "written"]);
  });

  it("lets a connected reader write, and takes an open file from a writer who becomes a reader", async () => {
    const anna = await openFile("anna", "Pläne");
    await run("share", "set", "Pläne", "--read-only", "bert");
    const session = await smb.connect("bert", "Pläne");
    expect.soft(await session("mkdir new")).toContain("NT_STATUS_ACCESS_DENIED");
    await run("share", "set", "Pläne", "--user", "bert");
    expect.soft(await session("mkdir new")).toContain("NT_STATUS_NETWORK_NAME_DELETED");
    await session("tcon Pläne");
    expect.soft(await session("mkdir new")).not.toContain("NT_STATUS_");
    const bert = await openFile("bert", "Pläne");
    await run("share", "set", "Pläne", "--read-only", "bert");
    expect.soft(await bert.write()).toContain(closed);
    const reclaimed = (await bert.client.connect()).reclaim(bert.file);
    expect.soft(await reclaimed.then(bert.write, String)).toContain("failed with the status");
    expect.soft(await anna.write()).toBe("written");
  });

  it("closes the connection after microcephd was killed between the reload and the closing", async () => {
    await run("share", "set", "Pläne", "--user", "cleo");
    const [anna, cleo] = [await openFile("anna", "Pläne"), await openFile("cleo", "Pläne")];
    // The daemon has sent the reload, and waits for an answer that a paused Samba does not give.
    await lab.pause("n1", "smbd");
    const interrupted = cluster.cli("n1", "share", "set", "Pläne", "--remove-user", "cleo");
    const isWaiting = (): boolean => lab.processes("n1").some(({ args }) => args.at(-1) === "ping");
    onTestFinished(() => lab.resume("n1", "smbd"));
    await expect.poll(isWaiting, { timeout: 30_000 }).toBe(true);
    await lab.kill("n1", "daemon");
    await lab.resume("n1", "smbd");
    expect.soft(await smb.try("cleo", "Pläne", "ls")).toContain("NT_STATUS_ACCESS_DENIED");
    await lab.start("n1");
    await interrupted;
    await expect.poll(cleo.write, wait).toContain(closed);
    expect(await anna.write()).toBe("written");
  });

  it("shuts out the last user of a share, and admits her again", async () => {
    await run("share", "create", "notes", "--user", "anna");
    const session = await smb.connect("anna", "notes");
    expect.soft(await session("ls")).toContain("blocks available");
    await run("share", "set", "notes", "--deny", "anna");
    expect.soft(await session("ls")).toContain("NT_STATUS_NETWORK_NAME_DELETED");
    expect.soft(await session("tcon notes")).toMatch(/NT_STATUS_(?:BAD_NETWORK_NAME|ACCESS_DENIED)/);
    await run("share", "set", "notes", "--user", "anna");
    await session("tcon notes");
    expect.soft(await session("ls")).toContain("blocks available");
  });

  it("ends only the connections of a removed user", async () => {
    const [anna, cleo] = [await openFile("anna", "common"), await openFile("cleo", "common")];
    await run("user", "remove", "cleo");
    expect.soft(await cleo.write()).toContain("the connection ended");
    expect.soft(await anna.write()).toBe("written");
  });

  it.each([
    ["dora", "n1", "n1"],
    ["emil", "n1", "n2"],
  ])("adds %s for only one of two simultaneous requests on %s and %s", async (name, ...nodes) => {
    const passwords = ["the first password", "the second password"];
    const replies = await Promise.all(
      nodes.map((node, index) =>
        lab.api(node, "POST", "/1.0/users", { name, password: passwords[index] }, 40_000),
      ),
    );
    expect(replies.map(({ status }) => status).toSorted()).toEqual([200, 409]);
    await expect
      .poll(() => Promise.all(passwords.map((password) => signsIn(name, password))), wait)
      .toEqual(replies.map(({ status }) => status === 200));
  });

  it("adds the user of a new share through the leader", async () => {
    const password = passwordOf("finn");
    const body = { name: "scans", users: ["finn"], new_user: { name: "finn", password } };
    expect(await lab.api("n2", "POST", "/1.0/shares", body, 40_000)).toMatchObject({ status: 202 });
    await expect.poll(() => smb.try("finn", "scans", "ls"), wait).toContain("blocks available");
  });

  it("reports an unanswered change of password as unknown, and follows the monitors", async () => {
    const input = "a late password";
    await lab.pause("n1", "ceph-mon");
    const change = await lab.exec("n1", ["microceph", "user", "set-password", "bert"], {
      ...minutes(1),
      input,
    });
    await lab.resume("n1", "ceph-mon");
    expect.soft(change.stderr).toContain("[PASSWORD_UNCONFIRMED]");
    // This stands for the write that arrives after all. A start of the daemon spares the wait for the next comparison.
    await cluster.ceph("n1", "config-key", "set", passwordKey("bert"), ntHash(input));
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await expect.poll(() => signsIn("bert", input), wait).toBe(true);
    expect(await signsIn("bert", passwordOf("bert"))).toBe(false);
  });

  it("starts SMB for 300 users with as few programs as for a handful", async ({ annotate }) => {
    const start = async (user: string): Promise<readonly string[]> => {
      await run("disable", "smb");
      const { programs } = await workDuring(lab, "n1", () => run("enable", "smb", "--target", "n1"));
      expect(await signsIn(user, passwordOf(user))).toBe(true);
      return programs;
    };
    const few = await start("anna");

    const passwordSetAt = new Date().toISOString();
    const present = (await lab.get("n1", "/1.0/users")) as UserRow[];
    const accounts: Account[] = present.map(({ name, uid }) => ({ name, uid, passwordSetAt }));
    while (accounts.length < 300) {
      const name = `user${accounts.length}`;
      accounts.push({ name, uid: uidFor(name, accounts), passwordSetAt });
    }
    const added = accounts.slice(present.length);
    const hashes = Object.fromEntries(added.map(({ name }) => [passwordKey(name), ntHash(passwordOf(name))]));
    await lab.run("n1", ["python3", "-c", storeKeys], { ...minutes(2), input: JSON.stringify(hashes) });
    const { self, cluster: own } = await lab.mesh("n1");
    const services = Object.fromEntries(added.map((one) => [accountEntry.keyOf(one.name), one]));
    await lab.kill("n1", "daemon");
    await lab.run("n1", ["node", join(import.meta.dirname, "../bench/everyday/fill-document.ts")], {
      ...minutes(2),
      input: JSON.stringify({ self: self.id, cluster: own?.id, services }),
    });
    await lab.start("n1");
    await expect.poll(() => signsIn("user299", passwordOf("user299")), wait).toBe(true);
    await cluster.settled("n1");

    const many = await start("user299");
    await annotate(
      `${few.length} programs for a handful of users, and these ${many.length} for 300:\n${many.join("\n")}`,
    );
    // The deployment reads the passwords, and the gateway compares them once after its start.
    expect.soft(many.filter((one) => one.includes("microceph/users/")).length).toBeLessThanOrEqual(2);
    // The daemon's periodic work is counted too.
    expect.soft(many.length).toBeLessThan(few.length + 15);
  });
});
