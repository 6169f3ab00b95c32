import * as Automerge from "@automerge/automerge";
import { maxMessageBytes } from "./sync-messages.ts";

/** The maximum bytes of changes in one message while a peer catches up on a long history. */
const batchBytes = (maxMessageBytes * 2) / 3;

/**
 * Generates Automerge's next sync message, and keeps the message within the peer's size limit. Automerge puts all
 * changes that the peer lacks into one message. If that message is too large, only the oldest changes are sent, and the
 * peer then asks for the remaining changes.
 */
export function boundedSyncMessage(
  doc: Automerge.Doc<unknown>,
  state: Automerge.SyncState,
): [Automerge.SyncState, Uint8Array | null] {
  const whole = Automerge.generateSyncMessage(doc, state);
  if (whole[1] === null || whole[1].length <= maxMessageBytes) return whole;
  // Pretend that the peer supports only version 1 of the sync protocol. Automerge then lists the changes individually,
  // so that the list can be truncated.
  const { theirCapabilities, sentHashes } = state;
  const [after, listed] = Automerge.generateSyncMessage(doc, { ...state, theirCapabilities: [] });
  const message = Automerge.decodeSyncMessage(listed ?? whole[1]);
  let bytes = 0;
  const changes = message.changes.filter(({ length }) => {
    bytes += length;
    return bytes <= batchBytes;
  });
  return [
    { ...after, sentHashes, ...(theirCapabilities && { theirCapabilities }) },
    Automerge.encodeSyncMessage({ ...message, changes }),
  ];
}
