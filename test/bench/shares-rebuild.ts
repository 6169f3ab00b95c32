// How a share and the rebuild of a hard disk divide the disks of three hosts between them.
import { minutes } from "#test/lab/support/cluster.ts";
import type { Bench } from "./bench.ts";
import { type Place, ShareLab } from "./ceph/share-lab.ts";

const largeMib = 128;
const missingMib = 3072;
/** The seconds that the lab's hard disk needs to write one GiB (faulty_disk.py). */
const diskSeconds = 2 ** 30 / 160e6;

async function write(setup: ShareLab, share: Place): Promise<number> {
  return ((await setup.run(share, "write_large", "", largeMib)) * 1024) / largeMib;
}

/** The number of objects that lack a replica. */
async function degraded({ cluster }: ShareLab): Promise<number> {
  const { pgmap } = await cluster.cephJson<{ pgmap: { degraded_objects?: number } }>("n1", "status");
  return pgmap.degraded_objects ?? 0;
}

/** Writes data while one OSD is kept down, and resolves when that OSD is receiving the data. */
async function beginRebuild(setup: ShareLab): Promise<void> {
  await setup.setSlow(false);
  await setup.sh(`ceph osd set noout; ceph osd set noup; ceph osd down 1
    rados -p ballast bench 600 write --no-cleanup --run-name ballast --max-objects ${missingMib / 4}`);
  await setup.setSlow(true);
  await setup.sh("ceph osd unset noup");
  const isRecovering = async () => (await setup.sh("ceph pg stat")).includes("recovering");
  await setup.lab.waitFor("the rebuild to begin", isRecovering, { ...minutes(2), everyMs: 1000 });
}

/** Measures the share during a rebuild, and then the rest of the rebuild on idle disks. Both are in s/GiB. */
async function rebuild(setup: ShareLab, share: Place): Promise<{ share: number; rebuild: number }> {
  await beginRebuild(setup);
  const during = await write(setup, share);
  const [objects, began] = [await degraded(setup), performance.now()];
  if (objects === 0) throw new Error("the rebuild ended before the share was measured");
  const isDone = async () => (await degraded(setup)) === 0;
  await setup.lab.waitFor("the rebuild to end", isDone, { ...minutes(10), everyMs: 2000 });
  const seconds = (performance.now() - began) / 1000;
  await setup.setSlow(false);
  await setup.sh("rados -p ballast cleanup --run-name ballast");
  await setup.setSlow(true);
  return { share: during, rebuild: (seconds * 1024) / (objects * 4) };
}

export const bench: Bench = {
  name: "shares-rebuild",
  about: "a share's throughput while a hard disk is rebuilt, and the rebuild's when the share is idle",
  runs: 2,
  warmUps: 0,
  async open() {
    const [setup, share] = await ShareLab.up(async (one) => {
      const created = await one.createShare("smb");
      await one.sh("microceph enable smb --target n1; microceph pool create ballast");
      await one.limitRequests();
      return created;
    }, 3);
    const rebuilds: number[] = [];
    const during = async (): Promise<number> => {
      const result = await rebuild(setup, share);
      rebuilds.push(result.rebuild);
      return result.share;
    };
    const comparisons = [
      {
        unit: "s/GiB",
        aim: 2,
        title: "SMB, large write during a rebuild",
        reference: "idle disks",
        ours: during,
        theirs: () => write(setup, share),
      },
      {
        unit: "s/GiB",
        aim: 1.5,
        title: "the rebuild without clients",
        reference: "the disk's sequential speed",
        ours: async () => rebuilds.shift() ?? Number.NaN,
        theirs: async () => diskSeconds,
      },
    ];
    return { comparisons, dispose: () => setup.lab.down() };
  },
};
