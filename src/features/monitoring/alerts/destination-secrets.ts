import { z } from "zod";
import type { Json } from "#ids/json.ts";
import { requestFor } from "#node/member-job.ts";
import type { ReplicatedSecrets } from "#node/secret-store.ts";
import type { SecretMessage } from "#state/secret-store/collection.ts";
import { channelIdsIn } from "./channels.ts";
import { channelId, type Destination, destination, type SenderState, senderState } from "./contract.ts";
import { emptyLedger } from "./ledger.ts";
import { otherSenders, postTo } from "./senders.ts";

const prefix = "alerts/destination/";

/** By the ID of the channel. */
export type Destinations = Readonly<Record<string, Destination>>;

const empty: Destinations = {};

export function destinationsOf(entries: readonly (readonly [string, Destination])[]): Destinations {
  return entries.length === 0 ? empty : Object.fromEntries(entries);
}

/** The URLs of the alert channels. Every sender has a copy. */
export const destinationSecrets: ReplicatedSecrets<Destinations> = {
  name: "alertDestinations",
  schema: z.record(channelId, destination),
  empty,
  compareIntervalMs: 300_000,
  // A channel's destination never changes, so a second one for the same ID is ignored.
  merge: (own, other) => ({ ...(other as Destinations), ...own }),
  digest: (state) => digestOf(Object.keys(state)),
  grantsAccess: () => false,
  read: (file) => {
    const entries = file.list(prefix).flatMap(([key, value]) => {
      const stored = destination.safeParse(value).data;
      return stored === undefined ? [] : [[key.slice(prefix.length), stored] as const];
    });
    return { cluster: null, state: destinationsOf(entries) };
  },
  write: (file, { state }) => {
    const stored = destinationSecrets.read(file).state;
    for (const id of Object.keys(stored)) if (!(id in state)) file.delete(prefix + id);
    for (const [id, value] of Object.entries(state))
      if (!(id in stored)) file.put(prefix + id, value as Json);
  },
  peers: (member) =>
    otherSenders(member).map(({ id: peer, name }) => ({
      id: peer,
      name,
      isReachable: true,
      exchange: (message) =>
        pushDestinations(message, channelIdsIn(member.document.view().settings), {
          exchange: async (state) =>
            senderState.parse(await postTo(member, peer, requestFor("exchangeAlertState", state))),
          store: (id, destination) =>
            postTo(member, peer, requestFor("storeAlertDestination", { id, destination })),
        }),
    })),
};

/** The two routes of another sender. */
export interface SenderRoutes {
  readonly exchange: (state: SenderState) => Promise<SenderState>;
  readonly store: (id: string, destination: Destination) => Promise<unknown>;
}

/**
 * Exchanges a message of the secret store with another sender. Destinations are only pushed, so no route returns one.
 * Only the destinations of the `listed` channels are pushed, so a removed channel's destination does not spread again.
 */
export async function pushDestinations(
  { digest, state }: SecretMessage<Destinations>,
  listed: readonly string[],
  peer: SenderRoutes,
): Promise<SecretMessage<Destinations>> {
  const own = digest.split(",").filter(Boolean).slice(0, 256);
  // This state changes nothing on the other sender, which answers with the IDs of its destinations.
  const question = {
    ledger: emptyLedger,
    sending: false,
    restarting: false,
    incidents: [],
    destinations: own,
  };
  const theirs = [...(await peer.exchange(question)).destinations];
  for (const [id, value] of Object.entries(state ?? empty)) {
    if (theirs.includes(id) || !listed.includes(id)) continue;
    await peer.store(id, value);
    theirs.push(id);
  }
  return { digest: digestOf(theirs), state: null };
}

function digestOf(ids: readonly string[]): string {
  return ids.toSorted().join(",");
}
