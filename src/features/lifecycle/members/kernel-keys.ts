import { keyHolders } from "#ceph/command/ciphers.ts";
import { kernelEntity, kernelUses } from "#ceph/config/kernel-keyring.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { connectedClients, describeUse } from "#features/cluster/config/connected-clients.ts";
import { removeClientKey } from "#features/cluster/config/older-keys.ts";
import type { MemberContext } from "#node/member/member-context.ts";

const callMs = 30_000;

export interface DepartingMember {
  readonly handle: string;
  /** True if the clients on the member need no protection: it is dead or revoked, or the operator has agreed. */
  readonly mayDisconnect: boolean;
}

/**
 * Deletes the keys with which a departing member's kernel maps images and mounts file systems. A key that a client is
 * using is kept, unless that client may be disconnected. Idempotent.
 * @returns a warning for each key that is still valid
 */
export async function removeKernelKeys(
  cluster: MemberContext,
  { handle, mayDisconnect }: DepartingMember,
  signal: AbortSignal,
): Promise<string[]> {
  const ceph = cluster.deps.cephNode.commands;
  if (ceph === null) return [];
  const call = { deadlineMs: callMs, signal };
  const candidates = kernelUses.map((use) => kernelEntity(use, handle));
  const warnings: string[] = [];
  try {
    const entities = (await keyHolders(ceph, call))
      .map(({ entity }) => entity)
      .filter((entity) => candidates.includes(entity));
    const clients = mayDisconnect || entities.length === 0 ? null : await connectedClients(cluster, signal);
    for (const entity of entities) {
      const use = clients === null ? null : describeUse(clients, entity);
      if (use === null) await removeClientKey(cluster, entity, call);
      else
        warnings.push(`${use} The key stays valid. When it is no longer needed, run: ceph auth rm ${entity}`);
    }
  } catch (error) {
    signal.throwIfAborted();
    warnings.push(`The keys ${candidates.join(" and ")} might still be valid: ${messageOf(error)}`);
  }
  return warnings;
}
