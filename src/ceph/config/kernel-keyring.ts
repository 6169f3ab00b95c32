import { join } from "node:path";
import type { CephPaths } from "./ceph-paths.ts";

/**
 * What the kernel's Ceph client is used for: mapping RBD images and mounting CephFS. Each member has a separate Ceph
 * key for each of the two purposes.
 */
export const kernelUses = ["rbd", "cephfs"] as const;
export type KernelUse = (typeof kernelUses)[number];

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
