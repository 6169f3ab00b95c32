import { protocolTimes } from "../../mesh/membership/settings.ts";

export interface StartupFacts {
  /** The state directory was last used on different hardware. */
  readonly moved: boolean;
  readonly isMember: boolean;
  readonly elapsedMs: number;
  /** How long this machine has had a routable address; null while it has none. */
  readonly networkMs: number | null;
  /** True while the first probe of some address is still pending. */
  readonly hasUntried: boolean;
}

/**
 * How long a booting node listens for a duplicate. "Moved" means that the node's hardware has changed. An mDNS
 * responder may delay an answer for over a second, and two machines that boot together need a few seconds to settle
 * their mDNS names. A member on changed hardware is the most likely to be a clone. It listens longest, so that the
 * original machine is found even if it is overloaded and misses several probes.
 */
const listenMs = { sameHardware: 1_250, movedFreshNode: 4_000, movedMember: 12_000 };
/** On unchanged hardware a duplicate is unlikely, so a missing network delays Ceph only briefly. */
const networkTimeoutMs = 10_000;

/** Decides whether a booting node has searched long enough for another machine with its key. */
export function startupCheck({
  moved,
  isMember,
  elapsedMs,
  networkMs,
  hasUntried,
}: StartupFacts): "wait" | "complete" {
  if (networkMs === null) return !moved && elapsedMs >= networkTimeoutMs ? "complete" : "wait";
  const movedMs = isMember ? listenMs.movedMember : listenMs.movedFreshNode;
  // Pending probes extend the check by one probe timeout at most, so forged addresses cannot delay the start for
  // longer.
  const extraMs = hasUntried ? protocolTimes.requestTimeoutMs : 0;
  return networkMs >= (moved ? movedMs : listenMs.sameHardware) + extraMs ? "complete" : "wait";
}
