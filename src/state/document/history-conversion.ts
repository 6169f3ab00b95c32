import { hash } from "node:crypto";
import type { DurableDocument } from "./durable-document.ts";
import type { KeyRules } from "./key-rules.ts";
import type { Observation } from "./observations.ts";
import { currentVersions, nextVersion, resolveVersions, type Version } from "./versions.ts";

/** The entries of a document, without Automerge's history. */
export interface Content {
  readonly settings: ReadonlyMap<string, readonly Version[]>;
  readonly observations: readonly Observation[];
}

/** The number of hexadecimal digits in an actor ID. */
export const actorLength = 12;

/**
 * The vector clock of one Automerge change, which describes the edits of settings that the change's author had seen. It
 * maps each Automerge actor to the counter of that actor's last such edit, in this change or in any of its ancestors.
 */
type Clock = ReadonlyMap<string, number>;

interface Operation {
  readonly counter: number;
  readonly actor: string;
}

interface ConvertedEdit {
  readonly counter: number;
  readonly version: Version;
  /** The Automerge operation that wrote `version.text`, or null if the entry was removed. */
  readonly textOperation: Operation | null;
}

/**
 * Converts a document from the first epoch, where each setting is plain text, to the later form, where each setting is
 * a list of versions. The conversion replays Automerge's history and creates one version for each edit. Every member
 * derives the same version from the same edit, so a member that was offline can convert its own copy later.
 */
export class HistoryConversion {
  readonly #document: DurableDocument;
  readonly #rules: KeyRules;
  /** The converted edits, grouped by document key and then by Automerge actor, oldest first. */
  readonly #edits = new Map<string, Map<string, ConvertedEdit[]>>();
  /**
   * The vector clock of each Automerge change, by the change's hash. Most changes edit no setting, and therefore share
   * the clock object of their parent change.
   */
  readonly #clocks = new Map<string, Clock>();
  /** Maps the ID of an Automerge operation to the later operations that overwrote or deleted its value. */
  readonly #successors = new Map<string, Operation[]>();
  readonly #stamps = new Map<string, number>();
  #heads: readonly string[] = [];
  #waiting: string[] = [];

  constructor(document: DurableDocument, rules: KeyRules) {
    this.#document = document;
    this.#rules = rules;
  }

  /** Converts at most `limit` changes, and returns whether none remains. */
  advance(limit: number): boolean {
    for (let done = 0; done < limit; done += 1) {
      if (this.#waiting.length === 0) {
        this.#waiting = this.#document.changesSince(this.#heads).reverse();
        this.#heads = this.#document.heads();
      }
      const change = this.#waiting.pop();
      if (change === undefined) return true;
      this.#convert(change);
    }
    return false;
  }

  /**
   * Converts the remaining Automerge changes, and returns the converted settings and observations.
   *
   * If `keepsMerges` is true, each conflict between concurrent edits is settled in favour of the value that Automerge
   * chose before the conversion. Pass true only if this node's copy of the document is up to date. An outdated copy may
   * still contain a conflict that other members have since resolved differently.
   */
  finish(keepsMerges: boolean): Content {
    this.advance(Number.POSITIVE_INFINITY);
    const settings = new Map<string, readonly Version[]>();
    for (const key of this.#edits.keys()) {
      const current = this.#currentEdits(key, null);
      settings.set(key, keepsMerges ? this.#inEffect(key, current) : current.map(({ version }) => version));
    }
    const observations = [...this.#stamps].map(([key, stamp]) => {
      const text = this.#document.values(key).find((value) => typeof value === "string") ?? null;
      return { key, stamp, text };
    });
    return { settings, observations };
  }

  #convert(change: string): void {
    const { actor, startOp, time, ops, deps } = this.#document.inspect(change);
    let clock = latestOf(deps.flatMap((dep) => this.#clocks.get(dep) ?? []));
    for (const [offset, { obj, key, action, value, pred }] of ops.entries()) {
      if (obj !== "_root" || !(key.includes("/") || key === "admission")) continue;
      const counter = startOp + offset;
      if (this.#rules.isObserved(key)) {
        this.#stamps.set(key, Math.max(counter, this.#stamps.get(key) ?? 0));
        continue;
      }
      const seen = this.#currentEdits(key, clock);
      // An Automerge deletion does not always remove the entry. Suppose that a key has conflicting values, and a writer
      // sets the key to the value that is already winning. Automerge records that write only as a deletion of the
      // losing values. `kept` is the edit whose value survives this operation, if there is such an edit.
      const kept = winnerOf(seen.filter(({ textOperation }) => !pred.includes(idOf(textOperation))));
      const isWrite = action === "set" && typeof value === "string";
      const version = nextVersion(
        this.#inEffect(key, seen),
        isWrite ? value : (kept?.version.text ?? null),
        { id: `${counter}@${actor.slice(0, actorLength)}`, at: Math.max(0, time * 1000), by: null },
        this.#rules.of(key),
      );
      for (const id of pred) this.#successors.getOrInsert(id, []).push({ counter, actor });
      const byActor = this.#edits.get(key) ?? new Map<string, ConvertedEdit[]>();
      const own = byActor.get(actor) ?? [];
      own.push({
        counter,
        version,
        textOperation: isWrite ? { counter, actor } : (kept?.textOperation ?? null),
      });
      this.#edits.set(key, byActor.set(actor, own));
      clock = new Map(clock).set(actor, counter);
    }
    this.#clocks.set(change, clock);
  }

  /**
   * Returns the edits of a key that were current at one point in the document's history, because no later edit had
   * replaced them yet. The vector clock `clock` identifies that point. If `clock` is null, the point is the end of the
   * history.
   */
  #currentEdits(key: string, clock: Clock | null): ConvertedEdit[] {
    const isPast = ({ counter, actor }: Operation): boolean =>
      clock === null || counter <= (clock.get(actor) ?? 0);
    let current: ConvertedEdit[] = [];
    for (const [actor, edits] of this.#edits.get(key) ?? []) {
      const last = edits.findLast(({ counter }) => isPast({ counter, actor }));
      if (last === undefined) continue;
      const candidates = [...current, last];
      const versions = currentVersions(candidates.map(({ version }) => version));
      current = versions.flatMap((version) => candidates.filter((edit) => edit.version === version));
    }
    // If an edit set a key to the value that the key already had, Automerge recorded no new operation. The edit's
    // `textOperation` then refers to the operation that first wrote the value. A concurrent edit may have overwritten
    // that operation, so that Automerge no longer shows the value. A null `textOperation` records this case.
    return current.map((edit) =>
      this.#successors.get(idOf(edit.textOperation))?.some(isPast) ? { ...edit, textOperation: null } : edit,
    );
  }

  /**
   * Returns the versions that represent these concurrent edits after the conversion. The conversion must not change the
   * entry's value, so the versions must merge to the value that Automerge showed for the edits. Usually the edits' own
   * versions do. If the key's merge rule would give another value, the result is instead one synthetic version with
   * Automerge's value. Every member derives the same synthetic version.
   */
  #inEffect(key: string, edits: readonly ConvertedEdit[]): readonly Version[] {
    const current = edits.map(({ version }) => version);
    if (current.length < 2) return current;
    const rule = this.#rules.of(key);
    const { texts, losses } = resolveVersions(current, rule);
    const text = winnerOf(edits)?.version.text ?? null;
    // For some keys (those whose rule has a `rank` method), concurrent values are not merged, and `texts` lists all of
    // them. Readers also got all of them before the conversion. For such a key, it is enough that the value that
    // Automerge chose is in the list.
    const isSame =
      texts.length > 1 ? texts.includes(text ?? "") : (texts[0] ?? null) === text && losses.length === 0;
    if (isSame) return current;
    const actor = hash("sha256", current.map(({ id }) => id).join()).slice(0, actorLength);
    const author = { id: `1@${actor}`, at: Math.max(...current.map(({ at }) => at)), by: null };
    return [nextVersion(current, text, author, rule)];
  }
}

/**
 * The concurrent edit whose value Automerge shows. A write wins over a deletion. Among writes, the highest operation ID
 * wins.
 */
function winnerOf(edits: readonly ConvertedEdit[]): ConvertedEdit | undefined {
  const rank = ({ textOperation }: ConvertedEdit): string =>
    `${textOperation?.counter}`.padStart(16, "0") + textOperation?.actor;
  return edits
    .filter(({ textOperation }) => textOperation !== null)
    .sort((a, b) => (rank(a) < rank(b) ? 1 : -1))[0];
}

function idOf(operation: Operation | null): string {
  return operation === null ? "" : `${operation.counter}@${operation.actor}`;
}

function latestOf([first = new Map(), ...others]: readonly Clock[]): Clock {
  if (others.every((clock) => clock === first)) return first;
  const latest = new Map(first);
  for (const [actor, counter] of others.flatMap((clock) => [...clock])) {
    latest.set(actor, Math.max(counter, latest.get(actor) ?? 0));
  }
  const isLatest = (clock: Clock): boolean =>
    [...latest].every(([actor, counter]) => clock.get(actor) === counter);
  return [first, ...others].find(isLatest) ?? latest;
}
