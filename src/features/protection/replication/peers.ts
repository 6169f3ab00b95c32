// Ceph stores a copy of the other site's key and addresses for each mirrored pool and file system.

import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { ForeignAccess } from "#ceph/command/rbd.ts";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { type Asker, callMs, here, imagePools, type PoolInfo, type Rbd } from "./site-rbd.ts";

type Paths = Pick<CephPaths, "run">;

/** The peers are read from the monitors' map, so they can be updated while the manager is down. */
export const fileSystemPeers = z.object({
  filesystems: z.array(
    z.object({
      mdsmap: z.object({ fs_name: z.string() }),
      mirror_info: z
        .object({ peers: z.record(z.string(), z.object({ remote: z.object({ cluster_name: z.string() }) })) })
        .optional(),
    }),
  ),
});

async function updatePoolPeer(
  rbd: Rbd,
  paths: Paths,
  pool: string,
  { uuid, direction }: PoolInfo["peers"][number],
  { client, monHost, key }: ForeignAccess,
): Promise<void> {
  const set = ["mirror", "pool", "peer", "set", pool, uuid];
  await rbd.run(...set, "client", `client.${client}`);
  await rbd.run(...set, "mon-host", monHost);
  await withTemporaryFile(paths.run, key, (file) => rbd.run(...set, "key-file", file));
  // The other site's daemon has added this peer, and this site receives nothing from such a peer.
  if (direction === "tx-only") await rbd.run(...set, "direction", "rx-tx");
}

/** Adds a site as a peer of one of this site's pools, even if that site's daemon adds itself at the same moment. */
export async function ensureOwnPoolPeer(
  rbd: Rbd,
  paths: Paths,
  pool: string,
  site: string,
  access: ForeignAccess,
): Promise<void> {
  await ensurePoolPeer(rbd, paths, pool, site, access).catch(tolerate("EEXIST"));
  for (const peer of (await rbd.pool(pool)).peers) {
    if (peer.site_name === site && peer.direction === "tx-only")
      await updatePoolPeer(rbd, paths, pool, peer, access);
  }
}

/**
 * Adds a site as a peer of a pool. An existing peer is left to `updatePeers` at its own site: another site's user cannot
 * read the peer's settings, so `rbd` would drop the addresses when it sets the key.
 */
export async function ensurePoolPeer(
  rbd: Rbd,
  paths: Paths,
  pool: string,
  site: string,
  access: ForeignAccess,
): Promise<void> {
  if ((await rbd.pool(pool)).peers.some(({ site_name }) => site_name === site)) return;
  const add = ["mirror", "pool", "peer", "add", pool, `client.${access.client}@${site}`];
  await withTemporaryFile(paths.run, access.key, (file) =>
    rbd.run(...add, "--remote-mon-host", access.monHost, "--remote-key-file", file),
  );
}

/** Gives every peer of this name a site's new key and addresses. Idempotent. */
export async function updatePeers(asker: Asker, site: string, access: ForeignAccess): Promise<void> {
  const { cluster, signal } = asker;
  const call = { deadlineMs: callMs, signal };
  const rbd = here(asker);
  for (const pool of await imagePools(asker)) {
    for (const peer of (await rbd.pool(pool)).peers)
      if (peer.site_name === site) await updatePoolPeer(rbd, pathsOf(cluster), pool, peer, access);
  }
  const ceph = commandsOf(cluster);
  const { filesystems } = fileSystemPeers.parse(await ceph.run(["fs", "dump"], call));
  // The manager has no command for this. Removing the peer would need the old key.
  const stored = JSON.stringify({ mon_host: access.monHost, key: access.key });
  for (const { mdsmap, mirror_info: info } of filesystems) {
    for (const [uuid, { remote }] of Object.entries(info?.peers ?? {}))
      if (remote.cluster_name === site)
        await ceph.setSecret(`cephfs/mirror/peer/${mdsmap.fs_name}/${uuid}`, stored, call);
  }
}
