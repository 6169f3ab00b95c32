import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import { runConfirmed } from "#ceph/command/confirmed.ts";
import { type DeparturePlan, planDepartures } from "#ceph/plan/departure.ts";
import type { QuorumMember } from "#ceph/plan/quorum.ts";
import type { Executor, Planner } from "#control/engine/controller.ts";
import { withinLease } from "#control/engine/executor-deps.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { runningErasureOn } from "#features/storage/disks/removing/unerased-fact.ts";
import { type Handle, isHandle, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { signTombstone } from "#mesh/identity/certificate.ts";
import { expelledBy } from "#node/member/admission/expulsions.ts";
import { withdrawInvitations } from "#node/member/admission/invitations.ts";
import { cancelMemberRemoval, returnedMembers } from "#node/member/admission/returned-members.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { osdHosts } from "#node/member/cluster-report.ts";
import { isMaintained, setMaintained } from "#node/member/maintained.ts";
import type { LeaderContext, MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { ClusterDocument, OsdRemoval } from "#state/document/cluster-document.ts";
import { removeKind } from "#state/journal/members.ts";
import type { DepartingMember } from "./kernel-keys.ts";

const removeBody = z.object({
  peer: z.custom<PeerId>(isPeerId),
  handle: z.custom<Handle>(isHandle),
  reason: z.string().max(256).optional(),
});

/** A clean-up zeroes DB partitions and loop files, and can hang on a broken disk. A revoked member may lie about it. */
const cleaningLimitMs = { trusted: 3_600_000, revoked: 60_000 };

export interface DepartureDeps extends Pick<LeaderContext, "etcd" | "key" | "explain" | "callMs"> {
  readonly members: () => readonly QuorumMember[];
  readonly removeKernelKeys: (member: DepartingMember, signal: AbortSignal) => Promise<unknown>;
}

/** An OSD of a leaving member, and how it is removed. */
type LeavingOsd = Pick<OsdRemoval, "osd" | "mode"> & { readonly uuid: string };

/**
 * Removes a leaving member once it has no data or roles left, and deletes the document's entries about removed members.
 */
export function departuresOf(
  member: KnowsMembers & Pick<MemberContext, "deps" | "document" | "wake">,
  deps: DepartureDeps,
): { planner: Planner; executor: Executor } {
  const { document, journal } = member;
  const cleaningSince = new Map<PeerId, number>();

  const planner: Planner = async (signal) => {
    const view = document.view();
    for (const [peer, { handle }] of journal.tombstones()) {
      if (!isInDocument(view, peer) || journal.members().has(peer)) continue;
      if (isMaintained(member, handle)) setMaintained(document, handle, null);
      document.forget(peer);
    }
    withdrawInvitations(member, (author) => journal.tombstones().has(author));
    if (!deps.members().some(({ leaving }) => leaving !== null)) return [];
    // The leader checks for returned members too, because the member that declared them dead may have stopped watching.
    for (const peer of returnedMembers(member)) cancelMemberRemoval(member, peer);
    const { ready, reasons, osds } = await plan(signal);
    deps.explain("departures", [...reasons.values()]);
    // In an adopted Ceph, the OSDs below a member's host bucket may not belong to that member.
    for (const { uuid, osd, mode } of isGuest(journal.entries()) ? [] : osds) {
      if (view.removals[uuid] === undefined) document.setRemoval(uuid, { osd, mode });
    }
    return ready.map(({ peer, handle, reason }) => ({
      kind: removeKind,
      body: { peer, handle, reason },
      agent: null,
      reason: `${handle} has no data or roles left, and ${reason}`,
      lane: `${removeKind} ${peer}`,
    }));
  };

  const executor: Executor = async (entry, signal) => {
    const { peer, handle, reason } = removeBody.parse(entry.body);
    // Since the plan, the removal may have been cancelled, or the member may have become a voter or got a disk.
    const { ready, reasons } = await plan(signal);
    if (!ready.some((one) => one.peer === peer)) {
      const why = reasons.get(peer) ?? `${handle} remains a member`;
      return { state: "abandoned", reason: why, cancelAcknowledged: false };
    }
    await removeDaemonKeys(handle, signal);
    const isDead = deps.members().some((one) => one.peer === peer && one.leaving === "dead");
    await deps.removeKernelKeys({ handle, mayDisconnect: isDead }, signal);
    const { generation, revision } = entry.openedNumber;
    const tombstone = signTombstone({ peer, handle, generation, decision: revision }, deps.key());
    const result = { tombstone: { ...tombstone } } as unknown as Json;
    return {
      state: "done",
      result,
      reason: `removed ${handle} from the cluster: ${reason ?? "its removal was requested"}`,
    };
  };

  async function plan(signal: AbortSignal): Promise<DeparturePlan & { osds: LeavingOsd[] }> {
    const call = withinLease(deps.callMs, signal);
    const etcd = await deps.etcd();
    const osds = new Map<string, number[]>();
    let monitors: readonly string[] | null = [];
    let uuids = new Map<number, string>();
    if (fsidOf(journal.entries()) !== null) {
      const ceph = member.deps.cephNode.commands;
      if (ceph === null) throw new MicrocephError("NOT_READY", "this node has no Ceph configuration yet");
      const [map, tree, dump] = await Promise.all([
        ceph.monMap(call),
        ceph.osdTree(call),
        ceph.osdDump(call),
      ]);
      uuids = new Map(dump.osds.map(({ id, uuid }) => [id, uuid]));
      monitors = map.monitors.map(({ name }) => name);
      for (const { id, host } of tree.osds) if (host !== null) osds.getOrInsert(host, []).push(id);
    }
    const members = deps.members();
    const leaving = members.filter(
      (one) => one.leaving === "moving" || (one.leaving === "dead" && !one.alive),
    );
    const hosts = osdHosts(member);
    // An adopted OSD stays below its former host in CRUSH until it has started on its new host.
    const isElsewhere = (uuid: string): boolean =>
      members.some((one) => one.leaving === null && one.peer === hosts.get(uuid));
    const leavingOsds = leaving.flatMap(({ handle, leaving }) =>
      (osds.get(handle) ?? []).flatMap((osd): LeavingOsd[] => {
        const uuid = uuids.get(osd);
        if (uuid === undefined || isElsewhere(uuid)) return [];
        // A dead member's replicas are already lost, so the other OSDs only have to serve all data.
        return [{ osd, uuid, mode: leaving === "dead" ? "fewer-copies" : "drain" }];
      }),
    );
    const cleaning = leaving.filter(isCleaning).map(({ peer }) => peer);
    return { ...planDepartures({ members, etcd, monitors, osds, cleaning }), osds: leavingOsds };
  }

  /** Whether an online member still publishes a purged OSD or erases a disk, and may delay its removal for that. */
  function isCleaning({ peer, alive }: QuorumMember): boolean {
    const entries = journal.entries();
    // A machine that has left the list of members looks ready to be sold, and can raise no alert.
    if (alive && !expelledBy(entries).has(peer) && runningErasureOn(document.view().nodes[peer])) return true;
    const purged = purgedOsds(entries).union(purgedOsds(entries, "open"));
    if (!alive || !document.view().nodes[peer]?.osds.some(({ uuid }) => purged.has(uuid))) {
      cleaningSince.delete(peer);
      return false;
    }
    const now = member.deps.steadyNow();
    const limitMs = expelledBy(entries).has(peer) ? cleaningLimitMs.revoked : cleaningLimitMs.trusted;
    return now - cleaningSince.getOrInsert(peer, now) < limitMs;
  }

  /** Deletes the keys of the member's daemons, so that Ceph rejects those daemons if they come back. */
  async function removeDaemonKeys(handle: Handle, signal: AbortSignal): Promise<void> {
    const ceph = member.deps.cephNode.commands;
    if (ceph === null) return;
    const call = withinLease(deps.callMs, signal);
    const entries = journal.entries();
    const placed = placedDaemons(entries).filter((one) => one.handle === handle);
    const isOurs = (type: string): boolean => !isGuest(entries) || placed.some((one) => one.type === type);
    // Failing the manager and the metadata server makes a standby take over at once, instead of after the grace period.
    for (const type of ["mgr", "mds"].filter(isOurs)) {
      await runConfirmed(ceph, [type, "fail", handle], call).catch(tolerate("ENOENT", "EINVAL"));
    }
    for (const { type, cephx } of member.deps.cephNode.kinds.daemons.filter((kind) => isOurs(kind.type))) {
      const entity = cephx?.entity(placed.find((one) => one.type === type)?.body ?? { type, handle });
      if (entity) await ceph.authRemove(entity, call);
    }
  }

  return { planner, executor };
}

function isInDocument(view: ClusterDocument, peer: PeerId): boolean {
  return [view.nodes, view.labels, view.approvals].some((part) => part[peer] !== undefined);
}
