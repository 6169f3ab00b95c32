import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";
import { DebianMachine } from "#scripts/vm/debian-machine.ts";
import type { ImageRecipe } from "#scripts/vm/image.ts";
import { emptyDisk, isolatedSetup } from "#test/vm/support/isolated-machine.ts";
import { protectedDataPackages } from "#test/vm/support/protected-data.ts";
import { builtSnap, standInSnaps } from "./built-snap.ts";
import { packRebuiltSnap } from "./rebuilt-snap.ts";

/** The guest's directory with `microceph.snap`, `rebuilt.snap`, `snapd.snap`, `core24.snap` and `ceph-extra.conf`. */
export const delivery = "/srv/delivery";

const image: ImageRecipe = {
  name: "snap",
  packages: ["apparmor", "curl", "nfs-common", "snapd", ...protectedDataPackages],
  setup: `${isolatedSetup}
    mkdir ${delivery}
    echo '/dev/vdb ${delivery} ext4 ro 0 0' >>/etc/fstab`,
};

/** Start a Debian 13 machine with snapd and AppArmor. Its empty disks are /dev/disk/by-id/virtio-NAME. */
export async function startSnapdMachine(dir: string, emptyDisks: readonly string[]): Promise<DebianMachine> {
  const machine = new DebianMachine(dir);
  const disk = (name: string): string => join(dir, `${name}.img`);
  if (!machine.exists()) {
    const files = join(dir, "delivery");
    mkdirSync(files, { recursive: true });
    copyFileSync(builtSnap(), join(files, "microceph.snap"));
    await packRebuiltSnap(join(files, "rebuilt.snap"));
    for (const file of [...standInSnaps(), join(checkout, "scripts/vm/ceph-extra.conf")]) {
      copyFileSync(file, join(files, basename(file)));
    }
    execFileSync("mkfs.ext4", ["-q", "-d", files, disk("delivery"), "2G"]);
    rmSync(files, { recursive: true });
  }
  const disks = [disk("delivery"), ...emptyDisks.map((name) => emptyDisk(dir, name))];
  await machine.up({ name: "v1", image, disks, memoryMiB: 5120, processors: 2 });
  return machine;
}

/** Returns the log lines of what AppArmor and seccomp have refused the snap since the guest wrote the file `marker`. */
export async function denials(machine: DebianMachine, marker: string): Promise<string[]> {
  const log = await machine.ok(
    `journalctl -o cat --since @$(stat -c %.6Y ${marker}) _TRANSPORT=kernel + _TRANSPORT=audit | grep -E 'apparmor="DENIED"|type=1326|^SECCOMP' |
      grep -E '(profile|subj)="?snap\\.microceph' |
      sed -E 's/audit\\([^)]*\\)//; s/ pid=[0-9]+//; s/ ip=\\S+//; s,/proc/[0-9]+/,/proc/PID/,' | sort -u`,
  );
  return log.split("\n").filter((line) => line !== "");
}

/** Shortens a denial to a form such as `open /etc/resolv.conf r` or `syscall 425`. */
export function summaryOf(denial: string): string {
  const field = (name: string): string[] => new RegExp(` ${name}="?([^" ]+)`).exec(denial)?.slice(1) ?? [];
  // These denials say little without the program that caused them.
  const program = /capname|hook\.remove/.test(denial) ? ["comm"] : [];
  const names = ["operation", "name", "capname", "denied_mask", ...program];
  return (denial.includes("DENIED") ? names.flatMap(field) : ["syscall", ...field("syscall")]).join(" ");
}
