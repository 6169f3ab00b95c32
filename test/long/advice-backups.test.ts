// Faults of the backup disk of a used cluster. The advice leads back to health, and to a backup that has every file.
import { afterAll, beforeAll, expect, it } from "vitest";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { type Act, followAdvice, type } from "#test/lab/support/owner/follow-advice.ts";
import { checksumsIn, OwnerCluster, share, target } from "#test/lab/support/owner/owner-cluster.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";

rootSuite("advice about backups", "mounts", () => {
  let owner: OwnerCluster;
  const sh = (script: string): Promise<string> => owner.backupHost.sh(script);

  /** Follows the advice, and then reads the newest backup with restic alone. */
  async function expectBackedUp(repository: string, acts: readonly Act[]): Promise<void> {
    await owner.write(`new-${Object.keys(owner.files).length}`, 8);
    const expected = { ...owner.files };
    await followAdvice(owner, { acts });
    const listing = await sh(`d=$(mktemp -d); trap 'rm -r "$d"' EXIT
      restic -r ${repository} restore latest --no-lock --tag share:${share} --target "$d" >&2
      cd "$(dirname "$(find "$d" -name album-1)")"; find . -type f -name '*.jpg' -exec sha256sum {} +`);
    expect(checksumsIn(listing)).toEqual(expected);
  }

  beforeAll(async () => {
    owner = await OwnerCluster.up("advice-bk", { disks: { n1: [512], n2: [512], n3: [576] } });
  });
  afterAll(() => owner?.down());
  stopAfterFailure();

  // Advice: BACKUP_STOPPED
  it("resumes the backups to a disk that was unmounted", async () => {
    const device = (await sh("findmnt -n -o SOURCE /mnt/usb; umount /mnt/usb")).trim();
    await owner.incidents.only("n1", "BACKUP_STOPPED");
    const mount = () => sh(`mount ${device} /mnt/usb`);
    await expectBackedUp(target.path, [{ when: /mount it again/, does: mount, precedesCommand: true }]);
  });

  // Advice: BACKUP_FAILED
  it("repeats a backup that found its disk full", async () => {
    await owner.write("too-much", 4);
    await sh("fallocate -l $(($(df -B1 --output=avail /mnt/usb | tail -1) - 2000000)) /mnt/usb/films");
    await owner.backupHost.refusal("microceph backup run");
    await owner.incidents.only("n1", "BACKUP_FAILED", "full");
    const free = () => sh("rm /mnt/usb/films");
    await expectBackedUp(target.path, [{ when: /removed the cause/, does: free, precedesCommand: true }]);
  });

  // Advice: BACKUP_CHECK_FAILED
  it("moves the backups from a disk that has damaged them to a new disk", async () => {
    await sh(`
      for pack in ${target.path}/data/*/*; do printf XXXX | dd of="$pack" bs=1 seek=20 conv=notrunc status=none; done
      rm -rf /var/lib/microceph/backup/cache`);
    await owner.backupHost.refusal("microceph backup verify");
    await owner.incidents.only("n1", "BACKUP_CHECK_FAILED", "is damaged");
    const [disk = ""] = await owner.lab.disk("n1", "1G");
    const typeAll: Act = {
      when: /`(.+ add .+?)`.+`(.+ run .+?)`.+`(.+ remove .+?)`/,
      does: async ([, ...commands]) => {
        for (const command of commands)
          await type(owner, command.replace("NAME", "second").replace("PATH", disk));
        await sh(`mkdir /mnt/second; mount ${disk} /mnt/second
          ln -s "$(dirname "$(find /mnt/second -name config)")" /mnt/repository`);
      },
    };
    await expectBackedUp("/mnt/repository", [typeAll]);
    expect(await sh(`ls ${target.path}`)).toContain("config");
  });
});
