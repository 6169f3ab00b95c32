// Renaming a share on one host, checked by its data, up to a rebuild from the backup.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { RemovedShare, ShareRow } from "#features/access/shares/contract.ts";
import type { PageLinks } from "#features/admin/page-server/contract.ts";
import type { Catalog } from "#features/protection/backup/catalog.ts";
import type { BackupResult, RestoreResult } from "#features/protection/backup/contract.ts";
import type { SnapshotList } from "#features/storage/snapshots/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { browserOn, picture, visit } from "#test/lab/support/browser.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

const [first, second] = ["Büro Süd", "Équipe Nord"];
const repository = "/mnt/usb/backup";
const sure = "--yes-i-really-mean-it";
/** NFS4ERR_ROFS, as the client prints it. */
const readOnlyError = "30\n";

rootSuite("renaming a share", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let carried: string;
  let oldBackup: string;
  let path: string;

  const show = (name: string): Promise<ShareRow> => host.json(`share show '${name}'`);
  const names = async (): Promise<string[]> =>
    (await host.json<ShareRow[]>("share list")).map(({ name }) => name);
  const snapshots = (name: string): Promise<SnapshotList> => host.json(`snapshot list '${name}'`);
  const letterIn = (share: string): Promise<string> => smb.read("alice", share, "letter");
  let nfsClients = 0;
  /** The client opens for writing, which a read-only export refuses only after it has found the file. */
  async function openByNfs(share: string): Promise<string> {
    const client = resolve(import.meta.dirname, "../lab/support/nfs-client.ts");
    const line = [process.execPath, client, `/run/nfs-${++nfsClients}`, (await lab.node("n1")).ip, "2049"];
    return (await lab.exec("n1", [...line, "open", `/${share}/letter`], minutes(1))).stdout;
  }

  async function newCluster(): Promise<void> {
    lab = await Lab.up("rename", { nodes: 1, steps: true });
    host = new BackupHost(lab, "n1");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    await host.sh("microceph cluster bootstrap; microceph disk add loop,2G,1; microceph waitready --storage");
  }

  beforeAll(async () => {
    carried = await mkdtemp("/var/tmp/microceph-backup-test-");
    await newCluster();
    await addUser(lab, "n1", "alice");
    await host.sh(`microceph share create '${first}' --user alice --smb --nfs --nfs-client '*'
      microceph snapshot policy set '${first}' --keep 5h,3d`);
    ({ path } = await show(first));
    await smb.write("alice", first, "letter", "dear");
    await smb.write("alice", first, "draft", "binned");
    await smb.run("alice", first, "del draft");
    await host.attachDisk("300M");
    await host.sh(`microceph snapshot create '${first}' before
      microceph backup target add usb ${repository}; microceph backup target set usb --every off --verify-every off`);
    await host.useCheapKey(repository);
    oldBackup = (await host.json<BackupResult>("backup run")).id;
  }, 600_000);
  afterAll(async () => {
    await lab?.down();
    await rm(carried, { recursive: true, force: true });
  });

  it("names the connected client, disconnects it, and keeps files, bin, snapshots and policy", async () => {
    const connection = await smb.connect("alice", first);
    await connection("open letter");
    expect
      .soft(await host.refusal(`microceph share rename '${first}' '${second}'`))
      .toMatch(/would disconnect alice at \d/);
    await host.sh(`microceph share rename '${first}' '${second}' --yes`);
    expect.soft(await connection("ls")).toContain("NT_STATUS_");
    expect.soft(await smb.try("alice", first, "ls")).toContain("NT_STATUS_BAD_NETWORK_NAME");
    expect.soft(await letterIn(second)).toBe("dear");
    expect.soft(await smb.run("alice", second, "recurse; ls")).toContain("draft");
    expect.soft(await smb.previousVersions("alice", second, "letter")).toContain("dear");
    expect.soft(await snapshots(second)).toMatchObject({
      policy: { target: `share:${second}`, keep: "5h,3d" },
      snapshots: expect.arrayContaining([expect.objectContaining({ name: "before" })]),
    });
    expect
      .soft(await host.refusal(`microceph snapshot policy remove '${first}'`))
      .toContain("no snapshot policy");
    expect.soft(await host.sh("microceph nfs export list")).not.toContain(first);
    await expect.poll(() => openByNfs(second), { timeout: 30_000, interval: 2000 }).toBe(readOnlyError);
    expect.soft(await openByNfs(first)).toContain("NOENT");
  });

  it("leaves the renamed share whole when its former name is created and deleted", async () => {
    expect
      .soft(await host.refusal(`microceph share remove '${first}' --delete-files ${sure}`))
      .toContain("there is no share");
    await host.sh(`microceph share create '${first}'`);
    expect.soft(await smb.run("alice", first, "ls")).not.toContain("letter");
    await smb.write("alice", first, "other", "new");
    await host.sh(`microceph share remove '${first}' --delete-files ${sure}`);
    expect.soft(await letterIn(second)).toBe("dear");
    expect.soft(await snapshots(second)).toMatchObject({
      policy: { keep: "5h,3d" },
      snapshots: expect.arrayContaining([expect.objectContaining({ name: "before" })]),
    });
  });

  it("keeps a removed share's files under its last name only", async () => {
    await host.sh(`microceph share remove '${second}'; microceph share create '${first}'`);
    expect.soft(await host.json<RemovedShare[]>("share list --removed")).toMatchObject([{ name: second }]);
    expect.soft(await smb.run("alice", first, "ls")).not.toContain("letter");
    await smb.write("alice", first, "letter", "other");
    expect
      .soft(await host.refusal(`microceph share rename '${first}' '${second}' --yes`))
      .toContain("still exist");
    await host.sh(`microceph share create '${second}' --user alice --smb --nfs --nfs-client 192.0.2.7`);
    expect.soft(await letterIn(second)).toBe("dear");
    expect.soft((await snapshots(second)).policy).toMatchObject({ keep: "5h,3d" });
  });

  it("continues the backups' history, and restores an older backup into the renamed share", async () => {
    const { id } = await host.json<BackupResult>("backup run");
    await host.sh(`cp -a ${repository} ${carried}`);
    const catalog: Catalog = JSON.parse(
      await host.sh(`restic -r ${repository} --no-lock dump ${id} /catalog.json`),
    );
    const copies = [...catalog.entries, ...(catalog.earlier ?? [])].filter(
      ({ sourceId }) => sourceId === path,
    );
    expect.soft(copies).toMatchObject([
      { definition: { settings: { name: second } }, removed: false },
      { definition: { settings: { name: first } }, removed: false },
    ]);
    for (const name of [second, first]) {
      const { restored } = await host.json<RestoreResult>(
        `backup restore '${name}' --backup ${oldBackup} --path letter`,
      );
      expect.soft(restored).toMatchObject([{ to: expect.stringContaining(`share:${second}`) }]);
    }
    expect.soft(await smb.run("alice", first, "ls")).not.toContain("restored");
  });

  it("changes only the case on the page, and renames back", async () => {
    const directory = await mkdtemp(join(tmpdir(), "microceph-page-"));
    const browser = await browserOn(lab, "n1", directory);
    try {
      await (await smb.connect("alice", second))("ls");
      const page = await visit(browser, (await host.json<PageLinks>("ui")).links[0] ?? "");
      page.setDefaultTimeout(30_000);
      await page
        .getByRole("button", { name: "Skip for now" })
        .click({ timeout: 10_000 })
        .catch(() => undefined);
      await page.getByRole("link", { name: "Shares", exact: true }).first().click();
      await page.getByRole("button", { name: `Actions for ${second}` }).click();
      await page.locator(".menu > :popover-open").getByText("Rename", { exact: true }).click();
      const dialog = page.getByRole("dialog");
      await dialog.getByText(/This disconnects alice at/).waitFor();
      await dialog.getByLabel("New name").fill(second.toUpperCase());
      await picture(page, "rename-share");
      await dialog.getByRole("button", { name: "Rename share" }).click();
      await page.getByText(/^The share is now named /).waitFor();
    } finally {
      await browser.close();
      await rm(directory, { recursive: true, force: true });
    }
    const listing = await lab.run(
      "n1",
      smb.command("alice", "").toSpliced(4, 1, "-L", (await lab.node("n1")).ip),
    );
    expect.soft(listing).toContain(second.toUpperCase());
    await host.sh(
      `microceph share rename '${first}' Spare --yes; microceph share rename '${second}' '${first}' --yes`,
    );
    expect.soft([await letterIn(first), await letterIn("Spare")]).toEqual(["dear", "other"]);
  });

  it("brings the new name, the ID and the policy back in a rebuild", async () => {
    await lab.down();
    await newCluster();
    await host.sh(`microceph backup restore --from ${carried}/backup --yes`);
    expect.soft(await names()).toEqual([first, second]);
    expect.soft([await letterIn(second), await letterIn(first)]).toEqual(["dear", "other"]);
    expect.soft((await show(second)).path.split("/")[3]).toBe(path.split("/")[3]);
    expect.soft((await snapshots(second)).policy).toMatchObject({ keep: "5h,3d" });
    expect.soft((await snapshots(first)).policy?.keep).not.toBe("5h,3d");
  }, 600_000);

  it("is complete or has not begun after kill -9 at any step", async () => {
    let name = second;
    let crashes = 0;
    // A trial takes half a minute. CRASH_ALL=1 tries every step.
    for (let step = 1; ; step += process.env.CRASH_ALL === "1" ? 1 : 6) {
      const next = `Étape ${step}`;
      await lab.crashAtStep("n1", step);
      await host.sh(`timeout 60 microceph share rename '${name}' '${next}' --yes 2>&1 || true`);
      const crash = lab.crashedAt("n1");
      if (crash === undefined) break;
      crashes += 1;
      await lab.start("n1");
      // A crash at the first step leaves no job.
      await lab.waitFor(
        "the rename to end",
        async () =>
          (await host.json<Job[]>("jobs list")).every(
            ({ kind, state }) => kind !== "share.rename" || state !== "running",
          ),
        minutes(2),
      );
      if ((await names()).includes(name)) await host.sh(`microceph share rename '${name}' '${next}' --yes`);
      name = next;
      expect
        .soft(await host.sh("microceph nfs export list --format json"), crash.name)
        .toContain(`/${name}"`);
      await expect.poll(() => letterIn(name).catch(String), { timeout: 60_000, interval: 1000 }).toBe("dear");
    }
    await lab.crashAtStep("n1", /never/);
    expect(crashes).toBeGreaterThan(2);
  }, 600_000);
});
