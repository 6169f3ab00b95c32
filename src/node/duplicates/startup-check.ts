import { protocolTimes } from "#mesh/membership/settings.ts";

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
 * How long a booting node listens for a duplicate. "Moved" means that the node's hardware has changed.
 * - `sameHardware` covers an mDNS responder that delays its answer for over a second.
 * - `movedFreshNode` covers the few seconds that two machines that boot together need to settle their mDNS names.
 * - `movedMember` is longest, because such a node is the most likely to be a clone. The original machine must be
 *   found even if it is overloaded and misses several probes.
 */
const listenMs = { sameHardware: 1_250, movedFreshNode: 4_000, movedMember: 12_000 };
/**
 * How long a node on unchanged hardware waits for a network before it skips the check for duplicates and starts Ceph.
 * The wait is short, because such a node is unlikely to be a clone.
 */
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
  // If some address has not been probed yet, extend the check, but by one probe timeout at most. The limit keeps an
  // attacker from delaying the start indefinitely by announcing forged addresses.
  const extraMs = hasUntried ? protocolTimes.requestTimeoutMs : 0;
  return networkMs >= (moved ? movedMs : listenMs.sameHardware) + extraMs ? "complete" : "wait";
}
