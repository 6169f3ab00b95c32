import { fieldsOf } from "#ids/json.ts";
import type { LobbyHandler } from "./lobby-host.ts";

/**
 * While the daemon is starting, the lobby answers hellos, but delays all other requests until the start is complete.
 * Those requests could commit the node to a cluster, and a node that cannot start must not become a member.
 */
export function onceStarted(started: () => Promise<void>, handler: LobbyHandler): LobbyHandler {
  return async (from, request) => {
    if (fieldsOf(request).kind !== "hello") await started();
    return handler(from, request);
  };
}
