/** After Ceph has recovered, a gateway gets this long to answer again and to be probed. */
const recoveryMs = 30_000;
/** How long a host stays the last choice after its gateway has failed. */
export const avoidMs = 900_000;

export interface GatewayObservation {
  /** What the probes say about the gateway on this host. */
  readonly here: "absent" | "answering" | "silent";
  readonly isSilentElsewhere: boolean;
  /** False while Ceph has a fault for which a gateway may be waiting. */
  readonly isStorageWell: boolean;
  /** True if the cluster has a leader, and another member is fit for the virtual IP. */
  readonly canMove: boolean;
}

/**
 * Decides whether this host gives the virtual IP up because a gateway that follows the address does not answer. A move
 * interrupts the other gateways too, so a gateway that fails on every host must not make the address circle.
 */
export class SilentGateway {
  #storageFailedAt = Number.NEGATIVE_INFINITY;
  #avoidUntil = Number.NEGATIVE_INFINITY;

  /** Returns true while this host should not hold the virtual IP. */
  update({ here, isSilentElsewhere, isStorageWell, canMove }: GatewayObservation, now: number): boolean {
    if (!isStorageWell) this.#storageFailedAt = now;
    const isAtFault = here === "silent" && canMove && now - this.#storageFailedAt >= recoveryMs;
    if (here === "answering") this.#avoidUntil = Number.NEGATIVE_INFINITY;
    else if (isAtFault || (isSilentElsewhere && now < this.#avoidUntil)) this.#avoidUntil = now + avoidMs;
    return now < this.#avoidUntil;
  }
}
