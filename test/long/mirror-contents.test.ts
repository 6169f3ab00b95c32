// Edits that keep a file's size and modification time, which cephfs-mirror does not copy.
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { minutes } from "#test/lab/support/cluster.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import type { ManualLab } from "#test/lab/support/manual-lab.ts";
import { importOtherSite, mirrorIncident, type Site, sites, twoSites } from "#test/lab/support/two-sites.ts";

const functions = `write() { head -c $2 /dev/urandom >$1; sync $1; }
  edit() { dd if=/dev/urandom of=$1 bs=4K seek=$2 count=1 conv=notrunc,fsync status=none; }
  covertly() { touch -r $1 /run/time; edit $1 $2; touch -r /run/time $1; sync $1; }`;
const digests = "find . -type f -exec sha256sum {} + | sort; find . -type f -printf '%p %T@\\n' | sort";

labSuite("the contents of mirrored files", () => {
  let made: ManualLab;

  const sh = (site: Site, script: string): Promise<string> =>
    made.lab.run(site, ["sh", "-ec", `exec 2>&1; ${script}`], minutes(3));
  const inHome = (site: Site, script: string): Promise<string> =>
    sh(
      site,
      `m=$(mktemp -d); ceph-fuse --client_fs home $m >/dev/null 2>&1; trap 'cd /; umount $m' EXIT; cd $m
      ${functions}; ${script}`,
    );

  /** Takes a snapshot of a directory after a change, and waits until `status` counts that snapshot. */
  async function mirror(directory: string, snapshot: string, change: string): Promise<void> {
    const script = `cd ${directory}; ${change}; date +%s%3N; mkdir .snap/${snapshot}`;
    const takenAt = Number(await inHome("n1", script));
    await made.lab.waitFor(
      `${directory}@${snapshot} to be reported as copied`,
      async (note) => {
        const { mirrors = [], conditions } = await made.lab.cephStatus("n1");
        note([mirrors, conditions.map(({ text }) => text)]);
        return mirrors.some(
          (one) => one.source.endsWith(directory) && Date.parse(one.copied_at ?? "") >= takenAt,
        );
      },
      { ...minutes(3), everyMs: 1000 },
    );
  }

  async function expectEqual(path: string): Promise<void> {
    const [original, copy] = await Promise.all(sites.map((site) => inHome(site, `cd ${path}; ${digests}`)));
    expect(copy).toBe(original);
  }

  /** The bytes that the destination's OSDs have returned to clients. */
  async function bytesRead(): Promise<number> {
    return JSON.parse(await sh("n2", "ceph tell osd.$(ceph osd ls) perf dump osd")).osd.op_r_out_bytes;
  }

  beforeAll(async () => {
    made = await twoSites("contents", "loop,1G,1");
    await Promise.all(sites.map((site) => sh(site, "microceph fs create home")));
    await Promise.all(sites.map((site) => importOtherSite(made.cluster, site)));
    await inHome("n1", "mkdir data dated; write data/archive 32M; write data/vault 6M; write data/tag 4K");
    await sh(
      "n1",
      `microceph enable cephfs-mirror
      for one in data dated; do microceph replication enable cephfs --volume home --remote magical --dir-path /$one; done`,
    );
    await mirror("data", "first", "true");
  }, minutes(8).deadlineMs);
  afterAll(() => made?.end());

  it("arrive before their snapshot counts, and unchanged files are not read", async () => {
    const before = await bytesRead();
    await mirror("data", "second", "covertly vault 1300; covertly tag 0");
    const read = (await bytesRead()) - before;
    await expectEqual("data/.snap/second");
    expect(read).toSatisfy((bytes: number) => bytes >= 6 * 2 ** 20 && bytes < 32 * 2 ** 20);
  });

  it("arrive if an ordinary edit follows, and after the source's daemon has restarted", async () => {
    await made.lab.kill("n1", "daemon");
    await inHome("n1", "cd data; covertly vault 0; mkdir .snap/unchecked");
    const before = await bytesRead();
    await inHome("n1", "cd data; edit vault 1300; mkdir .snap/edited");
    vi.stubEnv("MICROCEPH_LAB_DELAYS", "always-short");
    await made.lab.start("n1").finally(() => vi.unstubAllEnvs());
    await mirror("data", "third", "true");
    const read = (await bytesRead()) - before;
    await expectEqual("data/.snap/third");
    expect(read).toBeLessThan(32 * 2 ** 20);
  });

  it("arrive if the file is dated in the future", async () => {
    await mirror("dated", "first", "write file 8K; touch -d 2040-01-01 file; sync file");
    await mirror("dated", "second", "edit file 1");
    await expectEqual("dated/.snap/second");
  });

  it("are protected at the destination", async () => {
    await inHome("n2", "covertly data/vault 1300; covertly dated/file 0");
    for (const file of ["/data/vault", "/dated/file"])
      await mirrorIncident(made.cluster, "n2", "MIRROR_SPLIT", file);
  });
});
