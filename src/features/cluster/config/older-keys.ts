import { hash } from "node:crypto";
import { tolerate } from "#ceph/command/arguments.ts";
import { ciphersOf, olderKeyHolders, setCiphers } from "#ceph/command/ciphers.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { changeMute, olderKeyHealth } from "#ceph/command/key-health.ts";
import { whileRefused } from "#ceph/command/while-refused.ts";
import { cephKeyKind } from "#ceph/config/keyring.ts";
import { planMutes } from "#ceph/plan/key-mutes.ts";
import { newerKind, olderClients, olderKind } from "#ceph/plan/key-renewal.ts";
import { hasOlderCipher } from "#control/monitors/origin.ts";
import { acceptOlderKeys, authKey } from "#control/renew-key.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type {
  KnowsMembers,
  KnowsServices,
  ReadsDocument,
  ReadsJournal,
  RunsCephCommands,
  WritesDocument,
} from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import { recordRevocation } from "./revoked-keys.ts";

export interface ClientKeySpec {
  /** The full name, such as `client.laptop`. */
  readonly entity: string;
  /** Capabilities by service, such as `{ mon: "profile rbd" }`. */
  readonly caps: Readonly<Record<string, string>>;
  /** Create an `aes` key, which kernels before Linux 7.0 and Ceph 18 clients need. */
  readonly older: boolean;
}

/** The document has one setting for each chosen older key. The name holds a hash of the entity, the value the entity. */
const choicePrefix = "older-key.";
/** Monitors allow the creation of older keys from their next tick on, about five seconds later (Ceph issue 80997). */
const allowTimeoutMs = 30_000;

type KeyIssuer = KnowsMembers &
  WritesDocument &
  KnowsServices &
  RunsCephCommands &
  Pick<MemberContext, "cephView">;

/** The clients for which the operator chose an older key. */
export function chosenOlderKeys({ document }: ReadsDocument): string[] {
  return Object.entries(document.view().settings)
    .flatMap(([name, entity]) => (name.startsWith(choicePrefix) ? [entity] : []))
    .sort();
}

/** Records or withdraws the operator's choice of an older key for a client. Idempotent. */
export function recordOlderKey(cluster: WritesDocument, entity: string, isChosen: boolean): void {
  if (chosenOlderKeys(cluster).includes(entity) === isChosen) return;
  const hex = hash("sha256", entity).slice(0, 32);
  cluster.document.setSetting(`${choicePrefix}${hex}`, isChosen ? entity : null);
}

/** Records the older type as the choice for a cluster that has formed with it, on a Ceph that has no other type. */
export function chooseOlderCipher(cluster: WritesDocument): void {
  recordOlderKey(cluster, "client.admin", true);
}

/** Whether `cluster bootstrap` chose the older type for all keys, even if the keys have been rotated since. */
export function wasOlderCipherChosen(cluster: ReadsJournal & ReadsDocument): boolean {
  return hasOlderCipher(cluster.journal.entries()) || chosenOlderKeys(cluster).includes("client.admin");
}

/** Whether that choice still holds. It ends when `cluster rotate-keys` gives `client.admin` a key of the newer type. */
export function keepsOlderCipher(
  cluster: ReadsJournal & ReadsDocument & Pick<MemberContext, "deps">,
): boolean {
  return wasOlderCipherChosen(cluster) && cephKeyKind(cluster.deps.cephNode.access?.adminKey) === olderKind;
}

/** Records the choice of an older key, and mutes Ceph's warnings about it before they are raised. */
export async function chooseOlderKey(cluster: KeyIssuer, entity: string, call: CallOptions): Promise<void> {
  recordOlderKey(cluster, entity, true);
  await reconcileMutes(cluster, call);
}

/** Mutes Ceph's warnings about older keys while the operator has chosen all of them, and unmutes them otherwise. */
export async function reconcileMutes(
  cluster: KnowsMembers & KnowsServices & RunsCephCommands & Pick<MemberContext, "cephView">,
  call: CallOptions,
): Promise<void> {
  const ceph = commandsOf(cluster);
  const ciphers = await ciphersOf(ceph, call);
  if (ciphers === null) return;
  const [holders, { checks, mutes }] = await Promise.all([
    olderKeyHolders(ceph, call),
    olderKeyHealth(ceph, call),
  ]);
  const chosen = chosenOlderKeys(cluster).filter((entity) => isClientEntity(cluster, entity));
  const acceptsOlderKeys = ciphers.allowed.includes(olderKind);
  const isClusterWide = wasOlderCipherChosen(cluster) && holders.includes("client.admin");
  const changes = planMutes({
    holders,
    chosen,
    acceptsOlderKeys,
    checks,
    mutes,
    isClusterWide,
  });
  for (const change of changes) await changeMute(ceph, change, call);
  if (changes.length > 0) cluster.cephView.refresh();
}

/** True if the entity is a client's, and not a key of the cluster itself or of one of its daemons. */
export function isClientEntity(cluster: KnowsMembers & KnowsServices, entity: string): boolean {
  return (
    entity.startsWith("client.") && olderClients({ older: [entity], daemons: placedKeys(cluster) }).length > 0
  );
}

function checkClientEntity(cluster: KnowsMembers & KnowsServices, entity: string): void {
  if (isClientEntity(cluster, entity)) return;
  throw new MicrocephError("USAGE", `${entity} is one of the cluster's own keys. Choose another name.`);
}

/** Runs an `auth` command that creates or replaces a key so that the key has the older type. */
export async function runWithOlderKeyType(
  ceph: CephCommands,
  words: readonly string[],
  call: CallOptions,
): Promise<void> {
  if ((await ciphersOf(ceph, call)) === null) {
    await ceph.run(words, call);
    return;
  }
  await whileRefused(
    ["EPERM", "EACCES", "EINVAL"],
    async () => {
      await acceptOlderKeys(ceph, call);
      await ceph.run([...words, `--key-type=${olderKind}`], call);
    },
    { deadlineMs: allowTimeoutMs, intervalMs: 1_000, signal: call.signal },
  );
  // Another member may have removed the last older key in the meantime, and turned the older type off.
  await acceptOlderKeys(ceph, call);
}

/**
 * Creates a client's key, or returns the key that the entity already has. An existing key is never replaced, but its
 * capabilities become `caps`, so the caller must own the entity. The first older key takes up to ten seconds.
 * Throws USAGE for one of the cluster's own entities, and if `older` is requested for an existing key of the newer type.
 */
export async function createClientKey(
  cluster: KeyIssuer,
  { entity, caps, older }: ClientKeySpec,
  call: CallOptions,
): Promise<string> {
  checkClientEntity(cluster, entity);
  const ceph = commandsOf(cluster);
  const existing = await authKey(ceph, entity, call).catch(tolerate("ENOENT"));
  if (older && cephKeyKind(existing) === newerKind) {
    throw new MicrocephError(
      "USAGE",
      `${entity} already has a key of type ${newerKind}. To replace it with an older key, run: microceph client rekey ${entity} --older`,
    );
  }
  // The choice is recorded first, so that the key is never seen without it.
  if (older) await chooseOlderKey(cluster, entity, call);
  const capabilities = Object.entries(caps).flat();
  const create = ["auth", "get-or-create", entity, ...capabilities];
  if (existing !== undefined) {
    await ceph.run(["auth", "caps", entity, ...capabilities], call);
    if (older) await acceptOlderKeys(ceph, call);
  } else if (older) await runWithOlderKeyType(ceph, create, call);
  else await ceph.run(create, call);
  cluster.cephView.refresh();
  return authKey(ceph, entity, call);
}

/** Removes a client's key. When the last older key is gone, the monitors stop accepting that type. Idempotent. */
export async function removeClientKey(cluster: KeyIssuer, entity: string, call: CallOptions): Promise<void> {
  checkClientEntity(cluster, entity);
  recordRevocation(cluster, entity);
  await commandsOf(cluster).authRemove(entity, call).catch(tolerate("ENOENT"));
  await refuseUnusedOlderKeys(cluster, call);
  recordOlderKey(cluster, entity, false);
  await reconcileMutes(cluster, call);
  cluster.cephView.refresh();
}

/**
 * Turns the older key type off if no entity has such a key.
 * @returns the entities that still have an older key; none on a Ceph that has only one key type
 */
export async function refuseUnusedOlderKeys(cluster: RunsCephCommands, call: CallOptions): Promise<string[]> {
  const ceph = commandsOf(cluster);
  const ciphers = await ciphersOf(ceph, call);
  if (ciphers === null) return [];
  const before = await olderKeyHolders(ceph, call);
  const isInUse = before.length > 0 || ciphers.service === olderKind || ciphers.preferred === olderKind;
  if (isInUse || !ciphers.allowed.includes(olderKind)) return before;
  await setCiphers(ceph, "auth_allowed_ciphers", newerKind, call);
  // Another member may have created an older key in the meantime.
  const after = await olderKeyHolders(ceph, call);
  if (after.length > 0) await acceptOlderKeys(ceph, call);
  return after;
}
