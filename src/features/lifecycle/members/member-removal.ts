import { z } from "zod";
import { type MaybeUnchanged, unchangedIf } from "#api/contract/outcome.ts";
import type { Shape } from "#api/contract/shape.ts";
import { isUnanswered } from "#ceph/command/arguments.ts";
import { quorumSize } from "#ceph/plan/quorum.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { DrainProgress } from "#features/storage/disks/removing/drain-progress.ts";
import {
  checkSpare,
  giveWayToLost,
  knownRemovals,
  planSpare,
  spareConsent,
} from "#features/storage/disks/removing/removal-check.ts";
import type { Leavers } from "#features/storage/disks/removing/removal-verdict.ts";
import {
  leftData,
  leftDataOf,
  leftDataWarning,
  runningErasureOn,
} from "#features/storage/disks/removing/unerased-fact.ts";
import { clause, mayRun, say, toSee, worded } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { shellWord } from "#ids/shell-word.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import { DecisionWait } from "#node/decision-wait.ts";
import { defineJob } from "#node/define-job.ts";
import { type Expulsion, expelledBy, requestExpulsion } from "#node/member/admission/expulsions.ts";
import { endAutomaticAdmission, withdrawInvitations } from "#node/member/admission/invitations.ts";
import { cancelMemberRemoval, returnedMembers } from "#node/member/admission/returned-members.ts";
import { cancelOnLeader } from "#node/member/ask-leader.ts";
import { type NamedMember, namedMembers, osdsOf, presenceOf } from "#node/member/cluster-report.ts";
import { isMaintained } from "#node/member/maintained.ts";
import { inMaintenance } from "#node/member/maintained-osds.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { leavingNow } from "#node/member/member-labels.ts";
import type { HasClocks, KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { isStoppedVoter } from "#node/member/voting/stopped-voters.ts";
import { requestFor } from "#node/member-job.ts";
import type { NodeContext } from "#node/node-context.ts";
import { outlookOf } from "#node/outlook.ts";
import { shownRefusal } from "#node/refusal.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import { waitAtMost } from "#node/wait-at-most.ts";
import { osdUuid } from "#state/document/entry-schemas.ts";
import { serviceSteps } from "./bound-services.ts";
import { clusterEndpoints, type RemovalPlan, type RemovalReply } from "./contract.ts";
import { hostSettings } from "./host-settings.ts";
import { removeKernelKeys } from "./kernel-keys.ts";
import { lostMemberAdvice } from "./lost-member-advice.ts";
import { movedDisks } from "./reinstalled-hosts.ts";
import { refuseRemovedNamesake } from "./removed-namesake.ts";
import { revoke, revokeSetting, withRevokedClients } from "./revocation.ts";
import { recordUnrotated } from "./unrotated-keys.ts";

const removalRequest = z.object({
  node: z.string(),
  dead: z.boolean(),
  force: z.boolean(),
  revoke: z.boolean().default(false).describe("replace the keys that the member knew"),
  disconnect_clients: z.boolean().optional(),
  ...spareConsent,
});
type RemovalRequest = Shape<typeof removalRequest>;

/**
 * `wished` is true once the request is in the document. A run that was interrupted before that writes the request
 * again.
 */
const memorySchema = z.object({
  peer: z.custom<PeerId>(isPeerId),
  name: z.string(),
  leaving: z.enum(["moving", "dead"]),
  /** How the member's OSDs are removed. */
  osds: z.enum(["drain", "fewer-copies"]).default("drain"),
  warning: z.string().default(""),
  wished: z.boolean(),
  revoke: z.boolean().default(false),
  handle: z.string().default(""),
  /** According to the facts that the member has published last. */
  data: leftData.default("none"),
});

/** Long enough for the monitors to form a quorum again after a host has failed. */
const callTimeoutMs = 60_000;
/** A plan is shown without delay, based on whatever is known by then. */
const planTimeoutMs = 1_500;
/** Once Ceph has answered, the prediction may take longer. */
const predictionTimeoutMs = 20_000;
/** How long this member's copy of the journal may lag behind its copy of the document. */
const journalLagMs = 60_000;
const lowerHint = "reduce the pools' replica count first, or add disks to other members";

/**
 * Describes what removing a member would do, and whether the other members' disks allow it. Changes nothing. Throws if
 * this member's own state already rules the removal out.
 */
export async function planRemoval(
  daemon: NodeContext,
  request: RemovalRequest,
  signal: AbortSignal,
): Promise<RemovalPlan> {
  const cluster = runtimeOf(daemon);
  const dependents = daemon.dependentsOf(memberToRemove(cluster, request));
  const outlined = { ...outline(cluster, request), ...(dependents.length > 0 && { dependents }) };
  const plan = request.revoke
    ? await withRevokedClients(cluster, outlined, request.disconnect_clients === true, signal)
    : outlined;
  if (plan.refused) return plan;
  const { osds, name, dead, steps } = plan;
  if (osds.length === 0 && (dead || request.revoke || cluster.deps.cephNode.commands === null)) return plan;
  const member = memberToRemove(cluster, request).id;
  try {
    await commandsOf(cluster).mgrStat({ deadlineMs: planTimeoutMs, signal });
    // The manager may have died with the member, and the removal must not wait for its successor.
    const call = { deadlineMs: dead ? planTimeoutMs : predictionTimeoutMs, signal };
    const leavers = { osds, name, member, how: lowerHint, loss: lossPolicy(request, plan) };
    const { forecast, losses, refusal } = await planSpare(cluster, leavers, request, call);
    // A dead member's disks are already lost, so their removal is never refused.
    const outlook = outlookOf(osds.length > 0 ? forecast : { ...forecast, pools: [], movedBytes: 0 }, losses);
    return {
      ...plan,
      ...(osds.length + losses.length > 0 && { outlook }),
      refused: dead ? null : shownRefusal(refusal),
    };
  } catch (error) {
    if (dead && isMicrocephError(error)) return plan;
    if (!isUnanswered(error)) throw error;
    if (osds.length === 0) return plan;
    const later = "check that the member's disks can be removed safely, as soon as Ceph responds";
    return { ...plan, steps: [later, ...steps] };
  }
}

/** MicroCloud has no flag that confirms a loss of protection, and shows only the message of a refusal, not its hint. */
export function withNextCommand(refused: RemovalPlan["refused"], node: string): RemovalPlan["refused"] {
  if (refused?.code !== "DOWNGRADE_UNCONFIRMED") return refused;
  const advice = `To see the effects and how to proceed, run \`microceph cluster remove ${shellWord(node)} --dry-run\` on a member`;
  return { ...refused, message: `${refused.message}. ${advice}` };
}

/**
 * A revocation and the removal of a dead member never wait for a prediction. For a member without disks, `--force`
 * accepts a loss, because MicroCeph's scripts have no other flag for such a member.
 */
function lossPolicy({ revoke, force }: RemovalRequest, { dead, osds }: RemovalPlan): Leavers["loss"] {
  if (revoke || dead) return "ignored";
  return force && osds.length === 0 ? "accepted" : undefined;
}

/** The plan as far as this member's own state shows it. Throws if that state rules the removal out. */
function outline(
  cluster: KnowsMembers & HasClocks & KnowsServices & Pick<MemberContext, "quorum" | "cephView">,
  request: RemovalRequest,
): RemovalPlan {
  const { id, handle, name } = memberToRemove(cluster, request);
  const { journal, document } = cluster;
  const leaving = leavingNow(cluster);
  const staying = [...journal.members().keys()].filter((peer) => peer !== id && leaving(peer) === null);
  if (staying.length === 0) {
    throw new MicrocephError(
      "LAST_MEMBER",
      // The charm matches MicroCeph's wording.
      `Cannot leave a cluster with 1 members: ${name} is the last member, so no other member can take its data`,
    );
  }
  const state = presenceOf(cluster, id);
  const dead = request.dead || (request.force && isOffline(state));
  if (dead && !isOffline(state)) {
    const reason =
      state === "alive" ? `${name} is online` : `the cluster has not confirmed yet that ${name} is down`;
    throw new MicrocephError("MEMBER_ALIVE", `${reason}, so it cannot be removed with --dead`, {
      data: { node: name },
      ...(state !== "alive" && { hint: "Run the command again in a minute. Nothing was changed." }),
    });
  }
  const moved = movedDisks(cluster).find(({ former, unadopted }) => former.id === id && unadopted.length > 0);
  const keepDisks =
    moved &&
    say`${moved.host.name} has disks of ${name}; to keep their data, first ${worded(moved.isReinstalled ? mayRun("open", { words: ["cluster", "take-back", name] }) : mayRun("open", { words: ["disk", "adopt", "--target", moved.host.name] }), say`follow the advice of the overview`)}`;
  if (!dead && state === "failed") {
    throw new MicrocephError(
      "MEMBER_DEAD",
      `${name} is unreachable, so it cannot hand over its data and roles`,
      {
        data: { node: name },
        ...(keepDisks && { hint: keepDisks }),
      },
    );
  }
  const votes = quorumSize(staying.length);
  const services = document.view().nodes[id]?.services ?? [];
  const osds = osdsOf(cluster, id).map(({ osd }) => osd);
  const disks = osds.map((osd) => `osd.${osd}`).join(", ");
  const settings = [...hostSettings(cluster, { id, handle, name, alive: !dead }).values()];
  const steps = [
    !cluster.quorum.report().ok &&
      "wait until a majority of the voters is back; if they are permanently lost, run `microceph cluster recover`",
    services.includes("mon") && "remove the member's monitor, and start a monitor on another host if needed",
    cluster.voters().includes(id) &&
      "remove the member from the voters, and promote another member if needed",
    osds.length > 0 &&
      (dead
        ? `recreate the data of ${disks} on other disks, if enough hosts and disks remain; the member's disks are not erased, so their data stays readable unless they are encrypted`
        : `move the data of ${disks} to other disks, then erase the member's disks`),
    keepDisks !== undefined && `give up disks that still exist: ${clause(keepDisks)}`,
    ...["mgr", "mds"]
      .filter((type) => services.includes(type))
      .map((type) => `replace the member's ${type} with one on another host`),
    ...serviceSteps(cluster, id),
    settings.length > 0 && `forget the member's settings: ${settings.join(", ")}`,
    "delete the member's keys and CRUSH map entry, and never admit its node ID again",
    ...(request.revoke
      ? [
          "replace the Ceph admin and monitor keys; all monitors restart together, which pauses Ceph for a few seconds",
          "replace the keys of all other daemons and of encrypted OSDs; daemons other than OSDs restart one at a time",
          "revoke unused join tokens and pending approvals, and end all sessions of the web page",
          document.view().admission.mode === "auto" &&
            "switch admission from auto to approve, so that the machine cannot join again as a new node",
        ]
      : []),
  ].filter((step) => step !== false);
  const offline = namedMembers(cluster).filter((one) => staying.includes(one.id) && !one.alive);
  const left = tolerance(staying.length, votes, offline.map((one) => one.name).sort());
  return { name, handle, dead, osds, steps, left };
}

/**
 * The job of `cluster remove` and `cluster leave`. It writes the request to the document, and waits for the leader to
 * complete it.
 */
export const removeMemberJob = defineJob({
  kind: "cluster.remove",
  request: removalRequest,
  // A node that leaves is no longer a member when the job ends.
  result: clusterEndpoints.removeMember.result,
  memory: memorySchema,
  needs: "node",
  cancellable: true,
  run: async (request, tools): Promise<RemovalReply> => {
    const { daemon } = tools;
    let target = tools.memory;
    while (target === null) {
      const cluster = runtimeOf(daemon);
      const known = knownRemovals(cluster);
      const plan = outline(cluster, request);
      const { dead, osds } = plan;
      const { id, name, handle } = memberToRemove(cluster, request);
      // A dead member's replicas are already lost, so the other OSDs only have to serve all data.
      let mode: "drain" | "fewer-copies" = dead ? "fewer-copies" : "drain";
      let warning: string | undefined;
      if (osds.length > 0 && (!dead || request.confirmDowngrade)) {
        tools.report(1, "checking that the member's disks can be removed safely");
        const call = { deadlineMs: callTimeoutMs, signal: tools.signal };
        const leavers = { osds, name, member: id, how: lowerHint, loss: lossPolicy(request, plan) };
        if (dead) ({ mode, warning } = await giveWayToLost(cluster, leavers, request, call));
        else ({ mode } = await checkSpare(cluster, leavers, request, call));
      }
      if (knownRemovals(cluster) !== known) continue;
      target = {
        peer: id,
        name,
        leaving: dead ? "dead" : "moving",
        osds: mode,
        wished: false,
        revoke: request.revoke,
        handle,
        warning: warning ?? "",
        data: "none",
      };
      tools.remember({ ...target });
    }
    const { peer, name, handle, leaving } = target;
    // A member that is revoked by another must not be able to cancel that, so the removal needs a decision. A member
    // that leaves at its own operator's request may cancel.
    let isBinding = !target.revoke || peer === runtimeOf(daemon).self;
    if (!target.wished) {
      const cluster = runtimeOf(daemon);
      // The OSD removals are written before the member is marked as leaving, because the leader would otherwise choose
      // their mode.
      for (const { uuid, osd } of osdsOf(cluster, peer)) {
        // Invalid facts that a member has published must not prevent its removal.
        if (!osdUuid.safeParse(uuid).success) continue;
        cluster.document.setRemoval(uuid, { osd, mode: target.osds });
      }
      if (target.revoke) cluster.document.setSetting(revokeSetting(target.handle), peer);
      if (!isBinding) isBinding = await bind(cluster, { peer, leaving }, tools.signal);
      if (target.revoke) recordUnrotated(cluster, target.handle, peer);
      if (target.revoke && peer === cluster.self) {
        // For any other member, the leader does this when it records the expulsion.
        withdrawInvitations(cluster, () => true);
        endAutomaticAdmission(cluster);
      }
      cluster.document.setLabels(peer, { leaving });
      tools.remember({ ...target, wished: true });
      cluster.wake("removal");
    }
    const wait = new DecisionWait(daemon, tools);
    const drain = new DrainProgress();
    let { data } = target;
    for (;;) {
      const { lifecycle } = daemon.membership;
      if (lifecycle.state === "removed" && lifecycle.tombstone.peer === peer) break;
      const { cluster } = daemon;
      if (cluster !== null) {
        const isRemoved = (): boolean =>
          cluster.journal.tombstones().has(peer) && !cluster.journal.members().has(peer);
        // The leader deletes a removed member's facts and labels, which must not be mistaken for a cancellation.
        if (leavingNow(cluster)(peer) === null && cluster.document.view().nodes[peer] === undefined)
          await waitAtMost(journalLagMs, isRemoved, tools);
        const facts = cluster.document.view().nodes[peer];
        if (facts !== undefined && leaving === "moving") {
          const before = data;
          data = leftDataOf(facts, before);
          if (data !== before) tools.remember({ ...target, wished: true, data });
        }
        if (isRemoved()) break;
        if (returnedMembers(cluster).includes(peer)) {
          // The leader stops such a removal by itself.
          await isCancelledOnLeader(cluster, peer, tools.signal);
          throw new MicrocephError("MEMBER_ALIVE", `${name} is back online, so its removal was stopped`);
        }
        if (tools.isCancelled?.() || leavingNow(cluster)(peer) === null) {
          wait.report(10, `waiting for the leader to confirm that ${name} stays`);
          if ((await isCancelledOnLeader(cluster, peer, tools.signal)) && !isRemoved())
            throw new MicrocephError("CANCELLED", `the removal of ${name} was cancelled`);
        } else {
          if (!isBinding) isBinding = await bind(cluster, { peer, leaving }, tools.signal);
          wait.report(...(await progressOf(cluster, target, drain, tools.signal)));
        }
      }
      await wait.next();
    }
    const mayDisconnect = request.disconnect_clients === true;
    const reply = (warnings: readonly string[]): RemovalReply => {
      const warning = [target.warning, leftDataWarning(data, name), ...warnings]
        .filter((text) => text !== "")
        .join(" ");
      return { name, id: peer, ...(warning && { warning }) };
    };
    if (daemon.membership.lifecycle.state === "removed") {
      if (!target.revoke) return reply([]);
      return { ...reply([]), left: [`the keys of the daemons: ${name} has left and cannot replace them`] };
    }
    if (target.revoke) return { ...reply([]), ...(await revoke({ peer, handle, mayDisconnect }, tools)) };
    // The leader has deleted the member's kernel keys, unless they are in use.
    return reply(await removeKernelKeys(runtimeOf(daemon), { handle, mayDisconnect }, tools.signal));
  },
});

/**
 * Records the removal as a decision. Returns false if no decision is possible now; until then, only the request
 * applies.
 */
async function bind(cluster: MemberContext, judgement: Expulsion, signal: AbortSignal): Promise<boolean> {
  try {
    await requestExpulsion(cluster, judgement, signal);
    return true;
  } catch (error) {
    signal.throwIfAborted();
    cluster.deps.log.info(
      { ...judgement, error: messageOf(error) },
      "could not commit the removal of a member yet",
    );
    return false;
  }
}

/** Cancels the removal of a member. Data and roles that have already moved are not moved back. Throws NO_QUORUM. */
export async function cancelRemoval(
  cluster: MemberContext,
  node: string,
  signal: AbortSignal,
): Promise<RemovalReply & MaybeUnchanged> {
  const { id, name, handle } = memberNamed(cluster, node);
  const { removals } = cluster.document.view();
  const wasLeaving =
    leavingNow(cluster)(id) !== null || osdsOf(cluster, id).some(({ uuid }) => removals[uuid] !== undefined);
  if (expelledBy(cluster.journal.entries()).has(id))
    await requestExpulsion(cluster, { peer: id, leaving: null }, signal);
  cluster.document.setSetting(revokeSetting(handle), null);
  recordUnrotated(cluster, handle, null);
  cancelMemberRemoval(cluster, id);
  await cancelOnLeader(cluster, requestFor("cancelRemoval", { node: id }), signal);
  return { name, id, ...unchangedIf(!wasLeaving) };
}

/** False while a leader that this member cannot reach might go on with the removal. */
async function isCancelledOnLeader(
  cluster: MemberContext,
  peer: PeerId,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await cancelRemoval(cluster, peer, signal);
    return true;
  } catch (error) {
    if (!isMicrocephError(error) || signal.aborted) throw error;
    return false;
  }
}

/** Throws NOT_FOUND, AMBIGUOUS_NODE. */
export function memberToRemove(
  cluster: KnowsMembers & HasClocks,
  { node, dead, force }: Pick<RemovalRequest, "node" | "dead" | "force">,
): NamedMember {
  const member = memberNamed(cluster, node, dead || force);
  if (dead ? !member.alive : force) refuseRemovedNamesake(cluster, node, member, dead ? "--dead" : "--force");
  return member;
}

/** Finds a member by name. If a node was reinstalled, `--dead` and `--force` refer to its former identity. */
function memberNamed(cluster: KnowsMembers, text: string, isFormer = false): NamedMember {
  try {
    return resolveNode(text, namedMembers(cluster), isFormer ? "dead" : "alive");
  } catch (error) {
    if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    // The charm recognises by this wording that a unit has already been removed.
    // It must not suggest a similar name, because the user may then remove the wrong member.
    throw new MicrocephError("NOT_FOUND", `cluster member not found: no node matches "${text}"`, {
      data: error.data,
      hint: say`the node might have been removed already. ${toSee("the members", "open", { words: ["cluster", "list"] })}`,
    });
  }
}

/** Names the other voters that keep a successor from becoming a voter; empty if there are none. */
function absentVotersText(cluster: KnowsMembers, leaver: PeerId): string {
  const voters = cluster.voters().filter((id) => id !== leaver);
  const absent = namedMembers(cluster)
    .filter(
      ({ id, handle, alive }) =>
        voters.includes(id) && (!alive || isMaintained(cluster, handle) || isStoppedVoter(cluster, id)),
    )
    .map(({ name }) => name);
  return absent.length === 0
    ? ""
    : `; this can wait for a voter that is in maintenance, is offline or does not vote: ${absent.join(", ")}`;
}

/** The progress of a removal, from this member's copy of the journal and the members' published facts. */
async function progressOf(
  cluster: KnowsMembers & Pick<MemberContext, "deps">,
  { peer, name, leaving }: Pick<z.infer<typeof memorySchema>, "peer" | "name" | "leaving">,
  drain: DrainProgress,
  signal: AbortSignal,
): Promise<[number, string]> {
  if (leaving === "moving" && peer !== cluster.self && isOffline(cluster.presence.stateOf(peer))) {
    return [10, `${name} is unreachable; ${lostMemberAdvice(name)}`];
  }
  const facts = cluster.document.view().nodes[peer];
  const osds = (facts?.osds ?? []).map(({ osd }) => `osd.${osd}`);
  if (facts?.services.includes("mon")) return [20, `moving its monitor${absentVotersText(cluster, peer)}`];
  if (cluster.voters().includes(peer))
    return [40, `moving the member's voter role${absentVotersText(cluster, peer)}`];
  const { removals } = cluster.document.view();
  const draining = (facts?.osds ?? [])
    .filter(({ uuid }) => removals[uuid] !== undefined)
    .map(({ osd }) => osd);
  if (draining.length > 0) {
    const known = { hasFailed: false, alsoDown: inMaintenance(cluster).osds };
    const { text, isStalled } = await drain.poll(
      cluster.deps.cephNode.placement,
      draining,
      removals,
      signal,
      known,
    );
    if (isStalled) return [60, text];
  }
  if (osds.length > 0) return [60, `moving the data of ${osds.join(", ")} to other disks`];
  const erasure = runningErasureOn(facts);
  if (erasure !== undefined) {
    const cancel = `microceph jobs cancel ${erasure.job} --target ${shellWord(name)}`;
    return [
      80,
      `erasing the disks of ${name}, which can take a day; to leave a disk readable instead, run: ${cancel}`,
    ];
  }
  return [90, "removing the node from the member list"];
}

/** Describes how many failures the cluster survives after the removal. */
function tolerance(members: number, votes: number, offline: readonly string[]): string {
  const tolerated = Math.floor((votes - 1) / 2);
  const survives =
    tolerated === 0
      ? "only as long as the node that runs the single voter and monitor stays up"
      : tolerated === 1
        ? "the loss of one node"
        : `the loss of ${tolerated} nodes`;
  const promise = `${counted(members, "member")} with ${counted(votes, "vote")} will survive ${survives}`;
  if (offline.length === 0) return promise;
  const absent = `${offline.join(", ")} ${offline.length === 1 ? "is" : "are"}`;
  return tolerated === 0
    ? `${promise}; ${absent} offline now`
    : `${promise}, but that is certain only once ${absent} online again or replaced`;
}
