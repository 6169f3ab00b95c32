import { hash } from "node:crypto";
import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { tolerate } from "#ceph/command/arguments.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { isFile, loss, lossEntry, lossText, recordedLosses } from "#features/storage/snapshots/lost-data.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { pollUntil } from "#process/wait-until.ts";
import { recoveryEndpoints } from "../contract.ts";
import { inodeOf, lossesOf, searchMs, selectContents } from "./owners.ts";
import { callMs, idOf, surveyEntry } from "./survey.ts";
import { keyOf, readUnfound, reportedGroups, unfoundObject } from "./unfound.ts";

/** Closed records only keep restores from copying damaged files out of snapshots. */
const mostClosedRecords = 1000;

const planSchema = z.object({ objects: z.array(unfoundObject), losses: z.array(loss) });
type Plan = z.output<typeof planSchema>;

const refusal = (why: string): MicrocephError =>
  new MicrocephError("RECOVERY_REFUSED", `the data cannot be given up, because ${why}`, {
    hint: "Run `microceph status` to see what to do.",
  });

/** The job of `cluster recover --lost-data`. It only lists the losses, unless `confirmed` is the ID of that list. */
export const giveUpJob = defineJob({
  kind: "data.give-up",
  request: recoveryEndpoints.giveUpData.body,
  result: recoveryEndpoints.giveUpData.result,
  memory: planSchema,
  needs: "ceph",
  run: async ({ confirmed }, work) => {
    const plan = work.memory ?? (await readPlan(work));
    const id = idOf(plan);
    if (confirmed === id) {
      work.remember(plan);
      await giveUp(plan, work);
    }
    return { id, given_up: confirmed === id, losses: plan.losses.map(lossText) };
  },
});

export async function readPlan({ cluster, ceph, signal, report }: CephWork): Promise<Plan> {
  const call = { deadlineMs: callMs, signal };
  const { objects: unfound, osds, obstacle } = await readUnfound(ceph, call);
  // A group that is peering may list nothing, although it has reported unfound objects.
  if (obstacle !== null && osds.length > 0) throw refusal(obstacle);
  if (unfound.length === 0) throw refusal("no data is missing");
  const { objects } = await selectContents(ceph, unfound, call);
  if (objects.length === 0) throw refusal("a directory, a journal or an index is affected");
  report(10, "finding the affected files, images and S3 objects");
  return { objects, losses: await lossesOf(cluster, objects, call) };
}

/** The losses are recorded and the files are renamed first, so that nothing takes the zeros for intact data. */
export async function giveUp(
  { objects, losses }: Plan,
  { cluster, ceph, signal, report }: CephWork,
): Promise<void> {
  const call = { deadlineMs: callMs, signal };
  const groups = new Map(objects.map(({ group, pool }) => [group, pool]));
  const listed = new Set(objects.map(keyOf));
  /** Ceph gives up all unfound objects of a group together. False if an earlier run has done that. */
  const isPending = async (group: string): Promise<boolean> => {
    const now = await readUnfound(ceph, call, group);
    if (now.obstacle !== null) throw refusal(now.obstacle);
    if (now.objects.some((one) => !listed.has(keyOf(one))))
      throw refusal("more data has been lost since it was listed");
    return now.objects.length > 0;
  };
  const record = (): void => {
    const at = cluster.deps.now();
    for (const one of losses) {
      // After an interruption, the next run lists only the remaining objects, and must continue the same record.
      const id = hash("sha256", `${one.sourceId} ${lossText(one)}`).slice(0, 16);
      const earlier = lossEntry.get(cluster.document.view().services, id)?.objects ?? [];
      const all = [...new Map([...earlier, ...one.objects].map((part) => [part.name, part])).values()];
      lossEntry.put(cluster.document, { ...one, objects: all, at, isOpen: one.isLive }, id);
    }
  };
  for (const group of groups.keys()) await isPending(group);
  record();
  report(50, "renaming the damaged files");
  const files = losses.filter((one) => one.isLive && isFile(one));
  for (const { name: fs, data } of await fileSystemsOf(ceph, call)) {
    const links = files.flatMap(({ sourceId = "", path, objects: [first] }) =>
      first && data.includes(groups.get(first.group) ?? -1)
        ? { inode: inodeOf(first.name), path: `${sourceId}/${path}` }
        : [],
    );
    const task = { name: "ceph.lost_files:rename", request: { fs, links } };
    if (links.length > 0) await runAsAdmin(pathsOf(cluster), task, { deadlineMs: searchMs, signal });
  }
  report(90, "giving the data up");
  const pools = await ceph.pools(call);
  for (const [group, pool] of groups) {
    // `revert` returns to an older version where a disk still has one, and deletes the rest. It needs whole copies.
    const mode = pools.find(({ id }) => id === pool)?.erasure ? "delete" : "revert";
    if (await isPending(group)) await ceph.run(["tell", group, "mark_unfound_lost", mode], call);
    // The scrub shows whether snapshots have left remains of the objects. If the OSD has stopped, a routine scrub does.
    await ceph.run(["pg", "scrub", group], call).catch(tolerate("EAGAIN"));
  }
  // A backup that is running notices the new time, and discards what it has read.
  record();
  // A restore finds no free space in a pool that is still reported as unavailable.
  const isReported = async (): Promise<true | undefined> =>
    !(await reportedGroups(ceph, call)).some((one) => groups.has(one)) || undefined;
  await pollUntil(isReported, { ...call, intervalMs: 1000 });
  surveyEntry.remove(cluster.document);
  const closed = recordedLosses(cluster).filter(({ isOpen }) => !isOpen);
  for (const { id } of closed.slice(mostClosedRecords)) lossEntry.remove(cluster.document, id);
}
