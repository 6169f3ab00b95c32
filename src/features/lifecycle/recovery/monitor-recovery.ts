import { randomUUID } from "node:crypto";
import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { publishedWitnesses } from "#features/lifecycle/host-rollback/halt-record.ts";
import { clientUsersOf, putRecords } from "#features/protection/state-backup/give-back.ts";
import type { PeerId } from "#ids/ids.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import { fsidOf, lastRebuildOf } from "#node/member/cluster-facts.ts";
import { isAlive, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { restoredRecordsKey } from "#node/member/recovery/restored-disk-keys.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { waitAtMost } from "#node/wait-at-most.ts";
import { currentRecordsIn } from "./backup-records.ts";
import { type RebuildReply, rebuildReply, recoveryEndpoints } from "./contract.ts";
import { LostRecords } from "./lost-records.ts";
import { osdHosts, rebuildFor, rebuildRefusal, rebuildRequestOf, requestRebuild } from "./monitor-rebuild.ts";

/** Milliseconds for which the journal may come here later than the document. */
const lagMs = 20_000;
const restoreTimeoutMs = 120_000;
const withoutBackup = "NOT recovered, unless you add --backup FILE or have restored a node from a backup";

const memorySchema = z.object({ wish: z.string(), wished: z.boolean() });

/** What `ceph.mon-rebuild` leaves in the journal. */
const resultSchema = z.object({ hosts: rebuildReply.shape.hosts, fileSystems: z.array(z.string()) });

/** Why it cannot be done, whatever is declared lost; null when it can. Whoever acts on it asks the monitors once more. */
function refusal(cluster: KnowsMembers & Pick<MemberContext, "cephView" | "quorum">): string | null {
  if (fsidOf(cluster.journal.entries()) === null) return "Ceph is not bootstrapped yet";
  if (!cluster.quorum.report().ok) {
    return "a majority of the voters is unreachable; recover the voters first: microceph cluster recover --dry-run";
  }
  if (publishedWitnesses(cluster) !== null) {
    return "the monitor was stopped because its host was rolled back to a snapshot; to recover without losing Ceph's users and keys, run: microceph cluster recover --rolled-back";
  }
  const { answers, polls, health } = cluster.cephView;
  if (polls === 0)
    return "microcephd has just started and has not checked the monitors yet; try again in a moment";
  if (!answers) return null;
  if (Object.values(cluster.document.view().nodes).some(({ rollback }) => rollback?.osdMaps)) {
    return "the monitors are responding, but their hosts were rolled back to a snapshot; run: microceph cluster recover --rolled-back";
  }
  return `the monitors are responding (${health?.monitors.inQuorum ?? 0} in quorum), so no rebuild is needed`;
}

/** What rebuilding the monitors of what the OSDs have would do. */
export const planMonitorRebuild: Handler<"planMonitorRebuild"> = (_, { cluster }) => {
  const hosts = osdHosts(cluster);
  const names = new Map(namedMembers(cluster).map(({ id, name }) => [id, name]));
  const away = hosts.filter(({ osds, alive }) => osds > 0 && !alive);
  const lost = away.map(({ peer }) => peer);
  return {
    refused: refusal(cluster) ?? rebuildRefusal(hosts, lost),
    hosts: hosts.map(({ peer, osds, handle }) => ({
      name: names.get(peer) ?? handle,
      presence: presenceOf(cluster, peer),
      osds,
    })),
    lost: lost.map((peer) => names.get(peer) ?? peer),
    steps: [
      "stop each reachable OSD briefly, read the cluster maps and the OSD's key from it, and start it again; the OSD's data is not modified",
      "build one monitor from the OSDs' cluster maps, with a new key so that no former monitor can rejoin",
      "move the stores of former monitors aside without deleting them, and recreate the other monitors from the rebuilt monitor",
      "register the managers, metadata servers, gateways and OSDs again, and recover the file systems from their pools",
      `${withoutBackup}: the passwords of SMB users, the passphrases and credentials of backup targets, the keys of clients (\`ceph auth\`) and remote sites, the S3 gateways' certificates, settings (\`ceph config\`), and dashboard users`,
      `${withoutBackup}: the encryption key of any disk whose host or microcephd has restarted since the monitors were lost`,
      "NOT recovered: the list of enabled manager modules",
    ],
  };
};

function declared(cluster: KnowsMembers, names: readonly string[]): PeerId[] {
  const members = namedMembers(cluster);
  const lost = names.map((name) => resolveNode(name, members, "dead"));
  for (const { id, name } of lost) {
    if (isAlive(cluster, id))
      throw new MicrocephError("RECOVERY_REFUSED", `${name} is alive, so it cannot be declared lost`);
  }
  return lost.map(({ id }) => id);
}

/** Refuse at once what could not be rebuilt. Throws RECOVERY_REFUSED, NOT_FOUND, BACKUP_REFUSED. */
export const rebuildMonitors: Handler<"rebuildMonitors"> = async ({ lost, backup }, call) => {
  const { cluster, start } = call;
  const records = backup && (await currentRecordsIn(backup, call));
  // After a rebuild without a backup, the monitors can still get the records that they lack.
  if (records && cluster.cephView.answers && call.daemon.resident(LostRecords).conditions().length > 0) {
    putRecords(cluster.deps.store, records);
    return start(rebuildJob, { lost, clientKeys: clientUsersOf(records), isRebuilt: true });
  }
  const peers = declared(cluster, lost);
  const why = refusal(cluster) ?? rebuildRefusal(osdHosts(cluster), peers);
  if (why !== null) throw new MicrocephError("RECOVERY_REFUSED", why);
  if (records === undefined) return start(rebuildJob, { lost });
  putRecords(cluster.deps.store, { ...records, nextRebuildAfter: lastRebuildOf(cluster.journal.entries()) });
  return start(rebuildJob, { lost, clientKeys: clientUsersOf(records) });
};

/** If this node has read a backup, waits until the monitors have the backup's records. */
async function awaitRestoredRecords(work: MemberWork): Promise<Partial<RebuildReply>> {
  const isRestored = (): boolean => work.cluster.deps.store.get(restoredRecordsKey) === undefined;
  if (!isRestored()) work.report(90, "restoring the backup's Ceph keys and settings");
  await waitAtMost(restoreTimeoutMs, isRestored, work);
  await work.daemon.resident(LostRecords).pollNow();
  const warning =
    "the backup's Ceph keys and settings are not all restored yet, so Ceph may refuse clients. The restore continues in the background. To see which keys are restored, run `ceph auth ls`.";
  return isRestored() ? {} : { warnings: [warning] };
}

/**
 * The job of `cluster recover --monitors-from-osds`: the request goes into the document, one decision follows from it,
 * and its end is the job's. Throws RECOVERY_REFUSED.
 */
export const rebuildJob = defineJob({
  kind: "monitors.rebuild",
  request: z.object({
    lost: z.array(z.string()),
    clientKeys: z.array(z.string()).optional(),
    isRebuilt: z.boolean().optional(),
  }),
  result: recoveryEndpoints.rebuildMonitors.result,
  memory: memorySchema,
  needs: "member",
  run: async ({ lost, clientKeys, isRebuilt }, tools): Promise<RebuildReply> => {
    const empty = {
      monitor: "",
      hosts: [],
      file_systems: [],
      ...(clientKeys && { client_keys: clientKeys }),
    };
    if (isRebuilt) return { ...empty, ...(await awaitRestoredRecords(tools)) };
    const { cluster, daemon } = tools;
    const { document, journal } = cluster;
    let memory = tools.memory;
    if (memory === null) {
      memory = { wish: randomUUID(), wished: false };
      tools.remember({ ...memory });
    }
    const { wish } = memory;
    if (!memory.wished) {
      if (rebuildFor(journal.entries(), wish) === undefined) {
        requestRebuild(cluster, { id: wish, lost: declared(cluster, lost) });
      }
      tools.remember({ ...memory, wished: true });
      cluster.wake("rebuild");
    }
    let goneSince: number | null = null;
    for (;;) {
      const entry = rebuildFor(journal.entries(), wish);
      if (entry?.state === "done") {
        const { hosts, fileSystems } = resultSchema.parse(entry.result);
        const [monitor] = (entry.body as { monitors: { name: string }[] }).monitors;
        const restored = await awaitRestoredRecords(tools);
        return { ...empty, monitor: monitor?.name ?? "", hosts, file_systems: fileSystems, ...restored };
      }
      if (entry?.state === "abandoned") throw new MicrocephError("RECOVERY_REFUSED", entry.reason);
      const isGone = entry === undefined && rebuildRequestOf(document.view().settings)?.id !== wish;
      goneSince = isGone ? (goneSince ?? performance.now()) : null;
      if (goneSince !== null && performance.now() - goneSince > lagMs) {
        const why =
          rebuildRefusal(osdHosts(cluster), []) ??
          "this rebuild of the monitors was replaced by a newer request";
        throw new MicrocephError("RECOVERY_REFUSED", why);
      }
      tools.report(
        entry === undefined ? 5 : 30,
        entry === undefined ? "waiting for the leader" : "rebuilding a monitor from the maps on the OSDs",
      );
      await daemon.events.next(tools.signal, 1_000);
    }
  },
});
