import { kinds, voterBody } from "#control/decisions.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import { admitKind, removeKind } from "#state/journal/members.ts";
import type { Entry, JournalRecord } from "#state/journal/types.ts";
import type { NewEvent } from "./event-log.ts";

const stateOf = { open: "open", restamp: "open", done: "done", abandoned: "abandoned" } as const;

/** The events for one journal record. `entryOf` returns the decision to which a record belongs. */
export function journalEvents(
  record: JournalRecord,
  entryOf: (record: JournalRecord) => Entry | undefined,
  handleOf: (peer: PeerId) => Handle | null,
): NewEvent[] {
  // Handing a decision to an agent is an internal step, so it produces no event.
  if (record.event === "handed") return [];
  const { entry: id, kind, generation, revision, reason, at, by, agent } = record;
  const entry = entryOf(record);
  const made: NewEvent = {
    type: "decision.made",
    node: by,
    data: {
      id,
      kind,
      state: stateOf[record.event],
      number: { generation, revision },
      reason: (reason || entry?.reason || "").slice(0, 4096),
      agent: agent ?? entry?.agent ?? null,
      at,
    },
  };
  if (record.event !== "done" || entry === undefined) return [made];
  return [made, ...followUp(kind, entry, handleOf)];
}

/** The extra events for a completed decision, such as `member.joined` for an admission. */
function followUp(kind: string, { body }: Entry, handleOf: (peer: PeerId) => Handle | null): NewEvent[] {
  const { peer: named, handle } = fieldsOf(body);
  if (typeof named !== "string") return [];
  const peer = named as PeerId;
  if (kind === removeKind) return [{ type: "member.removed", data: { peer, handle: handleOf(peer) } }];
  const data = { peer, handle: typeof handle === "string" ? handle : handleOf(peer) };
  if (kind === admitKind) return [{ type: "member.joined", data }];
  return kind === kinds.voter && voterBody.safeParse(body).success ? [{ type: "voter.seated", data }] : [];
}
