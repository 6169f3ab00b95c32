import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { LabError } from "../lab/lab-error.ts";
import { run } from "../lab/run.ts";
import { treesDirectory } from "../lab/trees.ts";
import type { GuestArchitecture } from "./qemu.ts";

/** What an image contains in addition to Debian 13's kernel, systemd and basic network tools. */
export interface ImageRecipe {
  /** The name in the cache. An image replaces the previous image of that name. */
  readonly name: string;
  /** The default is amd64. The setup of an arm64 image runs under qemu-user. */
  readonly architecture?: GuestArchitecture;
  /** Packages of Debian 13, installed without their recommendations. */
  readonly packages: readonly string[];
  /** Files or directories to copy: the key is the absolute path in the guest, and the value is the path on the host. */
  readonly files?: Readonly<Record<string, string>>;
  /**
   * A shell script that runs in the image after the files are copied. It runs in a chroot at the host's speed and
   * starts no services. It can reach Debian's archive after `apt-get update`.
   */
  readonly setup?: string;
}

/** A stock client of RBD, CephFS and NFS. */
export const clientRecipe: ImageRecipe = {
  name: "client",
  packages: ["ceph-common", "nfs-common", "qemu-utils", "qemu-block-extra"],
};

/** A stock client of SMB and NFS shares that resolves `.local` names, as a Linux desktop does. */
export const shareClientRecipe: ImageRecipe = {
  name: "share-client",
  packages: ["cifs-utils", "nfs-common", "avahi-daemon", "avahi-utils", "libnss-mdns"],
};

/** A stock client of SMB and NFS shares with programs that people run on their files. */
export const workstationRecipe: ImageRecipe = {
  name: "workstation",
  packages: ["cifs-utils", "nfs-common", "rsync", "git", "sqlite3", "python3"],
};

/** The client `shareClientRecipe` with the kernel of Debian's backports, which is Linux 7.0 or later. */
export const recentShareClientRecipe: ImageRecipe = {
  ...shareClientRecipe,
  name: "recent-share-client",
  setup: `sed -n '1s/ trixie / trixie-backports /p' /etc/apt/sources.list >/etc/apt/sources.list.d/backports.list
    stock=$(ls /boot/vmlinuz-* /boot/initrd.img-*)
    apt-get update
    apt-get install --yes --no-install-recommends --target-release trixie-backports linux-image-amd64
    rm $stock`,
};

const builder = join(import.meta.dirname, "image.sh");
const builderInputs = [
  builder,
  ...["agent.sh", "agent.service"].map((name) => join(import.meta.dirname, name)),
];

/** Builds the image unless the cache has it. Returns the directory that contains `root.img`, `vmlinuz` and `initrd`. */
export async function buildImage(recipe: ImageRecipe): Promise<string> {
  const { name, architecture = "amd64", packages, setup = "" } = recipe;
  const files = Object.entries(recipe.files ?? {});
  if (!/^[a-z0-9-]+$/.test(name)) {
    throw new LabError("USAGE", `the name of an image consists of a-z, 0-9 and "-", but "${name}" does not`);
  }
  for (const [guest, host] of files) {
    if (!guest.startsWith("/")) throw new LabError("USAGE", `the guest path "${guest}" is not absolute`);
    if (!existsSync(host))
      throw new LabError("USAGE", `${host}, a file of the image ${name}, does not exist`);
  }
  const inputs = [...builderInputs, ...files.map(([, host]) => host)];
  const stamp = digest(
    JSON.stringify([architecture, packages, setup, files.map(([guest]) => guest), inputs.map(contentDigest)]),
  );
  const paths = files.flatMap(([guest, host]) => [host, guest]);
  await run("sh", [builder, name, stamp, architecture, packages.join(" "), setup, ...paths], {
    deadlineMs: 30 * 60_000,
  });
  return join(treesDirectory(), `vm-image-${name}`);
}

function digest(data: string | Buffer): string {
  return createHash("sha256").update(data).digest("hex");
}

function contentDigest(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return "dangling link";
  if (!stats.isDirectory()) return digest(readFileSync(path));
  const entries = readdirSync(path).sort();
  return digest(JSON.stringify(entries.map((entry) => [entry, contentDigest(join(path, entry))])));
}
