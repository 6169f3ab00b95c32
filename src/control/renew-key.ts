import { hash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { z } from "zod";
import { isRefusal } from "#ceph/command/arguments.ts";
import { ciphersOf, keyHolders, readCiphers, setCiphers } from "#ceph/command/ciphers.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { cephKeyKind, isCephKey, makeCephKey, renderKeyring } from "#ceph/config/keyring.ts";
import { daemonReadable } from "#ceph/daemons/accounts.ts";
import { makeKeyLike } from "#ceph/daemons/key-kind.ts";
import { prepareHostedDaemon } from "#ceph/daemons/keyed-daemon.ts";
import { isBootstrapKey, olderKind } from "#ceph/plan/key-renewal.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { writeFileAtomic } from "#files/atomic-file.ts";
import type { OsdId } from "#ids/ids.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { CephNode } from "./ceph-node.ts";

const callTimeoutMs = 30_000;
const probeTimeoutMs = 5_000;

const entrySchema = z
  .array(z.object({ key: z.string().refine(isCephKey), caps: z.record(z.string(), z.string()).default({}) }))
  .length(1)
  .transform(([entry]) => entry as NonNullable<typeof entry>);
type AuthEntry = z.output<typeof entrySchema>;

/** An entity's key and capabilities. Throws CEPH_REFUSED with ENOENT. */
export async function authEntry(
  ceph: Pick<CephCommands, "run">,
  entity: string,
  call: CallOptions,
): Promise<AuthEntry> {
  return parseAnswer("auth get", entrySchema, await ceph.run(["auth", "get", entity], call));
}

/** The key of an entity. Throws CEPH_REFUSED with ENOENT. */
export async function authKey(
  ceph: Pick<CephCommands, "run">,
  entity: string,
  call: CallOptions,
): Promise<string> {
  return (await authEntry(ceph, entity, call)).key;
}

/** Identifies a key without revealing it. */
export const keyDigest = (key: string): string => hash("sha256", key);

/** A job's durable record of the keys that it replaces. */
export interface FormerKeys {
  /** The digest of each entity's key before the job changed it. */
  readonly digests: Readonly<Record<string, string>>;
  remember(digests: Record<string, string>): void;
}

/**
 * Replaces a key once with one of the preferred type, also if a reply is lost. With `formerKeys`, that also holds after
 * a crash. The capabilities are kept.
 * @returns the key
 */
export async function renewEntity(
  ceph: CephCommands,
  entity: string,
  call: CallOptions & { readonly timeoutMs?: number },
  formerKeys?: FormerKeys,
): Promise<string> {
  const former = await untilAnswered(() => authEntry(ceph, entity, call), call);
  const digest = keyDigest(former.key);
  if ((formerKeys?.digests[entity] ?? digest) !== digest) return former.key;
  formerKeys?.remember({ ...formerKeys.digests, [entity]: digest });
  const replace = async (): Promise<string> => {
    try {
      await ceph.run(["auth", "rotate", entity], call);
    } catch (error) {
      // Monitors before Ceph 18 do not have this command.
      if (!isRefusal(error, "EINVAL")) throw error;
      const entry = { entity, key: makeKeyLike(former.key), capabilities: former.caps };
      await ceph.runWithInput(["auth", "import"], renderKeyring([entry]), call);
    }
    return authKey(ceph, entity, call);
  };
  const readOutcome = async (): Promise<string | undefined> => {
    const key = await authKey(ceph, entity, call);
    return key === former.key ? undefined : key;
  };
  return untilAnswered(replace, { ...call, readOutcome });
}

/**
 * Replaces the `client.bootstrap-*` keys, because whoever knows them can create keys for daemons. The new keys are not
 * distributed, because no daemon needs them.
 */
export async function renewBootstrapKeys(
  ceph: CephCommands,
  call: CallOptions,
  formerKeys?: FormerKeys,
): Promise<void> {
  for (const { entity } of await keyHolders(ceph, call)) {
    if (isBootstrapKey(entity)) await renewEntity(ceph, entity, call, formerKeys);
  }
}

/**
 * Replaces the key of one of this node's daemons, in the monitors and in the daemon's keyring. The caller restarts the
 * daemon. The call retries for as long as the monitors do not answer. It must not give up, because the monitors may
 * already have replaced the key, and the daemon could not reconnect with its old key. Throws NOT_FOUND.
 */
export async function renewKey(
  node: CephNode,
  daemon: string | OsdId,
  signal: AbortSignal,
  formerKeys?: FormerKeys,
): Promise<void> {
  const entity = await localEntity(node, daemon);
  const forever = Number.POSITIVE_INFINITY;
  const wait = { deadlineMs: forever, intervalMs: 1_000, signal };
  const ceph = await waitUntil("access to Ceph", async () => node.commands ?? undefined, wait);
  const call = { deadlineMs: callTimeoutMs, signal, timeoutMs: forever };
  const key = await renewEntity(ceph, entity, call, formerKeys);
  await storeKey(node, daemon, { entity, key });
}

/** Writes the keyring that a daemon of this node reads at its start. */
export async function storeKey(
  { deps, handle }: Pick<CephNode, "deps" | "handle">,
  daemon: string | OsdId,
  { entity, key }: { readonly entity: string; readonly key: string },
): Promise<void> {
  if (typeof daemon === "number") {
    await writeFileAtomic(
      join(deps.paths.dataDir("osd", daemon), "keyring"),
      renderKeyring([{ entity, key }]),
      daemonReadable,
    );
  } else await prepareHostedDaemon(deps, daemon, { handle, key, entity });
}

async function localEntity({ kinds, daemons, handle }: CephNode, daemon: string | OsdId): Promise<string> {
  if (typeof daemon === "number") return `osd.${daemon}`;
  const kind = kinds.daemon(daemon);
  const entity = kind.cephx?.entity({ type: daemon, handle }) ?? (await daemons.of(kind).storedKey())?.entity;
  if (entity === undefined)
    throw new MicrocephError("NOT_FOUND", `${handle} has no ${kind.title} with a Ceph key.`);
  return entity;
}

/**
 * Returns a generator of keys of the type that the monitors prefer. If they do not answer, it uses the type of the
 * `client.admin` key.
 */
export async function keyMaker({ commands, access }: CephNode): Promise<() => string> {
  const ciphers = await commands
    ?.run(["mon", "dump"], { deadlineMs: probeTimeoutMs })
    .then(readCiphers)
    .catch(() => null);
  const kind = ciphers?.preferred === "aes256k" ? ciphers.preferred : cephKeyKind(access?.adminKey);
  return () => makeCephKey(randomBytes, Date.now(), kind);
}

/** Makes the monitors also accept keys of the older type, if they support both types. Idempotent. */
export async function acceptOlderKeys(ceph: CephCommands, call: CallOptions): Promise<void> {
  const ciphers = await ciphersOf(ceph, call);
  if (ciphers === null || ciphers.allowed.includes(olderKind)) return;
  const value = [olderKind, ...ciphers.allowed].join(",");
  await setCiphers(ceph, "auth_allowed_ciphers", value, call);
}
