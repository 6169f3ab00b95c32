import { randomBytes } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import type { Edit } from "./automerge-map.ts";
import { type DurableDeps, DurableDocument } from "./durable-document.ts";
import { type EntrySource, keyOf } from "./entries.ts";
import { actorLength, type Content, HistoryConversion } from "./history-conversion.ts";
import { firstEpoch } from "./initial-change.ts";
import type { KeyRules } from "./key-rules.ts";
import { type Observation, Observations } from "./observations.ts";
import { carriedOver, compacted, StoredVersions } from "./stored-versions.ts";
import { type Loss, nextVersion } from "./versions.ts";

export interface ReplicaOptions {
  readonly self: PeerId;
  readonly cluster: ClusterId;
  readonly refetch: boolean;
  readonly rules: KeyRules;
}

export interface ReplicaDeps extends DurableDeps {
  /**
   * Whether every member is known to have the same settings as this node. A removed entry leaves a marker behind, which
   * keeps an outdated member from bringing the entry back. A compaction may drop the oldest markers only if this
   * function returns true.
   */
  readonly isEverywhere: () => boolean;
}

/** Once Automerge's history has more changes than this, the next local edit of a setting compacts the document. */
export const maxChanges = 100;
/**
 * While it converts the first epoch's history, the daemon yields to the event loop after this many changes (about
 * 20 ms).
 */
const changesPerTurn = 250;
const rememberedDigests = 32;

/**
 * This member's copy of the document. In the first document epoch, Automerge holds every entry as plain text. In later
 * epochs, Automerge holds only the settings, each as a list of versions, and the observations are stored in a separate
 * table.
 */
export class Replica implements EntrySource {
  readonly automerge: DurableDocument;
  readonly observations: Observations;
  readonly #options: ReplicaOptions;
  readonly #deps: ReplicaDeps;
  readonly #versions: StoredVersions;
  /**
   * A random ID for this run of the daemon, which is the `ACTOR` in edit IDs of the form `COUNTER@ACTOR`. The actor ID
   * must not be permanent. If the node's disk were rolled back, the node would repeat a counter value and give two
   * edits the same ID.
   */
  readonly #actor = randomBytes(actorLength / 2).toString("hex");
  #counter = 0;
  #conversion: HistoryConversion | undefined;
  /**
   * The current and the last few earlier digests of this node's observations. If a peer reports one of these digests,
   * the peer is in a state that this node has already been in. The peer then has no observation that this node needs to
   * fetch.
   */
  #digests: string[] = [];
  #discardedChanges = 0;

  constructor(options: ReplicaOptions, deps: ReplicaDeps) {
    this.#options = options;
    this.#deps = deps;
    this.automerge = new DurableDocument(options, {
      ...deps,
      onChange: (local, keys) => {
        this.#versions.invalidate(keys);
        deps.onChange(local);
      },
    });
    this.observations = new Observations(deps.store, options.cluster);
    this.#versions = new StoredVersions(this.automerge, options.rules);
    if (this.observations.wasDamaged) this.automerge.beginRefetch();
  }

  get hasVersions(): boolean {
    return this.automerge.epoch > firstEpoch;
  }

  /**
   * The number of Automerge changes in the longest history that a compaction has discarded since this process started.
   * The process still occupies the memory that this history needed, because WebAssembly memory never shrinks.
   */
  get discardedChanges(): number {
    return this.#discardedChanges;
  }

  keys(): string[] {
    if (!this.hasVersions) return this.automerge.keys();
    const keys = new Set([...this.#versions.liveKeys(), ...this.observations.keys()]);
    return [...keys].filter((key) => this.values(key).length > 0).sort();
  }

  values(key: string): readonly unknown[] {
    if (!this.hasVersions) return this.automerge.values(key);
    const observed = this.observations.get(key);
    if (observed !== undefined) return observed.text === null ? [] : [observed.text];
    return this.#versions.valuesOf(key);
  }

  /** The edits that lost a conflict with a concurrent edit. An edit is listed until its entry is written again. */
  losses(): (Loss & { readonly key: string })[] {
    const keys = this.hasVersions ? this.automerge.keys() : [];
    return keys.flatMap((key) => this.#versions.lossesOf(key).map((loss) => ({ ...loss, key })));
  }

  /**
   * Automerge's heads in sorted order. Once the document has been compacted, the digest of the observations is
   * appended.
   */
  heads(): string[] {
    const heads = this.automerge.heads();
    return this.hasVersions ? [...heads, this.#digest()] : heads;
  }

  hasHeads(heads: readonly string[]): boolean {
    if (this.hasVersions) this.#digest();
    return this.automerge.hasHeads(heads.filter((head) => !this.#digests.includes(head)));
  }

  /** The edits are on disk when this returns, except this member's facts on a full disk. Throws DISK_FULL. */
  change(edits: readonly Edit[]): void {
    if (!this.hasVersions) return void this.automerge.change(edits);
    const { rules } = this.#options;
    const isObserved = ({ key }: Edit): boolean =>
      rules.isObserved(key) || this.observations.get(key) !== undefined;
    const settings = edits.flatMap((edit) => (isObserved(edit) ? [] : this.#versioned(edit)));
    if (settings.length > 0) {
      // Compact the document before applying the edit, and not afterwards. A compaction can drop the old markers of
      // removed entries only while all members have the same settings. Just after a local edit, they do not.
      this.#compactIfDue();
      this.automerge.change(settings);
    }
    const observed = edits.flatMap((edit) => (isObserved(edit) ? this.#stamped(edit) : []));
    if (observed.length === 0) return;
    // A member with a full disk must still be able to report that it has given up the virtual IP.
    const areOwnFacts = observed.every(({ key }) => key === keyOf.node(this.#options.self));
    if (areOwnFacts ? this.observations.mergeRecoverable(observed) : this.observations.merge(observed))
      this.#deps.onChange(true);
  }

  /** Merges another member's observations. */
  observe(items: readonly Observation[]): void {
    if (items.length > 0 && this.observations.mergeRecoverable(items)) this.#deps.onChange(false);
  }

  /**
   * Compacts the document for the first time, and preserves the effective value of every entry. This node's copy must
   * be up to date. Throws DISK_FULL.
   */
  async convert(signal: AbortSignal): Promise<void> {
    await this.#prepareConversion(signal);
    if (this.hasVersions) return;
    const { settings, observations } = this.#content(true);
    this.#begin({ epoch: firstEpoch + 1, edits: compacted(settings, 0, false) }, observations);
  }

  /**
   * Switches to the later document epoch of another member, starting from that member's `snapshot`. Local edits that
   * the snapshot lacks are applied on top. Throws DISK_FULL, or Automerge's error if the snapshot is damaged.
   */
  async adopt(epoch: number, snapshot: Uint8Array, signal: AbortSignal): Promise<void> {
    await this.#prepareConversion(signal);
    if (epoch <= this.automerge.epoch) return;
    const { settings, observations } = this.#content(false);
    this.#begin({ epoch, snapshot, edits: (theirs) => carriedOver(settings, theirs) }, observations);
  }

  /**
   * Discards the history and starts the next document epoch. Any member may compact at any time, even while another
   * member does the same. Throws DISK_FULL.
   */
  compact(): void {
    const edits = compacted(this.#versions.all(), this.#versions.horizon(), this.#deps.isEverywhere());
    this.#begin({ epoch: this.automerge.epoch + 1, edits }, []);
  }

  #compactIfDue(): void {
    try {
      if (this.automerge.changeCount() > maxChanges) this.compact();
    } catch (error) {
      this.#deps.log.warn(
        { error: messageOf(error) },
        "could not compact the cluster's shared configuration; retrying at the next change",
      );
    }
  }

  #begin(epoch: Parameters<DurableDocument["begin"]>[0], observations: readonly Observation[]): void {
    const changes = this.automerge.changeCount();
    this.automerge.begin(epoch, (storeSettings) => this.observations.merge(observations, storeSettings));
    this.#discardedChanges = Math.max(this.#discardedChanges, changes);
    this.#conversion = undefined;
    this.#versions.invalidate();
    this.#deps.log.info(
      { epoch: epoch.epoch, changes },
      "discarded the history of the cluster's shared configuration",
    );
    this.#deps.onChange(true);
  }

  async #prepareConversion(signal: AbortSignal): Promise<void> {
    try {
      while (!this.hasVersions && !this.#converter().advance(changesPerTurn))
        await nextTurn(undefined, { signal });
    } catch (error) {
      if (!signal.aborted) this.#conversion = undefined;
      throw error;
    }
  }

  #converter(): HistoryConversion {
    this.#conversion ??= new HistoryConversion(this.automerge, this.#options.rules);
    return this.#conversion;
  }

  #content(keepsMerges: boolean): Content {
    if (this.hasVersions) return { settings: this.#versions.all(), observations: [] };
    const { settings, observations } = this.#converter().finish(keepsMerges);
    // Of two values of an observation, the value with the higher stamp wins. Stamp this node's own facts with the
    // current time, so that they win over the copies of these facts that other members hold. A stamp that is derived
    // from Automerge's history could be too low if this node has lost part of that history.
    const own = keyOf.node(this.#options.self);
    const stamp = Math.floor(this.#deps.now());
    return { settings, observations: observations.map((one) => (one.key === own ? { ...one, stamp } : one)) };
  }

  #versioned({ key, value }: Edit): Edit[] {
    const isSame = isDeepStrictEqual(this.#versions.valuesOf(key), value === null ? [] : [value]);
    if (isSame && this.#versions.lossesOf(key).length === 0) return [];
    this.#counter += 1;
    const at = Math.max(0, Math.floor(this.#deps.now()));
    const author = { id: `${this.#counter}@${this.#actor}`, at, by: this.#options.self };
    const version = nextVersion(this.#versions.of(key), value, author, this.#options.rules.of(key));
    return [{ key, value: JSON.stringify([version]) }];
  }

  #stamped({ key, value }: Edit): Observation[] {
    const known = this.observations.get(key);
    if ((known?.text ?? null) === value) return [];
    return [{ key, stamp: Math.max((known?.stamp ?? 0) + 1, Math.floor(this.#deps.now())), text: value }];
  }

  #digest(): string {
    const digest = this.observations.digest();
    if (this.#digests[0] !== digest) this.#digests = [digest, ...this.#digests].slice(0, rememberedDigests);
    return digest;
  }
}
