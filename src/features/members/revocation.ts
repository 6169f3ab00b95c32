import { kernelEntity, kernelUses } from "../../ceph/config/kernel-keyring.ts";
import { rekeyedFor, revokePrefix } from "../../control/monitors/rekey.ts";
import { placedDaemons } from "../../control/services/placed-daemons.ts";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { NodeWork } from "../../node/define-job.ts";
import { namedMembers, osdsOf } from "../../node/member/cluster-report.ts";
import { endAutomaticAdmission } from "../../node/member/invitations.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { finishOn } from "../../node/member-job.ts";
import { refusalOf } from "../../node/refusal.ts";
import { runtimeOf } from "../../node/runtime-of.ts";
import { checkUnused, connectedClients, describeUse } from "../config/connected-clients.ts";
import { removeClientKey } from "../config/older-keys.ts";
import type { RemovalPlan } from "./contract.ts";

const rekeyMs = 900_000;
const callMs = 30_000;
const memberMs = 300_000;

/** Name of the setting that asks for it; followed once the member is gone. */
export const revokeSetting = (handle: string): string => `${revokePrefix}${handle}`;

/**
 * Adds the clients that a revocation disconnects to the plan of a removal, and refuses the removal unless that is
 * allowed. Clients on the revoked member itself are not counted.
 */
export async function withRevokedClients(
  cluster: MemberContext,
  plan: RemovalPlan,
  mayDisconnect: boolean,
  signal: AbortSignal,
): Promise<RemovalPlan> {
  if (cluster.deps.cephNode.commands === null) return plan;
  const clients = await connectedClients(cluster, signal, plan.handle);
  const use = describeUse(clients, "client.admin");
  if (use === null) return plan;
  const refused = mayDisconnect ? null : await refusalOf(async () => checkUnused(clients, "client.admin"));
  return { ...plan, steps: [...plan.steps, `${use} These clients are disconnected.`], refused };
}

/**
 * Replace the keys that need no whole data for it: `client.admin` and `mon.` by a decision, then those of gateways
 * and of encrypted OSDs, each by its own node: as Ceph's administrator any member could read them. @returns what could
 * not be replaced; all others are for `cluster rotate-keys`
 */
export async function revoke(peer: PeerId, formerHandle: string, tools: NodeWork): Promise<string[]> {
  const cluster = runtimeOf(tools.daemon);
  // The member may have switched it on again before the others stopped accepting its changes.
  endAutomaticAdmission(cluster);
  await replaceOwnKeys({ setting: revokeSetting(formerHandle), peer }, 95, tools);
  const left: string[] = [];
  for (const entity of kernelUses.map((use) => kernelEntity(use, formerHandle))) {
    await removeClientKey(cluster, entity, { deadlineMs: callMs, signal: tools.signal }).catch(
      (error: unknown) => {
        tools.signal.throwIfAborted();
        left.push(`${entity}: ${messageOf(error)}`.slice(0, 300));
      },
    );
  }
  const gateways = placedDaemons(cluster.journal.entries()).filter(({ type }) => type === "rgw");
  for (const { id, name, handle } of namedMembers(cluster)) {
    const paths = [
      ...(gateways.some((one) => one.handle === handle) ? ["/1.0/services/rgw/rekey"] : []),
      ...osdsOf(cluster, id).map(({ osd }) => `/1.0/disks/${osd}/rotate-key`),
    ];
    for (const path of paths) {
      const what = `${path.replace(/^\/1\.0\/(?:disks|services)\/(.*)\/.*$/, "$1")} of ${name}`;
      tools.report(97, `rotating the key of ${what}`);
      try {
        await finishOn(cluster, id, path, { deadlineMs: memberMs, signal: tools.signal });
      } catch (error) {
        tools.signal.throwIfAborted();
        const why = messageOf(error);
        // Most are not encrypted, and have no key to replace.
        if (!/is not encrypted/.test(why)) left.push(`${what}: ${why}`.slice(0, 300));
      }
    }
  }
  return left;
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
        "timed out waiting for the client.admin and mon. keys to be rotated; the rotation continues in the background",
      );
    }
    tools.report(percent, "rotating the client.admin and mon. keys");
    await tools.daemon.events.next(tools.signal, 1_000);
  }
}
