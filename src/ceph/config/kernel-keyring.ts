import { release } from "node:os";
import { join } from "node:path";
import type { CephPaths } from "./ceph-paths.ts";

/**
 * What the kernel's Ceph client is used for: mapping RBD images and mounting CephFS. Each member has a separate Ceph
 * key for each of the two purposes.
 */
export const kernelUses = ["rbd", "cephfs"] as const;
export type KernelUse = (typeof kernelUses)[number];

/**
 * The tags cover pools that are created later, so a new pool needs no change of the key. The MDS flag `f` allows
 * snapshots in a full cluster.
 */
export const kernelCapabilities = {
  rbd: { mon: "profile rbd", osd: "allow rwx tag rbd *=*" },
  cephfs: { mon: "allow r", mds: "allow rwfps", osd: "allow rw tag cephfs data=*" },
} as const;

/** Linux accepts `aes256k` keys from version 7.0 on. */
export function kernelNeedsOlderKey(): boolean {
  return Number.parseInt(release(), 10) < 7;
}

export function kernelEntity(use: KernelUse, handle: string): string {
  return `client.kernel-${use}-${handle}`;
}

/**
 * The path of the keyring that this node's kernel client uses. The option `keyring` in our `ceph.conf` and the script
 * packaging/deb/ceph-tool both depend on this naming scheme.
 */
export function kernelKeyring(paths: Pick<CephPaths, "conf">, use: KernelUse, handle: string): string {
  return join(paths.conf, `ceph.${kernelEntity(use, handle)}.keyring`);
}
