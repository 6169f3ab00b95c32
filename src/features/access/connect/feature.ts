import type { Feature } from "../../../node/feature.ts";
import { sharesOf } from "../../storage/share-volumes/stored-shares.ts";
import { clientConditions, listClients, monitorGuards } from "./client-monitors.ts";
import { connectClient, disconnectClient } from "./connect-client.ts";
import { connectEndpoints } from "./contract.ts";
import { missingPoolConditions } from "./missing-pools.ts";
import { clientEntry, clientRecords } from "./records.ts";
import { shareAccessConditions } from "./share-access.ts";
import { storageGuards } from "./storage-guards.ts";

/** Outside clients: their storage, keys, setup scripts and monitor lists. */
export const feature: Feature<typeof connectEndpoints> = {
  endpoints: connectEndpoints,
  entries: [clientEntry],
  guards: { ...monitorGuards, ...storageGuards },
  conditions: ({ cluster }) => {
    if (cluster === null) return [];
    const clients = listClients(cluster);
    const { health, maps } = cluster.cephView;
    return [
      ...clientConditions(clients),
      ...shareAccessConditions(clientRecords(cluster), sharesOf(cluster.document.view().services)),
      ...(health === null ? [] : missingPoolConditions(clients, maps.pools)),
    ];
  },
  handlers: {
    connectedClients: (_, { cluster }) => listClients(cluster),
    connectClient,
    disconnectClient,
  },
};
