import { mkdir, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { readFileIfPresent, writeFileAtomic } from "#files/atomic-file.ts";
import { isDamagedText } from "#files/remnant.ts";
import type { CephPaths } from "./ceph-paths.ts";
import { adminCapabilities, renderKeyring } from "./keyring.ts";

/** Write a file only when its content differs; returns whether it was written. Atomic. */
export async function writeIfChanged(path: string, content: string, mode: number): Promise<boolean> {
  if ((await readFileIfPresent(path)) === content) return false;
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  await writeFileAtomic(path, content, mode);
  return true;
}

/** Write `ceph.conf` (0644) when it changed. */
export function writeCephConf(paths: CephPaths, text: string): Promise<boolean> {
  return writeIfChanged(paths.cephConf, text, 0o644);
}

/** Writes the key of `client.admin` (mode 0600) under both file names that tools expect. */
export async function writeAdminKeyring(paths: CephPaths, key: string): Promise<boolean> {
  const text = adminKeyring(key);
  const first = await writeIfChanged(paths.adminKeyring, text, 0o600);
  const second = await writeIfChanged(paths.cephKeyring, text, 0o600);
  return first || second;
}

function adminKeyring(key: string): string {
  return renderKeyring([{ entity: "client.admin", key, capabilities: adminCapabilities }]);
}

/** Whether `ceph.conf` or a keyring of `client.admin` is missing or damaged. An edit by hand is no damage. */
export async function isConfDamaged(paths: CephPaths, conf: string, adminKey: string): Promise<boolean> {
  for (const path of [paths.cephConf, paths.adminKeyring, paths.cephKeyring]) {
    const text = (await readFileIfPresent(path)) ?? "";
    const expected = path === paths.cephConf ? conf : adminKeyring(adminKey);
    // At boot the host may lack its address, and `conf` then differs from what was written.
    if (isDamagedText(text, expected) || (!text.endsWith("\n") && text.length < expected.length)) return true;
  }
  return false;
}

/** Deletes the keyrings of `client.admin`. Idempotent. */
export async function removeAdminKeyring(paths: CephPaths): Promise<void> {
  for (const path of [paths.adminKeyring, paths.cephKeyring]) await rm(path, { force: true });
}
