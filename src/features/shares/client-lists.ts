import { isDeepStrictEqual } from "node:util";
import { subnetCovers, subnetOf } from "../../mesh/membership/cidr.ts";
import { type ClientLists, maxClients, type ShareSettings } from "./stored-shares.ts";

// Earlier versions know only the field `clients`. They apply it to both protocols, read an empty list as everybody, and
// drop `clientsByProtocol` when they rewrite a share or restore it from a backup. `clients` therefore never admits a
// client that one of the two lists refuses.

/** No client can connect from this address, because it is in the discard prefix (RFC 6666). */
const nobody = "100::1";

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
  return { ...result, clients: lacksNfsList ? [nobody] : commonClients(lists), clientsByProtocol: lists };
}

/** A list that admits only clients that both lists admit. */
function commonClients({ smb, nfs }: ClientLists): string[] {
  if (smb.length === 0 || nfs.length === 0) return [...smb, ...nfs];
  const within = (inner: readonly string[], outer: readonly string[]): string[] =>
    inner.filter((one) => outer.some((other) => covers(other, one)));
  const common = [...new Set([...within(smb, nfs), ...within(nfs, smb)])].sort().slice(0, maxClients);
  return common.length === 0 ? [nobody] : common;
}

function covers(outer: string, inner: string): boolean {
  const [wide, narrow] = [outer, inner].map((client) =>
    subnetOf(client.includes("/") ? client : `${client}/${client.includes(":") ? 128 : 32}`),
  );
  return wide !== undefined && narrow !== undefined && subnetCovers(wide, narrow);
}
