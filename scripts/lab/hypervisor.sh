#!/bin/sh
# Builds a tree of Debian 13 with libvirt, QEMU and Glance's store for test/long/hypervisor.test.ts, and prints its path.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/tree-tools.sh"
[ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "only root can build the tree with libvirt"
leave_tree "$@"

packages=libvirt-daemon,libvirt-daemon-log,libvirt-clients,libvirt-daemon-driver-qemu,libvirt-daemon-driver-secret
packages=$packages,libvirt-daemon-driver-storage-rbd,qemu-system-x86,qemu-block-extra,ceph-common,python3-glance-store
tree=$trees/hypervisor-$(recipe "$packages")
log=$trees/log-hypervisor
mkdir -p "$trees"
bootstrap "$tree" --variant=essential --include="$packages"
echo "$tree"
