export const clientKeyCheck = "AUTH_INSECURE_CLIENT_KEY_TYPE";
export const olderTypeCheck = "AUTH_INSECURE_KEYS_ALLOWED";
/** The health checks that Ceph raises as long as any client has a key of the older type (`aes`). */
export const olderClientChecks: readonly string[] = [
  clientKeyCheck,
  olderTypeCheck,
  "AUTH_INSECURE_KEYS_CREATABLE",
];

/** The further checks that Ceph raises if its daemons and tickets have keys of the older type too. */
const olderServiceChecks: readonly string[] = [
  "AUTH_INSECURE_SERVICE_KEY_TYPE",
  "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE",
  "AUTH_INSECURE_SERVICE_TICKETS",
];

export interface HealthMute {
  readonly code: string;
  /**
   * A sticky mute remains after its health check has cleared. Ceph removes a non-sticky mute when the check clears, or
   * when the number of items that the check reports grows.
   */
  readonly sticky: boolean;
  /** False for a mute that an operator has set. */
  readonly isOurs: boolean;
}

export interface MuteFacts {
  /** Every entity that has an older key. */
  readonly holders: readonly string[];
  /**
   * The clients for which the operator explicitly requested a key of the older type, including clients whose key is
   * about to be created.
   */
  readonly chosen: readonly string[];
  readonly acceptsOlderKeys: boolean;
  /** True if the operator chose the older type for all keys of the cluster. */
  readonly isClusterWide?: boolean;
  /**
   * The health checks that Ceph currently raises, muted or not. Ceph updates them a few seconds after a key changes.
   */
  readonly checks: readonly { readonly code: string; readonly count: number }[];
  readonly mutes: readonly HealthMute[];
}

/** `sticky` and `plain` set or replace a mute; `none` removes it. */
export interface MuteChange {
  readonly code: string;
  readonly mute: "sticky" | "plain" | "none";
}

/**
 * Decides how microcephd's mutes of Ceph's health checks about older keys must change. Ceph should warn about keys of
 * the older type, unless the operator explicitly requested every such key. While a requested key is being created, the
 * mute is sticky. Afterwards the mute is plain (not sticky). Ceph itself removes a plain mute when another older key
 * appears, even if no microcephd is running. Mutes that an operator has set are never changed.
 */
export function planMutes(facts: MuteFacts): MuteChange[] {
  const { holders, chosen, acceptsOlderKeys, isClusterWide, checks, mutes } = facts;
  const allAreChosen = holders.every((entity) => chosen.includes(entity));
  const reported = checks.find(({ code }) => code === clientKeyCheck)?.count ?? 0;
  const isSettled = holders.length === chosen.length && reported === chosen.length;
  const desired = (code: string, present: MuteChange["mute"]): MuteChange["mute"] => {
    const isRaised = checks.some((check) => check.code === code);
    if (isClusterWide) return "sticky";
    if (!allAreChosen || olderServiceChecks.includes(code)) return "none";
    if (chosen.length > 0 && !isSettled) return "sticky";
    if (chosen.length > 0) return isRaised ? "plain" : "none";
    // After the last older key is gone, Ceph keeps raising the checks for a few seconds. Existing mutes are kept as
    // plain mutes, which Ceph removes when the checks clear.
    return !acceptsOlderKeys && isRaised && present !== "none" ? "plain" : "none";
  };
  return [...olderClientChecks, ...olderServiceChecks].flatMap((code) => {
    const existing = mutes.find((mute) => mute.code === code);
    if (existing?.isOurs === false) return [];
    const present = existing === undefined ? "none" : existing.sticky ? "sticky" : "plain";
    const mute = desired(code, present);
    return mute === present ? [] : [{ code, mute }];
  });
}
