import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { pythonDirectory } from "#python/task.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { clientView, ignored } from "#test/lab/support/client-view.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { DataKinds } from "#test/lab/support/data-kinds.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

const repository = "/mnt/usb/backup";
const acl = "0x0200000001000700ffffffff02000500d204000004000000ffffffff10000500ffffffff20000000ffffffff";
const richFiles = `
  mkdir -p 'a [1]/empty' drop; head -c 1M /dev/urandom >'a [1]/holes'; truncate -s 9M 'a [1]/holes'
  ln 'a [1]/holes' hard; ln -s missing soft; mkfifo pipe; mknod device c 1 3; echo x >"$(printf 'latin\\344')"
  echo run >tool; chown -h 1234:5678 tool soft; chmod 6750 tool; chmod 1733 drop
  touch -h -d '2001-02-03 04:05:06.123456789' soft tool drop
  for name in user.note trusted.note security.NTACL; do setfattr -n $name -v 0x00ff10 hard .; done
  chown 999:998 .; chmod 2700 .
  for name in access default; do setfattr -n system.posix_acl_$name -v ${acl} 'a [1]' .; done; sync hard tool .`;
const createShare = "microceph share create apps --nfs --client 127.0.0.1 --quota 1G";

rootSuite("a restored source and its original", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let url: string;

  /** A second client has the file open, so that the writer cannot set the file's times by itself. */
  const edit = (text: string): Promise<string> =>
    host.inFiles(
      "apps",
      `python3 - <<END
import cephfs
clients = [cephfs.LibCephFS(conffile="") for _ in range(2)]
for client in clients: client.mount(filesystem_name=b"shares")
files = [client.open("\${PWD#/run/cephfs}/future", "r+") for client in clients]
clients[0].write(files[0], b"${text}", 0)
clients[0].fsync(files[0], 0)
for client, file in zip(clients, files): client.close(file); client.shutdown()
END`,
    );
  const times = (): Promise<string> => host.inFiles("apps", "stat -c '%s %y %z' future");

  beforeAll(async () => {
    lab = await Lab.up("bksame", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.attachDisk("200M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,2G,1; ${createShare}
      microceph backup target add usb ${repository}; microceph backup target set --every off --verify-every off`);
    await host.useCheapKey(repository);
    await host.inFiles("apps", `printf old >future; sync future; touch -d 2099-01-01 future; ${richFiles}`);
    await host.inFiles(null, richFiles);
    await new DataKinds(lab, "n1").create(["striped", "policy"]);
    const { keys, endpoints } = await host.json<S3User>("s3 user key pia");
    const curl = keys.map(signedCurl).join();
    url = endpoints[0] ?? "";
    const blocks = ["BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"];
    const settings = {
      publicAccessBlock: `<PublicAccessBlockConfiguration>${blocks.map((one) => `<${one}>true</${one}>`).join("")}</PublicAccessBlockConfiguration>`,
      tagging: "<Tagging><TagSet><Tag><Key>team</Key><Value>home</Value></Tag></TagSet></Tagging>",
      versioning: "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>",
    };
    await host.sh(`${curl} -T /etc/passwd -H 'cache-control: no-store' -H 'content-language: de' \\
      -H 'content-disposition: inline' -H 'x-amz-meta-author: Jürgen' ${url}/public/inner/note`);
    for (const [kind, text] of Object.entries(settings))
      await host.sh(`printf %s '${text}' >/mnt/rule; ${curl} -T /mnt/rule '${url}/public?${kind}='`);
    await host.sh("microceph s3 bucket set public --quota 1G; microceph backup run");
  }, minutes(10).deadlineMs);
  afterAll(() => lab?.down());

  it.each([
    ["share:apps", "share:copy", "files"],
    ["image:vms/striped", "image:vms/copy", "image"],
    ["bucket:public", "bucket:copy", "bucket"],
  ] as const)("are equal for %s, except for what the restore announces", async (source, copy, type) => {
    const output = await host.sh(`microceph backup restore ${source} --as copy 2>&1`);
    expect(await clientView(host, copy)).toEqual(await clientView(host, source));
    for (const [announcement] of Object.values(ignored[type])) expect(output).toContain(announcement);
  });

  it("are equal for a file system", async () => {
    const original = await clientView(host, "fs:shares");
    await host.inFiles(
      null,
      "find . -mindepth 1 -maxdepth 1 ! -name volumes -exec rm -r {} +; chown 0:0 .; chmod 755 .; sync .",
    );
    await host.sh("microceph backup restore fs:shares");
    expect(await clientView(host, "fs:shares")).toEqual(original);
  });

  it("give an anonymous client the same answer", async () => {
    const status = (bucket: string) =>
      host.sh(`curl -so /dev/null -w '%{http_code}' ${url}/${bucket}/inner/note`);
    expect(await status("copy")).toBe(await status("public"));
  });

  it("have the same private top directory, also after the share is created again", async () => {
    const top = (share: string) => host.inFiles(share, "stat -c '%u:%g %a %y' .");
    await host.sh(`microceph share remove apps; ${createShare}`);
    expect(await top("apps")).toMatch(/^999:998 2750 /);
    expect(await top("copy")).toBe(await top("apps"));
  });

  it("have the same top directory if the copy lacks its layout, as in a failover to a mirror", async () => {
    const original = await host.describeFiles("copy");
    await host.sh("microceph share remove copy");
    await host.inFiles(
      "copy",
      `setfattr -x ceph.dir.layout .; PYTHONPATH=${pythonDirectory} python3 -B - <<END
import cephfs
from microceph_tasks.shares.received_copy import pause
with cephfs.LibCephFS(conffile="") as client: pause(client, "/volumes/microceph-shares/copy")
END`,
    );
    await host.sh(createShare.replace("apps", "copy"));
    expect(await host.describeFiles("copy")).toBe(original);
  });

  it("have the same contents after an edit of a file that is dated in the future", async () => {
    const before = await times();
    await edit("new");
    expect.soft(await times(), "the edit must be invisible").toBe(before);
    await host.sh(
      "microceph backup target set --exclude 'fs:*' --exclude 'image:*' --exclude 'bucket:*' --exclude share:copy",
    );
    await host.sh("microceph backup run");
    const restic = `restic -r ${repository} --no-lock --tag share:apps`;
    expect(await host.sh(`${restic} dump latest /files/future`)).toBe("new");
    const { summary } = JSON.parse(await host.sh(`${restic} snapshots --json`)).at(-1);
    expect(summary).toMatchObject({ files_new: 1, files_changed: 0 });
  });

  it("have the same contents after a restore in place, once that date has passed", async () => {
    await host.inFiles("apps", "touch -d '40 seconds' future; sync future");
    const before = await times();
    await host.sh("microceph snapshot create apps good");
    await edit("bad");
    expect.soft(await times(), "the edit must be invisible").toBe(before);
    await host.inFiles("apps", 'until [ "$(date +%s)" -gt "$(stat -c %Y future)" ]; do sleep 0.5; done');
    await host.sh("microceph snapshot restore apps good --in-place");
    expect(await host.inFiles("apps", "cat future")).toBe("new");
    // Without this attribute in every directory, a restore would read all unchanged files.
    expect(await host.inFiles("apps", "getfattr -n ceph.snap.btime ../.snap/good/*/drop")).toMatch(/"[1-9]/);
  });
});
