import { afterAll, beforeAll, expect, it } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { isExhaustive, longTest } from "#test/support/exhaustive.ts";
import { BackupHost } from "./support/backup-data.ts";
import { LabCluster, minutes } from "./support/cluster.ts";
import {
  DifferentialTrial,
  nfsAccess,
  readTree,
  type ShareAccess,
  shareSeeds,
  smbAccess,
  type Tree,
  untilServed,
} from "./support/differential/trial.ts";
import { Lab } from "./support/lab.ts";
import { labSuite, rootTest } from "./support/lab-suite.ts";
import { shownLines, typeLines } from "./support/manual.ts";
import { addUser, passwordOf, SmbClient } from "./support/smb-client.ts";
import { WebPage } from "./support/web-page.ts";

const [seed = 2] = shareSeeds(2);

labSuite("shares on one host", () => {
  let lab: Lab;
  let smb: SmbClient;
  let server: string;
  let photos: ShareAccess;
  /** What the random operations have left in the directory `random` of the share `photos`. */
  let randomFiles: Tree;

  beforeAll(async () => {
    lab = await Lab.up("share", { nodes: 1 });
    const cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,1G,3");
    server = (await lab.node("n1")).ip;
    smb = new SmbClient(lab, "n1", server);
    photos = smbAccess(lab, "n1", server, "photos", "alice");
  });
  afterAll(() => lab?.down());

  // Gate: shares, share-volumes
  it("creates a share as the manual shows", async () => {
    const typed = (user: string) => ({ as: `echo '${passwordOf(user)}' | microceph user add ${user}` });
    const prompts = { "microceph user add alice": typed("alice"), "microceph user add bob": typed("bob") };
    expect(await typeLines(lab, shownLines("guide/shares.md", "Create a share"), prompts)).toEqual([]);
  });

  // Gate: smb
  it("stores a file and deletes a directory through Samba", async () => {
    await smb.write("alice", "photos", "note", "from alice");
    expect(await smb.read("bob", "photos", "note")).toBe("from alice");
    await smb.run("alice", "photos", "mkdir album; rmdir album");
    expect(await smb.run("alice", "photos", "ls")).not.toContain("album");
  });

  it("encrypts a file on the wire for SMB 3, and still serves SMB 2", async () => {
    const isPlain = (dialect: string) => smb.readsInPlainText("bob", "photos", "note", "from alice", dialect);
    expect(await Promise.all(["SMB3_11", "SMB3_00"].map(isPlain))).toEqual([false, false]);
    expect(await isPlain("SMB2_02")).toBe(true);
    // A file manager asks for the password only if its anonymous attempt is refused in this way.
    expect(await smb.try("%", "photos", "ls", "")).toContain("NT_STATUS_ACCESS_DENIED");
  });

  longTest("copies a file on the server, however many other files are open", async () => {
    await smb.write("alice", "photos", "held", "open");
    const counts = [0, 1, 3, 5, 9];
    const copy = (open: number): string => `${"open held; ".repeat(open)}scopy note copy${open}`;
    for (const open of counts) await smb.run("alice", "photos", copy(open));
    for (const open of counts)
      expect(await smb.read("bob", "photos", `copy${open}`), `${open} open files`).toBe("from alice");
  });

  longTest("stores names that begin with ._, and a resource fork in a subdirectory", async () => {
    await smb.run("alice", "photos", "mkdir code");
    const names = ["._photo.jpg", "code/.__init__.py.Ab12Cd", "code/app", "code/app:AFP_Resource"];
    for (const name of names) await smb.write("alice", "photos", name, `data of ${name}`);
    for (const name of names) expect(await smb.read("bob", "photos", name)).toBe(`data of ${name}`);
  });

  it(`behaves like a local directory by SMB (SHARE_SEED=${seed})`, async () => {
    using trial = new DifferentialTrial(photos, seed, "random");
    randomFiles = await trial.compare(120);
  });

  // Gate: users
  it("refuses a wrong password, and a write by a user who may only read", async () => {
    expect(await smb.try("alice", "photos", "ls", "wrong password")).toContain("NT_STATUS_LOGON_FAILURE");
    expect(await smb.try("bob", "photos", "mkdir new")).toContain("NT_STATUS_ACCESS_DENIED");
  });

  it("ends the connections of a user whose password is set, and nobody else's", async () => {
    const [alice, bob] = await Promise.all([smb.connect("alice", "photos"), smb.connect("bob", "photos")]);
    for (const client of [alice, bob]) expect(await client("ls note")).not.toContain("NT_STATUS_");
    await lab.run("n1", ["microceph", "user", "set-password", "alice"], { input: passwordOf("alice") });
    expect(await bob("ls note")).not.toContain("NT_STATUS_");
    const status = ["smbstatus", "--processes", `--configfile=${nodeStateDir}/data/smb/samba/smb.conf`];
    expect((await lab.run("n1", [...status, "--numeric"])).match(/^\d+ +6\d{4} /gm)).toHaveLength(1);
  });

  it("gives a later user nothing, and shuts out a connected member of a group", async () => {
    const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(1));
    expect(await sh("microceph share create scans")).toMatch(/^SMB users: +alice, bob\n.*^Recycle bin/ms);
    const added = await sh(`echo '${passwordOf("scanner")}' | microceph user add scanner --group devices`);
    expect(added).toContain("microceph share set scans --user scanner");
    expect(await smb.try("scanner", "scans", "ls")).toContain("NT_STATUS_ACCESS_DENIED");
    await sh("microceph share set scans --user @devices");
    const session = await smb.connect("scanner", "scans");
    expect(await session("ls")).toContain("blocks available");
    await sh("microceph share set scans --deny scanner");
    expect(await session("ls")).toContain("NT_STATUS_NETWORK_NAME_DELETED");
    expect(await session("tcon scans")).toContain("NT_STATUS_ACCESS_DENIED");
    await sh("microceph share remove scans --delete-files --yes-i-really-mean-it");
  });

  // Gate: share-import
  it("imports files of a foreign owner, which users can then read and delete", async () => {
    const script = `mkdir -p /run/old/album; cd /run/old; echo film >'album/Film: 2'; chmod -R go= .
      microceph share import photos /run/old --to imported --yes`;
    expect(await lab.run("n1", ["sh", "-ec", script], minutes(1))).toMatch(
      /These users have access: alice, bob\..*Imported 1 file,/s,
    );
    expect(await smb.read("bob", "photos", "imported/album/Film\uf022 2")).toBe("film\n");
    await smb.run("alice", "photos", "deltree imported");
  });

  // Gate: snapshots
  it("brings an overwritten file back from a snapshot, and shows it as a previous version", async () => {
    const microceph = (...args: string[]): Promise<string> =>
      new LabCluster(lab).run("n1", "snapshot", ...args);
    await microceph("create", "photos", "first");
    await smb.write("alice", "photos", "note", "encrypted");
    expect(await smb.previousVersions("bob", "photos", "note")).toContain("from alice");
    await microceph("restore", "photos", "first", "note", "--in-place");
    expect(await smb.read("bob", "photos", "note")).toBe("from alice");
    expect(await microceph("list", "photos")).toMatch(/^ +before-restore-.*keeps 24h,7d,4w\.$/ms);
  });

  it("lists no broken previous version after a backup has removed its snapshot", async () => {
    const snapshot = "shares photos backup-0123456789ab-c0ffee --group_name microceph-shares";
    // Creating a snapshot updates the versions, as the gateway's host does every minute.
    const script = `ceph fs subvolume snapshot create ${snapshot}
      microceph snapshot create photos during-backup
      ceph fs subvolume snapshot rm ${snapshot}`;
    await lab.run("n1", ["sh", "-ec", script], minutes(1));
    const versions = await smb.try("bob", "photos", "allinfo /");
    expect(versions).toMatch(/^@GMT-/m);
    expect(versions).not.toMatch(/^pathinfo\(@GMT-.* failed/m);
  });

  longTest("shows the files of a deleted and of a renamed directory as previous versions", async () => {
    await smb.run(
      "alice",
      "photos",
      "mkdir deleted; mkdir deleted/inner; mkdir renamed; mkdir renamed/inner",
    );
    const files = ["deleted/inner/file", "renamed/inner/file"];
    for (const file of files) await smb.write("alice", "photos", file, file);
    await new LabCluster(lab).run("n1", "snapshot", "create", "photos", "second");
    await smb.run("alice", "photos", "deltree deleted; rename renamed other; mkdir renamed");
    for (const file of files)
      expect(await smb.previousVersions("bob", "photos", file, "note")).toEqual([file]);
  });

  it("restores the results of the random operations from a snapshot", async () => {
    await new LabCluster(lab).run("n1", "snapshot", "restore", "photos", "first", "random", "--to", "copy");
    expect(await readTree(photos, "copy")).toEqual(randomFiles);
  });

  // journey.test.ts has the usual restore.
  if (isExhaustive)
    rootTest("backs up a share and restores a file as the manual shows", "mounts", async () => {
      const host = new BackupHost(lab, "n1");
      const device = await host.attachDisk("600M");
      await host.sh("umount /mnt/usb");
      const shown = (page: string, heading: string): string[] =>
        shownLines(page, heading).map(({ text }) => text.replace("/dev/sdb", device));
      const run = (lines: string[]): Promise<string> => host.sh(["cd /mnt", ...lines].join("\n"));
      const type = (page: string, heading: string): Promise<string> => run(shown(page, heading));
      await smb.run("alice", "photos", "mkdir holiday");
      await smb.write("alice", "photos", "holiday/beach.jpg", "sand");
      const [addTarget = "", ...backUp] = shown("guide/backup.md", "Back up to a USB disk");
      await run([addTarget]);
      const url = (await host.target("usb"))?.url ?? "";
      await host.useCheapKey(url);
      await run(backUp);
      await smb.run("alice", "photos", "del holiday/beach.jpg");
      await type("guide/backup.md", "Change the plan");
      expect(await type("guide/restore.md", "Search for a file")).toContain("--path holiday/beach.jpg");
      const directory = /restored-[\d-]+/.exec(await type("guide/restore.md", "Restore from a backup"))?.[0];
      expect(await smb.read("bob", "photos", `${directory}/holiday/beach.jpg`)).toBe("sand");
      const output = await host.sh("microceph backup restore photos --path random");
      expect(await readTree(photos, `${/restored-[\d-]+/.exec(output)?.[0]}/random`)).toEqual(randomFiles);
      await host.sh(`ln -s ${url} /mnt/usb`);
      await type("backup.md", "Get files out with restic alone");
      expect(await host.sh("cat /mnt/photos/holiday/beach.jpg; microceph backup target remove usb")).toMatch(
        /^sand/,
      );
    });

  it("changes and removes shares and users as the manual shows", async () => {
    const lines = ["Change or remove a share", "Users"].flatMap((heading) =>
      shownLines("guide/shares.md", heading),
    );
    const prompt = {
      "microceph user set-password alice": {
        as: "echo 'a new password' | microceph user set-password alice",
      },
    };
    expect(await typeLines(lab, lines, prompt)).toEqual([]);
    expect(await smb.try("alice", "photos", "ls", "a new password")).toContain("NT_STATUS_BAD_NETWORK_NAME");
  });

  it(`behaves like a local directory by NFS (SHARE_SEED=${seed})`, async () => {
    const cluster = new LabCluster(lab);
    await cluster.run("n1", "enable", "nfs", "--cluster-id", "shares", "--v4-min-version", "0");
    await cluster.run("n1", "share", "create", "builds", "--nfs", "--client", server);
    const builds = nfsAccess(lab, "n1", server, "builds");
    await untilServed(lab, builds);
    using trial = new DifferentialTrial(builds, seed);
    await trial.compare(120);
  });

  it("refuses an export without clients, and an export that contains shares", async () => {
    const refusal = async (...options: string[]): Promise<string> =>
      (await new LabCluster(lab).cli("n1", "nfs", "export", "create", "/all", "--fs", "shares", ...options))
        .stderr;
    expect(await refusal()).toMatch(/--client.*\[USAGE\]/);
    expect(await refusal("--client", server, "--read-only")).toContain("[SHARE_EXPOSED]");
  });

  // Gate: page-server, host-names
  it("signs in on the web page, creates a share, restores a deleted file, and ends an incident", async () => {
    await addUser(lab, "n1", "dora");
    await using web = await WebPage.open(lab, "n1");
    await web.signInAgain();
    await web.go("Shares");
    await web.button("New share").click();
    await web.fill({ "Share name": "letters" });
    await web.submit();
    await web.closeDialog();
    await smb.write("dora", "letters", "note", "the only copy");
    await web.takeSnapshot("letters");
    await smb.run("dora", "letters", "rm note");
    await web.restore("note");
    expect(await smb.read("dora", "letters", "note")).toBe("the only copy");

    const osd = (await lab.cephStatus("n1")).disks[0]?.osd;
    await Promise.all([new LabCluster(lab).run("n1", "disk", "stop", String(osd)), web.go("Overview")]);
    await web.button("Start disk").waitFor();
    expect(await web.page.title()).not.toContain("Healthy");
    await web.inspect("stopped-disk");
    await web.button("Start disk").click();
    await web.sees(`Disk ${osd} is running.`);
    expect(web.faults).toEqual([]);
  });
});
