#!/bin/sh
# Unpacks QEMU, its UEFI firmware and the programs that prepare a test's disks, beside the lab's trees.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/../lab/tree-tools.sh"
leave_tree "$@"
log=$trees/log-vm-uefi
mkdir -p "$trees"
bootstrap "$trees/vm-qemu" --variant=extract --include=qemu-system-x86
bootstrap "$trees/vm-uefi" --variant=extract --include=ovmf,mtools,ntfs-3g,fdisk,e2fsprogs,openssh-client,squashfs-tools
