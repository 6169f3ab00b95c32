import { isDeepStrictEqual } from "node:util";
import type { ReplyOf } from "#api/contract/endpoint.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import { answersOnSocket } from "#ceph/daemons/keyed-daemon.ts";
import { monMarker, startMon, waitMonInQuorum } from "#ceph/daemons/mon/mon.ts";
import { controlOsd } from "#ceph/daemons/osd/osd-control.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { rollingKinds } from "#features/cluster/restarts/restart-turn.ts";
import { exists } from "#files/exists.ts";
import { osdId } from "#ids/ids.ts";
import { type Call, publicJobOf } from "#node/call.ts";
import { untilCephAnswers } from "#node/ceph-wait.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import { commandsOf, commandsOnceKnown, daemonDepsOf } from "#node/runtime-of.ts";
import { waitUntil } from "#process/wait-until.ts";
import { type MoveRequest, moveInEndpoints, moveRequest } from "./contract.ts";
import { fenceOsd, handOver, mirrorOsd, refusal, returnOsd, shareStore, unfenceOsd } from "./folders.ts";
import { findMovers, type Mover, monitorEndpoint, obstacleOf } from "./plan.ts";
import { untilSpare } from "./spare.ts";
import { runsThere } from "./their-process.ts";

const slowWait = { deadlineMs: 300_000, intervalMs: 250 };
/**
 * A node records which decision created its monitor, and executes only later decisions to remove it. A monitor that has
 * moved in was not created by a decision, so it gets the lowest number.
 */
const undecided = { generation: 1, revision: 1 };

/** The job of `cluster move-in`. It stores no progress, because the directories show how far the move has come. */
export const moveJob = defineJob({
  kind: rollingKinds.move,
  request: moveRequest,
  result: moveInEndpoints.moveIn.result,
  needs: "member",
  cancellable: true,
  run: async (request, tools) => {
    const { cluster, daemon, signal } = tools;
    await commandsOnceKnown(cluster, tools);
    const movers = await findMovers(cluster, request.from);
    const mover = movers.find(({ name }) => name === request.daemon);
    if (mover === undefined) {
      const known = movers.map(({ name }) => name).join(", ") || "none";
      throw new MicrocephError(
        "NOT_FOUND",
        `the MicroCeph snap has no ${request.daemon} on this host; its daemons are: ${known}`,
      );
    }
    const { type, name } = mover;
    if (request.back) await moveBack(mover, request, tools);
    else {
      // A job that resumes after a boot waits for Ceph, so that it does not fail and leave an OSD stopped. A monitor's
      // move does not wait, because Ceph may need that monitor to answer.
      if (type !== "mon") await untilCephAnswers(cluster, tools);
      const obstacle = await obstacleOf(cluster, mover, { signal });
      if (obstacle !== null) throw refusal(`${name}: ${obstacle}`);
      await (type === "osd" ? moveOsd(mover, request, tools) : moveService(type, mover, tools));
    }
    await daemon.disks.refresh();
    await cluster.reconcilers.settleFacts();
    const start =
      type === "osd" ? "snap restart --reload microceph.osd" : `snap start --enable microceph.${type}`;
    return { daemon: name, next: request.back ? start : null };
  },
});

/**
 * Starts one job per daemon. The same request again returns the running job, and a different one throws MOVE_REFUSED.
 */
export function startMove(
  request: MoveRequest,
  { daemon, start }: Call,
): ReplyOf<typeof moveInEndpoints.moveIn> {
  const running = daemon.jobs
    .list()
    .find(
      (job) =>
        job.kind === moveJob.kind &&
        job.state === "running" &&
        moveRequest.safeParse(job.request).data?.daemon === request.daemon,
    );
  if (running === undefined) return start(moveJob, request);
  if (isDeepStrictEqual(running.request, request)) return publicJobOf(moveJob, running);
  throw refusal(`${request.daemon} is already moving: wait, or run \`microceph jobs cancel ${running.id}\``);
}

async function moveOsd(mover: Mover, request: MoveRequest, tools: MemberWork): Promise<void> {
  const { cluster, signal, report } = tools;
  const { name, id, theirs, ours } = mover;
  if (mover.owner !== "mesh") {
    const ceph = commandsOf(cluster);
    if (!request.bypass_safety_checks && (await runsThere(mover))) await untilSpare(mover, tools);
    await mirrorOsd(mover);
    await fenceOsd(theirs);
    report(40, `stopping MicroCeph's ${name}`);
    // The OSD is stopped through Ceph, because the snap has one service for all its OSDs. Ceph clears the mark when the
    // OSD boots. The command is sent only while MicroCeph's OSD runs, because after `disk adopt` the running OSD is
    // ours.
    if (await runsThere(mover)) await ceph.run(["osd", "stop", id], { signal });
    const hasEnded = async (): Promise<true | undefined> => ((await runsThere(mover)) ? undefined : true);
    await waitUntil(`MicroCeph's ${name} to stop`, hasEnded, { ...slowWait, signal });
    await unfenceOsd(ours);
  }
  report(70, `starting ${name}`);
  await controlOsd(daemonDepsOf(cluster), osdId(Number(id)), "start", {
    signal,
    upDeadlineMs: slowWait.deadlineMs,
  });
}

async function moveService(
  type: "mon" | "mgr" | "mds",
  { name, theirs, ours }: Mover,
  { cluster, signal, report }: MemberWork,
): Promise<void> {
  const { cephNode } = cluster.deps;
  const { deps, handle } = cephNode;
  report(40, `starting ${name} from a copy of its data`);
  if (type !== "mon") {
    await handOver(theirs, ours);
    await cephNode.daemons.of(cephNode.kinds.daemon(type)).start(signal);
    await waitUntil(
      `${name} to start`,
      async () => (await answersOnSocket(deps, type, handle)) || undefined,
      { ...slowWait, signal },
    );
    return;
  }
  const endpoint = monitorEndpoint(cluster);
  if (endpoint === undefined) throw refusal(`${name} is not in the monitor map`);
  const address = hostOf(endpoint);
  await cephNode.inOrder(async () => {
    cephNode.rememberMonAddress(address, undecided);
    await handOver(theirs, ours, {
      [monMarker]: `${JSON.stringify({ v: 1, fsid: cephNode.access?.fsid, handle })}\n`,
    });
    await startMon(deps, { handle, address });
  });
  await waitMonInQuorum(deps, handle, { ...slowWait, signal });
}

async function moveBack(mover: Mover, request: MoveRequest, tools: MemberWork): Promise<void> {
  const { cephNode } = tools.cluster.deps;
  const { type, id, owner, theirs, ours } = mover;
  // MicroCeph's directory is not trusted here, because it may be left over from another OSD that had this number.
  if (type === "osd" && (await exists(ours)) && !(await shareStore(mover)))
    throw refusal(`${theirs} no longer points to this OSD's data`);
  if (!request.bypass_safety_checks && (await answersOnSocket(cephNode.deps, type, id)))
    await untilSpare(mover, tools);
  await cephNode.inOrder(async () => {
    if (type === "osd") await fenceOsd(ours);
    if (type === "osd" || owner !== "microceph")
      await cephNode.deps.runner.stop(unitName(type, id), { removeAlso: true });
    await (type === "osd" ? returnOsd(mover) : handOver(ours, theirs));
  });
}
