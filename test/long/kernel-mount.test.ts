// The private mount of restores and backups through the kernel's client, as on a member without ceph-fuse. The scripts
// run on a stock Debian 13 client, because the lab's hosts share this machine's kernel.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { kernelSuite } from "#test/lab/support/kernel-lab.ts";
import { Lab } from "#test/lab/support/lab.ts";

const user = "kernel-cephfs-n1";
const sources = [
  "src/ceph/command/cephfs-*.sh",
  "src/python/run*",
  "src/python/microceph_tasks/{runner,ceph/metadata,shares/names,shares/repaired,snapshots/*}.py",
];

/** `mounted MODE DIRECTORY SCRIPT` does what `mountedCommand` does. */
const mounted = `#!/bin/sh
mkdir -p /run/cephfs
export MICROCEPH_MOUNT_KEY="$(cat /root/key)" MICROCEPH_KERNEL_MOUNT=$1
exec unshare --mount --propagation private sh /root/cephfs-mount.sh /run/cephfs /root/ceph.conf ${user} home / "$2" sh -ec "$3"`;

kernelSuite("a private mount through the kernel's client", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let client: DebianMachine;

  const ceph = (...words: string[]): Promise<string> => lab.run("n1", ["ceph", ...words]);
  const put = (path: string, text: string): Promise<string> =>
    client.ok(`base64 -d >${path} <<<${Buffer.from(text).toString("base64")}; chmod +x ${path}`);
  const sessions = async (): Promise<{ id: number }[]> => {
    const all = JSON.parse(await ceph("tell", "mds.home:0", "session", "ls"));
    return all.filter((one: { client_metadata: object }) => "kernel_version" in one.client_metadata);
  };
  /** Waits until neither a process nor a kernel client of a mount is left. */
  const nothingLeft = (): Promise<string> =>
    client.ok(`while pgrep -f '[c]ephfs-(mount|kernel)' || ls /sys/kernel/debug/ceph | grep client; do
      [ $SECONDS -lt 100 ] || exit 1; sleep 1; done`);

  /** Starts a script on a mount, and returns when it has run `before`. `finish` lets it run `after`. */
  async function begin(mode: string, before: string, after: string): Promise<void> {
    await client.ok(`cd /run; rm -f begun go status
      script='${before}; touch /run/begun; until [ -e /run/go ]; do sleep 0.2; done; ${after}'
      { mounted ${mode} . "$script" >output 2>&1 & echo $! >pid; wait $!; echo $? >status; } &
      until [ -e begun ]; do [ ! -e status ] || { cat output; exit 1; }; sleep 0.2; done`);
  }
  const finish = (): Promise<string> =>
    client.ok("cd /run; touch go; until [ -s status ]; do sleep 0.2; done; cat output status");

  beforeAll(async () => {
    lab = await Lab.up("kernel-mount", { nodes: 1 });
    cluster = new LabCluster(lab);
    const booting = lab.client();
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await cluster.run("n1", "waitready", "--storage");
    await cluster.run("n1", "fs", "create", "home");
    await cluster.run("n1", "client", "kernel-key", "cephfs");
    await cluster.run("n1", "client", "rekey", user, "--older");
    client = await booting;
    await put("/root/key", await ceph("auth", "get-key", `client.${user}`));
    await put("/root/ceph.conf", await lab.run("n1", ["cat", "/var/lib/microceph/conf/ceph.conf"]));
    await put("/usr/local/bin/mounted", mounted);
    await client.ok("mkdir -p /root/microceph_tasks/{ceph,shares,snapshots}");
    for (const path of globSync(sources, { cwd: checkout })) {
      await put(
        `/root/${path.replace(/^src\/(python|ceph\/command)\//, "")}`,
        readFileSync(join(checkout, path), "utf8"),
      );
    }
  });
  afterAll(() => lab?.down());

  it("is encrypted and invisible, shows its key to nobody, and closes its session", async () => {
    await begin("rw", "grep cephfs/files /proc/mounts >/run/inside; echo stored >note", "true");
    expect(await client.ok("cat /run/inside")).toMatch(/ ceph rw.*ms_mode=prefer-secure.*acl/);
    expect(
      await client.ok("ls /run/cephfs; grep ' ceph ' /proc/mounts; grep -lsFf /root/key /proc/*/cmdline; :"),
    ).toBe("");
    expect(await sessions()).toHaveLength(1);
    expect(await finish()).toBe("0\n");
    expect(await sessions()).toEqual([]);
    expect((await client.run("mounted ro . 'cat note; echo changed >note'")).output).toMatch(
      /^stored\n.*Read-only/,
    );
  });

  it("restores a directory with its attributes, access lists, links, layout and holes", async () => {
    const acl = "0200000001000600ffffffff02000400ed03000004000400ffffffff10000400ffffffff20000000ffffffff";
    await put(
      "/root/create.py",
      `import os
os.setxattr("tree/file", "system.posix_acl_access", bytes.fromhex("${acl}"))
os.setxattr("tree/file", "user.stream", b"x" * 30000)
os.setxattr("tree/small", "ceph.dir.layout.stripe_unit", b"1048576")`,
    );
    await put(
      "/root/describe.py",
      `import os
print({name: os.getxattr("file", name) for name in sorted(os.listxattr("file"))}, os.getxattr("small", "ceph.dir.layout"))`,
    );
    await client.ok(`mounted rw . 'mkdir -p tree/small; head -c 5M /dev/urandom >tree/file; ln tree/file tree/hard
      ln -s file tree/link; truncate -s 40M tree/sparse; chown -hR 1001:1002 tree; python3 /root/create.py'`);
    const task = (action: string): Promise<string> => {
      const request = {
        action,
        live: ".",
        naming: "exact",
        snapshot: "one",
        path: "tree",
        to: "copy",
        temporary: "t",
      };
      return client.ok(
        `mounted rw . 'sh /root/run-task.sh snapshots.tasks:run 3>&1' <<<'${JSON.stringify(request)}'`,
      );
    };
    for (const action of ["create", "stage", "publish"]) expect(await task(action)).toContain('"result"');
    expect(await task("snapshots")).toMatch(/"name": "one", "seconds": \d{10}/);
    const describe = (directory: string): Promise<string> =>
      client.ok(`mounted ro ${directory} 'find . -printf "%p %y %m %U:%G %n %T@ %l\\n" | sort
        sha256sum file sparse; python3 /root/describe.py'`);
    const original = await describe("tree");
    expect(original).toContain("system.posix_acl_access");
    expect(await describe("copy")).toBe(original);
    const inode = Number(await client.ok("mounted ro copy 'stat -c %i sparse'")).toString(16);
    expect(await lab.run("n1", ["rados", "-p", "cephfs.home.data", "ls"])).not.toContain(`${inode}.00000001`);
  });

  it("shows an unchanged file with the same inode number and times in every snapshot, which restic compares", async () => {
    await client.ok("mounted rw . 'mkdir .snap/two'");
    const stat = (snapshot: string): Promise<string> =>
      client.ok(`mounted ro .snap/${snapshot}/tree 'stat -c "%i %s %y %z" file sparse'`);
    expect(await stat("two")).toBe(await stat("one"));
  });

  it("stores the last changes and closes its session after kill -9", async () => {
    await begin("rw", "echo last >killed; chown 7:7 killed", "true");
    await client.ok("kill -9 $(cat /run/pid)");
    await nothingLeft();
    expect(await sessions()).toEqual([]);
    expect(await client.ok("mounted ro . 'cat killed; stat -c %u killed'")).toBe("last\n7\n");
  });

  it.each(["ro", "rw"])("fails after an eviction, even if the program succeeds (%s)", async (mode) => {
    await begin(mode, "ls >/dev/null", "true");
    for (const { id } of await sessions()) await ceph("tell", "mds.home:0", "client", "evict", `id=${id}`);
    expect(await finish()).toMatch(/Ceph did not confirm the last changes.*\n125\n$/);
    await nothingLeft();
  });

  it("frees a writer that waits for a stopped OSD after kill -9", async () => {
    await begin("rw", "true", "touch /run/writing; head -c 9M /dev/zero >stuck");
    await lab.pause("n1", "ceph-osd");
    try {
      await client.ok(
        "cd /run; touch go; until [ -e writing ]; do sleep 0.2; done; sleep 3; kill -9 $(cat pid)",
      );
      await nothingLeft();
    } finally {
      await lab.resume("n1", "ceph-osd");
    }
  });

  it("gives up while the metadata server does not answer", async () => {
    await begin("rw", "echo unconfirmed >late", "true");
    await lab.pause("n1", "ceph-mds");
    try {
      const [mounting, ending] = await Promise.all([client.run("mounted ro . 'echo ran'"), finish()]);
      expect(mounting).toEqual({ code: 125, output: expect.stringMatching(/^cephfs-mount: [^\n]*\n$/) });
      expect(ending).toMatch(/Ceph did not confirm the last changes.*\n125\n$/);
      await nothingLeft();
    } finally {
      await lab.resume("n1", "ceph-mds");
    }
  });
});
