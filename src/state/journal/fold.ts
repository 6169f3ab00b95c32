// The results are cached on disk. If you change them, increase `foldVersion` in `fold-cache.ts`.
import type { EntryId } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import { entryIdOf } from "./numbers.ts";
import { numberOf } from "./record.ts";
import type { Entry, JournalRecord } from "./types.ts";

export type Folded =
  { readonly ok: true; readonly entry: Entry } | { readonly ok: false; readonly problem: string };

/** Applies one record to an entry. `before` is undefined for the entry's first record. */
export function entryAfter(before: Entry | undefined, record: JournalRecord): Folded {
  if (record.event === "open") return opened(before, record);
  if (before === undefined) return refused(record, "refers to an entry that was never opened");
  if (before.state !== "open") return refused(record, `refers to an entry that is ${before.state}`);
  switch (record.event) {
    case "restamp":
      return { ok: true, entry: { ...before, number: numberOf(record) } };
    case "handed":
      return { ok: true, entry: { ...before, handed: true } };
    case "done":
      return { ok: true, entry: closed(before, record, "done") };
    case "abandoned":
      if (mustBeAcknowledged(before) && !releases(record)) {
        return refused(record, "without the agent's acknowledgement");
      }
      return { ok: true, entry: closed(before, record, "abandoned") };
  }
}

/**
 * Whether an agent may be executing the decision. If so, the leader may abandon the decision only after the agent has
 * durably promised not to execute it, or if the agent's node is permanently gone.
 */
export function mustBeAcknowledged(entry: Pick<Entry, "handed" | "agent">): boolean {
  return entry.handed && entry.agent !== null;
}

/** Folds records into entries, in the order in which the entries were opened. */
export function foldRecords(records: Iterable<JournalRecord>): {
  entries: Map<EntryId, Entry>;
  problems: string[];
} {
  const entries = new Map<EntryId, Entry>();
  const problems: string[] = [];
  for (const record of records) {
    const after = entryAfter(entries.get(record.entry), record);
    if (after.ok) entries.set(record.entry, after.entry);
    else problems.push(after.problem);
  }
  return { entries, problems };
}

function opened(before: Entry | undefined, record: JournalRecord): Folded {
  const number = numberOf(record);
  if (before !== undefined || record.entry !== entryIdOf(number, record.kind)) {
    return refused(record, "uses an ID that is already taken or does not match the record");
  }
  const { entry: id, kind, body, agent, reason, at: openedAt } = record;
  const state = "open";
  return {
    ok: true,
    entry: {
      id,
      kind,
      body,
      agent,
      state,
      number,
      handed: false,
      result: null,
      reason,
      openedAt,
      closedAt: null,
      openedNumber: number,
    },
  };
}

function closed(before: Entry, record: JournalRecord, state: "done" | "abandoned"): Entry {
  return { ...before, state, result: record.result, reason: record.reason, closedAt: record.at };
}

/**
 * Whether this `abandoned` record may close a decision whose task an agent may have received. It may if the agent has
 * promised not to execute the decision, or if the agent's node has been declared permanently gone.
 */
function releases({ result }: JournalRecord): boolean {
  const { cancelAcknowledged, agentGone } = fieldsOf(result);
  return cancelAcknowledged === true || agentGone === true;
}

function refused(record: JournalRecord, why: string): Folded {
  return { ok: false, problem: `record ${record.revision}: ${record.event} of ${record.entry} ${why}` };
}
