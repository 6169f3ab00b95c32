// What `ceph orch`, `ceph nfs` and the dashboard make is what `microceph` makes, on one host.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { browserOn, picture } from "#test/lab/support/browser.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDashboard, openDashboard, tableOn } from "#test/lab/support/dashboard.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

for (const release of ["20", "18"] as const) {
  labSuite(`the orchestrator of Ceph ${release}`, () => {
    let lab: Lab;
    let cluster: LabCluster;
    let browser: Browser;
    let page: Page;
    let folder = "";
    const soon = { timeout: 90_000, interval: 1000 };
    const ceph = (line: string): Promise<string> => cluster.ceph("n1", ...line.split(" "));
    const json = <T>(line: string): Promise<T> => cluster.cephJson<T>("n1", ...line.split(" "));
    const refusal = async (line: string): Promise<string> => {
      const { exitCode, stderr } = await lab.exec("n1", ["ceph", ...line.split(" ")], minutes(1));
      expect(exitCode, line).not.toBe(0);
      return stderr;
    };
    const lastJob = async (kind: string): Promise<Job | undefined> =>
      ((await lab.get("n1", "/1.0/jobs")) as Job[]).findLast((job) => job.kind === kind);
    const done = (kind: string): Promise<void> =>
      expect.poll(() => lastJob(kind), soon).toMatchObject({ state: "success" });
    const exported = (): Promise<unknown> => lab.get("n1", "/1.0/nfs/exports");

    beforeAll(async () => {
      await run("sh", [join(checkout, "scripts/lab/tree.sh"), "--with-clients", release], minutes(8));
      folder = await mkdtemp(join(tmpdir(), "microceph-orchestrator-"));
      process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDashboard(folder);
      lab = await Lab.up(`orch${release}`, { nodes: 1, ceph: release });
      cluster = new LabCluster(lab);
      await cluster.run("n1", "cluster", "bootstrap");
      await cluster.run("n1", "disk", "add", "loop,2G,4");
      await cluster.run("n1", "pool", "create", "kept", "--pg-num", "8");
      await cluster.put("n1", "kept", "one", "still here");
      await cluster.healthy("n1");
    });
    afterAll(async () => {
      await browser?.close();
      await lab?.down();
      delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
      await rm(folder, { recursive: true, force: true });
    });

    it("keeps labels, and knows no NFS cluster yet", async () => {
      await ceph("orch host label add n1 files");
      expect(await json("orch host ls")).toMatchObject([{ labels: ["_admin", "files"] }]);
      expect(await json("nfs cluster ls")).toEqual([]);
      expect(await refusal("nfs cluster config get none")).toContain("microceph enable nfs");
    });

    it("shows a removal under way, which `jobs cancel` calls off", async () => {
      for (const flag of ["nobackfill", "norecover"]) await ceph(`osd set ${flag}`);
      const [osd] = (await json<{ up: number[] }>("osd map kept one")).up;
      await ceph(`orch osd rm ${osd}`);
      await expect.poll(() => ceph("orch osd rm status"), soon).toMatch(new RegExp(`${osd} +n1 +draining`));
      expect(await cluster.run("n1", "jobs", "cancel", (await lastJob("disk.remove"))?.id ?? "")).toContain(
        "was cancelled",
      );
      for (const flag of ["nobackfill", "norecover"]) await ceph(`osd unset ${flag}`);
      await expect.poll(() => json("osd stat"), soon).toMatchObject({ num_up_osds: 4, num_in_osds: 4 });
    });

    it("zaps a disk that nothing uses, and gives it the number of a replaced OSD", async () => {
      const [disk = ""] = await lab.disk("n1", "2G");
      await lab.mkfs("n1", disk);
      await ceph(`orch device zap n1 ${disk} --force`);
      expect(await refusal("orch osd rm 2 --replace --force")).toContain("still holds data");
      await ceph("osd out 2");
      await expect.poll(() => json("osd safe-to-destroy 2"), soon).toMatchObject({ safe_to_destroy: [2] });
      await ceph("orch osd rm 2 --replace");
      await done("disk.vacate");
      await ceph(`orch daemon add osd n1:${disk}`);
      await done("disk.replace");
      await expect.poll(() => json("osd stat"), soon).toMatchObject({ num_in_osds: 4 });
      expect((await lab.cephStatus("n1")).disks).toContainEqual(
        expect.objectContaining({ osd: 2, path: disk }),
      );
      expect(await refusal(`orch device zap n1 ${disk} --force`)).toContain("DISK_IN_USE");
      expect(await cluster.object("n1", "kept", "one")).toContain("still here");
    });

    it("restarts a service, and stops restarts that are cancelled", async () => {
      const before = cluster.daemons("n1").get("mds.n1");
      await ceph("orch restart mds.microceph");
      await done("cluster.restart");
      expect(cluster.daemons("n1").get("mds.n1")).not.toBe(before);
      const osds = [...cluster.daemons("n1")].filter(([name]) => name.startsWith("osd."));
      await ceph("orch restart osd");
      await cluster.run("n1", "jobs", "cancel", (await lastJob("cluster.restart"))?.id ?? "");
      expect(await lastJob("cluster.restart")).toMatchObject({ error: { code: "CANCELLED" } });
      const untouched = osds.filter(([name, pid]) => cluster.daemons("n1").get(name) === pid);
      expect(untouched).not.toEqual([]);
    });

    it("makes a volume, an NFS cluster and exports", async () => {
      await ceph("fs volume create files");
      await lab.api("n1", "POST", "/1.0/file-systems/files/folders", { folder: "open" }, 120_000);
      expect(await json("fs subvolumegroup info files open")).toMatchObject({ mode: 0o40777 });
      await ceph("nfs cluster create share label:files");
      await ceph("nfs export create cephfs share /a files --readonly --client_addr 192.0.2.0/24");
      expect(await exported()).toMatchObject([
        { pseudo_path: "/a", fs: "files", read_only: true, clients: ["192.0.2.0/24"] },
      ]);
      await cluster.run("n1", "nfs", "export", "create", "/second", "--fs", "files", "--client", "*");
      expect(await json("nfs export ls share")).toEqual(["/a", "/second"]);
      const edit = "ceph nfs export info share /a | sed s/RO/RW/ | ceph nfs export apply share -i -";
      await lab.run("n1", ["sh", "-c", edit], minutes(1));
      expect(await exported()).toMatchObject([{ read_only: false, clients: ["192.0.2.0/24"] }, {}]);
      expect(await refusal("nfs export create cephfs share /k files --sectype krb5")).toContain("sectype");
      expect(await refusal("nfs export create cephfs share /n files /nowhere")).toContain("has no directory");
      await ceph("nfs export rm share /a");
      await ceph("nfs export create cephfs share /z files");
      expect(await exported()).toMatchObject([{}, { pseudo_path: "/z", clients: [] }]);
      await ceph("nfs export rm share /z");
      expect(await json("nfs cluster info share")).toMatchObject({
        share: { backend: [{ hostname: "n1", port: 2049 }] },
      });
    });

    it("shows buckets on the dashboard", async () => {
      await cluster.run("n1", "enable", "rgw");
      await cluster.run("n1", "s3", "user", "add", "alice");
      await cluster.run("n1", "s3", "bucket", "create", "photos", "--owner", "alice");
      browser = await browserOn(lab, "n1", folder);
      page = await openDashboard(cluster, browser);
      expect(await tableOn(page, "rgw/bucket", "photos")).toContain("alice");
    });

    it("shows hosts and services on the dashboard", async () => {
      expect(await tableOn(page, "hosts", "n1")).toContain("_admin");
      expect(await tableOn(page, "services", "nfs.share")).toContain("rgw.");
    });

    it("makes an export by the dashboard's form, and removes all with their NFS cluster", async () => {
      const route = release === "18" ? "nfs" : "cephfs/nfs";
      await tableOn(page, route, "share");
      await page.goto(new URL(`#/${route}/create`, page.url()).href);
      page.setDefaultTimeout(30_000);
      try {
        await page.locator("select#cluster_id").selectOption("share");
        await page.locator("select#fs_name").selectOption("files");
        if (release === "18") await page.locator("input#path").fill("/volumes/open");
        else await page.locator("select#subvolume_group").selectOption("open");
        await expect.poll(() => page.locator("input#path").inputValue(), soon).toContain("/volumes/open");
        await page.locator("input#pseudo").fill("/third");
        // The form ignores a click while it looks the path up.
        await page.locator("cd-nfs-form form.ng-valid").waitFor();
        const [answer] = await Promise.all([
          page.waitForResponse((one) => one.url().endsWith("/export") && one.request().method() === "POST"),
          page.getByRole("button", { name: "Create NFS export" }).click(),
        ]);
        expect(answer.ok(), await answer.text()).toBe(true);
        await page.waitForURL((url) => !url.hash.includes("create"));
      } finally {
        await picture(page, "dashboard-nfs-create");
      }
      await expect
        .poll(exported, soon)
        .toMatchObject([{ pseudo_path: "/second" }, { pseudo_path: "/third" }]);
      await ceph("nfs cluster rm share");
      expect(await exported()).toEqual([]);
      expect(await lab.get("n1", "/1.0/services/nfs")).toMatchObject({ wanted: null });
    });

    it("makes an OSD by the dashboard's form", async () => {
      const [disk = ""] = await lab.disk("n1", "2G");
      await tableOn(page, "inventory", disk);
      await page.goto(new URL("#/osd/create", page.url()).href);
      try {
        await page.getByText("Recommended").first().waitFor({ timeout: 30_000 });
        await page.getByRole("button", { name: "Create OSDs" }).click({ timeout: 30_000 });
      } finally {
        await picture(page, "dashboard-osd-create");
      }
      await expect
        .poll(async () => (await lab.cephStatus("n1")).disks.map(({ path }) => path), soon)
        .toContain(disk);
    });
  });
}
