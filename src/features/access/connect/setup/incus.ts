import { pathOf } from "../storage-plan.ts";
import {
  type Client,
  type ClientSetup,
  cephFiles,
  type KeyedClient,
  kernelMode,
  labelOf,
  needsV2,
  oldKernels,
  plainEndpoints,
  removeCephFiles,
  userOf,
} from "./client.ts";

interface StoragePool {
  readonly name: string;
  readonly driver: "ceph" | "cephfs";
  readonly source: string;
}

const command = "$cli --force-local";

/**
 * Sets `cli` to `incus` or to LXD's `lxc`, which take the same commands. If both servers run, the server that already
 * has the client's pools is chosen, and otherwise Incus. Without LXD, Ubuntu's `lxc` would install it.
 */
const preamble = (client: Client): string => `as_root
cli=
for program in lxc incus; do
  [ $program = incus ] || [ -d /var/lib/lxd ] || [ -d /var/snap/lxd ] || continue
  pools=$($program --force-local storage list --format csv 2>/dev/null) || continue
  cli=$program
  case $pools in *${labelOf(client)}-*) break ;; esac
done
[ -n "$cli" ] || fail "Neither Incus nor LXD is running on this machine. Install or start one of them, then paste this script again."`;

/** Debian's Incus searches this directory first, and no other program searches it. */
const wrapper = "/usr/libexec/incus/ceph";
const wrapperMark = "# Written by microceph connect for Incus 6.0.4";

/**
 * Before it mounts CephFS, Incus 6.0.4 runs `ceph fsid` and `ceph mon dump` without the storage pool's user, that is,
 * as `client.admin`. The wrapper derives the user from the cluster's label, so it serves every client on the machine.
 */
const installWrapper = `if [ "$($cli --version)" = 6.0.4 ] && [ -d /usr/libexec/incus ] && [ ! -e ${wrapper} ]; then
cat >${wrapper}.new <<'EOF'
#!/bin/sh
${wrapperMark}
if [ "\${3:-}" = --cluster ] && [ -e "/etc/ceph/$4.client.connect-\${4%-*}.keyring" ]; then
  set -- --id "connect-\${4%-*}" "$@"
fi
PATH=/usr/sbin:/usr/bin:/sbin:/bin exec ceph "$@"
EOF
chmod 755 ${wrapper}.new; sync ${wrapper}.new; mv ${wrapper}.new ${wrapper}
fi`;

const removeWrapper = `if grep -qsxF '${wrapperMark}' ${wrapper} && ! ls /etc/ceph/*.client.connect-*.keyring >/dev/null 2>&1; then
  rm ${wrapper}
fi`;

/** These versions give the kernel no `ms_mode`, so each of their twenty attempts to mount would wait for a timeout. */
const requireV2 = `case $($cli --version) in 4.* | 5.0.[0-2] | 6.0.[0-3])
  fail "This version of $cli mounts CephFS only with Ceph's old, unencrypted protocol, which the cluster does not accept. Use an RBD storage pool, or Incus 6.0.4 or later." ;;
esac`;

/** These versions have the fault of 6.0.4, but they are not Debian's, and so might not search the wrapper's directory. */
const requireOwnUser = `case $($cli --version) in 6.10 | 6.10.* | 6.11 | 6.12)
  fail "This version of $cli ignores the user of a CephFS storage pool. Use an RBD storage pool, or Incus 6.13 or later." ;;
esac`;

/**
 * Sets `map_options` to a line for Ceph's configuration, because neither program passes an option to `rbd map`. In
 * strict mode the monitors supply the option. `rbd map` learns the monitors' msgr2 ports from the monitors.
 */
function chooseMapOptions(client: KeyedClient): string {
  if (client.pool === null || client.encryption !== "prefer") return "map_options=";
  return `map_options='rbd_default_map_options = ${kernelMode(client)}'
if uname -r | grep -qE '${oldKernels}'; then
  map_options=
  echo "Warning: Linux before 5.11 cannot encrypt its traffic to Ceph."
fi`;
}

function poolsOf(client: Client): StoragePool[] {
  const { fs, pool } = client;
  const label = labelOf(client);
  const pools: StoragePool[] = [];
  if (pool !== null) pools.push({ name: `${label}-rbd`, driver: "ceph", source: pool });
  // Incus deletes the source directory along with the storage pool, and the key cannot delete the client's own folder.
  if (fs !== null)
    pools.push({ name: `${label}-cephfs`, driver: "cephfs", source: `${fs}${pathOf(client)}/pool` });
  return pools;
}

const exists = ({ name }: StoragePool): string => `${command} storage show ${name} >/dev/null 2>&1`;

/** An Incus cluster needs the files on every member, and the pool is defined for each member before it is created. */
function createPool(client: KeyedClient, pool: StoragePool): string {
  const { name, driver, source } = pool;
  const access = `${driver}.cluster_name=${labelOf(client)} ${driver}.user.name=${userOf(client)}`;
  const preparation =
    driver === "cephfs" ? [...(needsV2(client) ? [requireV2] : []), requireOwnUser, installWrapper] : [];
  return `${preparation.join("\n")}
if ${exists(pool)}; then
  echo "The storage pool ${name} exists."
elif ${command} cluster list >/dev/null 2>&1; then
  echo "Paste this script on every server of the Incus or LXD cluster. Then run, on any server:"
  echo "  $cli storage create ${name} ${driver} source=${source} --target SERVER   # once for each server"
  echo "  $cli storage create ${name} ${driver} ${access}"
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

/** LXD passes the endpoints in `mon_host` to the kernel, which speaks one protocol, so they are not address vectors. */
export const incus: ClientSetup = {
  install(client) {
    const pools = poolsOf(client).map((pool) => createPool(client, pool));
    return `${preamble(client)}
have rbd || packages ceph-common
${chooseMapOptions(client)}
${cephFiles(client, plainEndpoints(client), "$map_options")}
${pools.join("\n")}`;
  },

  undo: (client) => `${preamble(client)}
${poolsOf(client).map(deletePool).join("\n")}
${removeCephFiles(client)}
${removeWrapper}
echo "The setup is removed."`,
};
