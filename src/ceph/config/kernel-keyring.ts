import { join } from "node:path";
import type { CephPaths } from "./ceph-paths.ts";

/** A member's kernel has one key for mapping images and another for mounting file systems. */
export const kernelUses = ["rbd", "cephfs"] as const;
export type KernelUse = (typeof kernelUses)[number];

export function kernelEntity(use: KernelUse, handle: string): string {
  return `client.kernel-${use}-${handle}`;
}

/** Our `ceph.conf` names this path for every entity. packaging/deb/ceph-tool depends on it, too. */
export function kernelKeyring(paths: Pick<CephPaths, "conf">, use: KernelUse, handle: string): string {
  return join(paths.conf, `ceph.${kernelEntity(use, handle)}.keyring`);
}
