import * as Automerge from "@automerge/automerge";
import { messageOf } from "#errors/microceph-error.ts";
import type { StoredDocument } from "./document-storage.ts";
import { initialChange } from "./initial-change.ts";

export type Root = Record<string, unknown>;

/** Sets a root key to a string, or deletes the key if `value` is null. */
export interface Edit {
  readonly key: string;
  readonly value: string | null;
}

/** Whether Automerge's WebAssembly module has trapped, for example after running out of memory. It is then unusable. */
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
 * Runs Automerge's main operations on throwaway documents, because its WebAssembly code is compiled on first use. A
 * fresh node calls this while it waits for other nodes, so that the compilation does not delay its join later.
 */
export function warmUpDocument(): void {
  let one = Automerge.change(emptyDocument(), (root) => {
    root.rehearsal = "";
  });
  let other = emptyDocument();
  let [ofOne, ofOther] = [Automerge.initSyncState(), Automerge.initSyncState()];
  for (let hasMessages = true; hasMessages;) {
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

/**
 * Builds a document from the stored chunks. Each chunk is checked, every intact one is used, and the damage is listed.
 */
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
      // If Automerge's WebAssembly module has crashed, the stored bytes may well be intact. Rethrow the error instead
      // of listing it as damage, because the caller would replace a damaged document.
      if (hasAborted(error)) throw error;
      damage.push(`${name}: ${messageOf(error).slice(0, 200)}`);
    }
  }
  if (damage.length === 0 && Automerge.getMissingDeps(doc, []).length > 0) damage.push("changes are missing");
  // Discard the result. The call only makes Automerge regard the loaded changes as saved, so that the next incremental
  // save contains only later changes.
  Automerge.saveIncremental(doc);
  return { doc, damage };
}

/**
 * Loads all chunks in one call, which is much faster than one by one. Returns undefined if any chunk is damaged or
 * missing.
 */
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
    // Store a scalar instead of a collaborative text, so that a value is always replaced as a whole.
    if (value !== null) root[key] = new Automerge.ImmutableString(value);
    else if (key in root) delete root[key];
  }
}

/** Compares operation IDs (`<counter>@<actor>`) in Automerge's order, in which the last operation wins. */
function byLamportTime(a: string, b: string): number {
  const [counterA = "", actorA = ""] = a.split("@");
  const [counterB = "", actorB = ""] = b.split("@");
  return Number(counterA) - Number(counterB) || (actorA < actorB ? -1 : 1);
}

function plain(value: unknown): unknown {
  return Automerge.isImmutableString(value) ? value.val : value;
}
