import { randomBytes, randomUUID } from "node:crypto";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setupHash, setupLinkFile } from "#state/setup-link.ts";
import { efiPartition } from "./layout.ts";
import { mount, run } from "./system.ts";

/** What distinguishes one installed machine from the others. */
export interface Identity {
  readonly name: string;
  readonly setupSecret: string;
  /** The lines of root's `authorized_keys`. Without a key, no SSH server runs. */
  readonly sshKeys: readonly string[];
}

interface Target {
  /** The path of the system partition. */
  readonly partition: string;
  /** The file that receives the contents of the EFI partition. */
  readonly efiImage: string;
  /** The disk's logical sector size, which the firmware expects the EFI partition to use. */
  readonly sectorBytes: string;
}

/** Copies the stick's own tree to the system partition, and makes a bootable system of it. */
export async function writeSystem(
  { partition, efiImage, sectorBytes }: Target,
  identity: Identity,
  report: (step: string) => void,
): Promise<void> {
  const [systemId, efiId] = [randomUUID(), randomBytes(4).toString("hex").toUpperCase()];
  report("Step 2 of 4: copying the system, which takes a few minutes");
  {
    // A bind mount shows the tree without /dev, /proc and the other mounts.
    await using tree = await mount("/", "/run/tree", "--bind");
    await run("mkfs.ext4", ["-q", "-F", "-U", systemId, "-d", tree.path, partition]);
  }
  report("Step 3 of 4: configuring the system");
  // GRUB names the root by its UUID only if udev has created the link for that UUID.
  await run("udevadm", ["trigger", "--settle", partition]);
  await rm(efiImage, { force: true });
  await run("mkfs.vfat", [
    "-F32",
    "-S",
    sectorBytes,
    "-i",
    efiId,
    "-C",
    efiImage,
    `${efiPartition.bytes / 1024}`,
  ]);

  await using mounts = new AsyncDisposableStack();
  const root = mounts.use(await mount(partition, "/run/new-system")).path;
  mounts.use(await mount(efiImage, join(root, "boot/efi"), "-o", "loop"));
  for (const path of ["/dev", "/proc", "/sys"]) mounts.use(await mount(path, join(root, path), "--bind"));
  const write = (path: string, ...lines: readonly string[]): Promise<void> =>
    writeFile(join(root, path), lines.map((line) => `${line}\n`).join(""));
  const runInside = (...command: readonly string[]): Promise<string> => run("chroot", [root, ...command]);

  await rm(join(root, import.meta.dirname), { recursive: true });
  await write("etc/hostname", identity.name);
  await write("etc/machine-id", randomUUID().replaceAll("-", ""));
  await write(
    "etc/fstab",
    `UUID=${systemId} / ext4 errors=remount-ro 0 1`,
    `UUID=${efiId.slice(0, 4)}-${efiId.slice(4)} /boot/efi vfat umask=0077,nofail 0 2`,
  );
  await mkdir(join(root, "var/lib/microceph"), { recursive: true });
  await write(`var/lib/microceph/${setupLinkFile}`, setupHash(identity.setupSecret));
  if (identity.sshKeys.length > 0) {
    await mkdir(join(root, "root/.ssh"), { recursive: true, mode: 0o700 });
    await write("root/.ssh/authorized_keys", ...identity.sshKeys);
    await runInside("ssh-keygen", "-A");
    await runInside("systemctl", "enable", "ssh.service");
  }
  // The loader for removable media also starts where the firmware has lost or refused its entry.
  await runInside(
    "grub-install",
    "--target=x86_64-efi",
    "--uefi-secure-boot",
    "--force-extra-removable",
    "--no-nvram",
  );
  await runInside("update-grub");
  // The stick's menu searches for this file.
  await write("boot/efi/EFI/debian/microceph", identity.name);
}
