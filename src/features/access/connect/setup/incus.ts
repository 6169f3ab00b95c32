import { pathOf } from "../storage-plan.ts";
import {
  type Client,
  type ClientSetup,
  cephFiles,
  labelOf,
  plainEndpoints,
  removeCephFiles,
  userOf,
} from "./client.ts";

interface StoragePool {
  readonly name: string;
  readonly driver: "ceph" | "cephfs";
  readonly source: string;
}

const preamble = `as_root\nhave incus || fail "Incus is not installed on this machine."`;
const command = "incus --force-local";

function poolsOf(client: Client): StoragePool[] {
  const { fs, pool } = client;
  const label = labelOf(client);
  const pools: StoragePool[] = [];
  if (pool !== null) pools.push({ name: `${label}-rbd`, driver: "ceph", source: pool });
  if (fs !== null)
    pools.push({ name: `${label}-cephfs`, driver: "cephfs", source: `${fs}${pathOf(client)}` });
  return pools;
}

const exists = ({ name }: StoragePool): string => `${command} storage show ${name} >/dev/null 2>&1`;

/** An Incus cluster needs the files on every member, and the pool is defined for each member before it is created. */
function createPool(client: Client, pool: StoragePool): string {
  const { name, driver, source } = pool;
  const access = `${driver}.cluster_name=${labelOf(client)} ${driver}.user.name=${userOf(client)}`;
  return `if ${exists(pool)}; then
  echo "The storage pool ${name} exists."
elif ${command} cluster list >/dev/null 2>&1; then
  echo "Paste this script on every member of the Incus cluster. Then run, on any member:"
  echo "  incus storage create ${name} ${driver} source=${source} --target MEMBER   # once for each member"
  echo "  incus storage create ${name} ${driver} ${access}"
else
  ${command} storage create ${name} ${driver} source=${source} ${access}
fi`;
}

/** Incus deletes the Ceph pool along with a storage pool that it calls pristine, which the key does not permit. */
function deletePool(pool: StoragePool): string {
  const keep = `  ${command} storage set ${pool.name} volatile.pool.pristine=false`;
  return `if ${exists(pool)}; then
${pool.driver === "ceph" ? keep : ""}
  ${command} storage delete ${pool.name}
fi`;
}

/** Incus passes the endpoints in `mon_host` to the kernel, which speaks one protocol, so they are not address vectors. */
export const incus: ClientSetup = {
  install(client) {
    const pools = poolsOf(client).map((pool) => createPool(client, pool));
    return `${preamble}
have rbd || packages ceph-common
${cephFiles(client, plainEndpoints(client))}
${pools.join("\n")}`;
  },

  undo: (client) => `${preamble}
${poolsOf(client).map(deletePool).join("\n")}
${removeCephFiles(client)}
echo "The setup is removed."`,
};
