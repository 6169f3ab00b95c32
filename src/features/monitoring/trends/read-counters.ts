import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import type { PeerId } from "#ids/ids.ts";
import { isAlive, osdHosts } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { type OsdCounters, osdCounterList } from "./contract.ts";
import { parseCounters } from "./counters.ts";
import type { RemoteCounters } from "./traffic-meter.ts";

const osdTimeoutMs = 3_000;
const memberTimeoutMs = 5_000;
/** In a larger cluster, the traffic is estimated from this many other members. */
const mostAskedMembers = 15;

type KnowsOsds = KnowsMembers & Pick<MemberContext, "cephView">;

/** The OSDs that are up, by the member that runs them. */
function runningOsds(member: KnowsOsds): Map<PeerId, number[]> {
  const up = new Set<number>(member.cephView.maps.osds.flatMap(({ id, up }) => (up ? [id] : [])));
  const { nodes } = member.document.view();
  const hosts = osdHosts(member);
  const byMember = new Map<PeerId, number[]>();
  for (const peer of member.journal.members().keys()) {
    const own = (nodes[peer]?.osds ?? []).filter(({ osd, uuid }) => up.has(osd) && hosts.get(uuid) === peer);
    if (own.length > 0)
      byMember.set(
        peer,
        own.map(({ osd }) => osd),
      );
  }
  return byMember;
}

/** Omits an OSD that does not answer. */
export async function localCounters(
  member: KnowsOsds,
  paths: Pick<CephPaths, "adminSocket">,
  signal: AbortSignal,
): Promise<OsdCounters[]> {
  const request = { prefix: "perf dump", logger: "osd" };
  const answers = (runningOsds(member).get(member.self) ?? []).map((osd) =>
    askAdminSocket(paths.adminSocket("osd", osd), request, { deadlineMs: osdTimeoutMs, signal })
      .then((answer) => [parseCounters(osd, answer)])
      .catch(() => []),
  );
  return (await Promise.all(answers)).flat();
}

/** Omits a member that does not answer. */
export async function remoteCounters(
  member: KnowsOsds & CallsMembers,
  signal: AbortSignal,
): Promise<RemoteCounters> {
  const osds = runningOsds(member);
  const running = member.cephView.maps.osds.filter(({ up }) => up).length;
  const others = [...osds.keys()].filter((peer) => peer !== member.self).sort();
  const answers = others
    .slice(0, mostAskedMembers)
    .filter((peer) => isAlive(member, peer))
    .map((peer) =>
      readFrom(member, peer, "trafficCounters", { deadlineMs: memberTimeoutMs, signal })
        .then((answer) => osdCounterList.parse(answer))
        .catch(() => []),
    );
  const skipped = others.slice(mostAskedMembers).flatMap((peer) => osds.get(peer) ?? []).length;
  return { counters: (await Promise.all(answers)).flat(), asked: running - skipped, running };
}
