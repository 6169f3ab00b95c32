import { MicrocephError } from "#errors/microceph-error.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, withCommand } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { Feature, Guards } from "#node/feature.ts";
import { clientConditions, clientDependents, listClients, monitorGuards } from "./client-monitors.ts";
import { connectClient, disconnectClient } from "./connect-client.ts";
import { connectEndpoints } from "./contract.ts";
import { type ClientRecord, clientEntry, clientRecords, clientsOf, entityOf } from "./records.ts";
import { shareAccessConditions } from "./share-access.ts";

function refuseUnconfirmed(storage: string, users: readonly ClientRecord[]): void {
  if (users.length === 0) return;
  const clients = users.map(({ name }) => name);
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `removing ${storage} would delete all its data, and these clients use it: ${clients.join(", ")}`,
    { data: { clients } },
  );
}

/** The request for confirmation names the clients that would lose their storage. */
export const storageGuards: Guards = {
  removePool: ({ pool, confirmed }, { cluster }) => {
    if (!confirmed)
      refuseUnconfirmed(
        `the pool ${pool}`,
        clientRecords(cluster).filter((one) => one.pool === pool),
      );
  },
  removeFileSystem: ({ name, confirmed }, { cluster }) => {
    if (!confirmed)
      refuseUnconfirmed(
        `the file system ${name}`,
        clientRecords(cluster).filter(({ fs }) => fs === name),
      );
  },
};

const poolMissing = defineCondition<Pick<ClientRecord, "name" | "pool">>({
  code: "CLIENT_POOL_MISSING",
  severity: "warning",
  problem: ({ name, pool }) =>
    say`The client ${name} cannot use its images, because the pool ${`${pool}`} does not exist`,
  advice: ({ name, pool }) =>
    say`If you renamed the pool, restore its name${withCommand("ceph", { calls: [`osd pool rename NEW-NAME ${shellWord(`${pool}`)}`] })}. If you removed the pool, ${run("removeClient", { name })}`,
});

/** A client's key and its setup name its pool, so the client loses access when the pool is renamed. */
function missingPoolConditions(
  clients: readonly Pick<ClientRecord, "name" | "pool">[],
  pools: readonly { readonly name: string }[],
): Condition[] {
  return clients
    .filter(({ pool }) => pool !== null && !pools.some(({ name }) => name === pool))
    .map(poolMissing.raise);
}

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
  monitorRecords: (services) =>
    clientsOf(services).map(({ name, kind, fs, folder, pool, image, confined }) => ({
      name: entityOf(name),
      version: JSON.stringify([kind, fs, folder, pool, image, confined]),
      title: say`the key of the client ${name}`,
      advice: say`to get a setup script with a new key, which you then paste on the client, ${run("connectClient", { kind, name })}`,
    })),
  dependents: clientDependents,
  handlers: {
    connectedClients: (_, { cluster }) => listClients(cluster),
    connectClient,
    disconnectClient,
  },
};
