import { pathOf } from "../storage-plan.ts";
import {
  type Client,
  type ClientSetup,
  type KeyedClient,
  kernelMode,
  keyringText,
  labelOf,
  plainEndpoints,
  prefersV2,
  userOf,
} from "./client.ts";

const preamble = `as_root\nhave pvesm || fail "This machine is not a Proxmox VE node."`;
const idOf = (client: Client, type: "rbd" | "cephfs"): string => `${labelOf(client)}-${type}`;
const exists = (client: Client, type: "rbd" | "cephfs"): string =>
  `grep -qsx '${type}: ${idOf(client, type)}' /etc/pve/storage.cfg`;

/**
 * Sets `options` to the user's own mount options, followed by the one that matches the monitors' ports. `ceph-fuse`
 * refuses that option, and encrypts without it.
 */
function chooseMountOptions(client: KeyedClient): string {
  const add = `echo "$stored" | grep -qE '^[[:space:]]*fuse( 1)?$' || options=\${options:+$options,}${kernelMode(client)}`;
  return `stored=$(sed -n '/^cephfs: ${idOf(client, "cephfs")}$/,/^$/p' /etc/pve/storage.cfg 2>/dev/null || true)
options=$(echo "$stored" | sed -n 's/^[[:space:]]*options //p' | tr , '\\n' | sed '/^ms_mode=/d' | paste -sd, -)
${prefersV2(client) ? add : ""}
if [ -n "$options" ]; then set -- --options "$options"
elif echo "$stored" | grep -q '^[[:space:]]*options '; then set -- --delete options
fi`;
}

/** Proxmox passes this file to `rbd map`. In strict mode the monitors supply the option. */
function addMapOptions(client: KeyedClient): string {
  if (client.encryption !== "prefer") return "";
  const file = `/etc/pve/priv/ceph/${idOf(client, "rbd")}.conf`;
  return `if ! grep -qs '^[[:space:]]*rbd.default.map.options' ${file}; then
  printf '\\n[client]\\nrbd_default_map_options = ${kernelMode(client)}\\n' >>${file}
elif ! grep -q '^[[:space:]]*rbd.default.map.options.*ms_mode=' ${file}; then
  sed -i '/^[[:space:]]*rbd.default.map.options/s/= */= ${kernelMode(client)},/' ${file}
fi`;
}

/** A second paste updates only the monitors, the key and the options in `$@`, and keeps what the user changed in Proxmox. */
function addStorage(client: KeyedClient, type: "rbd" | "cephfs", secret: string, options: string): string {
  const id = idOf(client, type);
  const access = `--monhost '${plainEndpoints(client, prefersV2(client)).join(" ")}' --keyring "$work/key" "$@"`;
  return `cat >"$work/key" <<EOF
${secret}
EOF
if ${exists(client, type)}; then
  pvesm set ${id} ${access}
else
  pvesm add ${type} ${id} ${access} --username ${userOf(client)} ${options}
fi
pvesm status --storage ${id}`;
}

/** Storage definitions, which Proxmox shares among its nodes. RBD takes a keyring, CephFS the bare key. */
export const proxmox: ClientSetup = {
  install(client) {
    const { fs, pool, key } = client;
    const files = `--fs-name ${fs} --subdir ${pathOf(client)} --content iso,vztmpl,backup,snippets`;
    return `${preamble}
work=$(mktemp -d); trap 'rm -r "$work"' EXIT
${pool === null ? "" : addStorage(client, "rbd", keyringText(client), `--pool ${pool} --content images,rootdir`)}
${pool === null ? "" : addMapOptions(client)}
${fs === null ? "" : chooseMountOptions(client)}
${fs === null ? "" : addStorage(client, "cephfs", key, files)}`;
  },

  undo(client) {
    const [rbd, cephfs] = [idOf(client, "rbd"), idOf(client, "cephfs")];
    const blocks = `if grep -qs ' ${rbd}:' /etc/pve/nodes/*/qemu-server/*.conf /etc/pve/nodes/*/lxc/*.conf; then
  fail "A guest still has a disk on ${rbd}. Move or remove the disk first."
fi
if ${exists(client, "rbd")}; then pvesm remove ${rbd}; fi`;
    const files = `if ${exists(client, "cephfs")}; then pvesm remove ${cephfs}; fi
echo "On every node, run: umount /mnt/pve/${cephfs}"`;
    return `${preamble}
${client.pool === null ? "" : blocks}
${client.fs === null ? "" : files}
echo "The setup is removed."`;
  },
};
