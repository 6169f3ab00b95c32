import { rm } from "node:fs/promises";
import { join } from "node:path";
import { readFileIfPresent } from "#files/atomic-file.ts";
import { listIfPresent } from "#files/if-present.ts";
import { isRemnant } from "#files/remnant.ts";
import type { CephPaths } from "./ceph-paths.ts";
import { configText } from "./config-text.ts";
import { type KeyringEntry, renderKeyring } from "./keyring.ts";
import { writeIfChanged } from "./write-conf.ts";

type Paths = Pick<CephPaths, "conf">;

/** This first line distinguishes our files from an administrator's files. */
const head = "# Written by microcephd for an imported site; changes here are overwritten.";

/** Names of the sites whose files we wrote. */
async function remoteConfs({ conf }: Paths): Promise<string[]> {
  const names: string[] = [];
  for (const file of await listIfPresent(conf)) {
    const name = /^([a-z0-9]+)\.conf$/.exec(file)?.[1];
    if (name !== undefined && (await readFileIfPresent(join(conf, file)))?.startsWith(head)) names.push(name);
  }
  return names;
}

/**
 * Writes the configuration and keyring that `ceph --cluster NAME` reads.
 * @returns false if files that we did not write have these names; they are left unchanged
 */
export async function writeRemoteConf(
  paths: Paths,
  name: string,
  site: { readonly fsid: string; readonly monHost: string; readonly keys: readonly KeyringEntry[] },
): Promise<boolean> {
  const [conf, keyring] = [join(paths.conf, `${name}.conf`), join(paths.conf, `${name}.keyring`)];
  const options = [
    `fsid = ${site.fsid}`,
    `mon host = ${site.monHost}`,
    `keyring = ${keyring},/etc/ceph/${name}.keyring`,
  ];
  const [confText, keyringText] = [configText([head, "[global]", ...options]), renderKeyring(site.keys)];
  // Damage can remove the first line. The files are still replaced if they hold nothing except parts of their content.
  const holdsMore = async (path: string, whole: string): Promise<boolean> => {
    const text = (await readFileIfPresent(path)) ?? "";
    return text !== whole && !isRemnant(text, whole);
  };
  const isOurs = (await remoteConfs(paths)).includes(name);
  if (!isOurs && ((await holdsMore(conf, confText)) || (await holdsMore(keyring, keyringText)))) return false;
  // The configuration file is written before the keyring and removed after it, because the configuration's first line
  // is what marks both files as ours.
  await writeIfChanged(conf, confText, 0o644);
  await writeIfChanged(keyring, keyringText, 0o600);
  return true;
}

/** Removes our files for all sites except those in `kept`. Idempotent. */
export async function removeRemoteConfs(paths: Paths, kept: readonly string[] = []): Promise<void> {
  for (const name of await remoteConfs(paths)) {
    if (kept.includes(name)) continue;
    for (const kind of ["keyring", "conf"]) await rm(join(paths.conf, `${name}.${kind}`), { force: true });
  }
}
