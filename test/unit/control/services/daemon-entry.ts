import { kinds } from "#control/decisions.ts";
import { entryId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";

/** A completed decision that deploys a daemon. */
export function daemonEntry(revision: number, body: Json, changes: Partial<Entry> = {}): Entry {
  const number = { generation: 1, revision };
  return {
    id: entryId(`${revision}-a`),
    kind: kinds.daemon,
    body,
    agent: null,
    state: "done",
    handed: false,
    result: null,
    reason: "",
    number,
    openedNumber: number,
    openedAt: "",
    closedAt: null,
    ...changes,
  };
}
