// Which SMB sessions are encrypted, and which end when a password changes. The tests run in order.
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DurableClient, type DurableFile, statuses } from "#test/lab/support/durable-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";

labSuite("the sessions of the SMB gateway", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;
  let server: string;

  const secret = "the contents of a private letter";
  const isPlain = (dialect?: string): Promise<boolean> =>
    smb.readsInPlainText("bob", "photos", "letter", secret, dialect);
  const write = (client: DurableClient, file: DurableFile): Promise<void> =>
    client.write(file, 0, Buffer.from("x"));
  const wait = { timeout: 90_000, interval: 500 };

  function connect(user: string, password?: string): Promise<DurableClient> {
    const client = new DurableClient({ holder: lab.hosts.node("n1").holder, server, share: "photos", user });
    onTestFinished(() => client.disconnect());
    return client.connect(password);
  }

  beforeAll(async () => {
    useVersion("8dd7795");
    lab = await Lab.up("smb-sessions", { nodes: 1, steps: true });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,1G,1");
    for (const user of ["alice", "bob"]) await addUser(lab, "n1", user);
    await cluster.run("n1", "share", "create", "photos", "--no-vip");
    server = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", server);
    await smb.write("bob", "photos", "letter", secret);
  });
  afterAll(async () => {
    await lab?.down();
    useVersion("current");
  });

  it("leaves no unencrypted session after the update from 0.4.0, but lets a writer finish", async () => {
    expect(await isPlain()).toBe(true);
    const client = await connect("alice");
    const file = await client.open("upload");
    useVersion("current");
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await lab.waitFor(
      "the update",
      () => cluster.run("n1", "user", "set", "bob", "--group", "family"),
      minutes(2),
    );
    await write(client, file);
    await client.close(file);
    // The gateway refuses this request for as long as the connection lasts.
    await expect.poll(() => client.close(file).catch(String), wait).toContain("the connection ended");
    await lab.waitFor("the gateway", () => client.connect(), minutes(1));
    expect(client.isEncrypted).toBe(true);
    for (const dialect of ["SMB3_00", "SMB3_02", "SMB3_11"])
      expect(await isPlain(dialect), dialect).toBe(false);
    for (const dialect of ["SMB2_02", "SMB2_10"]) expect(await isPlain(dialect), dialect).toBe(true);
  });

  it("turns encryption off and on, and keeps the placement and an open file", async () => {
    await cluster.run("n1", "enable", "smb", "--target", "n1");
    const client = await connect("alice");
    const file = await client.open("kept");
    const turnOff = () => cluster.run("n1", "enable", "smb", "--encrypt", "false");
    expect(await lab.waitFor("the switch of the format", turnOff, minutes(2))).toContain("Encryption is off");
    expect(await isPlain()).toBe(true);
    await (await client.connect()).reclaim(file);
    await cluster.run("n1", "enable", "smb", "--target", "n1");
    expect(await isPlain()).toBe(true);
    await cluster.run("n1", "enable", "smb", "--encrypt", "true");
    expect(await isPlain()).toBe(false);
    await (await client.connect()).reclaim(file);
    await write(client, file);
    expect(await lab.get("n1", "/1.0/services/smb")).toMatchObject({
      wanted: { encrypted: true, targets: ["n1"] },
    });
  });

  const setPassword = (input: string) =>
    lab.exec("n1", ["microceph", "user", "set-password", "alice"], { ...minutes(1), input });
  const [first, second, third] = ["the first password", "the second password", "the third password"];

  it.each<[string, string, string, () => Promise<void>]>([
    [
      "by the owner",
      passwordOf("alice"),
      first,
      async () => {
        expect((await setPassword(first)).stdout).toContain("All connections of alice have ended.");
      },
    ],
    [
      "by the user",
      first,
      second,
      async () => {
        const body = { current_password: first, password: second };
        expect(await lab.api("n1", "POST", "/1.0/users/alice/password", body, 30_000)).toMatchObject({
          body: { metadata: { applied: true } },
        });
      },
    ],
    [
      "while microcephd is killed",
      second,
      third,
      async () => {
        await lab.crashAtStep("n1", /smbcontrol/);
        const interrupted = setPassword(third);
        await lab.waitFor("the crash", async () => lab.crashedAt("n1"), minutes(1));
        await lab.start("n1");
        await interrupted;
        await expect
          .poll(() => smb.try("alice", "photos", "ls letter", third), wait)
          .not.toContain("NT_STATUS_");
      },
    ],
  ])(
    "ends only that user's connection when a password is changed %s",
    async (name, before, after, change) => {
      const [alice, bob] = [await connect("alice", before), await connect("bob")];
      const [own, other] = [await alice.open(`alice ${name}`), await bob.open(`bob ${name}`)];
      await change();
      await expect(write(alice, own)).rejects.toThrow("the connection ended");
      await write(bob, other);
      await expect(alice.connect(before)).rejects.toMatchObject({ status: statuses.logonFailure });
      await expect(bob.reclaim(own)).rejects.toThrow("create failed");
      await (await alice.connect(after)).reclaim(own);
      await write(alice, own);
    },
  );

  it("admits nobody else to the share of a user whose name is the SID of everybody", async () => {
    await addUser(lab, "n1", "s-1-1-0");
    await cluster.run("n1", "share", "create", "private", "--user", "s-1-1-0");
    await smb.write("s-1-1-0", "private", "letter", secret);
    expect(await smb.try("bob", "private", "ls")).toContain("NT_STATUS_ACCESS_DENIED");
  });
});
