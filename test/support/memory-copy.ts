import type { EntryId } from "#ids/ids.ts";
import { checkChain, type Tail, tailOf } from "#state/journal/chain.ts";
import { entryAfter, foldRecords } from "#state/journal/fold.ts";
import type { RecordSink } from "#state/journal/read-records.ts";
import { hashOf, numberOf, parseRecord } from "#state/journal/record.ts";
import type { DecisionNumber, Entry, JournalRecord } from "#state/journal/types.ts";

/** A copy of the journal in memory, under the same rules as the one on disk but for signatures. */
export class MemoryCopy implements RecordSink {
  readonly records: JournalRecord[] = [];
  #tail: Tail | null = null;
  readonly #entries = new Map<EntryId, Entry>();
  /** Until another record comes. */
  #folded: readonly Entry[] | null = null;

  head(): DecisionNumber | null {
    const last = this.records.at(-1);
    return last ? numberOf(last) : null;
  }

  hashAt(revision: number): string {
    const record = this.records[revision - 1];
    return record ? hashOf(record) : "";
  }

  recordAt(revision: number): JournalRecord | undefined {
    return this.records[revision - 1];
  }

  entry(id: EntryId): Entry | undefined {
    return this.#entries.get(id);
  }

  isSigned(): boolean {
    return true;
  }

  append(values: readonly unknown[]): number {
    let taken = 0;
    for (const value of values) {
      const record = parseRecord(value);
      if (!record) throw new Error("a record that cannot be read");
      if (record.revision <= (this.#tail?.revision ?? 0)) continue;
      const verdict = checkChain(this.#tail, record, null);
      if (verdict === "gap") break;
      if (verdict === "forked") throw new Error(`record ${record.revision} forks the journal`);
      this.records.push(record);
      this.#tail = tailOf(record);
      const after = entryAfter(this.#entries.get(record.entry), record);
      if (after.ok) this.#entries.set(record.entry, after.entry);
      this.#folded = null;
      taken += 1;
    }
    return taken;
  }

  entries(): Entry[] {
    if (this.#folded === null) {
      const { entries, problems } = foldRecords(this.records);
      if (problems.length > 0) throw new Error(problems.join("; "));
      this.#folded = [...entries.values()];
    }
    return [...this.#folded];
  }

  openEntries(): Entry[] {
    return this.entries().filter((entry) => entry.state === "open");
  }
}
