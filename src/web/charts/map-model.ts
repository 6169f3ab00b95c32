import type { ConfiguredDisk } from "#api/contract/disks.ts";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import type { LinkFaults } from "#features/monitoring/trends/contract.ts";

export interface PartState {
  readonly tone: "ok" | "warning" | "error" | "info" | "neutral";
  readonly text: string;
}

export interface MapDisk extends PartState {
  readonly osd: number;
  readonly path: string;
}

export interface MapNode extends PartState {
  readonly name: string;
  readonly address: string;
  readonly link: PartState;
  readonly disks: readonly MapDisk[];
}

export type MapFacts = Pick<StatusReport, "members" | "disks" | "incidents"> & {
  readonly health: { readonly answers?: boolean | undefined } | null;
};

/** `links` is undefined while the state of the links is unknown. Only what is known to work has the tone `ok`. */
export function mapNodes(status: MapFacts, links: LinkFaults | undefined): MapNode[] {
  const { members, disks, health, incidents } = status;
  const isCephKnown = health !== null && health.answers !== false;
  // Ceph's check does not say whose link is at fault.
  const isNetworkSlow = incidents.some(({ code }) => code.startsWith("OSD_SLOW_PING_TIME"));
  // A reinstalled host is one machine, so its former member is not drawn beside it.
  const former = incidents.flatMap((one) => (one.code === "HOST_REINSTALLED" ? (one.members ?? []) : []));
  const isDrawn = ({ id, name }: MemberStatus): boolean =>
    !former.includes(id) || !members.some((other) => other.name === name && !former.includes(other.id));
  return members.filter(isDrawn).map((member) => {
    const own = incidents.filter(
      (one) => one.members?.includes(member.id) ?? one.nodes.includes(member.name),
    );
    return {
      ...nodeState(member, own, links),
      name: member.name,
      address: member.addresses[0] ?? "",
      link: linkState(member, own, links, isNetworkSlow),
      disks: disks
        .filter(({ location }) => location === member.name)
        .map((disk) => ({ osd: disk.osd, path: disk.path, ...diskState(disk, member, own, isCephKnown) })),
    };
  });
}

export function isTroubled({ tone, link, disks }: MapNode): boolean {
  return [tone, link.tone, ...disks.map((disk) => disk.tone)].some(
    (one) => one === "error" || one === "warning",
  );
}

function unreachedBy(name: string, links: LinkFaults | undefined): string[] {
  return (links?.broken ?? []).flatMap(({ from, to }) => (from === name ? [to] : to === name ? [from] : []));
}

function nodeState(
  member: MemberStatus,
  incidents: readonly Incident[],
  links: LinkFaults | undefined,
): PartState {
  const { name, presence, maintenance, leaving } = member;
  if (maintenance) return { tone: "info", text: "In maintenance" };
  if (member.outdated) return { tone: "warning", text: "Needs an upgrade" };
  if (incidents.some(({ code }) => code === "SYSTEM_DISK_FAILED"))
    return { tone: "error", text: "System disk failed" };
  if (incidents.some(({ code }) => code === "DAEMON_DOWN")) return { tone: "warning", text: "Not managed" };
  if (presence === "failed" || presence === "left" || incidents.some(({ code }) => code === "HOST_DOWN"))
    return { tone: "error", text: "Offline" };
  if (presence === "suspect") {
    return {
      tone: "warning",
      text: unreachedBy(name, links).length > 0 ? "Partly reachable" : "Not answering",
    };
  }
  if (leaving) return { tone: "info", text: "Being removed" };
  // Disks and links show their own faults.
  const others = incidents.filter(({ id, severity }) => severity !== "info" && !/^(?:osd|network):/.test(id));
  return others.length > 0 ? { tone: "warning", text: "Needs attention" } : { tone: "ok", text: "Online" };
}

function linkState(
  { name, presence }: MemberStatus,
  incidents: readonly Incident[],
  links: LinkFaults | undefined,
  isNetworkSlow: boolean,
): PartState {
  const unreached = unreachedBy(name, links);
  if (unreached.length > 0) return { tone: "error", text: `No link to ${unreached.join(", ")}` };
  if (incidents.some(({ id }) => id.startsWith("network:"))) return { tone: "error", text: "Network fault" };
  if (presence !== "alive" || links === undefined) return { tone: "neutral", text: "Link unknown" };
  const slow = links.slow.find(({ node }) => node === name);
  if (slow !== undefined) return { tone: "warning", text: `Slow link: ${slow.megabits} Mbit/s` };
  return isNetworkSlow ? { tone: "warning", text: "Slow network" } : { tone: "ok", text: "Connected" };
}

const plannedDiskStates: Readonly<Record<string, string>> = {
  starting: "Starting",
  removing: "Being removed",
};

function diskState(
  { osd, state = "running" }: ConfiguredDisk,
  { presence, maintenance }: MemberStatus,
  incidents: readonly Incident[],
  isCephKnown: boolean,
): PartState {
  const diskId = `osd:${osd}`;
  const incident = incidents.find(
    ({ id, absorbs }) => id === diskId || (id.startsWith("osd:") && absorbs.includes(diskId)),
  );
  if (incident?.code === "DISK_FAILED") return { tone: "error", text: "Failed" };
  if (incident?.code === "DISK_MISSING") return { tone: "error", text: "Missing" };
  if (incident?.code === "DISK_HUNG") return { tone: "error", text: "Not answering" };
  const planned = plannedDiskStates[state];
  if (planned !== undefined && (incident?.planned ?? true)) return { tone: "info", text: planned };
  if (state === "unknown") return { tone: "neutral", text: "Unknown" };
  if (state === "out") return { tone: "warning", text: "Not in use" };
  if (state === "running" || state === "removing") {
    if (incident?.code === "DISK_FAILING") return { tone: "warning", text: "Failing" };
    if (incident !== undefined) return { tone: "warning", text: "Needs attention" };
    return isCephKnown ? { tone: "ok", text: "Working" } : { tone: "neutral", text: "Unknown" };
  }
  if (maintenance || incident?.planned) return { tone: "info", text: "Stopped" };
  return { tone: "error", text: presence === "alive" ? "Not running" : "Unreachable" };
}
