// Virtual disks, quotas and the overview's figures, in a real browser. The cases share one host with unequal disks.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { ImageList, ImageRow } from "#features/access/images/contract.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { byteSize } from "#ids/byte-size.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { countingLab, workDuring } from "#test/lab/support/work-counter.ts";

const mib = 2 ** 20;
const sure = "--yes-i-really-mean-it";
const patiently = { timeout: 90_000, interval: 1000 };
const fill = `
import rados, rbd
from concurrent.futures import ThreadPoolExecutor
with rados.Rados(conffile="") as cluster, cluster.open_ioctx("vms") as pool, ThreadPoolExecutor(16) as workers:
    list(workers.map(lambda n: rbd.RBD().create(pool, f"guest-{n}", 2**35), range(200)))`;

rootSuite("storage on the web page", "block devices", () => {
  let lab: Lab;
  let host: BackupHost;
  let web: WebPage;
  let smb: SmbClient;
  let ip: string;

  const images = (): Promise<ImageRow[]> => host.json("image list");
  const imageNamed = async (name: string): Promise<ImageRow | undefined> =>
    (await images()).find((one) => one.name === name);
  const removal = (name: string): Promise<string> => host.refusal(`microceph image remove "${name}" ${sure}`);
  const incident = (text: string) => web.card("Health").getByRole("article").filter({ hasText: text });

  /** The view is opened from another one, so that it asks at once. */
  async function openImages(): Promise<void> {
    await web.go("History");
    await web.go("Virtual disks");
  }

  beforeAll(async () => {
    lab = await countingLab("page-storage", { nodes: 1 });
    const cluster = new LabCluster(lab);
    ({ ip } = await lab.node("n1"));
    [host, smb] = [new BackupHost(lab, "n1"), new SmbClient(lab, "n1", ip)];
    await cluster.run("n1", "cluster", "bootstrap");
    const disks = [...(await lab.disk("n1", "2G")), ...(await lab.disk("n1", "3G", 2))];
    [web] = await Promise.all([WebPage.open(lab, "n1"), cluster.run("n1", "disk", "add", ...disks)]);
    await host.sh("microceph pool create vms --size 3 --pg-num 8; rbd pool init vms");
  });
  afterEach(({ task }) => web.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("lists, enlarges and deletes a virtual disk", async () => {
    const name = "vms/Zoë Disk";
    await host.sh(`
      head -c 12M /dev/urandom | rbd import --no-progress - "${name}"
      rbd snap create --no-progress "${name}@kept"; rbd snap protect "${name}@kept"
      microceph snapshot policy set "image:${name}" --keep 3d`);
    await openImages();
    expect(await web.row(name).innerText()).toMatch(/12 MiB\s+12 MiB/);
    await web.inspectBothWidths("virtual-disks");

    await web.choose(name, "Enlarge");
    await web.fill({ "New size": "8 MiB" });
    expect(await web.trySubmit()).toContain("would destroy its data");
    await web.fill({ "New size": "500 GiB" });
    await web.sees(/offers 500.* GiB, but the cluster has space for only/, web.dialog);
    await web.inspect("virtual-disk-enlarge");
    await web.submit();
    expect(await imageNamed(name)).toMatchObject({ bytes: 500 * 2 ** 30, used_bytes: 12 * mib });
    expect(await host.sh(`microceph image grow "${name}" --size 500G`)).toContain("already has");
    expect(await host.sh(`microceph image grow "${name}" --size 501G`)).toContain("has space for only");

    expect(await host.refusal(`microceph image remove "${name}"`)).toContain("DATA_LOSS_UNCONFIRMED");
    await web.choose(name, "Delete");
    await web.sees(/and its \d snapshot/, web.dialog);
    await web.inspect("virtual-disk-delete");
    await web.confirm(`delete ${name}`);
    expect(await imageNamed(name)).toBeUndefined();
    expect(await host.sh("rados -p vms ls")).not.toMatch(/rbd_(?:data|header|object_map)/);
    expect(await host.sh("microceph snapshot policy list")).not.toContain("Disk");
    expect(await removal(name)).toContain("NOT_FOUND");
  });

  it("does not delete a later disk of the same name", async () => {
    await host.sh("rbd create vms/twice --size 8M");
    await openImages();
    await web.choose("vms/twice", "Delete");
    await web.sees("This deletes all data", web.dialog);
    const { id } = (await imageNamed("vms/twice")) ?? {};
    await host.sh("rbd trash mv vms/twice; rbd create vms/twice --size 16M");
    await web.confirm("delete vms/twice");
    expect((await images()).filter(({ name }) => name === "vms/twice")).toMatchObject([{ bytes: 16 * mib }]);
    expect(await host.refusal(`microceph image remove vms/twice --id ${id} ${sure}`)).toContain("replaced");
  });

  it("refuses to delete a disk that something needs, and deletes it after the advice was followed", async () => {
    await host.sh(`
      rbd create vms/needed --size 8M; rbd snap create --no-progress vms/needed@base
      rbd clone --rbd-default-clone-format=2 vms/needed@base vms/clone
      rbd snap create --no-progress vms/needed@backup-0a1b2c3d-0a1b2c
      rbd mirror pool enable vms image; rbd mirror image enable vms/needed snapshot
      mkfifo /run/watching; rbd watch vms/needed <>/run/watching >/dev/null 2>&1 &`);
    expect(await removal("vms/needed")).toContain("mirrored to another site");
    await host.sh("rbd mirror image disable vms/needed; rbd mirror pool disable vms");
    await openImages();
    await web.choose("vms/needed", "Delete");
    await web.sees(`is open on ${ip}`, web.dialog);
    await web.inspect("virtual-disk-open");
    expect(await web.dialog.locator("[type=submit]").isDisabled()).toBe(true);
    expect(await removal("vms/needed")).toContain("is open on");
    await host.sh("microceph image grow vms/needed --size 12M; echo >/run/watching");
    await expect.poll(() => removal("vms/needed"), patiently).toContain("clones: vms/clone");
    await host.sh("rbd flatten --no-progress vms/clone");
    const [, advice = "false"] = /`(microceph snapshot remove[^`]*)`/.exec(await removal("vms/needed")) ?? [];
    expect(await host.sh("rbd snap ls vms/needed")).toContain("base");
    await host.sh(`${advice.replaceAll(/\s+/g, " ")}; microceph image remove vms/needed ${sure}`);
    expect(await imageNamed("vms/clone")).toBeDefined();
  });

  it("finishes a deletion after microcephd was killed", async () => {
    // Without an object map, Ceph has to delete each of the 5,000 objects that might exist.
    await host.sh(`
      rbd create vms/crash --size 20G --image-feature layering
      microceph image remove vms/crash ${sure} >/dev/null 2>&1 &`);
    const isDeleting = ({ state, progress }: Job): boolean => state === "running" && progress > 5;
    await lab.waitFor("the deletion", async () => (await host.jobs()).find(isDeleting), minutes(1));
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    expect(await host.ended("image.remove")).toMatchObject({ state: "success" });
    expect(await imageNamed("vms/crash")).toBeUndefined();
  });

  it("warns before it creates a disk beyond the free space, and keeps the disk of a connected client", async () => {
    await openImages();
    await web.button("New virtual disk").click();
    await web.fill({ Name: "laptop", "Size in GiB": "500,5" });
    await web.sees(/offers 50[01](?:\.5\d?)? GiB, but the cluster has space for only/, web.dialog);
    await web.closeDialog();
    expect(await host.sh("microceph connect linux laptop --pool vms --size 500G 2>&1")).toMatch(
      /Warning: The virtual disk offers 500/,
    );
    expect(await removal("vms/laptop")).toContain("microceph connect remove laptop");
    await host.sh(`microceph connect remove laptop; microceph image remove vms/laptop ${sure}`);
  });

  it("says on the overview that alerts are silenced", async () => {
    await host.sh("microceph alert silence 2h");
    await web.go("Overview");
    await web.sees(/No alerts are sent until/);
    await web.button("End the silence").click();
    await web.page.getByText(/No alerts are sent/).waitFor({ state: "detached" });
  });

  it("does not count a failed disk's copies as stored data", async () => {
    const stored = async (): Promise<number> =>
      ((await lab.get("n1", "/1.0/capacity")) as Capacity).pools.find(({ pool }) => pool === "vms")
        ?.storedBytes ?? 0;
    const reported = async (): Promise<number> =>
      (JSON.parse(await host.sh("ceph df -f json")) as CephUsage).pools.find(({ name }) => name === "vms")
        ?.stats.stored ?? 0;
    await host.sh("head -c 60M /dev/urandom | rbd import --no-progress - vms/stored");
    await expect.poll(stored, patiently).toBeGreaterThan(60 * mib);
    const expectStored = async (state: string): Promise<void> => {
      await expect.poll(() => host.sh("ceph pg stat"), patiently).toMatch(state);
      await host.sh("microceph capacity show");
      await web.go("History");
      await web.go("Overview");
      await web.sees(/You store (?:59|6[01])\b/);
      expect(Math.round((await stored()) / mib)).toBe(60);
    };
    await host.sh("microceph disk stop 2");
    try {
      await expectStored("degraded");
      // Ceph counts the stopped disk's last report beside the new copies.
      await host.sh(`microceph disk add ${await lab.disk("n1", "3G")}`);
      await expect.poll(reported, patiently).toBeGreaterThan(70 * mib);
      await expectStored("clean");
    } finally {
      await host.sh("microceph disk start 2");
    }
  });

  it("lists 200 disks with one program, and finds one of them", async ({ annotate }) => {
    await lab.run("n1", ["python3", "-c", fill], { deadlineMs: 120_000 });
    const work = await workDuring(lab, "n1", async () => {
      const start = performance.now();
      const list = (await lab.get("n1", "/1.0/images")) as ImageList;
      await annotate(`the list took ${Math.round(performance.now() - start)} ms`);
      expect(
        list.images.filter(({ bytes, used_bytes }) => bytes === 2 ** 35 && used_bytes === 0),
      ).toHaveLength(200);
    });
    expect(work.programs.filter((one) => /images:|\brbd\b/.test(one))).toHaveLength(1);
    await openImages();
    await web.fill({ "Search this list": "GUEST-177" });
    await expect.poll(() => web.row("guest-").count()).toBe(1);
  });

  it("shows the quotas of a share and a bucket, with buttons that work", async () => {
    await addUser(lab, "n1", "alice");
    await host.sh(`
      microceph share create "Zoë Docs" --quota 20M --recycle-bin 7d --no-vip
      microceph s3 bucket create videos --owner app
      head -c 9M /dev/urandom >/run/nine; head -c 6M /dev/urandom >/run/six`);
    const [key] = ((await lab.get("n1", "/1.0/s3/users/app")) as S3User).keys;
    const [curl, url] = [signedCurl(key ?? { access_key: "", secret_key: "" }), `http://${ip}/videos`];
    await smb.run("alice", "Zoë Docs", 'put /run/nine "Old Film"; put /run/nine "Été Film"');
    await host.sh(`
      ${curl} -T /run/six ${url}/whole
      id=$(${curl} -X POST '${url}/Big%20Film?uploads=' | sed 's/.*<UploadId>\\(.*\\)<.UploadId>.*/\\1/')
      ${curl} -T /run/six "${url}/Big%20Film?partNumber=1&uploadId=$id"
      microceph s3 bucket set videos --quota 5M`);
    await web.go("Buckets");
    await web.sees("Quota reached", web.row("videos", "Your buckets"));
    await web.inspect("bucket-quota");

    await web.go("Overview");
    await web.button("Delete unfinished uploads", incident("bucket videos")).click();
    await web.sees(/1 unfinished upload/, web.dialog);
    await web.inspect("abort-uploads");
    await web.confirm("delete uploads");
    await web.sees("Deleted 1 unfinished upload");
    await web.inspect("quota-incidents");
    await web.button("Change quota", incident("bucket videos")).click();
    await web.fill({ Quota: "50 MiB" });
    await web.submit();
    await host.sh(`${curl} -T /run/six ${url}/next; ${curl} ${url}/whole | cmp - /run/six`);

    const share = incident("share Zoë Docs");
    await web.button("What takes the space", share).click();
    await web.sees("Été Film", web.dialog);
    await web.closeDialog();
    await smb.run("alice", "Zoë Docs", 'del "Old Film"');
    await web.button("Change quota", share).click();
    await web.fill({ Quota: "21 MiB" });
    await web.submit();
    expect(await host.json('share show "Zoë Docs"')).toMatchObject({ quota_bytes: 21 * mib });
    await web.button("Empty recycle bin", share).click();
    await web.confirm("empty bin");
    await expect
      .poll(() => smb.try("alice", "Zoë Docs", "put /run/nine New"), patiently)
      .not.toContain("NT_STATUS");
  });

  it("shows the same free space as a share", async () => {
    // The overview shows the pool that stores the most, and each pool has its own limit on unequal disks.
    await host.sh("rbd rm --no-progress vms/stored; microceph share create Plain --no-vip");
    await web.go("Overview");
    const differenceMib = async (): Promise<number> => {
      const [, size, blocks] =
        /size (\d+)\. (\d+) blocks available/.exec(await smb.run("alice", "Plain", "ls")) ?? [];
      const shown = byteSize(await web.card("Free space").locator(".figure").innerText()) ?? 0;
      return Math.abs(Number(size) * Number(blocks) - shown) / mib;
    };
    // The page rounds to a tenth of a GiB.
    await expect.poll(differenceMib, patiently).toBeLessThan(75);
  });

  it("deletes nothing that got its name while the dialog was open", async () => {
    const refusalOf = async (phrase: string): Promise<string | null> => {
      await web.dialog.getByLabel(`Type “${phrase}” to confirm`).fill(phrase);
      const refusal = await web.trySubmit();
      await web.closeDialog();
      return refusal;
    };
    await web.go("Shares");
    await web.choose("Plain", "Remove");
    await web.dialog.getByText("Delete the files").click();
    await host.sh(`microceph share rename Plain Älter --yes; microceph share rename "Zoë Docs" Plain --yes`);
    expect(await refusalOf("delete Plain")).toContain("is now the name of another share");
    expect(await smb.run("alice", "Plain", "ls")).toContain("New");

    await web.go("History");
    await web.go("Shares");
    await web.choose("Plain", "Empty recycle bin");
    await web.dialog.getByLabel("to confirm").fill("empty bin");
    await web.dialog.locator("[type=submit]:enabled").waitFor();
    await host.sh("microceph share rename Plain Docs --yes; microceph share rename Älter Plain --yes");
    expect(await refusalOf("empty bin")).toContain("is now the name of another share");

    await host.sh("microceph snapshot create Plain monday; microceph snapshot create Docs monday");
    await web.go("History");
    await web.go("Shares");
    await web.choose("Plain", "Restore files");
    const isIdentified = web.page.waitForResponse(
      (one) => one.request().postData()?.includes('"name":"share"') === true,
    );
    await web.choose("monday", "Delete");
    await isIdentified;
    await host.sh("microceph share rename Plain Älter --yes; microceph share rename Docs Plain --yes");
    expect(await refusalOf("delete snapshot")).toContain("is now the name of another share");
    expect(await host.sh("microceph snapshot list Plain")).toContain("monday");

    await host.sh("microceph s3 bucket create twice --owner app");
    await web.go("Buckets");
    await web.choose("twice", "Delete");
    await web.sees("The bucket contains", web.dialog);
    await web.dialog.getByLabel("Delete all objects").check();
    await host.sh("microceph s3 bucket remove twice; microceph s3 bucket create twice --owner app");
    expect(await refusalOf("delete twice and its objects")).toContain("is now the name of another bucket");
    expect(await host.json("s3 bucket show twice")).toMatchObject({ name: "twice" });
  });

  it("does not offer the new disk of a replacement as empty", async () => {
    const [disk = ""] = await lab.disk("n1", "3G");
    await web.go("Disks");
    const row = web.row(disk, "Other disks");
    await web.sees("Empty", row);
    await host.sh(`microceph disk replace 2 ${disk} --erase-first --yes >/dev/null 2>&1 &`);
    await web.sees("reserved for the replacement of disk 2", row);
    expect(await row.getByRole("button").count()).toBe(0);
  });
});

interface CephUsage {
  readonly pools: readonly { readonly name: string; readonly stats: { readonly stored: number } }[];
}
