import * as Automerge from "@automerge/automerge";
import { maxMessageBytes } from "./sync-messages.ts";

/** The maximum bytes of changes in one message while a peer catches up on a long history. */
const batchBytes = (maxMessageBytes * 2) / 3;

/**
 * Automerge's next sync message, but never one that the other side would refuse for its size. Automerge puts all missing
 * changes into one message. Such a message is cut after its oldest changes, and the other side then asks for the rest.
 */
export function boundedSyncMessage(
  doc: Automerge.Doc<unknown>,
  state: Automerge.SyncState,
): [Automerge.SyncState, Uint8Array | null] {
  const whole = Automerge.generateSyncMessage(doc, state);
  if (whole[1] === null || whole[1].length <= maxMessageBytes) return whole;
  // For a peer that knows only the first version of the protocol, Automerge lists the changes one by one.
  const { theirCapabilities, sentHashes } = state as Automerge.SyncState & { theirCapabilities?: unknown };
  const [after, listed] = Automerge.generateSyncMessage(doc, { ...state, ...{ theirCapabilities: [] } });
  const message = Automerge.decodeSyncMessage(listed ?? whole[1]);
  let bytes = 0;
  const changes = message.changes.filter(({ length }) => {
    bytes += length;
    return bytes <= batchBytes;
  });
  return [
    { ...after, sentHashes, ...{ theirCapabilities } },
    Automerge.encodeSyncMessage({ ...message, changes }),
  ];
}
