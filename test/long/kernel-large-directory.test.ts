// CephFS splits a large directory into fragments, and its change counter then misses most changes.
import { afterAll, beforeAll, expect, it } from "vitest";
import { clientAddress } from "#scripts/lab/layout.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { KernelLab, kernelSuite } from "#test/lab/support/kernel-lab.ts";

kernelSuite("a large directory that Linux has mounted by NFS", () => {
  let setup: KernelLab;
  let host: BackupHost;

  beforeAll(async () => {
    setup = await KernelLab.up("klarge", { nodes: 1, settings: ["mds bal split size = 1000"] });
    const { lab, client } = setup;
    host = new BackupHost(lab, "n1");
    const created = await host.sh(`microceph cluster bootstrap; microceph disk add loop,2G,1
      microceph share create photos --nfs --client ${clientAddress(lab.hosts.record().number)}`);
    // The client asks for the directory's attributes before each listing, so the test need not wait for its cache.
    await client.ok(`echo '${(await lab.node("n1")).ip} microceph.local' >>/etc/hosts
      ${/mount -t .* \/mnt$/m.exec(created)?.[0]} -o acdirmin=0,acdirmax=0`);
    await host.inFiles("photos", "mkdir large; cd large; seq 3000 | xargs touch");
    expect(JSON.parse(await host.sh("ceph tell mds.n1 perf dump mds")).mds.dir_split).toBeGreaterThan(0);
  }, minutes(15).deadlineMs);
  afterAll(() => setup?.down());

  // The files are empty, because a new size of the directory would also make the client list it again.
  it.each(["touch new-$n", "rm 1$n", "mv 2$n moved-$n"])("shows another client's `%s`", async (change) => {
    const list = "LC_ALL=C ls | cksum";
    const listByNfs = () => setup.client.ok(`cd /mnt/large; ${list}`);
    for (const n of [1, 2, 3]) {
      const before = await listByNfs();
      const actual = await host.inFiles("photos", `cd large; n=${n}; ${change}; ${list}`);
      expect(actual).not.toBe(before);
      expect(await listByNfs()).toBe(actual);
    }
  });
});
