import { hash } from "node:crypto";
import { hostOf } from "#ceph/plan/moves.ts";
import {
  type Client,
  type ClientSetup,
  cephFiles,
  confOf,
  type KeyedClient,
  labelOf,
  plainEndpoints,
  removeCephFiles,
  userOf,
} from "./client.ts";

const preamble = `as_root
have virsh || fail "libvirt is not installed on this machine."
export LIBVIRT_DEFAULT_URI=qemu:///system`;

/** The UUIDs are stable, so a second paste updates the objects, and guests can migrate between hosts. */
function uuidOf({ fsid, name }: Client, purpose: "secret" | "pool"): string {
  const hex = hash("sha256", `${fsid} ${name} ${purpose}`);
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");
}

function poolXml(client: KeyedClient): string {
  const hosts = plainEndpoints(client).map(
    (endpoint) => `    <host name='${hostOf(endpoint)}' port='${endpoint.split(":").at(-1)}'/>`,
  );
  return `<pool type='rbd'>
  <name>${labelOf(client)}</name>
  <uuid>${uuidOf(client, "pool")}</uuid>
  <source>
    <name>${client.pool}</name>
${hosts.join("\n")}
    <auth type='ceph' username='${userOf(client)}'><secret uuid='${uuidOf(client, "secret")}'/></auth>
  </source>
</pool>`;
}

/** The disk names no monitors. QEMU reads them from the configuration file, which a later paste updates for all guests. */
function diskXml(client: Client): string {
  return `<disk type='network' device='disk'>
  <driver name='qemu' type='raw' discard='unmap'/>
  <source protocol='rbd' name='${client.pool}/disk1'>
    <config file='${confOf(client)}'/>
    <auth username='${userOf(client)}'><secret type='ceph' uuid='${uuidOf(client, "secret")}'/></auth>
  </source>
  <target dev='vdb' bus='virtio'/>
</disk>`;
}

/** A secret and a storage pool in the system instance of libvirt. */
export const libvirt: ClientSetup = {
  install(client) {
    const label = labelOf(client);
    const secret = uuidOf(client, "secret");
    return `${preamble}
have rados || packages ceph-common
types=$(virsh pool-capabilities)
if ! echo "$types" | grep -q "type='rbd' supported='yes'"; then
  packages libvirt-daemon-driver-storage-rbd qemu-block-extra
  systemctl try-restart libvirtd.service
fi
${cephFiles(client)}
work=$(mktemp -d); trap 'rm -r "$work"' EXIT
cat >"$work/secret.xml" <<EOF
<secret ephemeral='no' private='yes'>
  <uuid>${secret}</uuid>
  <usage type='ceph'><name>${label}</name></usage>
</secret>
EOF
cat >"$work/pool.xml" <<EOF
${poolXml(client)}
EOF
printf %s '${client.key}' >"$work/key"
virsh -q secret-define "$work/secret.xml"
virsh -q secret-set-value ${secret} --file "$work/key"
virsh -q pool-define "$work/pool.xml"
virsh -q pool-autostart ${label}
virsh -q pool-list --uuid | grep -q ${uuidOf(client, "pool")} || virsh -q pool-start ${label}
cat <<EOF
The storage pool ${label} is ready. Create a disk with: virsh vol-create-as ${label} disk1 20G
Attach the disk to a guest with this XML:
${diskXml(client)}
EOF`;
  },

  undo(client) {
    const pool = uuidOf(client, "pool");
    const secret = uuidOf(client, "secret");
    return `${preamble}
guests=$(virsh -q list --all --uuid)
for guest in $guests; do
  if virsh dumpxml "$guest" | grep -q ${secret}; then
    fail "The guest $(virsh -q domname "$guest") still has a disk in this pool. Detach the disk first."
  fi
done
if virsh -q pool-list --uuid | grep -q ${pool}; then virsh -q pool-destroy ${pool}; fi
if virsh -q pool-list --all --uuid | grep -q ${pool}; then virsh -q pool-undefine ${pool}; fi
if virsh -q secret-list | grep -q ${secret}; then virsh -q secret-undefine ${secret}; fi
${removeCephFiles(client)}
echo "The setup is removed."`;
  },
};
