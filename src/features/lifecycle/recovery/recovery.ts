import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { isOffline, type PresenceState } from "#mesh/presence/presence-member.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import { fsidOf, recoveryOf } from "#node/member/cluster-facts.ts";
import { type NamedMember, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import { dropRecoveryRequest, putRecoveryRequest, recoveryRequest } from "#node/member/recovery/recovery.ts";
import { resolveNode } from "#node/resolve-node.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import { type RecoveryReply, recoveryEndpoints } from "./contract.ts";

const askMs = 1_500;
/** Milliseconds in which a daemon that has just started learns who does not answer. */
const presenceMs = 30_000;
/** Milliseconds that the job waits for Ceph's monitors once the cluster decides again. */
const cephMs = 240_000;

const headReply = z.object({
  head: z.object({ generation: z.int().min(0), revision: z.int().min(0) }).nullable(),
});

const votingReply = z.object({ votes: z.boolean() });

interface Known extends NamedMember {
  readonly voter: boolean;
  /** True for a voter that has lost its etcd data. Only a majority of the other voters can give it a new etcd. */
  readonly lacksEtcd: boolean;
  readonly presence: PresenceState;
  readonly last: DecisionNumber | null;
}

interface Survey {
  readonly members: readonly Known[];
  readonly refused: string | null;
  readonly generation: number;
  /** Describes the decisions that a recovery would discard, although a voter without etcd data has a copy of them. */
  readonly discards: string | null;
}

/** What every member that can be reached last knew, and whether this node may decide alone. */
async function survey(cluster: MemberContext, signal: AbortSignal): Promise<Survey> {
  const { self, mesh, journal, quorum } = cluster;
  const voters = cluster.voters();
  const headOf = async (peer: PeerId): Promise<DecisionNumber | null> => {
    const body = { after: 0, hash: "", limit: 0 };
    return headReply.parse(await mesh.request(peer, methods.journalPull, body, { deadlineMs: askMs, signal }))
      .head;
  };
  // A voter also reports a loss while it still votes with a damaged database. A failed request proves no loss.
  const stillVotes = async (peer: PeerId): Promise<boolean> =>
    peer === self
      ? cluster.voter.votes
      : mesh
          .request(peer, methods.news, null, { deadlineMs: askMs, signal })
          .then((reply) => votingReply.parse(reply).votes)
          .catch(() => true);
  const members = await Promise.all(
    namedMembers(cluster).map(async (member): Promise<Known> => {
      const state = presenceOf(cluster, member.id);
      const asked = state === "failed" ? null : await headOf(member.id).catch(() => null);
      const last = member.id === self ? journal.head() : asked;
      const lacksEtcd = last !== null && cluster.lostVoters.has(member.id) && !(await stillVotes(member.id));
      return { ...member, voter: voters.includes(member.id), lacksEtcd, presence: state, last };
    }),
  );
  members.sort((a, b) => (a.name < b.name ? -1 : 1));
  const voting = members.filter(({ voter }) => voter);
  // Who answers is there; presence takes a while to tell, after this daemon's own start too.
  const there = voting.filter(({ id, last, lacksEtcd }) => !lacksEtcd && (id === self || last !== null));
  const own = journal.head()?.revision ?? 0;
  const ahead = there.find(({ id, last }) => id !== self && (last?.revision ?? 0) > own);
  const names = there.map(({ name }) => name).join(", ");
  const refused = ((): string | null => {
    if (!journal.members().has(self)) {
      return "this node's copy of the cluster's decisions does not list this node as a member; run the command on a voter";
    }
    if (quorum.report().ok || there.length * 2 > voting.length) {
      const majority = `a majority of the voters is reachable (${names || "another side"})`;
      return cluster.cephView.silent && fsidOf(journal.entries()) !== null
        ? `${majority}, but Ceph's monitors do not answer; to see how the cluster will repair the monitors, run: microceph plan`
        : `${majority}, so no recovery is needed`;
    }
    if (!cluster.voter.votes) {
      const why = cluster.lostVoters.has(self) ? "has lost its etcd data" : "is not a voter";
      return `this node ${why}, so it has no state to recover from; run the command on ${names || "a voter that has its etcd data, or restore a backup with: microceph cluster restore"}`;
    }
    if (ahead !== undefined)
      return `${ahead.name} has a more recent copy of the cluster's state than this node; run the command on ${ahead.name}`;
    return null;
  })();
  const generations = members.map(({ last }) => last?.generation ?? 0);
  const discards = newerDecisions(voting, journal.head());
  return { members, refused, generation: Math.max(1, ...generations) + 1, discards };
}

function newerDecisions(voters: readonly Known[], own: DecisionNumber | null): string | null {
  const [newest] = voters
    .flatMap(({ name, lacksEtcd, last }) => (lacksEtcd && last !== null ? { name, ...last } : []))
    .sort((a, b) => b.revision - a.revision);
  if (newest === undefined || newest.revision <= (own?.revision ?? 0)) return null;
  const ownText = own === null ? "has no decision" : `has only those up to ${own.generation}.${own.revision}`;
  return `${newest.name} has a copy of the decisions up to ${newest.generation}.${newest.revision}, but this node ${ownText}; the recovery discards the newer decisions, because ${newest.name} has lost its etcd data`;
}

/** What a recovery would do, with what each member last knew. */
export const planRecovery: Handler<"planRecovery"> = async (_, { cluster, daemon, signal }) => {
  const { members, refused, generation, discards } = await survey(cluster, signal);
  const { nodes } = cluster.document.view();
  const monitors = new Set(cluster.deps.cephNode.access?.monitors.map(({ name }) => name));
  const lost = members.filter(({ voter, presence }) => voter && isOffline(presence));
  const lostMonitors = lost.filter(({ handle }) => monitors.has(handle ?? ""));
  const names = lost.map(({ name }) => name).join(", ");
  return {
    survivor: daemon.settings.name,
    refused,
    generation,
    lost: lost.map(({ name }) => name),
    members: members.map(({ id, handle, name, voter, presence, last }) => ({
      ...{ name, voter, presence, last: last && { ...last } },
      monitor: monitors.has(handle ?? "") || (nodes[id]?.services.includes("mon") ?? false),
    })),
    steps: [
      `this node becomes the only voter (generation ${generation}); any cluster changes that were recorded only on ${names || "the lost voters"} are lost`,
      ...(discards === null ? [] : [discards]),
      ...(lostMonitors.length > 0 && lostMonitors.length * 2 >= monitors.size
        ? [
            `the monitors ${lostMonitors.map(({ handle }) => handle).join(", ")} are removed from the monitor map`,
          ]
        : []),
      "if a lost member comes back, it runs without its voter and monitor roles until the cluster assigns those roles again",
    ],
  };
};

function calledLost(cluster: KnowsMembers, names: readonly string[]): PeerId[] {
  return names.map((name) => resolveNode(name, namedMembers(cluster), "dead").id);
}

const declaration = z.object({ lost: z.array(z.string()).readonly(), discard_newer: z.boolean().optional() });

/** The members that an operator declares lost. Throws RECOVERY_REFUSED, RECOVERY_UNCONFIRMED. */
function declared(
  cluster: KnowsMembers,
  { members, refused, discards }: Survey,
  { lost: names, discard_newer: mayDiscard }: z.infer<typeof declaration>,
): PeerId[] {
  if (refused !== null) throw new MicrocephError("RECOVERY_REFUSED", refused);
  const chosen = calledLost(cluster, names);
  const state = new Map(members.map((member) => [member.id, member]));
  const alive = chosen.find((id) => !isOffline(state.get(id)?.presence));
  if (alive !== undefined) {
    throw new MicrocephError(
      "RECOVERY_REFUSED",
      `${state.get(alive)?.name} cannot be declared lost, because it is still online or has only just stopped responding`,
    );
  }
  const missing = members.find(
    ({ id, voter, presence }) => voter && isOffline(presence) && !chosen.includes(id),
  );
  if (missing !== undefined) {
    throw new MicrocephError(
      "RECOVERY_REFUSED",
      `the voter ${missing.name} is unreachable too; if it is permanently lost, also specify it with --lost`,
    );
  }
  // If all voters with etcd data answer, the survey has shown that they are too few for a majority.
  const silent = members.find(({ id, voter, last }) => voter && last === null && id !== cluster.self);
  if (chosen.length === 0 && silent !== undefined) {
    throw new MicrocephError(
      "RECOVERY_REFUSED",
      `no voter was declared lost, and ${silent.name} does not answer; to see the state of each voter, run: microceph cluster recover --dry-run`,
    );
  }
  if (discards !== null && mayDiscard !== true) {
    const flags = [...names.map((name) => `--lost ${name}`), "--yes-i-really-mean-it"].join(" ");
    throw new MicrocephError(
      "RECOVERY_UNCONFIRMED",
      `${discards}; to confirm, run: microceph cluster recover ${flags}`,
    );
  }
  return chosen;
}

/**
 * A survey that is certain about those who are declared lost: a daemon that was started again in the middle of this
 * holds them for alive or suspect at first, although they do not answer.
 */
async function surveyOnceCertain(names: readonly string[], tools: MemberWork): Promise<Survey> {
  const { cluster, daemon } = tools;
  const end = performance.now() + presenceMs;
  for (;;) {
    const found = await survey(cluster, tools.signal);
    const chosen = calledLost(cluster, names);
    const unsure = found.members.filter(
      ({ id, presence, last }) => chosen.includes(id) && !isOffline(presence) && last === null,
    );
    if (found.refused !== null || unsure.length === 0 || performance.now() >= end) return found;
    tools.report(5, `confirming that ${unsure.map(({ name }) => name).join(", ")} cannot be reached`);
    await daemon.events.next(tools.signal, 500);
  }
}

/** Refuse at once what could not be recovered. */
export const recover: Handler<"recover"> = async ({ lost, discard_newer }, { cluster, signal, start }) => {
  const request = { lost, ...(discard_newer && { discard_newer }) };
  declared(cluster, await survey(cluster, signal), request);
  return start(recoverJob, request);
};

/**
 * The job of `cluster recover`: what was declared goes to disk; then this voter's etcd becomes a cluster of its
 * own, the journal says so under a new generation, and the monitors that are left get a map of them alone. Taken up
 * again after a crash at any step it completes.
 */
export const recoverJob = defineJob({
  kind: "cluster.recover",
  request: declaration,
  result: recoveryEndpoints.recover.result,
  memory: recoveryRequest,
  needs: "member",
  run: async (input, tools): Promise<RecoveryReply> => {
    const { cluster, daemon } = tools;
    let request = tools.memory;
    if (request === null) {
      const known = await surveyOnceCertain(input.lost, tools);
      request = recoveryRequest.parse({
        generation: known.generation,
        lost: declared(cluster, known, input),
      });
      tools.remember({ ...request });
    }
    const { generation } = request;
    const isSaid = (): boolean => (recoveryOf(cluster.journal.entries())?.generation ?? 1) >= generation;
    if (!isSaid()) {
      putRecoveryRequest(cluster.deps.store, request);
      if (cluster.voter.generation < generation) {
        // Until here nothing has changed, and after a crash the others may be back.
        const { refused } = await survey(cluster, tools.signal);
        if (refused !== null) {
          dropRecoveryRequest(cluster.deps.store);
          throw new MicrocephError("RECOVERY_REFUSED", refused);
        }
        tools.report(20, "restarting this voter's etcd as a single-member cluster");
        await cluster.voter.recover(generation);
      }
      while (!isSaid()) {
        tools.report(40, "becoming the leader and recording the surviving members");
        cluster.wake("recovery");
        await daemon.events.next(tools.signal, 500);
      }
    }
    const end = performance.now() + cephMs;
    const hasCeph = fsidOf(cluster.journal.entries()) !== null;
    while (hasCeph && !cluster.cephView.answers && performance.now() < end) {
      tools.report(60, "waiting for Ceph's monitors");
      cluster.cephView.refresh();
      await daemon.events.next(tools.signal, 1_000);
    }
    return { survivor: daemon.settings.name, generation, ceph: hasCeph && cluster.cephView.answers };
  },
});
