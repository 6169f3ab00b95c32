import { mkdtemp, rm } from "node:fs/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { BackupResult, RestoreResult } from "#features/protection/backup/contract.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { clientView } from "#test/lab/support/client-view.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

/** Keys that are not paths of files, as they appear in a URL. The last object is restored in parts. */
const objectKeys = ["a", "a/b", "folder/", "a%20b%2Bc/%C3%BC%25.txt", "x".repeat(300), "large"];

rootSuite("a cluster that is destroyed and rebuilt from its backup", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  /** Stands for the USB disk while it is carried from the old cluster to the new one. */
  let carried: string;
  let curl: string;
  let original: unknown;

  const smbClient = async (): Promise<SmbClient> => {
    const { endpoints } = await host.json<{ endpoints: { address: string }[] }>("share show photos");
    return new SmbClient(lab, "n1", endpoints[0]?.address ?? "");
  };
  const bucketUrl = async (): Promise<string> => {
    const { endpoints, http_endpoints = endpoints } = await host.json<S3User>("s3 user key app");
    return `${http_endpoints[0]}/docs`;
  };

  async function everything(): Promise<unknown> {
    const seen: Record<string, unknown> = { users: await host.json("user list") };
    for (const source of [
      "share:photos",
      "fs:shares",
      "image:vms/disk",
      "image:vms/guests/disk",
      "bucket:docs",
    ])
      seen[source] = await clientView(host, source);
    return seen;
  }

  beforeAll(async () => {
    carried = await mkdtemp("/var/tmp/microceph-backup-test-");
    lab = await Lab.up("backup", { nodes: 3 });
    host = new BackupHost(lab, "n1");
    await new LabCluster(lab).formedWithDisks(["n1", "n2", "n3"], async () => ["loop,2G,1"]);
  });
  afterAll(async () => {
    await lab?.down();
    await rm(carried, { recursive: true, force: true });
  });

  it("fills a share, two images and a bucket", async () => {
    await addUser(lab, "n1", "alice");
    await host.sh("microceph share create photos --user alice --quota 1G");
    await (await smbClient()).write("alice", "photos", "letter", "the original");
    await host.inFiles(
      "photos",
      `mkdir -p 'summer [2026]/empty'; head -c 9M /dev/urandom >'summer [2026]/big'; : >zero; echo x >"$(printf 'latin\\344')"
      ln 'summer [2026]/big' hard; ln -s zero soft; chown 1234:5678 zero; chmod 2750 'summer [2026]'
      setfattr -n user.comment -v 0x00ff10 zero; setfattr -n user.root -v yes .
      setfattr -n system.posix_acl_access zero \\
        -v 0x0200000001000600ffffffff02000400d204000004000400ffffffff10000400ffffffff20000000ffffffff`,
    );
    await host.inFiles(null, "mkdir -m 700 notes; echo milk >notes/todo; chown 77 notes");
    await host.sh(`
      microceph pool create vms --pg-num 4; rbd namespace create vms/guests
      head -c 9M /dev/urandom >/run/disk; truncate -s 40M /run/disk; rbd import --no-progress /run/disk vms/disk
      rbd create --size 5M vms/guests/disk; microceph enable rgw`);
    const [key] = (await host.json<S3User>("s3 user add app")).keys;
    curl = key === undefined ? "false" : signedCurl(key);
    const url = await bucketUrl();
    const headers = "-H 'content-type: text/x-note' -H 'x-amz-meta-author: Jürgen'";
    await host.sh(`
      microceph s3 bucket create docs --owner app; microceph s3 bucket set docs --quota 1G --versioning on
      ${objectKeys
        .slice(0, -1)
        .map((one) => `${curl} ${headers} -X PUT -d '${one.endsWith("/") ? "" : one}' '${url}/${one}'`)
        .join("\n")}
      truncate -s 65M /run/disk; ${curl} ${headers} -T /run/disk '${url}/large'; rm /run/disk`);
    original = await everything();
    expect(original).toMatchObject({
      "share:photos": { files: expect.stringMatching(/system\.posix_acl_access.*user\.comment/s) },
    });
  });

  it("backs up to the disk of another member, and reads unchanged files only once", async () => {
    const withDisk = new BackupHost(lab, "n2");
    await withDisk.attachDisk("500M");
    await withDisk.sh("microceph backup target add usb /mnt/usb/backup");
    await lab.waitFor("n1 to know the target", () => host.target("usb"), { deadlineMs: 10_000 });
    expect((await lab.cephStatus("n1")).backups).toEqual([{ share: "photos", protected_at: null }]);
    expect(await host.json<BackupResult>("backup run")).toMatchObject({ sources: 6 });
    expect((await host.json<BackupResult>("backup run")).added_bytes).toBeLessThan(1024 ** 2);
    const [newest] = JSON.parse(
      await withDisk.sh("restic -r /mnt/usb/backup snapshots --json --latest 1 --tag share:photos"),
    );
    expect(newest.summary).toMatchObject({ files_new: 0, files_changed: 0, data_blobs: 0 });
    expect(await host.sh("microceph backup verify --all; microceph backup list")).toMatch(
      /No errors.*complete/s,
    );
    expect((await lab.cephStatus("n1")).backups?.[0]?.protected_at).toEqual(expect.any(String));
    expect(await host.sh("microceph snapshot list photos; rbd snap ls vms/disk")).not.toContain("backup-");
    await withDisk.sh(`cp -a /mnt/usb/backup ${carried}`);
  });

  it("restores a file that was overwritten through SMB from a snapshot, and from the backup", async () => {
    const smb = await smbClient();
    await host.sh("microceph snapshot create photos before");
    await smb.write("alice", "photos", "letter", "encrypted by ransomware");
    const { restored } = await host.json<RestoreResult>("backup restore photos --path letter");
    const directory = restored[0]?.to.replace("share:photos/", "");
    expect(await smb.read("alice", "photos", `${directory}/letter`)).toBe("the original");
    expect(await smb.read("alice", "photos", "letter")).toBe("encrypted by ransomware");
    await host.sh("microceph snapshot restore photos before letter --in-place");
    expect(await smb.read("alice", "photos", "letter")).toBe("the original");
  });

  it("rebuilds everything on a new cluster from the repository and its passphrase", async () => {
    await lab.down();
    lab = await Lab.up("backup", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,1G,3");
    const restore = `backup restore --from ${carried}/backup --data-only`;
    expect(await host.refusal(`MICROCEPH_PASSPHRASE=mistaken microceph ${restore}`)).toContain(
      "passphrase does not open",
    );
    expect((await host.json<RestoreResult>(restore)).skipped).toEqual([]);
    expect(await everything()).toEqual(original);
    expect(await (await smbClient()).read("alice", "photos", "letter")).toBe("the original");
    expect(await host.sh("ceph config-key ls")).not.toContain("microceph/backup");
    expect(await host.sh("microceph status")).toContain("\nBacked up: nothing\n");
    await host.attachDisk("500M");
    await host.sh(`cp -a ${carried}/backup /mnt/usb; microceph backup target add usb /mnt/usb/backup`);
    expect((await lab.cephStatus("n1")).backups).toEqual([
      { share: "photos", protected_at: expect.any(String) },
    ]);
  });

  it("overwrites nothing when the restore is repeated", async () => {
    await (await smbClient()).write("alice", "photos", "letter", "newer");
    await host.sh(
      `${curl} -H 'content-type: text/plain' -X PUT -d newer '${await bucketUrl()}/a'; rbd resize --no-progress --size 41M vms/disk`,
    );
    const changed = await everything();
    expect(
      (await host.json<RestoreResult>(`backup restore --from ${carried}/backup --data-only`)).restored,
    ).toEqual([]);
    expect(await everything()).toEqual(changed);
  });
});
