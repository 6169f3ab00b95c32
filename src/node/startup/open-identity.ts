import { join } from "node:path";
import type { Logger } from "pino";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import {
  findKey,
  isKeyDamaged,
  loadOrCreateIdentity,
  lostKeyHint,
  type NodeIdentity,
  nodeKeyFile,
  restoreKey,
} from "#mesh/identity/node-identity.ts";
import { type DurableStore, LifecycleRecord } from "#mesh/membership/lifecycle.ts";
import { type Hardware, isSameMachine } from "../duplicates/hardware.ts";
import { readMachineRecord } from "../duplicates/machine-record.ts";
import { recordKey, recordSchema } from "../member/voting/voter-record.ts";

interface IdentityDeps {
  readonly store: DurableStore;
  readonly hardware: () => Hardware;
  readonly log: Logger;
}

/**
 * Loads the node's identity. A member gets only the identity that its stored membership names. With another key, the
 * member would take all members for offline, and would start its Ceph daemons without finding a clone.
 * @throws STATE_CORRUPT if the member's key is lost, or was deleted or replaced on a machine that may be a clone
 */
export async function openIdentity(
  stateDir: string,
  { store, hardware, log }: IdentityDeps,
): Promise<NodeIdentity> {
  const member = storedMember(store);
  if (member === undefined) return loadOrCreateIdentity(stateDir);
  const path = join(stateDir, nodeKeyFile);
  const key = await findKey(stateDir, member.peer);
  if (key?.path === path) return loadOrCreateIdentity(stateDir);

  const problem = `this node has the state of the member ${member.handle}, but that member's key is not in ${path}`;
  if (key === undefined) {
    throw new MicrocephError("STATE_CORRUPT", `${problem} or in a copy of that file`, {
      data: { path },
      hint: lostKeyHint(stateDir),
    });
  }
  // The owner of a clone may have deleted the key on purpose. With the key, the clone would take the place of an
  // original that is switched off.
  const machine = readMachineRecord(store, member.peer);
  if (machine !== null && !isSameMachine(machine.hardware, hardware()) && !(await isKeyDamaged(stateDir))) {
    throw new MicrocephError("STATE_CORRUPT", `${problem}, and the machine's hardware has changed`, {
      data: { path },
      hint: `If this machine is ${member.handle}, run \`cp ${key.path} ${path}\` and restart microcephd. If this machine is a clone of ${member.handle}, run \`mv ${stateDir} ${stateDir}.cloned\` and reboot. The clone then starts as a new node.`,
    });
  }
  try {
    await restoreKey(stateDir, key);
  } catch (error) {
    // A full disk must not keep the node from starting. The next start tries again.
    log.error({ path, from: key.path, error: messageOf(error) }, "could not restore this member's key file");
    return key.identity;
  }
  log.warn({ path, from: key.path }, "restored this member's key from its spare copy");
  return loadOrCreateIdentity(stateDir);
}

/** The member whose state is in the store. A founder has no certificate yet, but is the only voter. */
function storedMember(store: DurableStore): { readonly peer: PeerId; readonly handle: Handle } | undefined {
  const { current } = new LifecycleRecord(store);
  if (current.state === "member") return current.certificate;
  const voters = recordSchema.safeParse(store.get(recordKey)).data?.members ?? [];
  return current.state === "founded" && voters.length === 1 ? voters[0] : undefined;
}
