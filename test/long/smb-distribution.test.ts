// Debian 13's own Samba 4.22, which can empty a file that a client overwrites. The tests run in order.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { run } from "#scripts/lab/run.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DurableClient } from "#test/lab/support/durable-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

rootSuite("Debian 13's own Samba", "trees of other releases", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;

  const wait = { timeout: 90_000, interval: 1000 };
  const codes = async (): Promise<string[]> =>
    (await lab.cephStatus("n1")).conditions.map(({ code }) => code);
  const create = (...args: string[]) => cluster.cli("n1", "share", "create", "more", "--no-vip", ...args);

  beforeAll(async () => {
    await run(
      "sh",
      [join(import.meta.dirname, "../../scripts/lab/tree.sh"), "--with-samba", "18"],
      minutes(8),
    );
    useVersion("8dd7795");
    lab = await Lab.up("smb-distro", { nodes: 1, ceph: "18" });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "home", "--user", "alice", "--no-vip");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    await smb.run("alice", "home", "mkdir lost; mkdir kept");
    for (const path of ["note", "lost/note", "lost/note:tags", "kept/note", "kept/note:tags"])
      await smb.write("alice", "home", path, "text");
  }, 900_000);
  afterAll(async () => {
    await lab?.down();
    useVersion("current");
  });

  it("empties a tagged file under 0.4.0", async () => {
    expect(await smb.try("alice", "home", "put /etc/hostname lost/note")).toContain("NT_STATUS_");
    expect(await smb.read("alice", "home", "lost/note")).toBe("");
  });

  it("serves the share read-only after the update, also to a client that was connected", async () => {
    const { holder } = lab.hosts.node("n1");
    const client = new DurableClient({ holder, server: "127.0.0.1", share: "home", user: "alice" });
    onTestFinished(() => client.disconnect());
    const file = await (await client.connect()).open("upload");
    useVersion("current");
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await expect.poll(codes, wait).toContain("SMB_READ_ONLY");
    await expect(client.write(file, 0, Buffer.from("x"))).rejects.toThrow("the connection ended");
    await lab.waitFor("the gateway", () => smb.read("alice", "home", "note"), minutes(1));
    expect(await smb.try("alice", "home", "put /etc/hostname kept/note")).toContain(
      "NT_STATUS_ACCESS_DENIED",
    );
    for (const path of ["kept/note", "kept/note:tags"])
      expect(await smb.read("alice", "home", path)).toBe("text");
  });

  it("says so in the views of the share and of its user", async () => {
    await expect
      .poll(() => cluster.run("n1", "share", "list"), wait)
      .toMatch(/SMB \(read only\).*read-only until Samba on n1 is updated/);
    expect(await cluster.run("n1", "share", "show", "home")).toContain("alice (read only)");
    expect(await cluster.run("n1", "user", "list")).toContain("home (read only)");
    const { endpoints } = (await lab.get("n1", "/1.0/shares/home")) as ShareRow;
    expect(endpoints).toMatchObject([{ read_only: true, problem: null }]);
  });

  it("gets no new share, with or without a running gateway, and lets the owner take access away", async () => {
    expect((await create()).stderr).toMatch(
      /gets no new share.*trixie-backports, run `microceph restart smb`/s,
    );
    await cluster.run("n1", "share", "set", "home", "--smb-client", (await lab.node("n1")).ip);
    await cluster.run("n1", "disable", "smb");
    expect((await create()).stderr).toContain("gets no new share");
    await cluster.run("n1", "enable", "smb");
    expect(await smb.try("alice", "home", "mkdir after")).toMatch(
      /NT_STATUS_(ACCESS_DENIED|MEDIA_WRITE_PROTECTED)/,
    );
  });

  it("serves writers again once Samba is updated and restarted", async () => {
    await lab.upgrade("n1", "20");
    expect((await create()).stderr).toContain("gets no new share");
    await cluster.run("n1", "restart", "smb");
    await smb.write("alice", "home", "kept/note", "new text");
    expect(await smb.read("alice", "home", "kept/note")).toBe("new text");
    expect(await create()).toMatchObject({ exitCode: 0 });
    await expect.poll(codes, wait).not.toContain("SMB_READ_ONLY");
  });
});
