import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { CephCommands } from "#ceph/command/commands.ts";
import {
  cephKeyKind,
  type KeyringEntry,
  keyOf,
  osdCapabilities,
  renderKeyring,
} from "#ceph/config/keyring.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import type { CephNode } from "./ceph-node.ts";
import { acceptOlderKeys } from "./renew-key.ts";

const callTimeoutMs = 30_000;

/** The key of a daemon other than a monitor or an OSD. */
export interface OwnKey extends KeyringEntry {
  readonly type: string;
}

/** The keys that this node's managers, metadata servers, gateways and mirror daemons have on disk. */
export async function ownServiceKeys({ daemons }: Pick<CephNode, "daemons">): Promise<OwnKey[]> {
  const keys: OwnKey[] = [];
  for (const { kind, daemon } of daemons.all()) {
    const stored = await daemon.storedKey();
    if (stored && kind.cephx)
      keys.push({ ...stored, type: kind.type, capabilities: kind.cephx.capabilities });
  }
  return keys;
}

/** The keys of this node's OSDs. An OSD is omitted unless Ceph's OSD map lists it with the same number and uuid. */
export async function ownOsdKeys({ deps }: CephNode, ceph: CephCommands): Promise<KeyringEntry[]> {
  const entries: KeyringEntry[] = [];
  const { osds } = await ceph.osdDump({ deadlineMs: callTimeoutMs });
  const registered = new Map(osds.map(({ id, uuid }) => [id, uuid]));
  for (const { osd, uuid } of await listLocalOsds(deps)) {
    if (registered.get(osd) !== uuid) continue;
    const text = await readFile(join(deps.paths.dataDir("osd", osd), "keyring"), "utf8").catch(() => "");
    const key = keyOf(text, `osd.${osd}`);
    if (key !== undefined) entries.push({ entity: `osd.${osd}`, key, capabilities: osdCapabilities });
  }
  return entries;
}

/**
 * Imports these keys into the monitors. Idempotent.
 * @returns the names of their entities
 */
export async function importKeys(ceph: CephCommands, entries: readonly KeyringEntry[]): Promise<string[]> {
  const call = { deadlineMs: callTimeoutMs };
  // Rebuilt monitors may accept only keys of the newer type (`aes256k`). Allow the older type (`aes`) first if one of
  // the imported keys has that type.
  if (entries.some(({ key }) => cephKeyKind(key) === olderKind)) await acceptOlderKeys(ceph, call);
  if (entries.length > 0) await ceph.runWithInput(["auth", "import"], renderKeyring(entries), call);
  return entries.map(({ entity }) => entity);
}

/**
 * Imports the keys of all daemons on this node into rebuilt monitors. Idempotent.
 * @returns the names of their entities
 */
export async function importOwnKeys(node: CephNode, ceph: CephCommands): Promise<string[]> {
  return importKeys(ceph, [...(await ownServiceKeys(node)), ...(await ownOsdKeys(node, ceph))]);
}
