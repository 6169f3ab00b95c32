import { randomBytes } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "../../errors/microceph-error.ts";
import type { ClusterId, PeerId } from "../../ids/ids.ts";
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
  /** Whether every member is known to have this copy's settings, so that the oldest removals may be forgotten. */
  readonly isEverywhere: () => boolean;
}

/** The length of the history at which the next local edit starts a new epoch. */
export const maxChanges = 100;
/** A conversion lets other work run after this many changes, which take about 20 ms. */
const changesPerTurn = 250;
const rememberedDigests = 32;

/**
 * This member's copy of the document. In the first epoch, Automerge holds every entry as a plain text. In later epochs
 * it holds the versions of the settings, and the observations are stored beside it. Each epoch starts a new history.
 */
export class Replica implements EntrySource {
  readonly automerge: DurableDocument;
  readonly observations: Observations;
  readonly #options: ReplicaOptions;
  readonly #deps: ReplicaDeps;
  readonly #versions: StoredVersions;
  /**
   * The actor ID is new in each run, because a disk that was restored to an earlier state would otherwise repeat a
   * counter.
   */
  readonly #actor = randomBytes(actorLength / 2).toString("hex");
  #counter = 0;
  #conversion: HistoryConversion | undefined;
  /** The recent digests of this copy's observations. A peer that reports one of them has no new observations. */
  #digests: string[] = [];
  #discardedChanges = 0;

  constructor(options: ReplicaOptions, deps: ReplicaDeps) {
    this.#options = options;
    this.#deps = deps;
    this.automerge = new DurableDocument(options, {
      ...deps,
      onChange: (local) => {
        this.#versions.invalidate();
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
   * The length of the longest history that this process has discarded. WebAssembly never frees the memory that it used.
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

  /** The edits that concurrent edits have overruled, until their entries are written again. */
  losses(): (Loss & { readonly key: string })[] {
    const keys = this.hasVersions ? this.automerge.keys() : [];
    return keys.flatMap((key) => this.#versions.lossesOf(key).map((loss) => ({ ...loss, key })));
  }

  /** Automerge's heads in sorted order. After the first epoch, the digest of the observations follows them. */
  heads(): string[] {
    const heads = this.automerge.heads();
    return this.hasVersions ? [...heads, this.#digest()] : heads;
  }

  hasHeads(heads: readonly string[]): boolean {
    if (this.hasVersions) this.#digest();
    return this.automerge.hasHeads(heads.filter((head) => !this.#digests.includes(head)));
  }

  /** The edits are on disk when this returns. Throws DISK_FULL. */
  change(edits: readonly Edit[]): void {
    if (!this.hasVersions) return void this.automerge.change(edits);
    const { rules } = this.#options;
    const isObserved = ({ key }: Edit): boolean =>
      rules.isObserved(key) || this.observations.get(key) !== undefined;
    const settings = edits.flatMap((edit) => (isObserved(edit) ? [] : this.#versioned(edit)));
    if (settings.length > 0) {
      // Compact before the edit, because afterwards no other member would have exactly this copy.
      this.#compactIfDue();
      this.automerge.change(settings);
    }
    const observed = edits.flatMap((edit) => (isObserved(edit) ? this.#stamped(edit) : []));
    if (observed.length > 0 && this.observations.merge(observed)) this.#deps.onChange(true);
  }

  /** Merges another member's observations. Throws DISK_FULL. */
  observe(items: readonly Observation[]): void {
    if (items.length > 0 && this.observations.merge(items)) this.#deps.onChange(false);
  }

  /**
   * Ends the first epoch, and preserves the effective value of every entry. The copy must be up to date, and all
   * members must support the format. Throws DISK_FULL.
   */
  async convert(signal: AbortSignal): Promise<void> {
    await this.#prepareConversion(signal);
    if (this.hasVersions) return;
    const { settings, observations } = this.#content(true);
    this.#begin({ epoch: firstEpoch + 1, edits: compacted(settings, 0, false) }, observations);
  }

  /**
   * Continues in another member's later epoch, and carries over every edit that the member lacks. Throws DISK_FULL, and
   * whatever Automerge throws for a damaged snapshot.
   */
  async adopt(epoch: number, snapshot: Uint8Array, signal: AbortSignal): Promise<void> {
    await this.#prepareConversion(signal);
    if (epoch <= this.automerge.epoch) return;
    const { settings, observations } = this.#content(false);
    this.#begin({ epoch, snapshot, edits: (theirs) => carriedOver(settings, theirs) }, observations);
  }

  /** Starts the next epoch. Any member may do that at any time, even concurrently with another. Throws DISK_FULL. */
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
    // Stamp this node's own facts with the current time. They are newer than any other member's copy, even if this node
    // has lost its history.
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
