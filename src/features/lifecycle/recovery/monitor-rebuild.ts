import { z } from "zod";
import { monitorAddresses, speakV2Only } from "#ceph/config/monitor-address.ts";
import { kinds, lanes, type RebuildBody, rebuildBody } from "#control/decisions.ts";
import type { Planner } from "#control/engine/controller.ts";
import { epochAheadOfMonitors } from "#features/lifecycle/host-rollback/halt-record.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { type Json, jsonIn } from "#ids/json.ts";
import { fsidOf, networksOf } from "#node/member/cluster-facts.ts";
import { isAlive } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, WritesDocument } from "#node/member/member-roles.ts";
import type { Entry } from "#state/journal/types.ts";

/** Setting that holds the request until the journal has it. */
export const specKey = "monitors.rebuild";

const specSchema = z.object({
  /** Names the request: at most one decision follows from it. */
  id: z.string().min(1).max(64),
  /** Hosts of OSDs that will not be asked, because they are lost. */
  lost: z.array(z.custom<PeerId>(isPeerId)).max(100),
});
export type RebuildRequest = z.infer<typeof specSchema>;

export function requestRebuild(runtime: WritesDocument, request: RebuildRequest): void {
  runtime.document.setSetting(specKey, JSON.stringify(request));
}

/** The request that nothing has followed from yet. */
export function rebuildRequestOf(settings: Readonly<Record<string, string>>): RebuildRequest | null {
  return specKey in settings ? (specSchema.safeParse(jsonIn(settings[specKey])).data ?? null) : null;
}

/** What followed from the request. */
export function rebuildFor(entries: readonly Entry[], wish: string): Entry | undefined {
  return entries.findLast(
    ({ kind, body }) => kind === kinds.rebuild && rebuildBody.safeParse(body).data?.wish === wish,
  );
}

/** A member with OSDs, or without. */
export interface OsdHost {
  readonly peer: PeerId;
  readonly handle: string;
  readonly alive: boolean;
  readonly osds: number;
}

/** Why the monitors cannot be rebuilt from these hosts now; null when they can. */
export function rebuildRefusal(hosts: readonly OsdHost[], lost: readonly PeerId[]): string | null {
  const holding = hosts.filter(({ osds }) => osds > 0);
  const away = holding.filter(({ peer, alive }) => !alive && !lost.includes(peer));
  if (away.length > 0) {
    const names = away.map(({ handle }) => handle).join(", ");
    return `${names} has OSDs but is unreachable, and it might hold the only copy of the newest cluster map. If the host is permanently lost, specify it with --lost`;
  }
  if (!holding.some(({ alive }) => alive)) return "no reachable member has an OSD";
  return null;
}

/** An OSD that went to another host with its disk counts there, whatever its former host last said. */
export function osdHosts(runtime: KnowsMembers): OsdHost[] {
  const { nodes } = runtime.document.view();
  const members = [...runtime.journal.members()].map(([peer, { handle }]) => ({
    ...{ peer, handle },
    alive: isAlive(runtime, peer),
    uuids: nodes[peer]?.osds.map(({ uuid }) => uuid) ?? [],
  }));
  const there = new Set(members.flatMap(({ alive, uuids }) => (alive ? uuids : [])));
  return members.map(({ uuids, ...member }) => ({
    ...member,
    osds: member.alive ? uuids.length : uuids.filter((uuid) => !there.has(uuid)).length,
  }));
}

/** One decision for each request; the holder of the lease is the one that builds. */
export function monitorRebuildPlanner(
  runtime: KnowsMembers & WritesDocument & Pick<MemberContext, "deps" | "publicAddress">,
): Planner {
  return async () => {
    const { document, journal, self, handle, deps } = runtime;
    const request = rebuildRequestOf(document.view().settings);
    if (request === null) return [];
    const entries = journal.entries();
    const networks = networksOf(entries);
    const address = runtime.publicAddress(self);
    const hosts = osdHosts(runtime);
    const followed = rebuildFor(entries, request.id);
    if (followed?.state === "open") return [];
    if (
      followed !== undefined ||
      networks === null ||
      fsidOf(entries) === null ||
      rebuildRefusal(hosts, request.lost)
    ) {
      document.setSetting(specKey, null);
      return [];
    }
    if (address === null) return [];
    const v2Only = speakV2Only(deps.cephNode.access?.monitors ?? []);
    const asked = hosts.filter(({ alive, osds }) => alive && osds > 0);
    // The first OSD that has an epoch supplies it. After a rollback, this host's OSDs hold maps of a false history.
    const trust = ({ peer }: OsdHost): number =>
      peer === self ? -1 : (epochAheadOfMonitors(runtime, peer) ?? 0);
    asked.sort((a, b) => trust(b) - trust(a));
    const body: RebuildBody = {
      publicNetwork: networks.publicNetwork,
      clusterNetwork: networks.clusterNetwork,
      monitors: [{ name: handle, peer: self, addresses: monitorAddresses(address, v2Only) }],
      ...{ builder: self, handle, wish: request.id },
      hosts: asked.map((host) => ({ peer: host.peer, handle: host.handle as RebuildBody["handle"] })),
    };
    const reason = `all monitors are lost, so a monitor is rebuilt from the cluster maps on the OSDs of ${asked.map((host) => host.handle).join(", ")}`;
    return [{ kind: kinds.rebuild, body: body as unknown as Json, agent: self, reason, lane: lanes.rebuild }];
  };
}
