import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { releasedBinary, useVersion } from "#test/lab/support/released.ts";
import { passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { formatFor } from "#version/formats.ts";

const refused = /NT_STATUS_(ACCESS_DENIED|BAD_NETWORK_NAME)/;

rootSuite("who can open a share", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let web: WebPage | undefined;

  const add = (user: string, options = ""): Promise<string> =>
    host.sh(`echo '${passwordOf(user)}' | microceph user add ${user} ${options}`);
  const show = (share: string): Promise<ShareRow> => host.json(`share show ${share}`);
  const page = async (): Promise<WebPage> => (web ??= await WebPage.open(lab, "n1"));
  const select = (label: string) => (web as WebPage).dialog.getByLabel(label, { exact: true });
  const shown = (label: string): Promise<string | null> =>
    select(label).locator("option:checked").textContent();

  beforeAll(async () => {
    useVersion("8dd7795");
    try {
      lab = await Lab.up("who", { nodes: 1 });
      host = new BackupHost(lab, "n1");
      await host.sh(`microceph cluster bootstrap; microceph disk add loop,1G,3
        microceph mesh setting set format ${formatFor.deniedUsers - 1}; microceph share create old --no-vip`);
    } finally {
      useVersion("current");
    }
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
  }, 600_000);
  afterEach(({ task }) => web?.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("never lets version 0.4.0 read a share without users as a share for everybody", async () => {
    await host.refusal(`${join(checkout, "bin/microceph")} share create first`);
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    expect(await host.sh("microceph waitready --storage; microceph share create first")).toMatch(
      /^SMB users: +nobody$.*^Nobody can open this share/ms,
    );
    await lab.kill("n1", "daemon");
    useVersion("8dd7795");
    await lab.start("n1").finally(() => useVersion("current"));
    const released = releasedBinary("8dd7795", "microceph");
    await host.sh(
      `${released} waitready --storage; echo '${passwordOf("alice")}' | ${released} user add alice`,
    );
    const [old, first] = [await smb.try("alice", "old", "ls"), await smb.try("alice", "first", "ls")];
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await host.sh("microceph waitready --storage");
    expect([old, first]).toEqual([
      expect.stringContaining("blocks available"),
      expect.stringMatching(refused),
    ]);
  });

  it("shows a new user's shares, offers the others, and changes no share that is created again", async () => {
    const output = await add("kim", "--group kids");
    expect(output).toContain("The shares that kim can open: old\n");
    await host.sh(/^ +(microceph share set first .*)$/m.exec(output)?.[1] ?? "false");
    await smb.write("kim", "first", "note", "from kim");
    await host.sh("microceph share create first; microceph share create old");
    expect(await show("first")).toMatchObject({ users: ["kim"], recycle_bin: { seconds: 7 * 86_400 } });
    expect(await show("old")).toMatchObject({ all_users: true });
    expect(await show("old")).not.toHaveProperty("recycle_bin");
  });

  it("shuts a user out only after the switch of the format, even a share's last user", async () => {
    expect(await host.refusal("microceph share set first --deny kim")).toContain("[MEMBERS_NOT_UPGRADED]");
    await host.sh("microceph mesh setting set format auto");
    const format = async () => (await lab.cephStatus("n1")).cluster?.format?.inForce;
    await expect
      .poll(format, { timeout: 90_000, interval: 500 })
      .toBeGreaterThanOrEqual(formatFor.deniedUsers);
    const session = await smb.connect("kim", "first");
    expect(await session("ls")).toContain("note");
    await host.sh("microceph share set first --deny kim");
    expect(await session("ls")).toContain("NT_STATUS_NETWORK_NAME_DELETED");
    expect(await session("tcon first")).toMatch(refused);
    expect(await smb.try("alice", "first", "ls")).toMatch(refused);
  });

  it("gives a later user nothing of a share with the page's preselected values", async () => {
    const web = await page();
    await web.go("Shares");
    await web.button("New share").click();
    await web.fill({ "Share name": "photos" });
    expect(await shown("alice")).toBe("Read and write");
    await web.inspectBothWidths("access-new-share");
    await web.submit();
    await web.closeDialog();
    await smb.write("alice", "photos", "beach", "sand");
    await web.go("Share users");
    await web.button("New user").click();
    const password = passwordOf("scanner");
    await web.fill({ "User name": "scanner", Password: password, "Repeat the password": password });
    await web.submit();
    expect([await shown("old"), await shown("photos")]).toEqual(["Read and write (all users)", "No access"]);
    await web.inspectBothWidths("access-new-user");
    await select("first").selectOption("Read only");
    await select("old").selectOption("No access");
    await web.submit();
    for (const share of ["old", "photos"])
      expect(await smb.try("scanner", share, "ls"), share).toMatch(refused);
    expect(await smb.read("scanner", "first", "note")).toBe("from kim");
    await web.sees(/^first \(read only\)$/, web.row("scanner"));
  });

  it("shuts out a connected member of a group who gets “No access” on the page", async () => {
    const web = await page();
    await host.sh("microceph share set photos --user @kids --inherit kim");
    const session = await smb.connect("kim", "photos");
    expect(await session("ls")).toContain("beach");
    await web.go("Shares");
    await web.sees("Groups: @kids", web.row("photos"));
    await web.choose("photos", "Edit");
    expect(await shown("kim")).toBe("Read and write (@kids)");
    await web.inspect("access-edit");
    await select("kim").selectOption("No access");
    await web.submit();
    expect(await session("ls")).toContain("NT_STATUS_NETWORK_NAME_DELETED");
    expect(await session("tcon photos")).toMatch(refused);
    await web.sees("No access: kim", web.row("photos"));
    await web.inspect("access-shares");
    expect(await host.sh("microceph share show photos")).toMatch(
      /^SMB users: +alice\nGroups: +@kids\nNo access: +kim$/m,
    );
    expect(await host.sh("microceph share list --format csv")).toMatch(/^photos,.*,alice$/m);
    expect(await host.sh("microceph user list --format csv")).toMatch(/^kim,.*,kids,,old$/m);
  });

  it("gives kept files only to the users whom the owner chooses", async () => {
    const web = await page();
    await host.sh("microceph share remove first");
    await host.sh(`microceph share create emptied; microceph snapshot create emptied before
      microceph share remove emptied`);
    for (const share of ["first", "emptied"])
      expect(await host.refusal(`microceph share create ${share}`), share).toContain("[SHARE_EXPOSED]");
    // This is the command for the failover of a mirrored share.
    expect(await host.sh("microceph share create emptied --yes-i-really-mean-it")).toMatch(
      /^SMB users: +nobody$/m,
    );
    await web.go("Shares");
    await web.button("New share").click();
    await web.fill({ "Share name": "first" });
    expect(await web.trySubmit()).toContain("Choose each user");
    expect(await web.trySubmit()).toContain("at least one user");
    await select("kim").selectOption("Read only");
    await web.submit();
    expect((await show("first")).smb_access).toEqual([{ name: "kim", access: "read" }]);
  });

  it("restores a denial, and no files into a new share with more users", async () => {
    await host.attachDisk("300M");
    await host.sh("microceph backup target add usb /mnt/usb/backup");
    await host.useCheapKey("/mnt/usb/backup");
    await host.sh("microceph backup run");
    // Version 0.4.0 refuses a catalog of this version, whose denials it would drop.
    const catalog = await host.sh("restic -r /mnt/usb/backup dump latest /catalog.json");
    expect(JSON.parse(catalog)).toMatchObject({ v: 3 });
    await host.sh(`microceph share remove photos --delete-files --yes-i-really-mean-it
      microceph share create photos`);
    const expectRefusal = async (options: string): Promise<void> =>
      expect(await host.refusal(`microceph backup restore ${options} >&2`)).toMatch(
        /backup\s+does:\s+kim,\s+scanner/,
      );
    await expectRefusal("");
    await expectRefusal("photos --path beach");
    await host.inFiles("photos", "echo stray >.DS_Store");
    await expectRefusal("photos");
    await host.sh("microceph share remove photos --delete-files --yes-i-really-mean-it");
    expect(await host.sh("microceph backup restore photos")).toContain("no access for kim");
    await host.sh("microceph user remove kim; microceph backup restore user:kim");
    expect(await smb.read("alice", "photos", "beach")).toBe("sand");
    expect(await show("photos")).toMatchObject({ denied_users: ["kim"], smb_access: [{ name: "alice" }] });
  });
});
