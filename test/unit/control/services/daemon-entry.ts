import { kinds } from "../../../../src/control/decisions.ts";
import { entryId } from "../../../../src/ids/ids.ts";
import type { Json } from "../../../../src/ids/json.ts";
import type { Entry } from "../../../../src/state/journal/types.ts";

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
