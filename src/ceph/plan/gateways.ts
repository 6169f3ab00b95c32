import { counted } from "#ids/counted.ts";
import type { Handle, PeerId } from "#ids/ids.ts";

/**
 * The desired state of a service that is placed on named members or by count, such as the S3 gateways or the
 * ingress.
 */
export interface ServiceSpec {
  /** A fingerprint of the daemons' configuration. Equal configurations have equal fingerprints. */
  readonly settings: string;
  /** The members that must each run a daemon. */
  readonly targets: readonly PeerId[];
  /** The total number of daemons. If it is 0, only the members in `targets` run a daemon. */
  readonly count: number;
  /** The zone for the automatically placed daemons; undefined means any zone. */
  readonly zone?: string | undefined;
  /** True if a daemon must be removed before its replacement may start. */
  readonly offFirst?: boolean;
}

export interface GatewayHost {
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly zone: string | null;
  readonly alive: boolean;
  /** True if the member is leaving the cluster. */
  readonly leaving: boolean;
  /** True if the member has been offline for longer than the grace period, so its daemon is replaced. */
  readonly lost: boolean;
  /**
   * The number of failed deployments to this host since its last successful one. Hosts with fewer failures are
   * preferred.
   */
  readonly refusals: number;
  /**
   * How many bytes of memory the host lacks for one more daemon. Hosts with a smaller shortfall are preferred. Default:
   * 0.
   */
  readonly memoryShortfall?: number;
  /** True if the member is in maintenance. Such a member is chosen last. */
  readonly maintained?: boolean;
  /** True if the member is about to go offline, and clients would find its daemon on another member. */
  readonly isHandingOver?: boolean;
  /** The fingerprint of this host's configuration, if it differs from that of the other hosts. */
  readonly settings?: string;
}

export interface GatewayFacts {
  /** Null if the service is disabled. */
  readonly spec: ServiceSpec | null;
  readonly hosts: readonly GatewayHost[];
  /**
   * The daemons that decisions in the journal have placed on hosts. `open` is true while a deployment is unfinished.
   */
  readonly placed: readonly { readonly handle: Handle; readonly settings: string; readonly open: boolean }[];
}

export interface GatewayPlan {
  /** The hosts that have a daemon when the plan is carried out. */
  readonly desired: readonly Handle[];
  readonly place: readonly { readonly peer: PeerId; readonly handle: Handle; readonly reason: string }[];
  readonly remove: readonly { readonly handle: Handle; readonly reason: string }[];
  /** The explanation of the placement. */
  readonly reasons: readonly string[];
}

/**
 * Plans where a service's daemons run. A running daemon stays where it is, and a new daemon goes to the zone
 * with the fewest daemons. An unwanted daemon is removed only after the desired daemons have been placed.
 * Running daemons are reconfigured one at a time, so that one of them always serves.
 */
export function planGateways({ spec, hosts, placed }: GatewayFacts): GatewayPlan {
  const named = (chosen: readonly GatewayHost[]): string => chosen.map(({ handle }) => handle).join(", ");
  const isPlaced = ({ handle }: GatewayHost): boolean => placed.some((one) => one.handle === handle);
  if (spec === null) {
    const reason = "the service is not enabled";
    const remove = hosts.filter(isPlaced).map(({ handle }) => ({ handle, reason }));
    return { desired: [], place: [], remove, reasons: ["the service is not enabled"] };
  }
  const staying = hosts.filter(({ leaving }) => !leaving);
  const targets = staying.filter(({ peer }) => spec.targets.includes(peer));
  const isFree = ({ zone }: GatewayHost): boolean => spec.zone === undefined || zone === spec.zone;
  const others = staying.filter((host) => !targets.includes(host) && isFree(host));
  const free = Math.max(0, spec.count - targets.length);
  const candidates = others.filter((host) => host.alive && !host.lost && !isPlaced(host));
  // With `offFirst`, a daemon is removed before its replacement starts. If no other host could run the replacement, the
  // removal would leave the service one daemon short. In that case a daemon on a lost host is not removed.
  const isLeft = spec.offFirst === true && candidates.length === 0;
  const present = others
    .filter((host) => isPlaced(host) && (isLeft || !host.lost))
    .sort(
      (a, b) =>
        Number(b.alive) - Number(a.alive) ||
        Number(a.isHandingOver === true) - Number(b.isHandingOver === true),
    )
    .slice(0, free);
  // Without `offFirst`, the daemons are interchangeable, so only the last one that serves has to move.
  const isCovered =
    spec.offFirst !== true && [...targets, ...present].some((host) => host.alive && !host.maintained);
  const spares =
    candidates.filter((host) => !host.maintained && host.refusals === 0).length - (free - present.length);
  const moving = present
    .filter((host) => host.alive && host.isHandingOver)
    .slice(0, isCovered ? 0 : Math.max(0, spares));
  const kept = present.filter((host) => !moving.includes(host));
  const chosen = spread(candidates, [...targets, ...kept], free - kept.length);
  const desired = [...targets, ...kept, ...chosen];

  const reasons: string[] = [];
  if (targets.length > 0) reasons.push(`the service is enabled on ${named(targets)}`);
  if (free > 0) {
    reasons.push(
      `the service is set to run on ${counted(spec.count, "member")}${spec.zone === undefined ? "" : ` in zone ${spec.zone}`}, and the cluster chose ${named([...kept, ...chosen]) || "none"}`,
    );
  }
  const missing = free - kept.length - chosen.length;
  if (missing > 0)
    reasons.push(
      `${counted(missing, "instance")} cannot be placed because no other eligible member is online`,
    );
  const lost = others.filter((host) => isPlaced(host) && host.lost);
  for (const { handle } of lost)
    reasons.push(`${handle} has been offline for longer than the grace period (the setting grace.service)`);

  const settingsOf = (host: GatewayHost): string | undefined =>
    placed.find(({ handle }) => handle === host.handle)?.settings;
  const settingsFor = (host: GatewayHost): string => host.settings ?? spec.settings;
  for (const { handle } of moving) reasons.push(`${handle} is in maintenance`);
  const reason = reasons.join("; ");
  const added = desired.filter((host) => host.alive && !isPlaced(host));
  // A host that keeps refusing its new settings must not hold up the changes of the other hosts.
  const changed = desired
    .filter((host) => host.alive && isPlaced(host) && settingsOf(host) !== settingsFor(host))
    .sort((a, b) => a.refusals - b.refusals);
  // An unfinished deployment normally delays the reconfiguration of other daemons. It does not do so if its host has
  // failed since the deployment began.
  const isChanging = placed.some(
    ({ handle, open }) => open && hosts.some((one) => one.alive && one.handle === handle),
  );
  const place = [...added, ...changed.slice(0, isChanging ? 0 : 1)].map(({ peer, handle }) => ({
    peer,
    handle,
    reason,
  }));
  const isThere = (host: GatewayHost): boolean =>
    placed.some(
      ({ handle, settings, open }) => handle === host.handle && settings === settingsFor(host) && !open,
    );
  const ready = spec.offFirst === true || desired.every((host) => !host.alive || isThere(host));
  // A host that has only just returned still counts as lost. Its daemon serves, so it is kept while others are missing.
  const isShort = spec.offFirst !== true && (missing > 0 || desired.some((host) => !host.alive));
  const isStandIn = (host: GatewayHost): boolean => isShort && host.alive && lost.includes(host);
  const unwanted = hosts.filter((host) => isPlaced(host) && !desired.includes(host) && !isStandIn(host));
  const remove = ready
    ? unwanted.map(({ handle }) => ({
        handle,
        reason: `the service is no longer needed on this node: ${reason}`,
      }))
    : [];
  if (unwanted.length > 0 && !ready)
    reasons.push(`the service keeps running on ${named(unwanted)} until the other instances are ready`);
  return { desired: desired.map(({ handle }) => handle), place, remove, reasons };
}

/** Chooses `count` of the candidates, each from the zone that has the fewest daemons so far. */
function spread(
  candidates: readonly GatewayHost[],
  taken: readonly GatewayHost[],
  count: number,
): GatewayHost[] {
  const chosen: GatewayHost[] = [];
  const left = [...candidates];
  while (chosen.length < count && left.length > 0) {
    const crowding = ({ zone }: GatewayHost): number =>
      zone === null ? 0 : [...taken, ...chosen].filter((other) => other.zone === zone).length;
    left.sort(
      (a, b) =>
        a.refusals - b.refusals ||
        Number(a.maintained === true) - Number(b.maintained === true) ||
        crowding(a) - crowding(b) ||
        (a.memoryShortfall ?? 0) - (b.memoryShortfall ?? 0) ||
        (a.handle < b.handle ? -1 : 1),
    );
    const best = left.shift();
    if (best !== undefined) chosen.push(best);
  }
  return chosen;
}
