import { isDeepStrictEqual } from "node:util";
import { commonClients, nobody } from "./common-clients.ts";
import type { ClientLists, ShareSettings } from "./share-schema.ts";

// If the two lists differ, the stored field `clients` admits only clients that both lists admit. Shares are compared as
// whole values, also by 0.4.0, so the same lists must always give the same `clients`.

type StoredLists = Pick<ShareSettings, "clients" | "clientsByProtocol">;

export function clientListsOf({ clients, clientsByProtocol }: StoredLists): ClientLists {
  return clientsByProtocol ?? { smb: clients, nfs: clients };
}

/** The settings with these lists. Equal lists are stored only in `clients`. */
export function withClientLists<Settings extends StoredLists & Pick<ShareSettings, "nfs">>(
  settings: Settings,
  lists: ClientLists,
): Settings {
  const result = { ...settings };
  delete result.clientsByProtocol;
  if (isDeepStrictEqual(lists.smb, lists.nfs)) return { ...result, clients: lists.smb };
  const lacksNfsList = !settings.nfs && lists.nfs.length === 0;
  return {
    ...result,
    clients: lacksNfsList ? [nobody] : commonClients(lists.smb, lists.nfs),
    clientsByProtocol: lists,
  };
}
