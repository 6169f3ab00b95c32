import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { RestartedService } from "#features/cluster/restarts/rolling-restart.ts";
import { type FileSystem, fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { pollUntil, retryWhile } from "#process/wait-until.ts";
import { recoveryEndpoints } from "../contract.ts";
import { callMs, MetadataPool } from "./metadata-pool.ts";
import { OfflineRank } from "./offline-rank.ts";
import {
  begun,
  interrupted,
  memorySchema,
  type RepairTools,
  repairFileSystem,
  restoreAdvice,
} from "./repair-steps.ts";
import { scrubFileSystem } from "./scrub.ts";
import { damagedTables, hasUnfinishedTable, rebuildRank, replaceTables } from "./tables.ts";

/** A metadata server needs minutes to replay a long journal from hard disks. */
const startMinutes = 20;

export const recoverFileSystem: Handler<"recoverFileSystem"> = async (request, call) => {
  const { id, name } = chooseForRepair(await fileSystemsOf(call.ceph, { signal: call.signal }), request.name);
  const wanted = { id, name, confirmed: request.confirmed };
  // The lock excludes other members only.
  const isBusy = call.daemon.jobs
    .list()
    .some(
      ({ kind, state, request }) =>
        kind === repairJob.kind && state === "running" && JSON.stringify(request) !== JSON.stringify(wanted),
    );
  if (isBusy) {
    throw new MicrocephError("RECOVERY_REFUSED", "this node is already repairing a file system", {
      hint: "Run `microceph jobs list` to see the progress, and try again when the job has ended.",
    });
  }
  return call.join(repairJob, wanted);
};

/** The job of `cluster recover --file-system`. The ID keeps it from touching a new file system with the same name. */
export const repairJob = defineJob({
  kind: "fs.recover",
  request: z.object({ id: z.int(), name: z.string(), confirmed: z.boolean() }),
  result: recoveryEndpoints.recoverFileSystem.result,
  memory: memorySchema.catch(begun),
  needs: "ceph",
  run: async ({ id, name, confirmed }, work) => {
    const { ceph, signal } = work;
    const { memory } = work;
    if (memory === null) work.remember(begun);
    const call = { deadlineMs: callMs, signal };
    const read = async (): Promise<FileSystem> =>
      chooseForRepair(
        (await fileSystemsOf(ceph, call)).filter((one) => one.id === id),
        name,
      );
    const { metadata } = await read();
    const poolName = (await ceph.pools(call)).find((one) => one.id === metadata)?.name;
    if (poolName === undefined)
      throw new MicrocephError("FILE_SYSTEM_DAMAGED", `the metadata pool of ${name} is gone`, {
        hint: restoreAdvice(name),
      });
    const pool = new MetadataPool(work, poolName);
    if (memory === null) {
      await pool.check();
      await pool.lock();
    } else {
      // After a power cut, the monitors answer before the placement groups are active.
      const wait = { deadlineMs: startMinutes * 60_000, intervalMs: 3_000, signal };
      await retryWhile(
        () => !signal.aborted,
        () => pool.check(),
        wait,
      );
      if (!(await pool.hasLock()))
        throw interrupted(name, "another member may have repaired it since", memory.isRebuilt);
    }
    try {
      return await repairFileSystem(toolsFor(work, pool, read), {
        name,
        confirmed,
        memory,
        remember: work.remember,
        report: work.report,
      });
    } finally {
      // A lock that remains only directs the next repair to this member. A job that will resume needs its lock.
      if (!signal.aborted) await pool.unlock().catch(() => undefined);
    }
  },
});

/** Without a name, the only damaged file system, or else the only file system. Throws NOT_FOUND, USAGE. */
function chooseForRepair(all: readonly FileSystem[], name: string | undefined): FileSystem {
  const damaged = all.filter((one) => one.damagedRanks.length > 0);
  const likely = damaged.length > 0 ? damaged : all;
  const candidates = name === undefined ? likely : all.filter((one) => one.name === name);
  const [only, other] = candidates;
  if (only === undefined) {
    throw new MicrocephError("NOT_FOUND", `there is no file system${name === undefined ? "" : ` ${name}`}`, {
      hint: "Run `microceph fs list` to see the file systems.",
    });
  }
  if (other === undefined) return only;
  const names = candidates.map((one) => one.name).join(", ");
  throw new MicrocephError("USAGE", `choose one of the file systems ${names} with --file-system NAME`);
}

function toolsFor(work: CephWork, pool: MetadataPool, read: () => Promise<FileSystem>): RepairTools {
  const { ceph, signal } = work;
  const offline = new OfflineRank(pool, read);
  return {
    damagedRanks: async () => (await read()).damagedRanks,
    checkPool: () => pool.check(),
    saveMetadata: () => pool.save(),
    tryStart: async () => {
      await pool.confirmLock();
      const { id, name, damagedRanks } = await read();
      if (damagedRanks.length > 0 && (await hasUnfinishedTable(pool))) return false;
      for (const rank of damagedRanks)
        await ceph.run(["mds", "repaired", `${id}:${rank}`], { deadlineMs: callMs, signal });
      const outcome = async (): Promise<boolean | undefined> => {
        const now = await read();
        return now.damagedRanks.length > 0 ? false : now.active.length >= now.ranks.length || undefined;
      };
      const isActive = await pollUntil(outcome, {
        deadlineMs: startMinutes * 60_000,
        intervalMs: 1_000,
        signal,
      });
      if (isActive !== undefined) return isActive;
      throw new MicrocephError(
        "FILE_SYSTEM_DAMAGED",
        `no metadata server has started ${name} within ${startMinutes} minutes`,
        {
          hint: `If \`microceph status\` shows that a metadata server is missing, start one and try again. ${restoreAdvice(name)}`,
        },
      );
    },
    isJournalReadable: () => offline.isJournalReadable(),
    resetDamagedQueue: () => offline.resetDamagedQueue(),
    damagedTables: () => damagedTables(offline),
    replaceTables: (tables) => replaceTables(offline, tables),
    readDiscard: () => pool.readDiscard(),
    noteDiscard: (discard) => pool.noteDiscard(discard),
    rebuild: () => rebuildRank(offline),
    restartClients: () => restartClients(work),
    scrub: () => scrubFileSystem(ceph, read, signal),
  };
}

/** A client whose session is gone does not recover by itself. */
async function restartClients({ cluster, ceph, signal }: CephWork): Promise<string[]> {
  await ceph.run(["mgr", "fail"], { deadlineMs: callMs, signal });
  const mountingServices = cluster.deps.cephNode.kinds.services.flatMap(({ type, cephx }) =>
    cephx?.mountsCephFs ? type : [],
  );
  const restarts = namedMembers(cluster)
    .filter(({ alive }) => alive)
    .flatMap(({ id, name }) =>
      mountingServices.map((service) =>
        runJobOn(cluster, id, requestFor("restartService", { service: service as RestartedService }), {
          deadlineMs: 300_000,
          signal,
        }).then(
          () => [],
          (error: unknown) =>
            isMicrocephError(error, "NOT_FOUND")
              ? []
              : `The service ${service} on ${name} did not restart (${messageOf(error)}). Run: microceph restart ${service} --target ${name}`,
        ),
      ),
    );
  return (await Promise.all(restarts)).flat();
}
