// A placement group of a simulated Ceph: which OSDs have its data, and how missing copies are restored over time.

export interface Redundancy {
  readonly size: number;
  readonly minSize: number;
  readonly dataShards: number;
}

export interface Peering {
  /** The OSDs that CRUSH chooses. */
  readonly mapping: readonly number[];
  readonly isUp: (osd: number) => boolean;
  readonly now: number;
  /** How long a backfill takes. With 0, data moves at once and no client writes. */
  readonly backfillMs: number;
}

const union = (...lists: (readonly number[])[]): number[] => [...new Set(lists.flat())];

export class SimGroup {
  up: number[] = [];
  acting: number[] = [];
  /** The OSDs that have all of the group's data, including OSDs that are down. */
  holders: number[] = [];
  /** The OSDs that have missed writes. They rejoin the acting set at once, and recover from the log. */
  outdated: number[] = [];
  /** The OSDs whose copy has an unreadable object. */
  damaged: number[] = [];
  /** Set from a scrub with errors until the repair. Ceph forgets the list of OSDs when the acting set changes. */
  scrubErrors: { osds: readonly number[] | null } | null = null;
  /** When each OSD that is receiving the data will have all of it. */
  arrivals = new Map<number, number>();
  #state = "unknown";

  get state(): string {
    return this.scrubErrors === null ? this.#state : `${this.#state}+inconsistent`;
  }

  get intact(): number[] {
    return this.holders.filter((osd) => !this.damaged.includes(osd));
  }

  /** Ceph's `avail_no_missing`. */
  get complete(): number[] {
    return this.acting.filter((osd) => this.holders.includes(osd));
  }

  /** Whether clients could read and write every object without these OSDs. */
  serves({ minSize, dataShards }: Redundancy, without: readonly number[] = []): boolean {
    const left = this.acting.filter((osd) => !without.includes(osd));
    return left.length >= minSize && this.intact.filter((osd) => left.includes(osd)).length >= dataShards;
  }

  /** Clients write, so the copies outside the acting set become outdated. */
  write(): void {
    if (!this.#state.startsWith("active") || this.complete.length === this.holders.length) return;
    const absent = this.holders.filter((osd) => !this.acting.includes(osd));
    this.outdated = union(this.outdated, absent);
    this.holders = this.complete;
  }

  drop(osd: number): void {
    for (const list of ["holders", "outdated", "damaged"] as const)
      this[list] = this[list].filter((other) => other !== osd);
  }

  peer(pool: Redundancy, peering: Peering): void {
    const before = this.acting;
    this.#chooseActing(pool, peering);
    if (this.scrubErrors !== null && before.join() !== this.acting.join()) this.scrubErrors.osds = null;
  }

  /** Until a group has a full set of new OSDs, Ceph keeps the old ones in its acting set. */
  #chooseActing({ size, minSize, dataShards }: Redundancy, peering: Peering): void {
    const { mapping, isUp } = peering;
    this.up = mapping.filter(isUp);
    // A group without any OSD has no primary that could report on it, so its last report stays.
    if (this.up.length === 0 && this.acting.every(isUp)) return;
    if (this.holders.length + this.outdated.length === 0) this.holders = this.up;
    else if (this.holders.filter(isUp).length < dataShards) {
      this.acting = [];
      this.arrivals.clear();
      this.#state = "down";
      return;
    }
    const hasSources = this.damaged.length === 0 || this.intact.filter(isUp).length >= dataShards;
    const choose = (): number[] => {
      const present = union(this.holders, this.outdated).filter(isUp);
      return union(
        this.up.filter((osd) => present.includes(osd)),
        present,
      ).slice(0, size);
    };
    // An outdated copy needs only the recent writes, which a damaged copy can supply.
    this.#recover(union(hasSources ? this.up : [], choose()), peering);
    this.acting = choose();
    const isClean = this.complete.length === size && this.up.every((osd) => this.acting.includes(osd));
    if (isClean) {
      for (const osd of union(this.holders, this.outdated)) if (!this.acting.includes(osd)) this.drop(osd);
      this.arrivals.clear();
    }
    const isRecovering = this.complete.length < this.acting.length;
    const needsBackfill = this.up.some((osd) => !this.acting.includes(osd));
    const flags = {
      [this.acting.length >= minSize ? "active" : "peered"]: true,
      clean: isClean,
      recovering: isRecovering,
      undersized: this.acting.length < size,
      degraded: this.complete.length < size,
      remapped: needsBackfill || this.acting.length > this.up.length,
      [hasSources ? "backfilling" : "backfill_unfound"]: needsBackfill && !isRecovering,
    };
    this.#state = Object.keys(flags)
      .filter((flag) => flags[flag])
      .join("+");
  }

  #recover(targets: readonly number[], { now, backfillMs }: Peering): void {
    const begun = this.arrivals;
    this.arrivals = new Map();
    for (const osd of targets.filter((one) => !this.holders.includes(one))) {
      const dueAt = begun.get(osd) ?? now + (this.outdated.includes(osd) ? backfillMs / 4 : backfillMs);
      if (dueAt > now) this.arrivals.set(osd, dueAt);
      else this.holders = [...this.holders, osd];
    }
    this.outdated = this.outdated.filter((osd) => !this.holders.includes(osd));
  }
}
