// Two NFS gateways and a CephFS mount share one file system. Then a gateway's host loses its cable for a short time.
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { FileSystemRow } from "#features/storage/file-systems/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { NfsPair } from "#test/lab/support/nfs-pair.ts";
import { withAllStandbys } from "#test/lab/support/standbys.ts";

labSuite("two NFS gateways and a CephFS mount", () => {
  let nfs: NfsPair;
  let directories = 0;
  const mount = "/run/home";

  const changes = [
    "echo appended >>file",
    "echo new >new",
    "rm other",
    "mv other moved",
    "chmod 600 file",
    "mkdir directory",
    "echo replaced >new; mv new file",
    // libcephfs treats the first entry of a listing specially, and the order depends on the names' hashes.
    "rm file; echo replaced >file",
    "rm other; echo replaced >other",
    "echo NEW | dd of=file conv=notrunc status=none",
  ];

  /** Makes each change in a directory that the gateway has just served, and lists those that its next client misses. */
  async function missedChanges(gateway: string, tried: readonly string[]): Promise<string[]> {
    const missed: string[] = [];
    for (const change of tried) {
      const directory = `directory-${directories++}`;
      const list = `nfs-ls ${nfs.url(gateway, directory)} | awk '{ print $6, $5, $1 }' | sort`;
      const byNfs = `{ ${list}; nfs-cat ${nfs.url(gateway, `${directory}/file`)} || true; } | xargs`;
      const byMount = "{ ls -l | awk 'NR > 1 { print $9, $5, $1 }' | sort; cat file; } | xargs";
      const output = await nfs.sh(
        `mkdir ${mount}/${directory}; cd ${mount}/${directory}; echo old >file; echo other >other
        ${byNfs}; ${change.replace("DIRECTORY", directory)}; ${byNfs}; ${byMount}`,
      );
      const [before, seen, actual] = output.split("\n");
      if (actual === before) missed.push(`${change}: the mount still shows ${actual}`);
      else if (seen !== actual) missed.push(`${change}: ${seen} instead of ${actual}`);
    }
    return missed;
  }

  beforeAll(async () => {
    nfs = await NfsPair.up("nfs-views");
    await nfs.sh(`mkdir ${mount}; ceph-fuse --client_fs home ${mount} >/dev/null 2>&1`);
  });
  afterAll(async () => {
    await nfs?.lab.exec("n3", ["umount", "--lazy", mount]);
    await nfs?.lab.down();
  });

  it("a gateway shows at once what the mount or the other gateway has changed", async () => {
    const throughOther = `nfs-cp /etc/hostname ${nfs.url("n2", "DIRECTORY/new")} >/dev/null`;
    expect(await missedChanges("n1", [...changes, throughOther])).toEqual([]);
  });

  it("the host with a gateway and the active MDS serves again after 15 s without its cable", async () => {
    const { lab, cluster } = nfs;
    const host = await lab.waitFor(
      "the active MDS to be on a gateway's host",
      async (note) => {
        const [{ active, standby }] = (await lab.get("n3", "/1.0/file-systems")) as [FileSystemRow];
        note({ active, standby });
        if (active.length !== 1 || standby !== 2) return undefined;
        if (active[0] !== "n3") return active[0] as string;
        await cluster.ceph("n3", "mds", "fail", "n3");
        return undefined;
      },
      { ...minutes(2), everyMs: 1000 },
    );
    await nfs.untilWritable(host);
    await nfs.sh(`echo before >/run/before; nfs-cp /run/before ${nfs.url(host, "before")}`);
    const pid = await nfs.gatewayPid(host);

    await lab.cut(host);
    // On a busy machine the takeover may need longer. The cable stays out until then, so that the eviction is certain.
    const takenOver = cluster.waitForCeph(
      "n3",
      "another MDS to be active",
      async (query) => {
        type Report = { fsmap: { by_rank: { name: string; status: string }[] } };
        const { fsmap } = await query<Report>("status");
        return fsmap.by_rank.some(({ name, status }) => name !== host && status === "up:active");
      },
      { ...minutes(1.5), everyMs: 1000 },
    );
    await Promise.all([takenOver, delay(15_000)]);
    await lab.heal(host);

    // The new MDS does not wait for the gateway, so it is evicted and blocklisted, and only a restart helps.
    await lab.waitFor("another gateway process", async () => (await nfs.gatewayPid(host)) !== pid, {
      ...minutes(1.5),
      everyMs: 1000,
    });
    for (const gateway of ["n1", "n2"]) {
      await nfs.untilWritable(gateway);
      expect(await nfs.sh(`nfs-cat ${nfs.url(gateway, "before")}`)).toBe("before\n");
    }
    expect(await nfs.sh(`cat ${mount}/before`)).toBe("before\n");
    await withAllStandbys(cluster, "n3");
    await cluster.healthy("n3", minutes(2));
  });
});
