// `backup run` against restic by hand on the same share: a snapshot, a new ceph-fuse mount, and `restic backup`.
import { readFileSync } from "node:fs";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";

/** The share has this many files of 200 KiB. */
const files = Number(process.env.BACKUP_FILES ?? 5000);
const subvolume = "shares photos by-hand --group_name microceph-shares";

const byHand = `
  ceph fs subvolume snapshot create ${subvolume}
  mkdir -p /run/by-hand; ceph-fuse /run/by-hand >/dev/null 2>&1 </dev/null
  restic -q -r /mnt/usb/theirs backup /run/by-hand/volumes/microceph-shares/photos/.snap/by-hand/*/
  umount /run/by-hand; ceph fs subvolume snapshot rm ${subvolume}`;

const emptyRepositories = `
  microceph backup target remove usb 2>/dev/null || true
  rm -rf /mnt/usb/ours /mnt/usb/theirs; restic -q -r /mnt/usb/theirs init
  microceph backup target add usb /mnt/usb/ours
  microceph backup target set --every off --verify-every off --exclude 'fs:*' --exclude cluster`;

export const bench: Bench = {
  name: "backup-restic",
  about: "a full and an incremental backup of a share, against restic by hand, and the daemon's memory",
  runs: 3,
  warmUps: 0,
  async open(say) {
    const lab = await Lab.up("bench-bk", { nodes: 1 });
    const host = new BackupHost(lab, "n1");
    const write = (count: number): Promise<string> =>
      host.inFiles("photos", `head -c ${count * 200}K /dev/urandom | split -b 200K -a 5; sync -f .`);
    try {
      await host.attachDisk(`${Math.ceil(files / 2) + 200}M`);
      await host.sh(`microceph cluster bootstrap; microceph disk add loop,${Math.ceil(files / 2500) + 1}G,3`);
      await host.sh("microceph share create photos");
      await write(files);
    } catch (error) {
      await lab.down();
      throw error;
    }
    const daemonMb = (): number => {
      const daemon = lab
        .processes("n1")
        .find(({ args }) => args.some((one) => /microcephd(?:\.cjs)?$/.test(one)));
      return Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${daemon?.pid}/status`, "utf8"))?.[1]) / 1000;
    };
    const seconds = async (script: string): Promise<number> => {
      const start = performance.now();
      await host.sh(script);
      return (performance.now() - start) / 1000;
    };
    const compared = (title: string, prepare: () => Promise<unknown>): Comparison => ({
      title,
      unit: "s",
      reference: "restic by hand",
      aim: 1.2,
      ours: async () => {
        await prepare();
        const memory = [daemonMb()];
        const timer = setInterval(() => memory.push(daemonMb()), 200);
        const taken = await seconds("microceph backup run").finally(() => clearInterval(timer));
        say(
          `the daemon had ${memory[0]?.toFixed(0)} MB before, and at most ${Math.max(...memory).toFixed(0)} MB`,
        );
        return taken;
      },
      theirs: () => seconds(byHand),
    });
    const comparisons = [
      compared(`full backup of ${files} files`, () => host.sh(emptyRepositories)),
      compared("incremental backup with 2 % of the files changed", () => write(Math.ceil(files / 50))),
    ];
    return { comparisons, dispose: () => lab.down() };
  },
};
