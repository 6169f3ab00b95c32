// The charts, the map, alerts, clients, snapshots and backups in a real browser. n1 has all disks; n2 joins later and
// outlives it.
import type { Locator } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { ActivityRow } from "#features/admin/accounts/contract.ts";
import type { BackupDisk, BackupRow, BackupTarget } from "#features/protection/backup/contract.ts";
import type { PoolRow } from "#features/storage/pools/contract.ts";
import { webhookServer } from "#test/lab/support/alert-receivers.ts";
import { BackupHost, passphrase, signedCurl } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite, rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { movedMebibytes, trafficOn, whenMeasuring, writeAndRead } from "#test/lab/support/traffic.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const file = "Tax 2026/100% #1 & more.txt";

labSuite("the charts and tasks of the web page", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;
  let web: WebPage;

  const written = async (node: string): Promise<number> => movedMebibytes(await trafficOn(lab, node)).written;
  const onMap = (node: string): Locator => web.card("Map").getByRole("listitem", { name: node, exact: true });
  const link = (name: string): Locator => web.page.getByRole("link", { name, exact: true });
  const fact = (term: string): Locator => web.page.locator(`dt:text-is("${term}") + dd`);
  const targets = async (): Promise<BackupTarget[]> =>
    (await lab.get("n1", "/1.0/backup/targets")) as BackupTarget[];
  const s3 = async (path: string, options = ""): Promise<string> => {
    const host = new BackupHost(lab, "n1");
    const { keys } = await host.json<S3User>("s3 user key alice");
    return host.sh(
      `${signedCurl(keys[0] ?? expect.fail("alice has no key"))} ${options} http://${(await lab.node("n1")).ip}/${path}`,
    );
  };
  const until = (what: string, check: () => Promise<boolean>): Promise<boolean> =>
    lab.waitFor(what, check, { ...minutes(1.2), everyMs: 1000 });

  beforeAll(async () => {
    lab = await Lab.up("charts", { nodes: 1 });
    cluster = new LabCluster(lab);
    const run = (...args: string[]): Promise<string> => cluster.run("n1", ...args);
    await run("cluster", "bootstrap");
    // Otherwise n2 would need an approval as soon as the cluster stores data.
    await run("mesh", "admission", "auto");
    await run("disk", "add", "loop,2G,3");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    const share = async (): Promise<void> => {
      await addUser(lab, "n1", "alice");
      await run("share", "create", "family", "--quota", "100M");
      await smb.write("alice", "family", "film", "x".repeat(3 * 1024 ** 2));
    };
    const bucket = async (): Promise<void> => {
      await run("enable", "rgw");
      await run("s3", "user", "add", "alice");
      await run("s3", "bucket", "create", "photos", "--owner", "alice");
      await s3("photos/2026/plan.pdf", "-H 'content-type: text/plain' -X PUT -d plan");
    };
    const browse = async (): Promise<void> => {
      await cluster.ceph("n1", "osd", "pool", "create", "data", "8");
      await cluster.ceph("n1", "osd", "pool", "application", "enable", "data", "test");
      await lab.add("n2");
      web = await WebPage.open(lab, "n1", "n2");
      // The hosts use UTC, and this zone is nine hours ahead all year.
      await web.useZone("Asia/Tokyo");
    };
    await Promise.all([share(), bucket(), browse()]);
    await whenMeasuring(lab, "n1");
    await writeAndRead(cluster, "n1", 16);
  }, 600_000);
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("draws the traffic, and gives its values and gaps as text", async () => {
    await web.go("Performance");
    await fact("Read in total")
      .getByText(/^1[67](\.\d)? MiB$/)
      .waitFor();
    expect(await fact("Typical write").innerText()).toMatch(/^[\d.]+ m?s$/);
    await web.page
      .getByRole("img", { name: /^Throughput\. Read: at most/ })
      .locator("canvas")
      .waitFor();
    await web.button("Last month").click();
    await web.page.getByText("an average over 2 hours").waitFor();
    await web.card("Throughput").getByText("Show as a table").click();
    await web.row("Not measured").waitFor();
  });

  it("lists the usage of a share, a bucket and a pool", async () => {
    await web.go("Capacity");
    await web
      .card("Buckets")
      .getByRole("row", { name: /^photos 4 KiB/ })
      .waitFor();
    await web.card("Shares").getByText("3 MiB of 100 MiB").waitFor({ timeout: 90_000 });
    await web.page.getByText("Details by pool").click();
    await web.button("History of data").waitFor();
    await web.button("History of family").click();
    await web.dialog.getByRole("img", { name: /3 MiB is stored, and 97 MiB is free/ }).waitFor();
  });

  it("adds, tests and removes an alert channel", async () => {
    using server = await webhookServer(lab, "n2");
    await web.go("Alerts");
    await web.button("Add a channel").click();
    await web.page.getByLabel("Send by").selectOption("webhook");
    await web.fill({ Name: "chat", Address: `${server.url}/secret` });
    await web.submit();
    await web.button("Test chat").click();
    await web.page.getByText("accepted a test message").waitFor();
    expect(server.seen).toContainEqual(expect.objectContaining({ path: "/secret", event: "test" }));
    server.process.kill("SIGKILL");
    await web.button("Test chat").click();
    await web.page.getByText("The test of chat failed").waitFor();
    await web.row("chat").getByText("Failed", { exact: true }).waitFor();
    await web.choose("chat", "Remove");
    await web.confirm("remove chat");
    await web.page.getByText("Nobody is notified when a disk fails").waitFor();
  });

  it("gives a client a key for its own folder, and revokes it", async () => {
    await web.go("Clients");
    await web.button("Connect a client").click();
    await web.fill({ Name: "laptop" });
    await web.submit();
    await web.button("Show the commands").click();
    const [{ entity }] = JSON.parse(await cluster.run("n1", "connect", "list", "--format", "json"));
    const [{ key, caps }] = await cluster.cephJson<[{ key: string; caps: { mds: string } }]>(
      "n1",
      "auth",
      "get",
      entity,
    );
    expect(await web.dialog.locator("code").first().innerText()).toContain(key);
    expect(caps.mds).toContain("path=/volumes/laptop");
    await web.closeDialog();
    await web.choose("laptop", "Disconnect");
    await web.confirm("disconnect laptop");
    await web.page.getByText("No server has direct access yet").waitFor();
    expect((await lab.exec("n1", ["ceph", "auth", "get", entity], minutes(1))).stderr).toContain("ENOENT");
  });

  it("changes the schedule of a share", async () => {
    await web.go("Snapshots");
    await link("Snapshots of family").click();
    await web.button("Change the schedule").click();
    await web.fill({ Hourly: "48", Weekly: "0", Monthly: "3" });
    await web.submit();
    await web.page.getByText("keeps 48 hourly, 7 daily and 3 monthly").waitFor();
  });

  it("restores an overwritten file as a copy, and then in its place", async () => {
    await smb.run("alice", "family", 'mkdir "Tax 2026"');
    await smb.write("alice", "family", file, "the original");
    await web.button("Take a snapshot").click();
    const browse = web.row("By hand").getByRole("link", { name: /^Browse/ });
    await browse.waitFor();
    await smb.write("alice", "family", file, "encrypted by a virus");
    await browse.click();
    await link("Tax 2026").click();
    const restore = web.button("Restore 100% #1 & more.txt");
    await web.inspect("snapshot-files");
    await restore.click();
    await web.submit();
    const copy = (await web.dialog.getByText(/^Restored to /).innerText()).replace(/^Restored to |\.$/g, "");
    expect(await smb.read("alice", "family", copy)).toBe("the original");
    expect(await smb.read("alice", "family", file)).toBe("encrypted by a virus");
    await web.closeDialog();
    await restore.click();
    await web.page.getByLabel("Restore in its old place").check();
    await web.confirm("replace current version");
    await web.dialog.getByText("is kept in the snapshot").waitFor();
    await web.sees("Restored 1 file to", web.dialog);
    expect(await smb.read("alice", "family", file)).toBe("the original");
    await web.closeDialog();
    await web.page.goBack();
    await web.button("Restore Tax 2026").click();
    await web.page.getByLabel("Restore in its old place").check();
    await web.page.getByLabel("Also delete the files that were added since then").check();
    await web.confirm("replace current version");
    await web.dialog.getByText("Deleted 1 file").waitFor();
    await web.sees("Restored 0 files", web.dialog);
    await expect(smb.read("alice", "family", copy)).rejects.toThrow();
  });

  it("adds a backup target, changes its plan, and backs up", async () => {
    const [disk = ""] = await lab.disk("n1", "256M");
    await lab.run("n1", ["sh", "-ec", 'mkfs.ext4 -q "$0"; mount "$0" /mnt', disk], minutes(1));
    await web.go("Backups");
    await web.button("Add a backup target").click();
    await web.dialog.getByText("A folder on a disk that you have mounted").click();
    await web.fill({
      Name: "usb",
      Folder: "/mnt/backup",
      Passphrase: passphrase,
      "Repeat the passphrase": passphrase,
    });
    expect(await web.trySubmit()).toContain("the passphrase down first");
    await web.page.getByLabel("I have stored the passphrase").check();
    await web.submit();
    await fact("Schedule").getByText("Every day at 11:00 (Asia/Tokyo)").waitFor();
    await fact("Next backup").getByText("11:00").waitFor();
    await web.inspectBothWidths("backup-target");
    await web.button("Change the plan of usb").click();
    await web.page.getByLabel("Back up", { exact: true }).selectOption("Every week");
    await web.fill({ "Time of day": "3:30" });
    await web.submit();
    await web.choose("usb", "How many to keep");
    await web.fill({ Daily: "14" });
    await web.confirm("keep only these");
    expect((await targets())[0]?.plan).toMatchObject({
      every_seconds: 604_800,
      at: "18:30",
      keep: "14d,4w,12mo,5y",
    });
    await web.button("Back up now to usb").click({ timeout: 180_000 });
    await web.page.getByText("The backup to usb is complete").waitFor({ timeout: 180_000 });
    await fact("Last complete backup").getByText(/\d/).waitFor();
  });

  it("restores a share from the backup under a new name, and records how each restore ended", async () => {
    await web.button("Restore from usb").click();
    await web.dialog.getByLabel("What to restore").selectOption("Share family");
    await web.inspect("backup-restore");
    await web.submit();
    await web.sees("Share family-restored", web.dialog);
    expect(await smb.read("alice", "family-restored", file)).toBe("the original");
    const outcomes = async (): Promise<string[]> =>
      ((await lab.get("n1", "/1.0/ui/activity")) as ActivityRow[])
        .filter(({ action }) => action.startsWith("restore"))
        .map(({ outcome }) => outcome);
    await expect.poll(outcomes, { timeout: 30_000 }).toEqual(["done", "done", "done", "done"]);
  });

  it("restores one object of a bucket from the backup", async () => {
    await s3("photos/2026/plan.pdf", "-X DELETE");
    await web.button("Restore from usb").click();
    await web.dialog.getByLabel("What to restore").selectOption("Bucket photos");
    await web.dialog.getByLabel("One object").check();
    await web.fill({ "Key of the object": "2026/other.pdf" });
    expect(await web.trySubmit()).toContain("does not contain 2026/other.pdf");
    await web.fill({ "Key of the object": "2026/plan.pdf" });
    await web.inspectBothWidths("restore-object");
    await web.submit();
    await web.inspect("restored-object");
    const place = (await web.dialog.locator("b").innerText()).replace("Bucket ", "");
    expect(await s3(place)).toBe("plan");
  });

  it("tests the passphrase on paper, and limits the guesses", async () => {
    const test = async (typed: string): Promise<string | null> => {
      await web.fill({ Passphrase: typed });
      return web.trySubmit();
    };
    await web.choose("usb", "Test the passphrase");
    expect(await test("a wrong passphrase")).toContain("this is not the passphrase");
    await web.inspectBothWidths("wrong-passphrase");
    expect(await test(passphrase)).toBeNull();
    await web.sees("The passphrase is correct", web.dialog);
    await web.inspect("correct-passphrase");
    await web.closeDialog();
    await web.choose("usb", "Test the passphrase");
    await expect.poll(() => test("another guess"), { timeout: 60_000 }).toContain("Try again in");
    await web.inspect("too-many-passphrases");
    expect(JSON.stringify(await lab.get("n1", "/1.0/ui/activity"))).not.toMatch(/guess|Grüße/);
  });

  it("shows why a backup failed, and removes the target", async () => {
    await lab.run("n1", ["umount", "/mnt"]);
    await web.button("Back up now to usb").click();
    await web
      .card("usb")
      .getByText(/failed: .*\/mnt\/backup/)
      .waitFor();
    await web.inspect("failed-backup");
    await web.go("Overview");
    await web.sees(/The backup to usb failed at/, web.card("Health"));
    expect(await web.page.innerText("main")).not.toContain("UTC");
    await web.go("Backups");
    await web.choose("usb", "Remove");
    // The case above has used up the page's attempts to enter a passphrase.
    await web.dialog.getByLabel("I cannot enter it").check();
    await web.confirm("lose the backups");
    expect(await targets()).toEqual([]);
  });

  it("adds one copy at a time to a pool with a single copy, and lowers no other pool", async () => {
    const sizes = async (): Promise<Record<string, number>> =>
      Object.fromEntries(
        ((await lab.get("n1", "/1.0/pools")) as PoolRow[]).map(({ pool, size }) => [pool, size]),
      );
    const before = await sizes();
    await cluster.run("n1", "pool", "set-rf", "--size", "1", "data", "--yes-i-really-mean-it");
    await web.go("Overview");
    for (const [size, card] of [
      [2, "Health"],
      [3, "Protection"],
    ] as const) {
      const button = web.button("Keep one more copy", web.card(card));
      await button.waitFor();
      await web.inspectBothWidths(`fewer-than-${size}-copies`);
      await button.click();
      await web.sees("When the copies are complete", web.dialog);
      await web.inspectBothWidths(`keep-${size}-copies`);
      await web.submit();
      expect(await sizes()).toEqual({ ...before, data: size });
    }
    await web.button("Keep one more copy").last().waitFor({ state: "detached" });
  });

  it("keeps the recycle bin of a share that is removed and created again", async () => {
    const run = (command: string): Promise<string> => cluster.run("n1", ...command.split(" "));
    await run("share set family --recycle-bin 90d");
    await run("share remove family");
    for (const _ of [1, 2])
      expect(await run("share create family --user alice")).toMatch(/Recycle bin.*90 days/);
    await smb.run("alice", "family", "del film");
    expect(await smb.read("alice", "family", "MicroCeph Recycle Bin/film")).toHaveLength(3 * 1024 ** 2);
  });

  it("copies the history to a new member, which then counts the other member's disks", async () => {
    await web.go("Overview");
    await onMap("n2").getByText("Connected").waitFor();
    expect(await onMap("n1").getByText("Working").count()).toBe(3);
    await until("n2 to have the earlier traffic", async () => (await written("n2")) > 15);
    await whenMeasuring(lab, "n2");
    const before = await written("n2");
    await writeAndRead(cluster, "n1", 16);
    await until("n2 to count the new traffic", async () => (await written("n2")) > before + 15);
  });

  it("keeps the history when the page's host is lost and the other daemon is killed", async () => {
    const stored = `import sqlite3, json
rows = sqlite3.connect("file:/var/lib/microceph/state.db?mode=ro", uri=True).execute("SELECT value FROM kv WHERE key LIKE 'trends/%/traffic/hour/%'")
print(sum(json.loads(value)["writeBytes"] for value, in rows))`;
    await until(
      "n2 to save the history",
      async () => Number(await lab.run("n2", ["python3", "-c", stored])) > 31 * 1024 ** 2,
    );
    await web.page.goto("about:blank");
    await lab.kill("n1", "all");
    await lab.kill("n2", "daemon");
    await lab.start("n2");
    await until("n2 to have its history again", async () => (await written("n2")) > 31);
    const { ip } = await lab.node("n2");
    const links = (await cluster.run("n2", "ui")).match(/https:\S+/g) ?? [];
    await web.page.goto(links.find((url) => url.includes(ip)) ?? "");
    await onMap("n1")
      .getByText(/^(Offline|Not answering)$/)
      .waitFor();
    expect(await onMap("n1").getByText("Working").count()).toBe(0);
    await web.inspect("map-of-a-lost-host");
    await web.go("Performance");
    await fact("Written in total")
      .getByText(/^[3-9]\d(\.\d)? MiB$/)
      .waitFor();
  });
});

rootSuite("backup disks, SSH keys and single files on the web page", "block devices", () => {
  let lab: Lab;
  let host: BackupHost;
  let web: WebPage;
  let [used, empty, mounted] = ["", "", ""];
  let erasedId = "";

  const patiently = { timeout: 60_000, interval: 500 };
  const url = async (): Promise<string> => (await host.target("usb"))?.url ?? "";
  const mountOf = async (disk: string): Promise<string> =>
    (await host.sh(`findmnt -no TARGET -S ${disk} || true`)).trim();
  const beginTarget = async (name: string): Promise<void> => {
    await web.go("Backups");
    await web.button("Add a backup target").click();
    await web.fill({ Name: name, Passphrase: passphrase, "Repeat the passphrase": passphrase });
    await web.page.getByLabel("I have stored the passphrase").check();
  };

  beforeAll(async () => {
    lab = await Lab.up("page-backup", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh("mount -t tmpfs mnt /mnt; microceph cluster bootstrap");
    await host.sh("microceph disk add loop,2G,3");
    await addUser(lab, "n1", "alice");
    await host.sh("microceph share create family");
    await host.inFiles("family", `mkdir 'Tax 2026'; echo original >'${file}'; echo other >other.txt`);
    [web, [used = "", empty = "", mounted = ""]] = await Promise.all([
      WebPage.open(lab, "n1"),
      lab.disk("n1", "600M", 3),
    ]);
    await host.sh(`
      mkdir /mnt/other; echo keep >/mnt/other/note
      mkfs.ext4 -q -L Holiday -d /mnt/other ${used}; mkfs.ext4 -q ${mounted}; mount ${mounted} /mnt/other`);
  }, 400_000);
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("erases a disk only with its ID, and finishes although the daemon dies during mkfs", async () => {
    const disks = (await lab.get("n1", "/1.0/backup/disks")) as BackupDisk[];
    expect(disks.map(({ device }) => device).sort()).toEqual([used, empty].sort());
    erasedId = disks.find(({ device }) => device === used)?.id ?? "";
    const add = "microceph backup target add usb";
    expect(await host.refusal(`${add} ${mounted} --wipe`)).toContain("mounted at /mnt/other");
    expect(await host.refusal(`${add} ${used} --wipe --yes-i-really-mean-it`)).toContain(
      `--disk-id ${erasedId}`,
    );
    await host.sh(`
      printf '#!/bin/sh\\nyes | head -c 1M >${used}; touch /run/formatting; exec sleep 600\\n' >/mnt/mkfs
      chmod +x /mnt/mkfs; mount --bind /mnt/mkfs /usr/sbin/mke2fs`);
    await beginTarget("usb");
    await web.dialog.getByText(`${used} in n1`).click();
    await web.sees("The files on the disk are kept", web.dialog);
    await web.dialog.getByLabel("Format the disk first").check();
    await web.sees('has a file system named "Holiday" (ext4). Its ID', web.dialog);
    await web.inspect("backup-disk");
    const crash = async (): Promise<void> => {
      await host.sh("timeout 90 sh -c 'until [ -e /run/formatting ]; do sleep 0.2; done'");
      await lab.kill("n1", "daemon");
      await host.sh("umount --lazy /usr/sbin/mke2fs");
      await lab.start("n1");
    };
    await Promise.all([web.confirm(`erase ${erasedId}`), crash()]);
    const point = await mountOf(used);
    expect(await url()).toBe(`${point}/microceph-backup`);
    expect(await host.sh(`ls ${point}`)).not.toContain("note");
    await host.useCheapKey(await url());
    await host.sh("microceph backup target set usb --verify-every off; microceph backup run");
  });

  it("restores one file that was chosen in the backup's folders, and records no file name", async () => {
    await host.inFiles("family", `rm '${file}'`);
    await web.button("Restore from usb").click();
    await web.dialog.getByLabel("What to restore").selectOption("Share family");
    await web.dialog.getByText("One file or folder").click();
    await web.button("Tax 2026", web.dialog).click();
    await web.button("Choose 100% #1 & more.txt").click();
    await expect.poll(() => web.dialog.getByLabel("Path").inputValue()).toBe(file);
    await web.inspect("backup-file");
    await web.submit();
    await web.sees("Share family/restored-", web.dialog);
    expect(await host.inFiles("family", "find restored-* -type f -exec cat {} +")).toMatch(/^original\n?$/);
    const history = JSON.stringify(await lab.get("n1", "/1.0/ui/activity"));
    expect(history).toContain("usb share:family");
    expect(history).not.toContain("Tax");
  });

  it("mounts the disk again after it was unplugged", async () => {
    const point = await mountOf(used);
    const number = await host.sh(`stat -c '%Hr %Lr' ${used}; rm ${used}`);
    expect(await host.refusal("microceph backup run")).toContain("the disk is not connected");
    expect(await host.sh("ls /mnt/microceph")).toBe("");
    await host.sh(`mknod -m 660 ${used} b ${number}`);
    await expect.poll(() => mountOf(used), patiently).toBe(point);
  });

  it("alternates between two disks, and never repeats an erasure", async () => {
    const first = await url();
    const backups = await host.json<BackupRow[]>("backup list");
    const erase = `microceph backup target add usb ${used} --wipe --disk-id ${erasedId} --yes-i-really-mean-it`;
    expect(await host.refusal(erase)).toContain("holds the backups of the target usb");
    await host.sh(
      `microceph backup target set --every off --verify-every off; microceph backup target add usb ${empty}`,
    );
    expect(await host.refusal(erase)).toContain("holds the backups of the target usb");
    const retired = (await host.target("usb"))?.disks?.find((disk) => disk.url === first);
    await host.sh(`microceph backup target remove usb --disk ${retired?.id}`);
    expect(await url()).toBe(`${await mountOf(empty)}/microceph-backup`);
    await expect.poll(() => mountOf(used), patiently).toBe("");
    expect(await host.refusal(erase)).toContain("its contents have changed");
    await host.sh(`microceph backup restore family --from ${used} --path other.txt`);
    expect(await host.inFiles("family", "cat restored-*/other.txt")).toContain("other");
    await beginTarget("usb");
    await web.dialog.getByText(`${used} in n1`).click();
    await web.submit();
    expect(await url()).toBe(first);
    expect(await host.json<BackupRow[]>("backup list")).toEqual(expect.arrayContaining(backups));
  });

  it("creates one SSH key, and signs in with it once the server has the public half", async () => {
    await host.sh(`
      mkdir -p /run/sshd; ssh-keygen -q -t ed25519 -N '' -f /mnt/host-key; : >/mnt/keys
      /usr/sbin/sshd -f /dev/null -h /mnt/host-key -p 2222 -o AuthorizedKeysFile=/mnt/keys -o StrictModes=no \\
        -o PerSourcePenalties=no -o 'Subsystem=sftp internal-sftp'`);
    const { ip } = await lab.node("n1");
    const place = `//root@${ip}:2222//mnt/nas`;
    await beginTarget("nas");
    await web.dialog.getByText("Another server, by SFTP").click();
    await web.fill({ Server: ip, Port: "2222", User: "root", Folder: "/mnt/nas" });
    await web.button("Show the public key").click();
    const key = await web.dialog.locator(".copy code").innerText();
    expect(key).toMatch(/^ssh-ed25519 \S+ microceph-\w+$/);
    await web.inspect("backup-key");
    expect(await host.refusal(`microceph backup target add nas sftp:${place}`)).toContain(key);
    await host.sh(`echo '${key}' >/mnt/keys`);
    await web.submit();
    expect(await host.sh("ls /mnt/nas")).toContain("config");
    await host.sh("microceph backup target remove nas");
    expect(await host.sh("ceph config-key ls")).not.toMatch(/backup\/disk-/);
  });
});
