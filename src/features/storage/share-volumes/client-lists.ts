import { isDeepStrictEqual } from "node:util";
import { commonClients, nobody } from "./common-clients.ts";
import type { ClientLists, ShareSettings } from "./share-schema.ts";

// Earlier versions know only the field `clients`. They apply it to both protocols, read an empty list as everybody, and
// drop `clientsByProtocol` when they rewrite a share or restore it from a backup. `clients` therefore never admits a
// client that one of the two lists refuses.

type StoredLists = Pick<ShareSettings, "clients" | "clientsByProtocol">;

export function clientListsOf({ clients, clientsByProtocol }: StoredLists): ClientLists {
  return clientsByProtocol ?? { smb: clients, nfs: clients };
}

/** The settings with these lists. Equal lists are stored in the format of earlier versions. */
export function withClientLists<Settings extends StoredLists & Pick<ShareSettings, "nfs">>(
  settings: Settings,
  lists: ClientLists,
): Settings {
  const result = { ...settings };
  delete result.clientsByProtocol;
  if (isDeepStrictEqual(lists.smb, lists.nfs)) return { ...result, clients: lists.smb };
  // An earlier version would turn NFS on for the clients of SMB without asking for a list.
  const lacksNfsList = !settings.nfs && lists.nfs.length === 0;
  return {
    ...result,
    clients: lacksNfsList ? [nobody] : commonClients(lists.smb, lists.nfs),
    clientsByProtocol: lists,
  };
}
