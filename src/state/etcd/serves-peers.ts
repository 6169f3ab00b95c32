import { openResponse } from "#process/http-request.ts";

/**
 * Whether etcd has read its data and is running. The check sends a request to the peer socket, which answers even
 * without a quorum. Merely connecting would succeed too early, and the client socket answers only once there is a
 * leader.
 */
export function servesPeers(socketPath: string, deadlineMs: number): Promise<boolean> {
  return openResponse({ socketPath, path: "/version", signal: AbortSignal.timeout(deadlineMs) }).then(
    (response) => response.on("error", () => undefined).resume().statusCode === 200,
    // Any error: etcd does not serve its peers yet.
    () => false,
  );
}
