import type { Connection } from "@libp2p/interface";

/**
 * Closes a connection immediately. The users of its streams get only the close event. Errors are ignored, because
 * `Connection.abort` throws if a listener aborts the connection again, or if the socket is already closed.
 */
export function abortConnection(connection: Connection, reason: string): void {
  if (connection.status !== "open" && connection.status !== "closing") return;
  try {
    connection.abort(new Error(reason));
  } catch {
    // The muxer could not send its goodbye, because the socket is already closed.
  }
}
