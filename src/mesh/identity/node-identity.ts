import { randomBytes } from "node:crypto";
import { unlinkSync } from "node:fs";
import { chmod, link, mkdir, open, stat, unlink } from "node:fs/promises";
import { join } from "node:path";
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from "@libp2p/crypto/keys";
import type { PrivateKey } from "@libp2p/interface";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { readFileIfPresent, syncDirectory } from "../../files/atomic-file.ts";
import { type PeerId, peerId } from "../../ids/ids.ts";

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
const ownerOnly = 0o600;

export async function generateIdentity(): Promise<NodeIdentity> {
  return identityOf(await generateKeyPair("Ed25519"));
}

/**
 * Loads the identity from `stateDir`, or creates and durably stores one. Two concurrent starts get the same identity.
 * @throws STATE_CORRUPT if the file does not contain an Ed25519 key. The key is never replaced automatically, because
 *   the node's cluster would no longer recognise it.
 */
export async function loadOrCreateIdentity(stateDir: string): Promise<NodeIdentity> {
  const path = join(stateDir, nodeKeyFile);
  const stored = await readFileIfPresent(path);
  if (stored !== undefined) {
    if (((await stat(path)).mode & 0o077) !== 0) await chmod(path, ownerOnly);
    return parseKey(stored, path);
  }
  await mkdir(stateDir, { recursive: true, mode: 0o700 });
  const identity = await generateIdentity();
  const text = `${Buffer.from(privateKeyToProtobuf(identity.privateKey)).toString("base64")}\n`;
  if (await createFile(stateDir, path, text)) return identity;
  const other = await readFileIfPresent(path);
  return parseKey(other ?? "", path);
}

/** Deletes the key, so that the next start creates a new one. */
export function discardIdentity(stateDir: string): void {
  unlinkSync(join(stateDir, nodeKeyFile));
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

function parseKey(text: string, path: string): NodeIdentity {
  try {
    const key = privateKeyFromProtobuf(Buffer.from(text.trim(), "base64"));
    if (key.type !== "Ed25519") throw new TypeError(`a key of type ${key.type}`);
    return identityOf(key);
  } catch (error) {
    throw new MicrocephError("STATE_CORRUPT", `${path} does not contain a valid node key`, {
      data: { path },
      cause: error,
    });
  }
}

function identityOf(privateKey: PrivateKey): NodeIdentity {
  return { peerId: peerId(peerIdFromPrivateKey(privateKey).toString()), privateKey };
}
