import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { LobbyRequest } from "../lobby/messages.ts";
import type { LobbyClient } from "./context.ts";
import type { Neighbour } from "./neighbours.ts";
import { protocolTimes } from "./settings.ts";

/** Sends a request to a neighbour's lobby. Throws PEER_UNREACHABLE if the node has not been discovered. */
export async function askNeighbour(
  lobby: LobbyClient,
  peer: PeerId,
  neighbour: Pick<Neighbour, "address" | "port"> | undefined,
  request: LobbyRequest,
  signal: AbortSignal,
): Promise<Json> {
  if (neighbour === undefined) {
    throw new MicrocephError("PEER_UNREACHABLE", "the node is not visible on the network", {
      data: { peer },
    });
  }
  const { address, port } = neighbour;
  const call = { deadlineMs: protocolTimes.requestTimeoutMs, signal };
  const { reply } = await lobby.ask({ address, port, expect: peer }, request as unknown as Json, call);
  return reply;
}
