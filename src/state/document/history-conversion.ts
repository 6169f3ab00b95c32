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

/** Hexadecimal digits of an actor's name. */
export const actorLength = 12;

/**
 * Converts a document of the first epoch, whose values are plain texts, by repeating its edits with versions. Every
 * member gives the same edit the same version, so a member that was offline can convert its own copy at any later time.
 */
export class HistoryConversion {
  readonly #document: DurableDocument;
  readonly #rules: KeyRules;
  /** The version of each edit, by key and by Automerge's ID of the operation. */
  readonly #versions = new Map<string, Map<string, Version>>();
  /** The last edit of each key by each actor. */
  readonly #lastEdits = new Map<string, Version>();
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
    for (const [key, versions] of this.#versions) {
      const current = this.#current([...versions.values()]);
      settings.set(key, keepsMerges ? this.#withMergeKept(key, current) : current);
    }
    const observations = [...this.#stamps].map(([key, stamp]) => ({ key, stamp, text: this.#textOf(key) }));
    return { settings, observations };
  }

  #convert(change: string): void {
    const { actor, startOp, time, ops } = this.#document.inspect(change);
    for (const [offset, { obj, key, action, value, pred }] of ops.entries()) {
      const isEntry = obj === "_root" && (key.includes("/") || key === "admission");
      if (!isEntry) continue;
      const counter = startOp + offset;
      if (this.#rules.isObserved(key)) {
        this.#stamps.set(key, Math.max(counter, this.#stamps.get(key) ?? 0));
        continue;
      }
      const versions = this.#versions.get(key) ?? new Map<string, Version>();
      // Automerge does not link an edit to the removal before it, but a version has seen all earlier edits of its actor.
      const replaced = [...pred.map((id) => versions.get(id)), this.#lastEdits.get(`${actor} ${key}`)];
      const version = nextVersion(
        currentVersions(replaced.filter((one) => one !== undefined)),
        action === "set" && typeof value === "string" ? value : null,
        { id: `${counter}@${actor.slice(0, actorLength)}`, at: Math.max(0, time * 1000), by: null },
        this.#rules.of(key),
      );
      this.#versions.set(key, versions.set(`${counter}@${actor}`, version));
      this.#lastEdits.set(`${actor} ${key}`, version);
    }
  }

  /** The versions come in causal order, so the list stays short however long the history is. */
  #current(versions: readonly Version[]): Version[] {
    let current: Version[] = [];
    for (const version of versions) current = currentVersions([...current, version]);
    return current;
  }

  #withMergeKept(key: string, current: readonly Version[]): readonly Version[] {
    const rule = this.#rules.of(key);
    const { texts, losses } = resolveVersions(current, rule);
    const text = this.#textOf(key);
    // The first epoch, too, gave readers all values of an entry with a rank.
    const isKept =
      texts.length > 1 ? texts.includes(text ?? "") : (texts[0] ?? null) === text && losses.length === 0;
    if (isKept) return current;
    const actor = hash("sha256", current.map(({ id }) => id).join()).slice(0, actorLength);
    const author = { id: `1@${actor}`, at: Math.max(...current.map(({ at }) => at)), by: null };
    return [nextVersion(current, text, author, rule)];
  }

  #textOf(key: string): string | null {
    return this.#document.values(key).find((value) => typeof value === "string") ?? null;
  }
}
