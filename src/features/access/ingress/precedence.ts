/** VRRP resolves a conflict within a second of the network's return. The members may need longer to find each other. */
const holdMs = 15_000;
/** If the updates pause for this long, the host was frozen, and may have been replaced. */
const frozenMs = 5_000;

/** How this node's VRRP priority changes: lowered, unchanged or raised. With -2, keepalived gives the address up. */
export type PriorityChange = -2 | -1 | 0 | 1;

export interface Observation {
  /** The members that this node reaches, including itself. */
  readonly online: number;
  readonly total: number;
  readonly holdsAddress: boolean;
  /** True if the gateways run on another holder of the address, to which this node's link is broken. */
  readonly isRivalOfGateways: boolean;
  /** True if this node could not run the gateways that follow the address, and another online member could. */
  readonly isUnfit: boolean;
  readonly isInMaintenance?: boolean;
}

/**
 * Decides who wins if two hosts hold the virtual IP. A host that has taken the address from a missing member wins, for
 * two reasons. If that member was cut off or frozen, its gateways have been fenced. If a link drops packets in one
 * direction, only the previous holder can hear that there is a conflict. A host that was cut off itself always loses.
 */
export class Precedence {
  #minorityAt = Number.NEGATIVE_INFINITY;
  #claimedAt = Number.NEGATIVE_INFINITY;
  #heldAddress = true;
  #yields = false;
  #updatedAt: number | undefined;

  update(
    { online, total, holdsAddress, isRivalOfGateways, isUnfit, isInMaintenance }: Observation,
    now: number,
  ): PriorityChange {
    const isClaiming = (): boolean => holdsAddress && now - this.#claimedAt < holdMs;
    if ((holdsAddress && !this.#heldAddress) || (isClaiming() && online < total)) this.#claimedAt = now;
    this.#heldAddress = holdsAddress;
    const wasFrozen = now - (this.#updatedAt ?? now) > frozenMs;
    this.#updatedAt = now;
    if (2 * online <= total || wasFrozen) this.#minorityAt = now;
    // If a link is broken in both directions, neither holder hears the other, and VRRP cannot end the conflict.
    this.#yields = isRivalOfGateways && (holdsAddress || this.#yields);
    if (this.#yields) return -2;
    // An unfit node stays the last candidate, because S3 and the page work there too.
    if (isUnfit) return holdsAddress ? -2 : -1;
    if (isInMaintenance && !holdsAddress) return -1;
    if (now - this.#minorityAt >= holdMs) return isClaiming() ? 1 : 0;
    this.#claimedAt = Number.NEGATIVE_INFINITY;
    return -1;
  }
}
