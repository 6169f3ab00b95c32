import { protocolTimes } from "../../mesh/membership/settings.ts";

export interface StartupFacts {
  /** The state directory was last used on different hardware. */
  readonly moved: boolean;
  readonly isMember: boolean;
  readonly elapsedMs: number;
  /** How long this machine has had a routable address; null while it has none. */
  readonly networkMs: number | null;
  /** Some address has not answered or failed its first probe yet. */
  readonly hasUntried: boolean;
}

/**
 * How long a booting node listens for a duplicate. An mDNS responder may delay an answer for over a second, and
 * two machines that boot together need a few seconds to settle their names. A member on changed hardware is the
 * likeliest clone, so its original gets time to miss several probes under load.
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
  // Forged hints can extend the check by one probe timeout, and no further.
  const extraMs = hasUntried ? protocolTimes.requestTimeoutMs : 0;
  return networkMs >= (moved ? movedMs : listenMs.sameHardware) + extraMs ? "complete" : "wait";
}
