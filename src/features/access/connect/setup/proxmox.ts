import { pathOf } from "../storage-plan.ts";
import {
  type Client,
  type ClientSetup,
  type KeyedClient,
  kernelMode,
  keyringText,
  labelOf,
  needsV2,
  plainEndpoints,
  userOf,
} from "./client.ts";

const preamble = `as_root\nhave pvesm || fail "This machine is not a Proxmox VE node."`;
const idOf = (client: Client, type: "rbd" | "cephfs"): string => `${labelOf(client)}-${type}`;
const exists = (client: Client, type: "rbd" | "cephfs"): string =>
  `grep -qsx '${type}: ${idOf(client, type)}' /etc/pve/storage.cfg`;

/** Strict encryption needs a mount option. That option must be deleted again when the monitors' ports change back. */
function updateMountOptions(client: KeyedClient): string {
  const id = idOf(client, "cephfs");
  if (client.encryption === "strict") return `  pvesm set ${id} --options ${kernelMode(client)}`;
  if (needsV2(client)) return "";
  return `  if sed -n '/^cephfs: ${id}$/,/^$/p' /etc/pve/storage.cfg | grep -qw 'options ms_mode=secure'; then
    pvesm set ${id} --delete options
  fi`;
}

/** A second paste updates only the monitors and the key, and keeps what the user changed in Proxmox. */
function addStorage(client: KeyedClient, type: "rbd" | "cephfs", secret: string, options: string): string {
  const id = idOf(client, type);
  const access = `--monhost '${plainEndpoints(client).join(" ")}' --keyring "$work/key"`;
  return `cat >"$work/key" <<EOF
${secret}
EOF
if ${exists(client, type)}; then
  pvesm set ${id} ${access}
${type === "cephfs" ? updateMountOptions(client) : ""}
else
  pvesm add ${type} ${id} ${access} --username ${userOf(client)} ${options}
fi
pvesm status --storage ${id}`;
}

/** Storage definitions, which Proxmox shares among its nodes. RBD takes a keyring, CephFS the bare key. */
export const proxmox: ClientSetup = {
  install(client) {
    const { fs, pool, key } = client;
    const protocol = needsV2(client) ? ` --options ${kernelMode(client)}` : "";
    const files = `--fs-name ${fs} --subdir ${pathOf(client)} --content iso,vztmpl,backup,snippets${protocol}`;
    return `${preamble}
work=$(mktemp -d); trap 'rm -r "$work"' EXIT
${pool === null ? "" : addStorage(client, "rbd", keyringText(client), `--pool ${pool} --content images,rootdir`)}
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
