import * as Automerge from "@automerge/automerge";
import { messageOf } from "../../errors/microceph-error.ts";
import type { StoredDocument } from "./document-storage.ts";
import { initialChange } from "./initial-change.ts";

export type Root = Record<string, unknown>;

/** Set a root key to a text, or delete it. */
export interface Edit {
  readonly key: string;
  readonly value: string | null;
}

/** A trap, for example after running out of memory, leaves the module in a state in which nothing can be trusted. */
export function hasAborted(error: unknown): boolean {
  if (error instanceof Error && error.name === "RuntimeError") return true;
  try {
    Automerge.free(Automerge.init());
    return false;
  } catch {
    return true;
  }
}

export function valuesIn(doc: Automerge.Doc<Root>, key: string): unknown[] {
  const conflicts = Automerge.getConflicts(doc, key);
  if (conflicts === undefined) return Object.hasOwn(doc, key) ? [plain(doc[key])] : [];
  return Object.keys(conflicts)
    .sort(byLamportTime)
    .reverse()
    .map((op) => plain(conflicts[op]));
}

export function emptyDocument(): Automerge.Doc<Root> {
  const [doc] = Automerge.applyChanges(Automerge.init<Root>(), [initialChange]);
  Automerge.saveIncremental(doc);
  return doc;
}

/**
 * Have Automerge do once what a member's document does: its code is compiled where it is called for the first time, for
 * which a node has time while it waits for others, and none in the moment in which it becomes a member.
 */
export function warmUpDocument(): void {
  let one = Automerge.change(emptyDocument(), (root) => {
    root.rehearsal = "";
  });
  let other = emptyDocument();
  let [ofOne, ofOther] = [Automerge.initSyncState(), Automerge.initSyncState()];
  for (let hasMessages = true; hasMessages; ) {
    const [afterOne, message] = Automerge.generateSyncMessage(one, ofOne);
    ofOne = afterOne;
    if (message !== null) [other, ofOther] = Automerge.receiveSyncMessage(other, ofOther, message);
    const [afterOther, reply] = Automerge.generateSyncMessage(other, ofOther);
    ofOther = afterOther;
    if (reply !== null) [one, ofOne] = Automerge.receiveSyncMessage(one, ofOne, reply);
    hasMessages = message !== null || reply !== null;
  }
  const copy = Automerge.load<Root>(Automerge.save(other));
  for (const doc of [one, other, copy]) Automerge.free(doc);
}

/** What can be read of the stored pieces: each is checked, and each that is whole is used. */
export function assemble(stored: StoredDocument): { doc: Automerge.Doc<Root>; damage: string[] } {
  const whole = loadAtOnce(stored);
  if (whole !== undefined) return { doc: whole, damage: [] };
  const damage: string[] = [];
  const empty = emptyDocument();
  let doc = empty;
  for (const [n, chunk] of stored.chunks.entries()) {
    const name = n === 0 ? "snapshot" : `change ${n}`;
    if (!chunk.isIntact) {
      damage.push(`${name}: wrong checksum`);
      continue;
    }
    try {
      doc = n === 0 ? Automerge.load<Root>(chunk.bytes) : Automerge.loadIncremental(doc, chunk.bytes);
      if (n === 0) Automerge.free(empty);
    } catch (error) {
      // The stored bytes are not at fault, and must not be replaced.
      if (hasAborted(error)) throw error;
      damage.push(`${name}: ${messageOf(error).slice(0, 200)}`);
    }
  }
  if (damage.length === 0 && Automerge.getMissingDeps(doc, []).length > 0) damage.push("changes are missing");
  // Tells Automerge that all of this is saved: only what comes after is incremental.
  Automerge.saveIncremental(doc);
  return { doc, damage };
}

/** This is much faster than loading the pieces one by one. Undefined if anything is wrong with them. */
function loadAtOnce({ chunks }: StoredDocument): Automerge.Doc<Root> | undefined {
  if (!chunks.every(({ isIntact }) => isIntact)) return undefined;
  try {
    const doc = Automerge.load<Root>(Buffer.concat(chunks.map(({ bytes }) => bytes)));
    Automerge.saveIncremental(doc);
    if (Automerge.getMissingDeps(doc, []).length === 0) return doc;
    Automerge.free(doc);
  } catch (error) {
    if (hasAborted(error)) throw error;
  }
  return undefined;
}

export function apply(root: Root, edits: readonly Edit[]): void {
  for (const { key, value } of edits) {
    // A scalar, not a collaborative text: a value is replaced as a whole.
    if (value !== null) root[key] = new Automerge.ImmutableString(value);
    else if (key in root) delete root[key];
  }
}

/** Automerge's order of operations, named `<counter>@<actor>`: the last one wins. */
function byLamportTime(a: string, b: string): number {
  const [counterA = "", actorA = ""] = a.split("@");
  const [counterB = "", actorB = ""] = b.split("@");
  return Number(counterA) - Number(counterB) || (actorA < actorB ? -1 : 1);
}

function plain(value: unknown): unknown {
  return Automerge.isImmutableString(value) ? value.val : value;
}
