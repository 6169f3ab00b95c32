import { z } from "zod";
import { rekeyedFor, revokePrefix } from "#control/monitors/rekey.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { checkUnused, connectedClients, describeUse } from "#features/cluster/config/connected-clients.ts";
import { rollingKinds } from "#features/cluster/restarts/restart-turn.ts";
import type { PeerId } from "#ids/ids.ts";
import type { NodeWork } from "#node/define-job.ts";
import { endAutomaticAdmission } from "#node/member/admission/invitations.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { refusalOf } from "#node/refusal.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import type { RemovalPlan, RemovalReply } from "./contract.ts";
import { removeKernelKeys } from "./kernel-keys.ts";
import { recordUnrotated } from "./unrotated-keys.ts";

const rekeyMs = 900_000;
const memberMs = 300_000;

const rotationResult = z.object({ left: z.array(z.string()), skipped: z.array(z.string()) });

/** Name of the setting that asks for it; followed once the member is gone. */
export const revokeSetting = (handle: string): string => `${revokePrefix}${handle}`;

/**
 * Adds the clients that a revocation disconnects to the plan of a removal, and refuses the removal unless that is
 * allowed. Clients on the revoked member itself are not counted.
 */
export async function withRevokedClients(
  cluster: KnowsMembers & CallsMembers & Pick<MemberContext, "addressesOf" | "cephView" | "deps">,
  plan: RemovalPlan,
  mayDisconnect: boolean,
  signal: AbortSignal,
): Promise<RemovalPlan> {
  if (cluster.deps.cephNode.commands === null) return plan;
  const clients = await connectedClients(cluster, signal, plan.handle);
  const use = describeUse(clients, "client.admin");
  if (use === null) return plan;
  const refused = mayDisconnect ? null : await refusalOf(async () => checkUnused(clients, "client.admin"));
  return { ...plan, steps: [...plan.steps, `${use} The removal disconnects these clients.`], refused };
}

export interface RevokedMember {
  readonly peer: PeerId;
  readonly handle: string;
  /** The operator has agreed to disconnect the clients that use `client.admin`. */
  readonly mayDisconnect: boolean;
}

/**
 * Replaces every key of the cluster that a removed member could read. The keys of `client.admin` and `mon.` come first,
 * because replacing them depends on nothing but the monitors. The keys of clients are only listed.
 */
export async function revoke(
  member: RevokedMember,
  tools: NodeWork,
): Promise<Required<Pick<RemovalReply, "left" | "client_keys">>> {
  const cluster = runtimeOf(tools.daemon);
  const { peer, handle } = member;
  // The member may have switched it on again before the others stopped accepting its changes.
  endAutomaticAdmission(cluster);
  if (fsidOf(cluster.journal.entries()) === null) {
    recordUnrotated(cluster, handle, null);
    return { left: [], client_keys: [] };
  }
  await replaceOwnKeys({ setting: revokeSetting(handle), peer }, 91, tools);
  const removeKeys = (): Promise<string[]> =>
    removeKernelKeys(cluster, { handle, mayDisconnect: true }, tools.signal);
  // The monitors have just restarted with a new key. A session that was opened meanwhile can hang until its timeout.
  const kernelKeys = await removeKeys().then((warnings) => (warnings.length === 0 ? [] : removeKeys()));
  const rotation = await rotateDaemonKeys(member, tools);
  // Until the managers' keys were replaced, the member could have read new encryption keys from the monitors.
  const encryptionKeys = await rotateEncryptionKeys(tools);
  return {
    left: [...kernelKeys, ...rotation.problems, ...encryptionKeys].map((text) => text.slice(0, 300)),
    client_keys: rotation.clientKeys,
  };
}

/** Runs `cluster rotate-keys` as a job of its own, so that it takes turns with other jobs that restart daemons. */
async function rotateDaemonKeys(
  { handle, mayDisconnect }: RevokedMember,
  { daemon, isCancelled, report, signal }: NodeWork,
): Promise<{ readonly problems: string[]; readonly clientKeys: string[] }> {
  // After a crash, both jobs resume, and the same request finds the rotation that is running.
  const request = { force: false, disconnect_clients: mayDisconnect, revoked: handle };
  let job = daemon.jobs.join(rollingKinds.keys, request);
  while (job.state === "running") {
    if (isCancelled?.()) {
      throw new MicrocephError(
        "CANCELLED",
        `${handle} has already been removed, and the key rotation continues as job ${job.id}`,
      );
    }
    report(92 + Math.floor(job.progress * 0.06), job.step);
    await daemon.events.next(signal, 1_000);
    job = daemon.jobs.get(job.id) ?? job;
  }
  if (job.error !== null)
    return { problems: [`the keys of some daemons: ${job.error.message}`], clientKeys: [] };
  const { left, skipped } = rotationResult.parse(job.result);
  return {
    problems: skipped.map((entity) => `${entity}: its host is unreachable`),
    clientKeys: left.filter((entity) => !skipped.includes(entity)),
  };
}

/** Each member replaces the LUKS keys of its own OSDs. @returns the keys that were not replaced, with the reason */
async function rotateEncryptionKeys({ daemon, report, signal }: NodeWork): Promise<string[]> {
  const cluster = runtimeOf(daemon);
  const problems: string[] = [];
  for (const { id, name } of namedMembers(cluster)) {
    for (const { osd } of osdsOf(cluster, id)) {
      report(99, `replacing the encryption key of osd.${osd} on ${name}, if it has one`);
      try {
        await runJobOn(cluster, id, requestFor("rotateOsdKey", { osdid: osd }), {
          deadlineMs: memberMs,
          signal,
        });
      } catch (error) {
        signal.throwIfAborted();
        if (isMicrocephError(error, "NOT_ENCRYPTED")) continue;
        problems.push(`the encryption key of osd.${osd} on ${name}, if it has one: ${messageOf(error)}`);
      }
    }
  }
  return problems;
}

/**
 * `client.admin` and `mon.` get other keys, once for this peer. Throws DEADLINE_EXCEEDED; then it goes on by itself.
 */
export async function replaceOwnKeys(
  spec: { readonly setting: string; readonly peer: PeerId },
  percent: number,
  tools: NodeWork,
): Promise<void> {
  const cluster = runtimeOf(tools.daemon);
  const end = performance.now() + rekeyMs;
  const isDone = (): boolean => rekeyedFor(cluster.journal.entries(), "done").has(spec.peer);
  if (!isDone()) {
    cluster.document.setSetting(spec.setting, spec.peer);
    cluster.wake("revocation");
  }
  while (!isDone()) {
    if (performance.now() > end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        "timed out waiting for the keys of client.admin and of the monitors to be rotated; the rotation continues in the background",
      );
    }
    tools.report(percent, "rotating the keys of client.admin and of the monitors");
    await tools.daemon.events.next(tools.signal, 1_000);
  }
}
