import { counted } from "../../ids/counted.ts";
import type { Handle, PeerId } from "../../ids/ids.ts";

/** What is wanted of a service that is placed by name or by number: S3 gateways, and the ingress before them. */
export interface ServiceSpec {
  /** What each is told, in one word that is the same for the same. */
  readonly settings: string;
  /** Members that run one each. */
  readonly targets: readonly PeerId[];
  /** How many there are to be in all, wherever; 0: only the targets'. */
  readonly count: number;
  /** Only there are those that nobody named; undefined: anywhere. */
  readonly zone?: string | undefined;
  /** One is removed where it is before another may run in its place. */
  readonly offFirst?: boolean;
}

export interface GatewayHost {
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly zone: string | null;
  readonly alive: boolean;
  /** It leaves the cluster. */
  readonly leaving: boolean;
  /** It has been away for longer than the grace time: another takes its place. */
  readonly lost: boolean;
  /** How often a gateway could not be placed there since one was: others come first. */
  readonly refusals: number;
  /** The bytes that the host lacks for one more daemon. Hosts that lack fewer come first. Default: 0. */
  readonly memoryShortfall?: number;
  /** It is in maintenance, and is chosen last. */
  readonly maintained?: boolean;
  /** What its own is told, where that is not what the others are. */
  readonly settings?: string;
}

export interface GatewayFacts {
  /** Null: none is wanted. */
  readonly spec: ServiceSpec | null;
  readonly hosts: readonly GatewayHost[];
  /** Decided, done or open. */
  readonly placed: readonly { readonly handle: Handle; readonly settings: string; readonly open: boolean }[];
}

export interface GatewayPlan {
  readonly place: readonly { readonly peer: PeerId; readonly handle: Handle; readonly reason: string }[];
  readonly remove: readonly { readonly handle: Handle; readonly reason: string }[];
  /** Why they are where they are. */
  readonly reasons: readonly string[];
}

/**
 * Where gateways are to be. One that runs is left where it is; a new one goes where no zone has one yet. One that is
 * no longer configured there is removed once those that are wanted have been placed, and of those that run already
 * one at a time is changed: there is always one that serves.
 */
export function planGateways({ spec, hosts, placed }: GatewayFacts): GatewayPlan {
  const named = (chosen: readonly GatewayHost[]): string => chosen.map(({ handle }) => handle).join(", ");
  const isPlaced = ({ handle }: GatewayHost): boolean => placed.some((one) => one.handle === handle);
  if (spec === null) {
    const reason = "the service is not enabled";
    const remove = hosts.filter(isPlaced).map(({ handle }) => ({ handle, reason }));
    return { place: [], remove, reasons: ["the service is not enabled"] };
  }
  const staying = hosts.filter(({ leaving }) => !leaving);
  const targets = staying.filter(({ peer }) => spec.targets.includes(peer));
  const isFree = ({ zone }: GatewayHost): boolean => spec.zone === undefined || zone === spec.zone;
  const others = staying.filter((host) => !targets.includes(host) && isFree(host));
  const free = Math.max(0, spec.count - targets.length);
  const candidates = others.filter((host) => host.alive && !host.lost && !isPlaced(host));
  // What must be removed first is left where it is lost, unless somebody can have it.
  const isLeft = spec.offFirst === true && candidates.length === 0;
  const kept = others
    .filter((host) => isPlaced(host) && (isLeft || !host.lost))
    .sort((a, b) => Number(b.alive) - Number(a.alive))
    .slice(0, free);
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
  const reason = reasons.join("; ");
  const added = desired.filter((host) => host.alive && !isPlaced(host));
  const changed = desired.filter(
    (host) => host.alive && isPlaced(host) && settingsOf(host) !== settingsFor(host),
  );
  // One that is decided on for a host that died meanwhile is not waited for.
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
  const unwanted = hosts.filter((host) => isPlaced(host) && !desired.includes(host));
  const remove = ready
    ? unwanted.map(({ handle }) => ({
        handle,
        reason: `the service is no longer needed on this node: ${reason}`,
      }))
    : [];
  if (unwanted.length > 0 && !ready)
    reasons.push(`the service keeps running on ${named(unwanted)} until the other instances are ready`);
  return { place, remove, reasons };
}

/** So many of the candidates, each where its zone has fewest so far. */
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
