import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { zonesToleratedByQuorum } from "#ceph/plan/zones.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { countedSpec } from "#control/services/counted-spec.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { defineJob } from "#node/define-job.ts";
import { memberById, type NamedMember, namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import { daemonLimit } from "#node/member/leading/voter-control.ts";
import { leavingNow } from "#node/member/member-labels.ts";
import type { KnowsMembers, ReadsDocument } from "#node/member/member-roles.ts";
import { requireElectable } from "#node/member/voting/electorate.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { clusterEndpoints, type MigrationReply, migrationRequest } from "./contract.ts";
import { lostMemberAdvice } from "./lost-member-advice.ts";

/** Milliseconds that a migration has; after them its request is taken back. */
const migrationMs = 900_000;

const parts = ["voter", "mon", "mgr", "mds"] as const;

const memorySchema = z.object({
  from: z.custom<PeerId>(isPeerId),
  to: z.custom<PeerId>(isPeerId),
  /** Unix time in milliseconds. */
  until: z.number(),
  moved: z.array(z.enum(parts)),
  /** Whether the request has been said; a run that was cut off before says it again. */
  wished: z.boolean(),
});

type Part = (typeof parts)[number];

/** Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE, MEMBER_DEAD, NOTHING_TO_MOVE, WISH_CONFLICT. */
export function checkMigration(cluster: KnowsMembers, asked: Shape<typeof migrationRequest>): void {
  const [from, to] = both(cluster, asked);
  if (from.id === to.id) throw new MicrocephError("USAGE", "source and destination are the same member");
  const leaving = leavingNow(cluster);
  for (const { id, name } of [from, to]) {
    if (leaving(id) !== null) {
      throw new MicrocephError(
        "USAGE",
        `${name} is being removed from the cluster, so its roles move automatically`,
      );
    }
    const state = presenceOf(cluster, id);
    if (state !== "alive") {
      const hint = `${name} is ${state}: its roles move after the grace period; ${lostMemberAdvice(name)}`;
      throw new MicrocephError("MEMBER_DEAD", hint, { data: { node: name } });
    }
  }
  const moved = movable(cluster, from, to);
  if (moved.length === 0) {
    throw new MicrocephError(
      "NOTHING_TO_MOVE",
      `${from.name} has no role to move: ${to.name} already has every role that ${from.name} has (voter, monitor, manager, metadata server)`,
    );
  }
  if (moved.includes("voter") || moved.includes("mon")) requireElectable(cluster, [to]);
  for (const part of moved) refuseAgainstRequest(cluster, part, from, to);
  if (moved.includes("voter")) refuseAgainstZones(cluster, from, to);
}

/** Throws WISH_CONFLICT if the leader would move the voter and the monitor back, to spread them over the zones. */
function refuseAgainstZones(cluster: KnowsMembers, from: NamedMember, to: NamedMember): void {
  const { labels } = cluster.document.view();
  const tolerated = (voters: readonly PeerId[]): number =>
    zonesToleratedByQuorum(voters.map((peer) => ({ zone: labels[peer]?.zone })));
  const voters = cluster.voters();
  if (tolerated(voters.map((peer) => (peer === from.id ? to.id : peer))) >= tolerated(voters)) return;
  throw new MicrocephError(
    "WISH_CONFLICT",
    `with the monitor of ${from.name} on ${to.name}, the monitors would survive the loss of fewer zones, so the cluster would move it back`,
    {
      data: { node: to.name, daemon: "mon" },
      hint: `Choose a member in the zone of ${from.name}. To insist, pin the monitors: \`microceph enable mon --target NODE\`.`,
    },
  );
}

/** Throws WISH_CONFLICT: what was said by name for good would move it back, or keep it. */
function refuseAgainstRequest(cluster: ReadsDocument, part: Part, from: NamedMember, to: NamedMember): void {
  const daemon = part === "voter" ? "mon" : part;
  const { targets, off } = countedSpec(daemon, cluster.document.view().services);
  const isOff = off.includes(to.id);
  if (!isOff && !targets.includes(from.id)) return;
  const [node, verb, contrary] = isOff ? [to.name, "disable", "enable"] : [from.name, "enable", "disable"];
  throw new MicrocephError(
    "WISH_CONFLICT",
    `the ${daemon} cannot move, because an operator ${verb}d it on ${node}: undo that first with \`microceph ${contrary} ${daemon} --target ${node}\``,
    { data: { node, daemon } },
  );
}

function both(cluster: KnowsMembers, asked: Shape<typeof migrationRequest>): [NamedMember, NamedMember] {
  const members = namedMembers(cluster);
  return [resolveNode(asked.source, members), resolveNode(asked.destination, members)];
}

/** What a member carries, by the journal. */
function carried(cluster: KnowsMembers, { id, handle }: NamedMember): Set<Part> {
  const entries = cluster.journal.entries();
  const has = new Set<Part>();
  if (cluster.voters().includes(id)) has.add("voter");
  if ([...decidedMonitors(entries)].some((one) => one === handle)) has.add("mon");
  for (const { type, handle: host, open } of placedDaemons(entries)) {
    if (host === handle && !open && (type === "mgr" || type === "mds")) has.add(type);
  }
  return has;
}

/** What one has that the other has not, and that is not wanted of every member. */
function movable(cluster: KnowsMembers, from: NamedMember, to: NamedMember): Part[] {
  const [has, other] = [carried(cluster, from), carried(cluster, to)];
  const everywhere = cluster.journal.members().size <= daemonLimit;
  const isQuorum = (part: Part): boolean => part === "voter" || part === "mon";
  return parts.filter((part) => has.has(part) && !other.has(part) && (isQuorum(part) || !everywhere));
}

/**
 * The job of `cluster migrate`: the request goes into the document, and the holder of the lease follows it as it does
 * when a member leaves: another has each part before it is given up. Done, called off or in vain, the request is taken
 * back: it is about now, not for ever. Throws CANCELLED, DEADLINE_EXCEEDED.
 */
export const migrateJob = defineJob({
  kind: "cluster.migrate",
  request: migrationRequest,
  result: clusterEndpoints.migrate.result,
  memory: memorySchema,
  needs: "member",
  run: async (asked, tools): Promise<MigrationReply> => {
    const { cluster, daemon } = tools;
    const { document } = cluster;
    let memory = tools.memory;
    if (memory === null) {
      const [from, to] = both(cluster, asked);
      const moved = movable(cluster, from, to);
      memory = { from: from.id, to: to.id, until: daemon.now() + migrationMs, moved, wished: false };
      tools.remember({ ...memory });
    }
    const { from, to, until, wished } = memory;
    let { moved } = memory;
    const remember = (): void => tools.remember({ from, to, until, moved, wished: true });
    if (!wished) {
      document.setLabels(to, { seats: "preferred" });
      document.setLabels(from, { seats: "away" });
      remember();
      cluster.wake("migration");
    }
    const named = (peer: PeerId): NamedMember => {
      const member = memberById(cluster, peer);
      if (member === undefined)
        throw new MicrocephError("CANCELLED", "the source or the destination was removed from the cluster");
      return member;
    };
    try {
      for (;;) {
        const left = movable(cluster, named(from), named(to));
        // What was being placed there when it began.
        const came = left.filter((part) => !moved.includes(part));
        if (came.length > 0) {
          moved = parts.filter((part) => moved.includes(part) || came.includes(part));
          remember();
        }
        // Given to the one, and taken from the other: until then both carry it.
        const doubled = moved.filter(
          (part) => !left.includes(part) && carried(cluster, named(from)).has(part),
        );
        if (left.length === 0 && doubled.length === 0) break;
        if (document.view().labels[from]?.seats !== "away") {
          throw new MicrocephError("CANCELLED", `the migration from ${named(from).name} was cancelled`);
        }
        if (daemon.now() > until) {
          throw new MicrocephError(
            "DEADLINE_EXCEEDED",
            `${named(from).name} still runs ${[...left, ...doubled].join(", ")}: see \`microceph explain mon\``,
          );
        }
        tools.report(
          Math.round((100 * (2 * (moved.length - left.length) - doubled.length)) / (2 * moved.length)),
          left.length > 0
            ? `waiting for ${words(left)}`
            : `${named(from).name} is handing over ${words(doubled)}`,
        );
        await daemon.events.next(tools.signal, 1_000);
      }
      return { source: named(from).name, destination: named(to).name, moved };
    } finally {
      // A daemon that stops takes the job up again, and the request stays until then.
      if (!tools.signal.aborted) {
        for (const peer of [from, to]) document.setLabels(peer, { seats: null });
      }
    }
  },
});

function words(of: readonly Part[]): string {
  const names = {
    voter: "the voter role",
    mon: "the monitor",
    mgr: "the manager",
    mds: "the metadata server",
  };
  return of.map((part) => names[part]).join(", ");
}
