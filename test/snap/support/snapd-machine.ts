import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { checkout } from "../../../scripts/lab/layout.ts";
import { DebianMachine } from "../../../scripts/vm/debian-machine.ts";
import type { ImageRecipe } from "../../../scripts/vm/image.ts";
import { builtSnap, standInSnaps } from "./built-snap.ts";
import { packRebuiltSnap } from "./rebuilt-snap.ts";

/** The guest's address. Its network is a dummy interface, so nothing leaves the guest. */
export const address = "10.9.0.1";

/** The guest's directory with `microceph.snap`, `rebuilt.snap`, `snapd.snap`, `core24.snap` and `ceph-extra.conf`. */
export const delivery = "/srv/delivery";

const image: ImageRecipe = {
  name: "snap",
  packages: ["apparmor", "curl", "nfs-common", "snapd"],
  setup: `
    printf '[NetDev]\\nName=eth0\\nKind=dummy\\n' >/etc/systemd/network/eth0.netdev
    printf '[Match]\\nName=eth0\\n[Link]\\nMulticast=yes\\n[Network]\\nAddress=${address}/24\\n' >/etc/systemd/network/eth0.network
    mkdir ${delivery}
    echo '/dev/vdb ${delivery} ext4 ro 0 0' >>/etc/fstab
    # By default the kernel drops most audit messages of a burst.
    echo kernel.printk_ratelimit=0 >/etc/sysctl.d/audit.conf`,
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
    for (const name of emptyDisks) {
      writeFileSync(disk(name), "");
      truncateSync(disk(name), 8 * 2 ** 30);
    }
  }
  await machine.up({ name: "v1", image, disks: ["delivery", ...emptyDisks].map(disk), memoryMiB: 5120 });
  return machine;
}

/** What AppArmor and seccomp have refused the snap since the guest's file `marker` was written, as sorted lines such as `open /dev/sr0 r`. */
export async function denials(machine: DebianMachine, marker: string): Promise<string[]> {
  const log = await machine.ok(
    `journalctl -o cat --since @$(stat -c %Y ${marker}) _TRANSPORT=kernel + _TRANSPORT=audit | grep -E 'apparmor="DENIED"|type=1326|^SECCOMP' |
      grep -E '(profile|subj)="?snap\\.microceph' |
      sed -E 's/audit\\([^)]*\\)//; s/ pid=[0-9]+//; s/ ip=\\S+//; s,/proc/[0-9]+/,/proc/PID/,' | sort -u`,
  );
  const described = log
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => {
      const field = (name: string): string[] => new RegExp(` ${name}="?([^" ]+)`).exec(line)?.slice(1) ?? [];
      const names = ["operation", "name", "capname", "denied_mask"];
      return (line.includes("DENIED") ? names.flatMap(field) : ["syscall", ...field("syscall")]).join(" ");
    });
  return [...new Set(described)].sort();
}
