import { randomBytes } from "node:crypto";
import { z } from "zod";
import { isMountKey } from "#ceph/command/cephfs-mount.ts";
import { ciphersOf, keyHolders, setCiphers } from "#ceph/command/ciphers.ts";
import { isBootstrapKey, newerKind, sharedKeys } from "#ceph/plan/key-renewal.ts";
import { keysHeldBack, withoutNewerKeys } from "#ceph/plan/rolling.ts";
import { placeholderPeerId, renewSetting } from "#control/monitors/rekey.ts";
import { type FormerKeys, renewBootstrapKeys, renewEntity } from "#control/renew-key.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { checkUnused, connectedClients, describeUse } from "#features/cluster/config/connected-clients.ts";
import { wasOlderCipherChosen } from "#features/cluster/config/older-keys.ts";
import { adviceOf } from "#features/cluster/permits/judge.ts";
import type { Permit } from "#features/cluster/permits/permit.ts";
import { checkSeries } from "#features/cluster/permits/series.ts";
import { readDaemonVersions } from "#features/cluster/restarts/daemon-versions.ts";
import { rollingKinds, untilTurn } from "#features/cluster/restarts/restart-turn.ts";
import { rollingOf } from "#features/cluster/restarts/rolling-restart.ts";
import { replaceOwnKeys } from "#features/lifecycle/members/revocation.ts";
import { recordUnrotated, unrotatedFor } from "#features/lifecycle/members/unrotated-keys.ts";
import { peerId } from "#ids/ids.ts";
import { type CephWork, defineJob, type MemberWork } from "#node/define-job.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { type PlacedKey, placedKeys } from "#node/services/placed-keys.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { type RotationReply, rotationRequest, upgradeEndpoints, upgradeRequest } from "./contract.ts";
import { renewKeys } from "./key-renewal.ts";

const callMs = 30_000;
const osdKeyMs = 600_000;
/** How long a revocation waits for a daemon that is being deployed, for example to replace one of the revoked member. */
const deploymentMs = 120_000;

const memorySchema = z.object({
  /** The journal records the replacement of `client.admin` and `mon.` under this ID, so that it happens only once. */
  peer: z.string(),
  done: z.array(z.string()),
  warnings: z.array(z.string()),
  checked: z.boolean().default(false),
  /** The revoked members that had been removed before the first key was replaced. */
  revoked: z.array(z.string()).default([]),
  /** The digests of `FormerKeys`, for the keys that no daemon uses. */
  formerKeys: z.record(z.string(), z.string()).default({}),
});

/** The job of `cluster rotate-keys`, which `cluster remove --revoke` also starts. A resumed job skips finished keys. */
export const rotationJob = defineJob({
  kind: rollingKinds.keys,
  request: rotationRequest.extend({
    /** The handle of the member whose revocation started this job. Unreachable hosts are then skipped. */
    revoked: z.string().optional(),
  }),
  result: upgradeEndpoints.rotateKeys.result,
  memory: memorySchema,
  needs: "ceph",
  run: async ({ force, disconnect_clients: mayDisconnect, revoked }, tools): Promise<RotationReply> => {
    const { ceph, cluster, signal } = tools;
    const memory: z.infer<typeof memorySchema> = tools.memory ?? {
      peer: placeholderPeerId(randomBytes),
      done: [],
      warnings: [],
      checked: false,
      revoked: unrotatedFor(cluster),
      formerKeys: {},
    };
    const { done, warnings } = memory;
    tools.remember(memory);
    const isRevocation = revoked !== undefined;
    await untilTurn(tools, force || isRevocation);
    // After the loss of a host, recovery can take hours, and with too few hosts left it never ends.
    const rolling = rollingOf(tools, force, warnings, {
      needs: isRevocation ? ["managers", "activeData"] : ["monitors", "managers", "activeData"],
      isUrgent: isRevocation,
    });
    const call = { deadlineMs: callMs, signal };
    const entities = (await keyHolders(ceph, call)).map(({ entity }) => entity);
    // The journal still names the daemons of removed members, whose keys are gone.
    const remaining = (): PlacedKey[] =>
      placedKeys(cluster).filter(({ entity }) => entities.includes(entity) && !done.includes(entity));
    const away = remaining().flatMap(({ entity, reachable }) => (reachable ? [] : [entity]));
    if (away.length > 0 && !force && !isRevocation) {
      throw new MicrocephError(
        "UPGRADE_BLOCKED",
        `The keys of ${away.join(", ")} cannot be replaced now, because the host is unreachable or the daemon is still being deployed. Try again later, or add --force to skip these keys.`,
      );
    }
    // All monitors restart together. A revocation must not wait for a maintenance to end.
    const monitorsToRestart = async (): Promise<{ type: "mon"; id: string }[]> => {
      const monitors = force || isRevocation ? [] : (await ceph.quorumStatus(call)).monMap.monitors;
      return monitors.map(({ name }) => ({ type: "mon", id: name }));
    };
    const lasting = await checkSeries(cluster, await monitorsToRestart(), call);
    if (lasting !== null)
      throw new MicrocephError("UPGRADE_BLOCKED", lasting.text, { hint: adviceOf([lasting]) });
    // A revocation keeps the chosen type, because the operator has not asked to lock older clients out.
    const changesType =
      !isRevocation && wasOlderCipherChosen(cluster) && (await preferNewerKeys(tools, warnings));
    for (;;) {
      const percent = Math.floor((90 * done.length) / (done.length + remaining().length + 1));
      const holder = await nextReachable(remaining, percent, tools);
      if (holder === undefined) break;
      try {
        const isReplaced = holder.type === "osd" && (await replaceLive(holder, percent, tools));
        if (!isReplaced) await rolling.restart(percent, holder, holder.entity);
      } catch (error) {
        signal.throwIfAborted();
        // A cluster that has shrunk may remove a daemon at any moment.
        const now = remaining().find(({ entity }) => entity === holder.entity);
        if (now === undefined || (isRevocation && !now.reachable)) continue;
        throw error;
      }
      done.push(holder.entity);
      tools.remember(memory);
    }
    await rolling.calm(90, "replacing the keys of client.admin and of the monitors");
    const permits: (Permit | undefined)[] = [];
    for (const monitor of await monitorsToRestart())
      permits.push(await rolling.calm(90, "restarting the monitors", monitor));
    // A client may have connected during the restarts. A resumed job does not check again once the change has begun.
    if (!memory.checked) {
      const clients = await connectedClients(cluster, signal);
      if (!mayDisconnect) checkUnused(clients, "client.admin");
      const use = describeUse(clients, "client.admin");
      if (use !== null)
        warnings.push(`${use} The key of client.admin was replaced, so these clients need the new key.`);
      memory.checked = true;
      tools.remember(memory);
    }
    const formerKeys: FormerKeys = {
      digests: memory.formerKeys,
      remember: (digests) => {
        Object.assign(memory.formerKeys, digests);
        tools.remember(memory);
      },
    };
    await renewBootstrapKeys(ceph, call, formerKeys);
    const present = (await keyHolders(ceph, call)).map(({ entity }) => entity);
    const skipped = remaining().flatMap(({ entity }) => (present.includes(entity) ? [entity] : []));
    const isUrgent = isRevocation || memory.revoked.length > 0;
    const mountKeys = await renewMountKeys(
      present,
      { mayDisconnect: mayDisconnect || isUrgent, warnings, formerKeys },
      tools,
    );
    for (const permit of permits) await permit?.confirm(signal);
    // Last: a manager's former key could have read them.
    await replaceOwnKeys({ setting: renewSetting, peer: peerId(memory.peer) }, 95, tools);
    for (const permit of permits) await permit?.release(signal);
    if (skipped.length === 0) for (const handle of memory.revoked) recordUnrotated(cluster, handle, null);
    const renewed = [...done, ...entities.filter(isBootstrapKey), ...mountKeys, ...sharedKeys];
    const left = entities.filter((entity) => present.includes(entity) && !renewed.includes(entity));
    // The keys that encrypt tickets still have the older type.
    if (changesType)
      await renewKeys(
        upgradeRequest.parse({ force, disconnect_clients: mayDisconnect }),
        { ...tools, report: (_, step) => tools.report(97, step) },
        warnings,
      );
    // A revocation has succeeded once the keys are replaced, whatever state the revoked member has left the services in.
    if (!isRevocation) await rolling.answering(99);
    return { renewed, left, skipped, warnings };
  },
});

/** Makes the monitors create keys of the newer type, if every host can read them. @returns whether they do */
async function preferNewerKeys({ ceph, cluster, signal }: CephWork, warnings: string[]): Promise<boolean> {
  const versions = await readDaemonVersions(cluster, signal);
  const behind = withoutNewerKeys(versions);
  const call = { deadlineMs: callMs, signal };
  const ciphers = await untilAnswered(() => ciphersOf(ceph, call), call);
  if (behind.length > 0 || ciphers === null) {
    warnings.push(...keysHeldBack(versions, behind));
    return false;
  }
  if (!ciphers.allowed.includes(newerKind))
    await setCiphers(ceph, "auth_allowed_ciphers", [...ciphers.allowed, newerKind].join(), call);
  if (ciphers.preferred === newerKind) return true;
  await setCiphers(ceph, "auth_preferred_cipher", newerKind, call);
  warnings.push(
    "The cluster's keys now have the newer type (aes256k). Give each client with Linux before 7.0 a key of its own: `microceph connect linux NAME`.",
  );
  return true;
}

/**
 * Replaces the keys with which backups, restores and snapshots mount CephFS, and returns their entities. A key that a
 * running job uses is kept unless `mayDisconnect` is set. In both cases it adds a warning.
 */
async function renewMountKeys(
  entities: readonly string[],
  {
    mayDisconnect,
    warnings,
    formerKeys,
  }: { readonly mayDisconnect: boolean; readonly warnings: string[]; readonly formerKeys: FormerKeys },
  { ceph, cluster, signal }: CephWork,
): Promise<string[]> {
  const keys = entities.filter(isMountKey);
  if (keys.length === 0) return [];
  const clients = await connectedClients(cluster, signal);
  const renewed: string[] = [];
  for (const entity of keys) {
    const use = describeUse(clients, entity);
    if (use !== null && !mayDisconnect) {
      warnings.push(`${use} The key was kept. Run this command again when the backup or restore has ended.`);
      continue;
    }
    if (use !== null)
      warnings.push(`${use} The key was replaced, so cancel the backup or restore and start it again.`);
    await renewEntity(ceph, entity, { deadlineMs: callMs, signal }, formerKeys);
    renewed.push(entity);
  }
  return renewed;
}

/** The next daemon whose key can be replaced. It waits for daemons that are being deployed on a running member. */
async function nextReachable(
  remaining: () => PlacedKey[],
  percent: number,
  { cluster, daemon, report, signal }: MemberWork,
): Promise<PlacedKey | undefined> {
  const end = performance.now() + deploymentMs;
  for (;;) {
    const alive: string[] = namedMembers(cluster).flatMap((member) => (member.alive ? [member.handle] : []));
    const candidates = remaining().filter(({ host }) => alive.includes(host));
    const next = candidates.find(({ reachable }) => reachable);
    if (next !== undefined || candidates.length === 0 || performance.now() > end) return next;
    report(percent, `waiting for the deployment of ${candidates.map(({ entity }) => entity).join(", ")}`);
    await daemon.events.next(signal, 1_000);
  }
}

/** Replaces an OSD's key without a restart. Returns false if the member lacks the OSD, or its Ceph is too old. */
async function replaceLive(
  { id, host, entity }: PlacedKey,
  percent: number,
  { cluster, id: job, report, signal }: MemberWork,
): Promise<boolean> {
  const member = namedMembers(cluster).find(({ handle }) => handle === host);
  if (member === undefined) return false;
  report(percent, `replacing the key of ${entity} on ${member.name}`);
  try {
    const request = { ...requestFor("rekeyOsdLive", { osdid: Number(id) }), jobKey: `${job}/live/${entity}` };
    const result = await runJobOn(cluster, member.id, request, { deadlineMs: osdKeyMs, signal });
    return upgradeEndpoints.rekeyOsdLive.result.parse(result).replaced;
  } catch (error) {
    if (isMicrocephError(error, "NOT_FOUND")) return false;
    throw error;
  }
}
