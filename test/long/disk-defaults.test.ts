// What `disk replace` and `disk add` do if the owner gives no option. The tests run in order.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { keyPath } from "#ceph/daemons/osd/osd-encryption.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

let lab: Lab;
let cluster: LabCluster;

const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(4));
const newDisk = async (size = "1G"): Promise<string> => (await lab.disk("n1", size))[0] ?? "";
const onlyDisk = async (): Promise<{ osd: number; path: string; logLines?: readonly string[] | undefined }> =>
  (await lab.cephStatus("n1")).disks[0] ?? expect.unreachable("there is no OSD");
const uuids = async (): Promise<string[]> =>
  (await cluster.cephJson<{ osds: { uuid: string }[] }>("n1", "osd", "dump")).osds.map(({ uuid }) => uuid);
const refusal = async (command: string): Promise<string> =>
  (await cluster.cli("n1", ...command.split(" "))).stderr;

rootSuite("the defaults for disks", "block devices", () => {
  beforeAll(async () => {
    lab = await Lab.up("disk-defaults", { nodes: 1, admission: "approve" });
    cluster = new LabCluster(lab);
    await sh(`microceph cluster bootstrap; microceph disk add ${(await lab.disk("n1", "1G", 3)).join(" ")}
      ceph osd pool create data 4 --autoscale-mode off; ceph osd pool application enable data test`);
    await cluster.put("n1", "data", "kept", "what must not be lost");
    await cluster.healthy("n1");
  });
  afterAll(() => lab?.down());

  it("keep a working disk until the new disk has its data", async () => {
    const [{ osd }, before, path] = [await onlyDisk(), await uuids(), await newDisk()];
    await sh("ceph osd set norecover; ceph osd set nobackfill");
    const replacement = cluster.cli("n1", "disk", "replace", String(osd), path);
    const isWaiting = async (): Promise<boolean> =>
      ((await lab.get("n1", "/1.0/jobs")) as Job[]).some(({ step }) => /norecover|nobackfill/.test(step));
    await Promise.race([replacement, lab.waitFor("the job to wait", isWaiting, minutes(3))]);
    expect.soft(await uuids()).toEqual([...before, expect.any(String)]);
    await sh("ceph osd unset norecover; ceph osd unset nobackfill");
    expect((await replacement).stdout).toContain(`Replaced osd.${osd} with osd.4`);
    expect(await cluster.object("n1", "data", "kept")).toBe("what must not be lost");
  });

  it("name --erase-first if the new disk cannot be added first", async () => {
    const [{ osd, path }, before] = [await onlyDisk(), await uuids()];
    for (const option of ["", " --dry-run"])
      expect
        .soft(await refusal(`disk replace ${osd} ${path}${option}`))
        .toMatch(/DISK_IN_USE.*--erase-first/s);
    expect(await uuids()).toEqual(before);
  });

  it("give the number of a failed disk to the new disk at once", async () => {
    const [{ osd, path }, next] = [await onlyDisk(), await newDisk()];
    const pid = await pidOf(lab, "n1", `osd.${osd}`);
    process.kill(pid, "SIGSTOP");
    await sh(`blkdiscard --force ${path}`);
    process.kill(pid, "SIGKILL");
    await lab.waitFor(
      "the failure",
      async () => /label/.test((await onlyDisk()).logLines?.join() ?? ""),
      minutes(2),
    );
    await sh(`ceph osd down ${osd}`);
    expect(await sh(`microceph disk replace ${osd} ${next}`)).toContain(`Replaced the disk of osd.${osd}`);
  });

  // Lab hosts have no dm-crypt, so the OSDs only have keys. test/vm adds a disk that is really encrypted.
  it("refuse a disk that cannot inherit the encryption, by every way to add one", async () => {
    const [before, path] = [await uuids(), await newDisk()];
    await sh(before.map((uuid) => `ceph config-key set ${keyPath(uuid)} key`).join("\n"));
    for (const words of [
      path,
      "--all-available",
      "loop,1G,1",
      `--osd-match eq(@devnode,'${path}') --dry-run`,
    ])
      expect
        .soft(await refusal(`disk add ${words}`), words)
        .toMatch(/ENCRYPTION_NEEDED.*--without-encryption/s);
    const { body } = await lab.api("n1", "POST", "/1.0/disks", { path: [path], encrypt: false });
    const { id } = (body as { metadata: Job }).metadata;
    expect.soft(await lab.get("n1", `/1.0/jobs/${id}/wait?timeout=30`)).toMatchObject({
      error: { code: "ENCRYPTION_NEEDED" },
    });
    expect(await uuids()).toEqual(before);
  });

  it("preselect encryption on the page, and add an unencrypted disk only if the owner clears it", async () => {
    const before = await uuids();
    await using web = await WebPage.open(lab, "n1");
    // No member reports these OSDs as encrypted, so the page's copy of the status is changed.
    await web.page.addInitScript(`{
      const parse = Response.prototype.json;
      Response.prototype.json = async function () {
        const text = JSON.stringify(await parse.call(this));
        return JSON.parse(text, (_, value) => (value?.osd && value.location ? { ...value, encrypted: true } : value));
      };
    }`);
    await web.page.reload();
    await web.go("Disks");
    await web.page
      .getByRole("button", { name: /^Add .* in n1$/ })
      .first()
      .click();
    const encrypt = web.dialog.getByRole("checkbox", { name: /Encrypt the new disk/ });
    await web.sees("All other disks are encrypted", web.dialog);
    expect(await encrypt.isChecked()).toBe(true);
    await encrypt.uncheck();
    await web.button("Add disk", web.dialog).click();
    await lab.waitFor(
      "the new OSD",
      async () => (await lab.cephStatus("n1")).disks.length > before.length,
      minutes(2),
    );
  });

  it("let the page erase a working disk first only after a refusal and a choice", async () => {
    await cluster.healthy("n1");
    const [{ osd, path }] = [await onlyDisk(), await newDisk()];
    // Any disk would now become nearly full, so no data can move.
    await sh(`ceph osd set-nearfull-ratio 0.001`);
    await using web = await WebPage.atLink(lab, "n1");
    await web.go("Disks");
    await web.choose(`disk ${osd}`, "Replace");
    await web.sees("only then gives up the old disk", web.dialog);
    await web.dialog.getByRole("checkbox", { name: /Erase the old disk first/ }).check();
    await web.sees("erases the old disk first", web.dialog);
    await web.sees("Afterwards", web.dialog);
    await sh(`ceph osd set-nearfull-ratio 0.85`);
    await web.confirm(`replace disk ${osd}`);
    await lab.waitFor(
      "the new disk",
      async () => {
        const now = await onlyDisk();
        return now.osd === osd && now.path !== path;
      },
      minutes(2),
    );
  });
});
