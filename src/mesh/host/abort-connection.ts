import type { Connection } from "@libp2p/interface";

/**
 * Closes a connection immediately. The connection's streams emit only a close event, and no error. This function
 * ignores errors, because `Connection.abort` throws if a listener aborts the connection again, or if the socket is
 * already closed.
 */
export function abortConnection(connection: Connection, reason: string): void {
  if (connection.status !== "open" && connection.status !== "closing") return;
  try {
    connection.abort(new Error(reason));
  } catch {
    // `abort` throws if the socket is already closed, because the stream multiplexer then cannot send its closing
    // frame. The connection is closed anyway, so ignore the error.
  }
}
