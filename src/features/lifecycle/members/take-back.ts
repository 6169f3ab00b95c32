import { z } from "zod";
import type { DraftOf } from "#api/contract/endpoint.ts";
import { notStarted } from "#api/contract/outcome.ts";
import type { Shape } from "#api/contract/shape.ts";
import type { ForwardRequest } from "#api/handlers.ts";
import { quorumSize } from "#ceph/plan/quorum.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { moveTargets } from "#features/protection/backup/targets/stored-targets.ts";
import { type AdoptedDisk, diskEndpoints } from "#features/storage/disks/contract.ts";
import { inheritSettings } from "#features/storage/disks/former-host.ts";
import { mayRun, mention, overview, say, toSee, worded } from "#health/text.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import { publicJobOf } from "#node/call.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import { cancelMemberRemoval } from "#node/member/admission/returned-members.ts";
import { isAlive, type NamedMember, namedMembers, osdsOf, presenceOf } from "#node/member/cluster-report.ts";
import { isMaintained, setMaintained } from "#node/member/maintained.ts";
import { leavingNow } from "#node/member/member-labels.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { electorateOf, limitVoters, relayedFor, requireVote } from "#node/member/voting/electorate.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { waitAtMost } from "#node/wait-at-most.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { clusterEndpoints, type TakeBackReply } from "./contract.ts";
import { removeMemberJob } from "./member-removal.ts";
import { isRevoked, type KnowsDisks, type MovedDisks, movedDisks } from "./reinstalled-hosts.ts";

const identity = z.object({ id: z.custom<PeerId>(isPeerId), name: z.string(), handle: z.string() });
const requestSchema = z.object({
  former: identity,
  host: identity,
  osds: z.array(z.int()),
  /** The OSDs that the operator has agreed to remove. */
  missing: z.array(z.int()),
});
type TakeBack = Shape<typeof requestSchema>;
/** The request for a host that is already back. Its job changes nothing. */
const repeatedSchema = z.object({ back: identity, osds: z.array(z.int()) });

const memorySchema = z.object({
  /** Null until the host has its disks and settings. Afterwards, whether the former member was a voter then. */
  wasVoter: z.boolean().nullable().default(null),
  /** The memory of the former member's removal. */
  removal: z.custom<Json>().default(null),
  rekeyed: z.array(z.int()).default([]),
});

/** Matches the memory of a removal whose request is in the document. */
const requestedRemoval = z.object({ wished: z.literal(true) });

/** How long the host's daemon may be unreachable, and how long its OSDs and its monitor may take to start. */
const patienceMs = 300_000;
const memberJobMs = 1_800_000;
const cephCallMs = 60_000;
/** The wait for a member whose daemon restarts, or for a new leader. */
const answerWait = { timeoutMs: patienceMs, temporaryCodes: ["NOT_READY", "NOT_INITIALIZED"] } as const;

const osdList = (osds: readonly number[]): string => osds.map((osd) => `osd.${osd}`).join(", ");

/** `node` is the former or the present name of a reinstalled host. Throws NOT_FOUND, AMBIGUOUS_NODE, CONSENT_NEEDED. */
export function chooseReinstalled(cluster: KnowsDisks, node: string, consent: boolean): MovedDisks {
  const offers = movedDisks(cluster).filter(({ isReinstalled }) => isReinstalled);
  const { id } = resolveNode(node, namedMembers(cluster), "dead");
  const offer = offers.find(({ former, host }) => former.id === id || host.id === id);
  if (offer === undefined) {
    throw new MicrocephError("NOT_FOUND", `the cluster does not recognise ${node} as a reinstalled host`, {
      hint: worded(
        say`if ${mention("listNodes")} lists the host as pending, approve it first. If another member is taking the host back, wait until that has finished. Otherwise the host must have its former disks, and its former installation must be offline and not revoked. ${overview} then offers this command. For disks that you have moved to another host, ${mayRun("open", { words: ["disk", "adopt"] })} there`,
        say`the node must have its former disks, and its former installation must be off. The overview then offers to take it back`,
      ),
    });
  }
  if (offer.missing.length > 0 && !consent) {
    const text = `${offer.host.name} lacks ${osdList(offer.missing)}, which would be removed from the cluster`;
    throw new MicrocephError("CONSENT_NEEDED", text, {
      hint: "Attach every disk that still works. To continue without the others, add --yes. Nothing was changed.",
    });
  }
  return offer;
}

/** Whether a member is online with its disks, and has not been reinstalled again. */
function isInService(cluster: KnowsDisks, { id, alive }: NamedMember): boolean {
  const isOffered = movedDisks(cluster).some(
    ({ host, isReinstalled, unadopted }) => host.id === id && (isReinstalled || unadopted.length > 0),
  );
  return alive && osdsOf(cluster, id).length > 0 && !isOffered;
}

/** The member that `node` names. The ID and the handle of a former member name the host that was taken back for it. */
function memberOrSuccessor(cluster: KnowsMembers, node: string): NamedMember {
  const members = namedMembers(cluster);
  try {
    return resolveNode(node, members, "dead");
  } catch (error) {
    if (!isMicrocephError(error, "NOT_FOUND")) throw error;
  }
  const { labels } = cluster.document.view();
  const identities = members.flatMap((member) => {
    const id = labels[member.id]?.predecessor;
    const current = { ...member, member };
    if (!isPeerId(id)) return [current];
    return [current, { ...current, id, handle: cluster.journal.tombstones().get(id)?.handle ?? null }];
  });
  return resolveNode(node, identities).member;
}

export const takeBack: Handler<"takeBack"> = ({ node, consent }, { cluster, daemon, start }) => {
  // The job changes names and ends the offer, so only the members' IDs identify a repeated request.
  const member = memberOrSuccessor(cluster, node);
  const running = daemon.jobs.list().find(({ kind, state, request }) => {
    const asked = kind === takeBackJob.kind ? requestSchema.safeParse(request).data : undefined;
    return state === "running" && (asked?.former.id === member.id || asked?.host.id === member.id);
  });
  if (running !== undefined) return publicJobOf(takeBackJob, running);
  if (cluster.document.view().labels[member.id]?.predecessor !== undefined && isInService(cluster, member)) {
    const osds = osdsOf(cluster, member.id).map(({ osd }) => osd);
    return start(takeBackJob, { back: identity.parse(member), osds });
  }
  const { former, host, found, missing } = chooseReinstalled(cluster, node, consent);
  if (!host.alive) {
    throw new MicrocephError("PEER_UNREACHABLE", `the reinstalled ${host.name} does not answer`, {
      data: notStarted,
      hint: `Start ${host.name}, and try again. Nothing was changed.`,
    });
  }
  if (!cluster.cephView.answers) {
    const text = `${former.name} cannot be taken back while no monitor answers`;
    throw new MicrocephError("CEPH_UNREACHABLE", text);
  }
  if (lacksVote(cluster, { former, host }))
    for (const peer of [cluster.self, relayedFor.getStore() ?? cluster.self]) requireVote(cluster, peer);
  return start(takeBackJob, {
    former: identity.parse(former),
    host: identity.parse(host),
    osds: [...found],
    missing: [...missing],
  });
};

/**
 * Makes a reinstalled host the successor of its former member. The former member is removed only after the host's OSDs
 * are up, so a failure before that point discards nothing, and the offer remains.
 */
export const takeBackJob = defineJob({
  kind: "cluster.take-back",
  request: z.union([requestSchema, repeatedSchema]),
  result: clusterEndpoints.takeBack.result,
  memory: memorySchema,
  needs: "member",
  run: async (request, work): Promise<TakeBackReply> => {
    if ("back" in request)
      return { name: request.back.name, osds: request.osds, warnings: [], unchanged: true };
    const { cluster } = work;
    const { former, host, osds } = request;
    if (work.isResumed && work.memory === null)
      throw new MicrocephError("INTERNAL", "the saved progress of this job cannot be read");
    let memory = work.memory ?? memorySchema.parse({});
    const remember = (change: Partial<typeof memory>): void => {
      memory = { ...memory, ...change };
      work.remember(memory);
    };
    if (memory.wasVoter === null) {
      await requireFormerGone(request, work);
      await adoptDisks(request, work);
      await requirePlacedOnHost(request, work);
      await requireFormerGone(request, work);
      await passOnSettings(request, work);
      remember({ wasVoter: cluster.voters().includes(former.id) });
    }
    const warnings: string[] = [];
    try {
      if (cluster.journal.members().has(former.id)) {
        if (!requestedRemoval.safeParse(memory.removal).success) {
          await requireFormerGone(request, work);
          await requireOnlyMissingLeft(request, work);
        }
        await removeMemberJob.run(
          work.daemon,
          { node: former.id, dead: true, force: false },
          {
            ...work,
            memory: memory.removal,
            remember: (removal) => remember({ removal }),
            report: (progress, step) =>
              work.report(50 + Math.floor(progress / 4), `removing the former installation: ${step}`),
          },
        );
      }
      if (isMaintained(cluster, former.handle)) setMaintained(cluster.document, former.handle, null);
      if (memory.wasVoter) warnings.push(...(await awaitVoterRole(request, work)));
    } finally {
      // A removal that has failed may still complete later. A daemon that stops continues the job at its next start.
      if (!work.signal.aborted) {
        if (memory.wasVoter) cluster.document.setLabels(host.id, { seats: null });
        // An overdue backup starts at once, and includes the cluster's keys only if the host is a voter by then.
        if (presenceOf(cluster, former.id) !== "alive") moveTargets(cluster, former.id, host.id);
      }
    }
    // With their old keys, the OSDs would start from the old system disk too, and move to its place in the CRUSH map.
    for (const osd of osds.filter((one) => !memory.rekeyed.includes(one))) {
      work.report(90, `replacing the key of osd.${osd}`);
      await runOnHost(request, requestFor("rekeyOsd", { osdid: osd }), work).catch((error: unknown) => {
        work.signal.throwIfAborted();
        warnings.push(`could not replace the key of osd.${osd}: ${messageOf(error)}`);
      });
      remember({ rekeyed: [...memory.rekeyed, osd] });
    }
    // This label proves to every member that all steps were completed, so it is written last.
    cluster.document.setLabels(host.id, { predecessor: former.id });
    return { name: former.name, osds, warnings };
  },
});

/** Throws MEMBER_ALIVE, MEMBER_LEAVING. */
async function requireFormerGone({ former }: TakeBack, work: MemberWork): Promise<void> {
  const { cluster } = work;
  const isMember = (): boolean => cluster.journal.members().has(former.id);
  // After a restart of this daemon, an offline member is only suspect at first.
  await waitAtMost(patienceMs, () => !isMember() || presenceOf(cluster, former.id) !== "suspect", work);
  if (isRevoked(cluster, former)) {
    throw new MicrocephError("MEMBER_LEAVING", `${former.name} was revoked, so it cannot be taken back`, {
      hint: worded(
        say`to use its disks, ${mayRun("open", { words: ["disk", "adopt"] })} on the host that has them`,
        say`the overview offers to find its disks on the node that has them`,
      ),
    });
  }
  if (isMember() && !isOffline(presenceOf(cluster, former.id))) {
    throw new MicrocephError("MEMBER_ALIVE", `the former installation of ${former.name} is online again`, {
      hint: say`shut the former installation down. ${overview} then shows how to continue`,
    });
  }
}

/**
 * The removal discards every OSD that counts as the former member's. While the host does not answer, that can include
 * the adopted OSDs. Throws PEER_UNREACHABLE, CONSENT_NEEDED.
 */
async function requireOnlyMissingLeft({ former, host, missing }: TakeBack, work: MemberWork): Promise<void> {
  const { cluster } = work;
  const endangered = (): number[] => {
    const purged = purgedOsds(cluster.journal.entries());
    return osdsOf(cluster, former.id).flatMap(({ osd, uuid }) =>
      missing.includes(osd) || purged.has(uuid) ? [] : [osd],
    );
  };
  await waitAtMost(patienceMs, () => isAlive(cluster, host.id) && endangered().length === 0, work);
  const hint = say`no disk was removed. Start ${former.name} with all of its disks. ${overview} then shows how to continue`;
  if (!isAlive(cluster, host.id))
    throw new MicrocephError("PEER_UNREACHABLE", `the reinstalled ${former.name} does not answer`, { hint });
  if (endangered().length > 0) {
    const text = `${former.name} lacks ${osdList(endangered())}, which would be removed from the cluster`;
    throw new MicrocephError("CONSENT_NEEDED", text, { hint });
  }
}

/**
 * The host's own facts are not enough to give it a vote and the backups. An OSD that has started on the host is in the
 * CRUSH bucket with the host's handle, which unlike a host name or an address differs from the former member's.
 */
async function requirePlacedOnHost({ host, osds }: TakeBack, { cluster, signal }: MemberWork): Promise<void> {
  const tree = await untilAnswered(() => commandsOf(cluster).osdTree({ deadlineMs: cephCallMs, signal }), {
    signal,
  });
  const elsewhere = osds.filter((osd) => tree.osds.find(({ id }) => id === osd)?.host !== host.handle);
  if (elsewhere.length > 0) {
    throw new MicrocephError("DISK_IN_USE", `Ceph does not list ${osdList(elsewhere)} on ${host.name}`, {
      hint: say`${mention("ceph", { calls: ["osd tree"] })} must show these OSDs below the host ${host.handle}. No role was transferred`,
    });
  }
}

/** Returns once all OSDs belong to the host and are up. */
async function adoptDisks(request: TakeBack, work: MemberWork): Promise<void> {
  const { cluster } = work;
  const { former, host, osds } = request;
  const adopt = async (body: DraftOf<typeof diskEndpoints.adoptDisks>): Promise<readonly AdoptedDisk[]> => {
    const result = await runOnHost(request, requestFor("adoptDisks", body), work);
    const { report } = diskEndpoints.adoptDisks.result.parse(result);
    const errors = report.flatMap((disk) => (disk.report === "Failure" ? [disk.error] : []));
    if (errors.length > 0)
      throw new MicrocephError("PROGRAM_FAILED", `on ${host.name}: ${errors.join("; ")}`);
    return report;
  };
  const isAdopted = (osd: number): boolean => osdsOf(cluster, host.id).some((own) => own.osd === osd);

  // Adopting only some of the OSDs would give the host a new place in the CRUSH map, and move data.
  work.report(5, `checking the disks of ${host.name}`);
  const readable = await adopt({ dry_run: true });
  const unreadable = (): number[] =>
    osds.filter((osd) => !isAdopted(osd) && !readable.some((disk) => disk.osd === osd));
  // An earlier run may have adopted an OSD that the host has not published yet.
  await waitAtMost(15_000, () => unreadable().length === 0, work);
  if (unreadable().length > 0) {
    throw new MicrocephError("NOT_FOUND", `${host.name} cannot open ${osdList(unreadable())}`, {
      hint: `Check that the disks are attached. For encrypted disks, install cryptsetup on ${host.name}. Then try again.`,
    });
  }

  // While the former member is leaving, the leader requests the removal of its OSDs again, even of one just adopted.
  if (leavingNow(cluster)(former.id) !== null) {
    await requireFormerGone(request, work);
    cancelMemberRemoval(cluster, former.id);
  }

  work.report(10, `starting ${osdList(osds)} on ${host.name}`);
  await adopt({});
  const down = (): number[] => osds.filter((osd) => !isAdopted(osd) || !cluster.cephView.osds?.get(osd)?.up);
  cluster.cephView.refresh();
  await waitAtMost(patienceMs, () => down().length === 0, work);
  if (down().length > 0) {
    throw new MicrocephError("DEADLINE_EXCEEDED", `${osdList(down())} did not start on ${host.name}`, {
      hint: say`${toSee("the disks' faults", "listDisks")}. Correct the cause, and try again`,
    });
  }
}

/** Whether the setting `voters` allows the former member to vote, but not the host. */
function lacksVote({ journal }: KnowsMembers, { former, host }: Pick<TakeBack, "former" | "host">): boolean {
  const electorate = electorateOf(journal.entries());
  return electorate?.has(former.id) === true && !electorate.has(host.id);
}

/** Idempotent. */
async function passOnSettings(request: TakeBack, work: MemberWork): Promise<void> {
  const { cluster, signal, report } = work;
  const { former, host } = request;
  report(45, `restoring the settings of ${former.name}`);
  inheritSettings(cluster, former.id, host);
  if (lacksVote(cluster, request)) {
    const electorate = electorateOf(cluster.journal.entries());
    const voters = namedMembers(cluster).filter(({ id }) => electorate?.has(id) || id === host.id);
    const handles = voters.map(({ handle }) => handle).join();
    await untilAnswered(() => limitVoters(cluster, handles, signal), { ...answerWait, signal });
  }
  if (host.name !== former.name) cluster.document.setLabels(host.id, { name: former.name });
  // Otherwise the oldest member without a vote would get the roles.
  if (cluster.voters().includes(former.id)) cluster.document.setLabels(host.id, { seats: "preferred" });
}

/** Waits until the host is a voter with a monitor, or the cluster has enough of both. Returns warnings. */
async function awaitVoterRole({ former, host }: TakeBack, work: MemberWork): Promise<string[]> {
  const { cluster } = work;
  const isSettled = (): boolean => {
    const monitors: ReadonlySet<string> = decidedMonitors(cluster.journal.entries());
    if (cluster.voters().includes(host.id)) return monitors.has(host.handle);
    return cluster.voters().length >= quorumSize(cluster.journal.members().size);
  };
  work.report(80, `making ${former.name} a voter, and starting its monitor`);
  await waitAtMost(patienceMs, isSettled, work);
  return isSettled() ? [] : [`${former.name} has no monitor yet; \`microceph explain mon\` shows why`];
}

/** The job must be safe to repeat. */
function runOnHost(
  { host }: TakeBack,
  start: ForwardRequest,
  { cluster, signal }: MemberWork,
): Promise<Json> {
  const run = (): Promise<Json> => runJobOn(cluster, host.id, start, { deadlineMs: memberJobMs, signal });
  return untilAnswered(run, { ...answerWait, signal });
}
