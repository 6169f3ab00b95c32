import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { keyOf } from "#ceph/config/keyring.ts";
import { setMonAside, storeFsid } from "#ceph/daemons/mon/mon.ts";
import { resumeOsd } from "#ceph/daemons/osd/osd-control.ts";
import { rekeyedFor } from "#control/monitors/rekey.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { removeKernelKeys } from "#features/lifecycle/members/kernel-keys.ts";
import { recordUnrotated } from "#features/lifecycle/members/unrotated-keys.ts";
import { osdHosts } from "#features/lifecycle/recovery/monitor-rebuild.ts";
import { rebuildJob } from "#features/lifecycle/recovery/monitor-recovery.ts";
import { readRecords } from "#features/protection/state-backup/backup.ts";
import { type CephRecords, cephRecords } from "#features/protection/state-backup/contents.ts";
import { giveBack } from "#features/protection/state-backup/give-back.ts";
import type { Json } from "#ids/json.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import { fsidOf, recoveryOf } from "#node/member/cluster-facts.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { putRecoveryRequest } from "#node/member/recovery/recovery.ts";
import { commandsOf, daemonDepsOf } from "#node/runtime-of.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { rollbackEndpoints } from "./contract.ts";
import { assertNoKeyProblems, surveyDiskKeys } from "./disk-key-survey.ts";
import { haltSetting, readHalt } from "./halt-record.ts";
import { heldOsds, holdOsds, obstacleToRelease } from "./held-osds.ts";
import { formerDaemonUsers, revokedMembers } from "./revoked-members.ts";
import { conflictingMembers, newestMaps } from "./rollback-plan.ts";
import { rollbackMembers, surveyJournal, undeclared } from "./survey.ts";

const callTimeoutMs = 60_000;
/** Holds the monitor's users, settings and keys until the rebuilt monitor has them. */
const savedRecordsKey = "rollback/ceph-records";

const memorySchema = z.object({
  /** The generation in which the voter continues; null until its copy of the journal is complete. */
  generation: z.int().nullable(),
  /** The rolled-back monitor and this node's OSDs have been stopped. */
  retired: z.boolean(),
  /** The memory of the monitor rebuild. */
  rebuild: z.custom<Json>(),
});
type Memory = z.infer<typeof memorySchema>;

/** The job of `cluster recover --rolled-back`. It continues from its memory after a crash. */
export const rollbackJob = defineJob({
  kind: "cluster.recover-rollback",
  request: z.object({ rebuildsMonitor: z.boolean(), lost: z.array(z.string()) }),
  result: rollbackEndpoints.recoverFromRollback.result,
  memory: memorySchema,
  needs: "member",
  run: async ({ rebuildsMonitor, lost }, tools) => {
    const { cluster, daemon } = tools;
    let memory: Memory = tools.memory ?? {
      generation: null,
      retired: false,
      rebuild: null,
    };
    const remember = (change: Partial<Memory>): void => {
      memory = { ...memory, ...change };
      tools.remember(memory);
    };
    // The monitor stops first, so that the leader makes no decision from its outdated maps.
    if (rebuildsMonitor && !memory.retired) {
      await retireMonitor(tools);
      await holdOsds(daemonDepsOf(cluster));
      remember({ retired: true });
    }
    const nextGeneration = (): number =>
      Math.max(cluster.voter.generation, cluster.journal.head()?.generation ?? 1) + 1;
    if (cluster.voter.generation < (memory.generation ?? Number.POSITIVE_INFINITY)) {
      await completeJournal(lost, tools);
    }
    const generation = memory.generation ?? nextGeneration();
    remember({ generation });
    await continueFromCopy(generation, tools);
    // The snapshot's keys are back in etcd and on this host, although the journal says that they were replaced.
    const revoked = fsidOf(cluster.journal.entries()) === null ? [] : revokedMembers(cluster.journal);
    for (const { handle, peer } of revoked) recordUnrotated(cluster, handle, peer);
    if (!rebuildsMonitor) {
      await storeKeysInUse(tools);
      await removeKeysOf(revoked, tools);
      assertNoKeyProblems(await surveyDiskKeys(lost, tools));
      return { generation };
    }

    await untilOsdHostsOnline(lost, tools);
    const rebuilt = await rebuildJob.run(
      daemon,
      { lost: [...lost] },
      { ...tools, memory: memory.rebuild, remember: (rebuild) => remember({ rebuild }) },
    );
    await restoreRecords(tools);
    await removeKeysOf(revoked, tools);
    await assertMapsRecovered(lost, tools);
    cluster.document.setSetting(haltSetting, null);
    const keyProblems = await surveyDiskKeys(lost, tools);
    await releaseOsds(lost, tools);
    assertNoKeyProblems(keyProblems);
    return { generation, rebuilt };
  },
});

/** Saves what only the monitor knows, and moves its store aside. */
async function retireMonitor(tools: MemberWork): Promise<void> {
  const { cluster, report } = tools;
  const { cephNode, store } = cluster.deps;
  report(2, "saving the monitor's users, settings and keys");
  await cephNode.inOrder(async () => {
    if ((await storeFsid(cephNode.deps, cluster.handle)) === undefined) return;
    const halt = await readHalt(cephNode.deps.paths, cluster.handle);
    const { auth, settings, keyStore } = halt?.records ?? (await readOutdatedMonitor(tools));
    // A recovery that failed may have saved records that the current monitor never received.
    const earlier = cephRecords.safeParse(store.get(savedRecordsKey)).data;
    store.put(savedRecordsKey, {
      auth: [...auth, ...(earlier?.auth ?? [])],
      settings: [...settings, ...(earlier?.settings ?? [])],
      keyStore: { ...earlier?.keyStore, ...keyStore },
    });
    await setMonAside(cephNode.deps, cluster.handle);
  });
}

/** Reads the records of a monitor that has not been halted. Throws RECOVERY_REFUSED unless it is behind the OSDs. */
async function readOutdatedMonitor({ cluster, signal }: MemberWork): Promise<CephRecords> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callTimeoutMs, signal };
  const records = await readRecords(ceph, call);
  const { epoch } = await ceph.osdStat(call);
  if (epoch < (newestMaps(rollbackMembers(cluster))?.osdEpoch ?? 0)) return records;
  throw new MicrocephError(
    "RECOVERY_REFUSED",
    "the monitor was not rebuilt, because its cluster maps are already as new as those on the OSDs",
  );
}

/** Makes this node's copy of the journal contain every other member's records. */
async function completeJournal(
  lost: readonly string[],
  { cluster, daemon, report, signal }: MemberWork,
): Promise<void> {
  for (;;) {
    const survey = await surveyJournal(cluster, signal);
    const missing = undeclared(survey, lost);
    if (missing.length > 0) {
      report(3, `waiting for ${missing.join(", ")} to come online`);
      await daemon.events.next(signal, 1_000);
      continue;
    }
    if (survey.conflict) throw new MicrocephError("RECOVERY_REFUSED", conflictingMembers);
    const { history, dropped } = survey;
    if (history === null) return;
    if (!cluster.journal.adopt(history.records)) {
      throw new MicrocephError(
        "STATE_CORRUPT",
        "the record of cluster decisions that another member sent could not be verified",
      );
    }
    if (dropped.length > 0)
      cluster.deps.log.warn(
        { dropped },
        "discarded the cluster changes (decisions) that this node made after it was rolled back",
      );
    // The records may name members that this node did not know, so the survey is repeated.
  }
}

/** Restores etcd from the copy. The new generation is needed because a rolled-back etcd reuses lease epochs. */
async function continueFromCopy(
  generation: number,
  { cluster, daemon, report, signal }: MemberWork,
): Promise<void> {
  const isRecorded = (): boolean => (recoveryOf(cluster.journal.entries())?.generation ?? 1) >= generation;
  if (isRecorded()) return;
  report(4, "restoring the cluster's decisions");
  putRecoveryRequest(cluster.deps.store, { generation, lost: [], fromCopy: true });
  if (cluster.voter.generation < generation) await cluster.voter.recover(generation);
  while (!isRecorded()) {
    cluster.wake("recovery");
    await daemon.events.next(signal, 500);
  }
}

/** The planner discards a request for a rebuild while a host seems offline, as all do after this daemon's start. */
async function untilOsdHostsOnline(
  lost: readonly string[],
  { cluster, daemon, report, signal }: MemberWork,
): Promise<void> {
  for (;;) {
    const hosts = new Set(osdHosts(cluster).flatMap(({ peer, osds }) => (osds > 0 ? peer : [])));
    const offline = namedMembers(cluster).find(
      ({ id, name, alive }) => hosts.has(id) && !alive && !lost.includes(name),
    );
    if (offline === undefined) return;
    report(5, `waiting for ${offline.name} to come online`);
    await daemon.events.next(signal, 1_000);
  }
}

/** The members reconnect to the monitor just after the rebuild, and a job can resume before the voter has the lease. */
function onceAnswered<T>(step: () => Promise<T>, { report, signal }: MemberWork): Promise<T> {
  const onWait = (): void => report(70, "waiting for the monitor and the voter to answer");
  return untilAnswered(step, { signal, timeoutMs: Number.POSITIVE_INFINITY, onWait });
}

/** This node's OSDs need their settings and encryption keys before they start. */
async function restoreRecords(tools: MemberWork): Promise<void> {
  const { cluster, report, signal } = tools;
  const { store, log } = cluster.deps;
  const saved = cephRecords.safeParse(store.get(savedRecordsKey)).data;
  if (saved === undefined) return;
  report(70, "restoring the monitor's users, settings and keys");
  const placed = placedKeys(cluster).map(({ entity }) => entity);
  const result = await onceAnswered(() => giveBack(commandsOf(cluster), saved, placed, signal), tools);
  log.info(result, "restored the users, settings and keys of the rolled-back monitor");
  store.delete(savedRecordsKey);
}

/**
 * An etcd that was rolled back without its monitor may have keys that were replaced since. It would give them to the
 * members and lock them out, so it gets the keys that the monitor accepts.
 */
async function storeKeysInUse(tools: MemberWork): Promise<void> {
  const { cluster, signal } = tools;
  const { access, deps } = cluster.deps.cephNode;
  const isBeingReplaced = rekeyedFor(cluster.journal.entries(), "open").size > 0;
  if (access === null || isBeingReplaced || (await storeFsid(deps, cluster.handle)) === undefined) return;
  // The answer proves that the monitor accepts this node's admin key.
  await onceAnswered(() => commandsOf(cluster).osdStat({ deadlineMs: callTimeoutMs, signal }), tools);
  const keyring = await readFile(join(deps.paths.dataDir("mon", cluster.handle), "keyring"), "utf8");
  const monKey = keyOf(keyring, "mon.");
  if (monKey === undefined) return;
  await onceAnswered(() => cluster.voter.storeCephKeys({ adminKey: access.adminKey, monKey }), tools);
}

/** Deletes the revoked members' own keys again. `cluster rotate-keys` does not replace them. Idempotent. */
async function removeKeysOf(
  revoked: readonly { readonly handle: string }[],
  tools: MemberWork,
): Promise<void> {
  const { cluster, daemon, report, signal } = tools;
  const call = { deadlineMs: callTimeoutMs, signal };
  for (const { handle } of revoked) {
    report(75, `deleting the keys of the revoked member ${handle}`);
    for (const entity of formerDaemonUsers(cluster.journal.entries(), cluster.deps.cephNode.kinds, handle)) {
      await onceAnswered(() => commandsOf(cluster).authRemove(entity, call), tools);
    }
    for (;;) {
      const [failure] = await removeKernelKeys(cluster, { handle, mayDisconnect: true }, signal);
      if (failure === undefined) break;
      report(75, failure);
      await daemon.events.next(signal, 2_000);
    }
  }
}

/** The rebuild skips an OSD that it cannot read, and may then have used this node's false maps. */
async function assertMapsRecovered(lost: readonly string[], tools: MemberWork): Promise<void> {
  const { cluster, signal } = tools;
  const newest = newestMaps(rollbackMembers(cluster).filter(({ name }) => !lost.includes(name)));
  const call = { deadlineMs: callTimeoutMs, signal };
  const { epoch } = await onceAnswered(() => commandsOf(cluster).osdStat(call), tools);
  if (newest === undefined || epoch >= newest.osdEpoch) return;
  throw new MicrocephError(
    "RECOVERY_REFUSED",
    `the newest maps could not be read from the OSDs of ${newest.name}, so this node's OSDs stay stopped`,
    { hint: `Check the disks of ${newest.name} with \`microceph disk list\`, then run the command again.` },
  );
}

async function releaseOsds(
  lost: readonly string[],
  { cluster, daemon, report, signal }: MemberWork,
): Promise<void> {
  const { deps } = cluster.deps.cephNode;
  const { nodes } = cluster.document.view();
  const elsewhere = namedMembers(cluster)
    .filter(({ id, name }) => id !== cluster.self && !lost.includes(name))
    .flatMap(({ id }) => nodes[id]?.osds.map(({ osd }) => osd) ?? []);
  for (let held = await heldOsds(deps); held.length > 0; held = await heldOsds(deps)) {
    const call = { deadlineMs: callTimeoutMs, signal };
    const obstacle = await obstacleToRelease(commandsOf(cluster), { held, elsewhere }, call).catch(
      (error: unknown) => `Ceph to answer (${messageOf(error)})`,
    );
    if (obstacle === null) {
      // An OSD that cannot start, such as one whose key is lost, must not keep the others stopped.
      const starts = await Promise.allSettled(held.map((osd) => resumeOsd(deps, osd)));
      for (const start of starts) if (start.status === "rejected") throw start.reason;
      return;
    }
    const skip = `to stop waiting and risk losing the newest data, run: microceph disk start ${held[0]}`;
    report(80, `waiting for ${obstacle} before this node's OSDs start; ${skip}`);
    await daemon.events.next(signal, 2_000);
  }
}
