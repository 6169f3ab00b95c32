// Which copy a restore chooses after sources were deleted, created again, renamed or partly restored.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { BackupContents, BackupResult, RestoreResult } from "#features/protection/backup/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

const repository = "/mnt/usb/backup";

rootSuite("the history of a source in the backups", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;

  async function backUp(kind: string): Promise<BackupContents> {
    const others = ["share", "fs", "image", "bucket"].filter((one) => one !== kind);
    await host.sh(`microceph backup target set ${others.map((one) => `--exclude '${one}:*'`).join(" ")}`);
    return host.json(`backup list --backup ${(await host.json<BackupResult>("backup run")).id}`);
  }
  const restore = (what: string) => host.json<RestoreResult>(`backup restore ${what}`);
  const removeShare = () => host.sh("microceph share remove apps --delete-files --yes-i-really-mean-it");
  const createImage = (name: string, text: string) =>
    host.sh(`printf %-512s ${text} | rbd import --no-progress - vms/${name}`);
  const imageText = async (name: string) => (await host.sh(`rbd export --no-progress vms/${name} -`)).trim();

  beforeAll(async () => {
    lab = await Lab.up("bkhist", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.attachDisk("200M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,1G,3; microceph share create apps; microceph enable rgw
      microceph pool create vms --pg-num 4; microceph backup target add usb ${repository}
      microceph backup target set --every off --verify-every off`);
    await host.useCheapKey(repository);
  });
  afterAll(() => lab?.down());

  it("completes a share that the restore of one file has created, also after a second loss", async () => {
    await host.inFiles("apps", "echo urgent >note; echo rest >other; sync note other");
    const read = (await backUp("share")).sources.find(({ source }) => source === "share:apps")?.at;
    await removeShare();
    await restore("apps --path note");
    await backUp("share");
    expect((await restore("apps --path other")).restored).toMatchObject([{ at: read }]);
    expect((await restore("apps")).restored).toEqual([{ source: "share:apps", to: "share:apps", at: read }]);
    expect(await host.inFiles("apps", "cat note other")).toBe("urgent\nrest\n");
    expect((await backUp("share")).earlier).toEqual([]);

    await removeShare();
    await restore("apps --path note");
    await host.inFiles("apps", "echo since >new; sync new");
    await backUp("share");
    await removeShare();
    const { restored } = await restore("");
    const copy = restored[1]?.to.split("/")[1];
    expect(await host.inFiles("apps", `cat new ${copy}/other`)).toBe("since\nrest\n");
  });

  it("names a deleted source that a wildcard leaves out, and shows when its copy was read", async () => {
    await createImage("gone", "gone");
    const read = (await backUp("image")).sources.find(({ source }) => source === "image:vms/gone")?.at ?? "";
    await host.sh("rbd rm --no-progress vms/gone");
    await backUp("image");
    const text = await host.sh("microceph backup restore 'image:vms/*'");
    const command = /`(.*image:vms\/gone.*)`/.exec(text)?.[1] ?? "false";
    expect(await host.sh(command), text).toContain(`(read at ${read.slice(0, 16).replace("T", " ")} UTC)`);
    expect(await imageText("gone")).toBe("gone");
    expect((await backUp("image")).earlier?.filter(({ source }) => source.startsWith("image:"))).toEqual([]);
  });

  it("restores the newest source with a name, and keeps the earlier one until the owner forgets it", async () => {
    await createImage("disk", "first");
    await backUp("image");
    await host.sh("rbd rm --no-progress vms/disk");
    await createImage("disk", "second");
    await backUp("image");
    const { omissions = [] } = await restore("image:vms/disk --as newest");
    const command = /`(microceph backup restore.*?)`/.exec(omissions.join())?.[1] ?? "false";
    expect(await host.refusal("microceph backup forget image:vms/disk")).toContain("--yes-i-really-mean-it");
    await host.sh(`${command} --as earlier`);
    expect([await imageText("newest"), await imageText("earlier")]).toEqual(["second", "first"]);

    await host.sh("microceph backup forget image:vms/disk --yes-i-really-mean-it");
    expect(await host.refusal(`${command} --as again`)).toContain("NOT_FOUND");
    expect(await host.refusal("microceph backup forget image:vms/disk --yes-i-really-mean-it")).toContain(
      "NOT_FOUND",
    );
    await restore("image:vms/disk --as kept");
    expect(await imageText("kept")).toBe("second");
  });

  it("does not take a source that was forgotten before the next backup for damage", async () => {
    await host.sh(`
      for name in disk newest earlier kept; do rbd rm --no-progress vms/$name; done
      microceph backup forget image:vms/disk --yes-i-really-mean-it`);
    expect(await host.sh(`restic -r ${repository} snapshots`)).not.toContain("image:vms/disk");
    expect(await host.sh("microceph backup verify --all")).toContain("No errors");
  });

  it("does not take a renamed image for a deleted one", async () => {
    await host.sh("rbd rename vms/gone vms/renamed");
    const images = (await backUp("image")).sources.filter(({ source }) => source.startsWith("image:"));
    expect(images).toMatchObject([{ source: "image:vms/renamed", removed: false }]);
    await restore("image:vms/gone");
    expect(await imageText("gone")).toBe("gone");
  });

  it("stores the present S3 users while the buckets are excluded", async () => {
    await host.sh("microceph s3 user add former");
    await backUp("bucket");
    await host.sh("radosgw-admin user rm --uid former; microceph s3 user add present");
    await backUp("none");
    await host.sh("radosgw-admin user rm --uid present");
    expect((await restore("'s3-user:*'")).restored).toMatchObject([{ source: "s3-user:present" }]);
  });

  it("keeps the S3 users while S3 is disabled", async () => {
    await host.sh("microceph s3 bucket create docs --owner present; microceph s3 user add dormant");
    await backUp("none");
    await host.sh("microceph disable rgw");
    await backUp("none");
    await host.sh("microceph enable rgw; radosgw-admin user rm --uid dormant");
    expect((await restore("s3-user:dormant")).restored).toMatchObject([{ source: "s3-user:dormant" }]);
  });
});
