import { randomBytes } from "node:crypto";
import { readdirSync, rmSync } from "node:fs";
import { chmod, link, mkdir, open, stat, unlink } from "node:fs/promises";
import { join } from "node:path";
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from "@libp2p/crypto/keys";
import type { PrivateKey } from "@libp2p/interface";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { isRemnant } from "#files/remnant.ts";
import { type PeerId, peerId } from "#ids/ids.ts";

/** This node's identity: an Ed25519 key that is generated at its first start. */
export interface NodeIdentity {
  readonly peerId: PeerId;
  readonly privateKey: PrivateKey;
}

/**
 * The name of the node's key file in the state directory. It holds libp2p's protobuf encoding in base64, with mode
 * 0600.
 */
export const nodeKeyFile = "node.key";
/** The name of the second copy of the key. Nothing else could replace a damaged key. */
const nodeKeyCopyFile = "node.key.copy";
const ownerOnly = 0o600;

export async function generateIdentity(): Promise<NodeIdentity> {
  return identityOf(await generateKeyPair("Ed25519"));
}

/**
 * Loads the identity from `stateDir`, or creates and durably stores one. Two concurrent starts get the same identity. A
 * damaged key is set aside and restored from its copy. A missing key is not, because deleting the key gives a new
 * identity to a node without a cluster. A member calls `restoreKey` first.
 * @throws STATE_CORRUPT if neither file contains an Ed25519 key. The key is never replaced by a new one automatically,
 *   because the node's cluster would no longer recognise it.
 */
export async function loadOrCreateIdentity(stateDir: string): Promise<NodeIdentity> {
  const [path, copyPath] = [join(stateDir, nodeKeyFile), join(stateDir, nodeKeyCopyFile)];
  const text = (await readFileIfPresent(path)) ?? (await createKey(stateDir, path));
  const copy = await readFileIfPresent(copyPath).catch(() => undefined);
  const [identity, copied] = [parseKey(text), parseKey(copy ?? "")];
  if (identity !== undefined) {
    if (((await stat(path)).mode & 0o077) !== 0) await chmod(path, ownerOnly);
    // A full disk must not keep the node from starting. The next start tries again.
    if (copy !== text) await replaceFile(copyPath, text, copy).catch(() => undefined);
    return identity;
  }
  if (copy === undefined || copied === undefined) {
    throw new MicrocephError("STATE_CORRUPT", `neither ${path} nor its copy contains a valid node key`, {
      data: { path },
      hint: lostKeyHint(stateDir),
    });
  }
  await replaceFile(path, copy, text);
  return copied;
}

/** Covers every size of cluster, because a node without its key cannot ask the other members for their state. */
export function lostKeyHint(stateDir: string): string {
  return [
    "No backup of the cluster contains this key. If you have a copy of the file, put it back, and restart microcephd. Otherwise this host must become a new node.",
    "If this host is the cluster's only voter, as the first of one or two members is, copy your data elsewhere now, while Ceph still runs. After a reboot, such a cluster stays offline until you restore a backup of its configuration.",
    `To make this host a new node, run \`mv ${stateDir} ${stateDir}.damaged\` and reboot. Do not delete that directory, because it holds the monitor's database and any loop disks. The data disks are not changed.`,
    "If the remaining voters then have no quorum, run `microceph cluster recover --dry-run` on one of them, and recover the cluster as that command describes.",
    "Once the cluster has a quorum, admit the node, and run `microceph cluster take-back NODE` on another member to use the data disks again.",
    "If no voter remains, run `microceph cluster restore FILE --passphrase-file PASSPHRASE_FILE` on this host instead. That command prints the next steps.",
  ].join(" ");
}

/** A file in the state directory that holds a valid key. */
export interface StoredKey {
  readonly path: string;
  readonly text: string;
  readonly identity: NodeIdentity;
}

/** Searches the key file, then its copy and the keys that were set aside, for the key of `peer`. */
export async function findKey(stateDir: string, peer: PeerId): Promise<StoredKey | undefined> {
  for (const name of [nodeKeyFile, ...spareKeyFiles(stateDir)]) {
    const path = join(stateDir, name);
    const text = (await readFileIfPresent(path).catch(() => undefined)) ?? "";
    const identity = parseKey(text);
    if (identity?.peerId === peer) return { path, text, identity };
  }
  return undefined;
}

/** Whether the key file exists, but holds no valid key. */
export async function isKeyDamaged(stateDir: string): Promise<boolean> {
  const text = await readFileIfPresent(join(stateDir, nodeKeyFile));
  return text !== undefined && parseKey(text) === undefined;
}

/** Makes `key` the node's key. Another key in the key file is set aside. */
export async function restoreKey(stateDir: string, key: StoredKey): Promise<void> {
  const path = join(stateDir, nodeKeyFile);
  await replaceFile(path, key.text, await readFileIfPresent(path));
}

/** Deletes the key, its copy and all keys that were set aside, so that the next start creates a new one. */
export function discardIdentity(stateDir: string): void {
  for (const name of [...spareKeyFiles(stateDir), nodeKeyFile]) rmSync(join(stateDir, name), { force: true });
}

function spareKeyFiles(stateDir: string): string[] {
  return readdirSync(stateDir).filter((name) => name.startsWith(`${nodeKeyFile}.`));
}

/** Returns the content of the key file, which a concurrent start may have created first. */
async function createKey(stateDir: string, path: string): Promise<string> {
  await mkdir(stateDir, { recursive: true, mode: 0o700 });
  const { privateKey } = await generateIdentity();
  const text = `${Buffer.from(privateKeyToProtobuf(privateKey)).toString("base64")}\n`;
  return (await createFile(stateDir, path, text)) ? text : ((await readFileIfPresent(path)) ?? "");
}

/** Replaces a file. Its former content is kept under another name, unless the new content includes all of it. */
async function replaceFile(path: string, text: string, former: string | undefined): Promise<void> {
  if (former !== undefined && !isRemnant(former, text)) await link(path, `${path}.aside-${Date.now()}`);
  await writeFileAtomic(path, text, ownerOnly);
}

/** Creates the file atomically by hard-linking a synced temporary file. Returns false if the file already exists. */
async function createFile(directory: string, path: string, text: string): Promise<boolean> {
  const temporary = `${path}.${randomBytes(6).toString("hex")}.tmp`;
  try {
    const file = await open(temporary, "wx", ownerOnly);
    try {
      await file.chmod(ownerOnly);
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await link(temporary, path);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EEXIST") return false;
    if (code === "ENOSPC" || code === "EDQUOT") {
      throw new MicrocephError("DISK_FULL", `no free space to write ${path}`, {
        data: { path },
        cause: error,
      });
    }
    throw error;
  } finally {
    await unlink(temporary).catch(() => undefined);
    await syncDirectory(directory);
  }
}

function parseKey(text: string): NodeIdentity | undefined {
  try {
    const key = privateKeyFromProtobuf(Buffer.from(text.trim(), "base64"));
    return key.type === "Ed25519" ? identityOf(key) : undefined;
  } catch {
    return undefined;
  }
}

function identityOf(privateKey: PrivateKey): NodeIdentity {
  return { peerId: peerId(peerIdFromPrivateKey(privateKey).toString()), privateKey };
}
