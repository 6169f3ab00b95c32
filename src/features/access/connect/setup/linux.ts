import { pathOf } from "../storage-plan.ts";
import {
  type Client,
  type ClientSetup,
  cephFiles,
  confOf,
  type KeyedClient,
  kernelMode,
  labelOf,
  prefersV2,
  removeCephFiles,
  toolOptions,
  userOf,
} from "./client.ts";

const units = "/etc/systemd/system";
const serviceOf = (client: Client): string => `microceph-${labelOf(client)}.service`;
/** The udev rule of ceph-common creates this link. */
const deviceOf = ({ pool, image }: Client): string => `/dev/rbd/${pool}/${image}`;
/** A test that the kernel has mapped this client's image. `rbd map` would map it a second time, with only a warning. */
const isMapped = (client: Client): string =>
  `grep -qs " name=${userOf(client)},.* ${client.pool} ${client.image} -" /sys/bus/rbd/devices/*/config_info`;
const nameUnit = ({ mount }: Client): string => `unit=$(systemd-escape --path ${mount})`;

/** The commands for the file system or for the image, by phase. */
interface Part {
  readonly check: string;
  readonly write: string;
  readonly start: string;
}

const enable = (unit: string): string =>
  `systemctl enable --quiet --now "${unit}" || fail "Cannot start ${unit}. For the reason, run: journalctl -u '${unit}'; dmesg | tail"`;

/**
 * The automount covers a client that boots before the cluster: the next access tries again, and no file can land in the
 * bare directory meanwhile.
 */
function fileSystemPart(client: KeyedClient): Part {
  const { fs, fsid, mount } = client;
  return {
    check: `${nameUnit(client)}
if ! ours "${units}/$unit.mount"; then
  if systemctl cat "$unit.mount" >/dev/null 2>&1 || mountpoint -q ${mount} || [ -n "$(ls -A ${mount} 2>/dev/null)" ]; then
    fail "${mount} is in use. On the cluster, remove this client and connect it again with another --mount."
  fi
fi`,
    write: `write "${units}/$unit.mount" 644 <<EOF
[Unit]
Description=CephFS ${fs}
StartLimitIntervalSec=0
[Mount]
What=${userOf(client)}@${fsid}.${fs}=${pathOf(client)}
Where=${mount}
Type=ceph
Options=conf=${confOf(client)},${kernelMode(client)},recover_session=clean,noatime,nofail,_netdev
[Install]
WantedBy=remote-fs.target
EOF
write "${units}/$unit.automount" 644 <<EOF
[Automount]
Where=${mount}
[Install]
WantedBy=remote-fs.target
EOF`,
    start: `systemctl enable --quiet "$unit.automount"
mountpoint -q ${mount} || systemctl start "$unit.automount" ||
  echo "Warning: without automount support, a mount that fails at boot is not retried." >&2
${enable("$unit.mount")}
echo "The ${client.folder === null ? "" : `folder ${pathOf(client)} of the `}file system ${fs} is mounted on ${mount}."`,
  };
}

/** rbdmap.service is not used: it never retries, and it cannot tell equally named images of two clusters apart. */
function imagePart(client: KeyedClient): Part {
  const { pool, image } = client;
  const protocol = prefersV2(client) ? ` --options ${kernelMode(client)}` : "";
  return {
    check: `[ ! -e ${deviceOf(client)} ] || ours ${units}/${serviceOf(client)} ||
  fail "${deviceOf(client)} is in use. Unmap it, or remove this client on the cluster and connect it again with another --image."`,
    write: `write ${units}/${serviceOf(client)} 644 <<EOF
[Unit]
Description=RBD image ${pool}/${image}
Wants=network-online.target
After=network-online.target rbdmap.service
StartLimitIntervalSec=0
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c '${isMapped(client)} || exec $(command -v rbd) ${toolOptions(client)} device map ${pool}/${image}${protocol}'
ExecStop=$(command -v rbd) ${toolOptions(client)} device unmap ${deviceOf(client)}
TimeoutStartSec=180
Restart=on-failure
RestartSec=10
[Install]
WantedBy=multi-user.target
EOF`,
    start: `${enable(serviceOf(client))}
echo "The image ${pool}/${image} is mapped as ${deviceOf(client)} by ${serviceOf(client)}."`,
  };
}

/** The kernel's CephFS and RBD clients, started by systemd. The image is never formatted. */
export const linux: ClientSetup = {
  install(client) {
    const parts = [
      ...(client.fs === null ? [] : [fileSystemPart(client)]),
      ...(client.image === null ? [] : [imagePart(client)]),
    ];
    const phase = (name: keyof Part): string => parts.map((part) => part[name]).join("\n");
    return `as_root
[ -d /run/systemd/system ] || fail "This machine does not run systemd."
${phase("check")}
have rbd && have mount.ceph || packages ceph-common
${cephFiles(client)}
${phase("write")}
systemctl daemon-reload
${phase("start")}`;
  },

  undo(client) {
    const { fs, mount, image } = client;
    const service = serviceOf(client);
    const unmount = `${nameUnit(client)}
if ours "${units}/$unit.mount"; then
  systemctl stop "$unit.mount" || fail "${mount} is busy. Close its files, then paste this script again."
  systemctl disable --quiet --now "$unit.mount" "$unit.automount"
  remove "${units}/$unit.automount" "${units}/$unit.mount"
fi`;
    // Stopping the unit reports no error when the device is busy, so the image is unmapped first.
    const unmap = `if ours ${units}/${service}; then
  if ${isMapped(client)}; then
    rbd ${toolOptions(client)} device unmap ${deviceOf(client)} || fail "Unmount ${deviceOf(client)}, then paste this script again."
  fi
  systemctl disable --quiet --now ${service}
  systemctl reset-failed ${service} 2>/dev/null || true
  remove ${units}/${service}
fi`;
    return `as_root
${fs === null ? "" : unmount}
${image === null ? "" : unmap}
systemctl daemon-reload
${removeCephFiles(client)}
echo "The setup is removed.${image === null ? "" : ` Delete any line for ${deviceOf(client)} from /etc/fstab.`}"`;
  },
};
