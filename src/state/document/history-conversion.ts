import { hash } from "node:crypto";
import type { DurableDocument } from "./durable-document.ts";
import type { KeyRules } from "./key-rules.ts";
import type { Observation } from "./observations.ts";
import { currentVersions, nextVersion, resolveVersions, type Version } from "./versions.ts";

/** A document's content, independent of any history. */
export interface Content {
  readonly settings: ReadonlyMap<string, readonly Version[]>;
  readonly observations: readonly Observation[];
}

/** The number of hexadecimal digits in an actor ID. */
export const actorLength = 12;

/** For each actor, the counter of its last edit of a setting that a change includes or depends on. */
type Clock = ReadonlyMap<string, number>;

interface Operation {
  readonly counter: number;
  readonly actor: string;
}

interface ConvertedEdit {
  readonly counter: number;
  readonly version: Version;
  /** The Automerge operation that wrote the version's text, or null after a removal. */
  readonly textOperation: Operation | null;
}

/**
 * Converts a document of the first epoch, whose values are plain texts, by repeating its edits with versions. Every
 * member gives the same edit the same version, so a member that was offline can convert its own copy at any later time.
 */
export class HistoryConversion {
  readonly #document: DurableDocument;
  readonly #rules: KeyRules;
  /** The edits by key and by actor, in the order in which they were made. */
  readonly #edits = new Map<string, Map<string, ConvertedEdit[]>>();
  /** By the hash of the change. Most changes edit no setting, and share the clock of the change before them. */
  readonly #clocks = new Map<string, Clock>();
  /** By the ID of an operation: the operations that have overwritten or deleted its value. */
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
   * With `keepsMerges`, each entry keeps the value that the first epoch's rules have put into effect. That is right only
   * for an up-to-date copy, because others may have settled a conflict that an old copy still has.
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
      // Automerge records a write of the value that has won a conflict as a deletion of the values that have lost.
      const kept = winnerOf(seen.filter(({ textOperation }) => !pred.includes(idOf(textOperation))));
      const isWrite = action === "set" && typeof value === "string";
      const version = nextVersion(
        this.#inEffect(key, seen),
        isWrite ? value : (kept?.version.text ?? null),
        { id: `${counter}@${actor.slice(0, actorLength)}`, at: Math.max(0, time * 1000), by: null },
        this.#rules.of(key),
      );
      for (const id of pred)
        this.#successors.set(id, [...(this.#successors.get(id) ?? []), { counter, actor }]);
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

  /** The edits of a key that nothing had replaced at a clock, or, with null, in the whole history. */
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
    // An edit that only repeated a value does not protect that value against a concurrent edit.
    return current.map((edit) =>
      this.#successors.get(idOf(edit.textOperation))?.some(isPast) ? { ...edit, textOperation: null } : edit,
    );
  }

  /**
   * The versions that represent the first epoch's result for these edits. If the merge rule would give a different
   * result, this is one additional version, which every member derives identically.
   */
  #inEffect(key: string, edits: readonly ConvertedEdit[]): readonly Version[] {
    const current = edits.map(({ version }) => version);
    if (current.length < 2) return current;
    const rule = this.#rules.of(key);
    const { texts, losses } = resolveVersions(current, rule);
    const text = winnerOf(edits)?.version.text ?? null;
    // For an entry with a rank, the first epoch also gave readers all concurrent values.
    const isSame =
      texts.length > 1 ? texts.includes(text ?? "") : (texts[0] ?? null) === text && losses.length === 0;
    if (isSame) return current;
    const actor = hash("sha256", current.map(({ id }) => id).join()).slice(0, actorLength);
    const author = { id: `1@${actor}`, at: Math.max(...current.map(({ at }) => at)), by: null };
    return [nextVersion(current, text, author, rule)];
  }
}

/** The value that Automerge shows: a write beats a deletion, and the highest operation beats other writes. */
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
