#!/bin/sh
# Builds the disk image of a Debian 13 virtual machine, and unpacks the QEMU that runs it, beside the lab's trees:
#   image.sh NAME STAMP ARCHITECTURE PACKAGES SETUP [HOST_PATH GUEST_PATH]…
# PACKAGES is a list separated by spaces. SETUP is a shell script that runs in the tree after the files are copied.
# The image vm-NAME is rebuilt when STAMP changes. Images with the same PACKAGES share one tree. image.ts is the caller.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/../lab/tree-tools.sh"
[ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "only root can build the image of a virtual machine"

leave_tree "$@"

name=$1 stamp=$2 architecture=$3 packages=$4 setup=$5
shift 5
case $architecture in
  amd64) kernel=linux-image-amd64 qemu=vm-qemu emulator=qemu-system-x86 ;;
  # This kernel has the 16 KiB pages of a Raspberry Pi 5. A program that runs on it also runs with 4 KiB pages.
  arm64) kernel=linux-image-arm64-16k qemu=vm-qemu-arm64 emulator=qemu-system-arm ;;
esac
base="$kernel initramfs-tools systemd-sysv udev dbus kmod iproute2 iputils-ping procps e2fsprogs netbase
libnss-myhostname"
tree=$trees/vm-tree-$(recipe "$base $packages")
image=$trees/vm-image-$name
log=$trees/log-vm-$name

run_setup() { # ROOT
  printf '#!/bin/sh\nexit 101\n' >"$1/usr/sbin/policy-rc.d"
  chmod 755 "$1/usr/sbin/policy-rc.d"
  cat /etc/resolv.conf >"$1/etc/resolv.conf" 2>/dev/null || true
  # The PID namespace ends any process that the script leaves behind.
  # shellcheck disable=SC2016,SC2086 # The inner shell expands its own arguments.
  DEBIAN_FRONTEND=noninteractive LANG=C.UTF-8 $emulate unshare --mount --pid --fork sh -c \
    'mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && exec chroot "$0" sh -ec "$1"' "$1" "$setup" \
    >>"$log" 2>&1 || stop_with_log "the setup script of the image $name failed"
  rm "$1/usr/sbin/policy-rc.d"
}

mkdir -p "$trees"
exec 7>"$trees/.lock-vm-image-$name"
flock 7
: >"$log"
bootstrap "$trees/$qemu" --variant=extract --include="$emulator"
if [ "$(cat "$image/stamp" 2>/dev/null)" = "$stamp" ]; then exit 0; fi

if [ "$architecture" != amd64 ]; then
  emulate="sh $here/foreign.sh $architecture"
  # The first call unpacks qemu-user.
  $emulate true
fi

# An initramfs with only the drivers of the root disk is quick to build and to unpack.
# shellcheck disable=SC2016,SC2086
bootstrap "$tree" --variant=minbase --include="$(echo $base $packages | tr ' ' ,)" \
  --architectures="$architecture" --skip=check/qemu \
  --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"' \
  --essential-hook='echo MODULES=list >"$1/etc/initramfs-tools/conf.d/vm"' \
  --essential-hook='printf "%s\n" virtio_pci virtio_blk virtio_console ext4 >"$1/usr/share/initramfs-tools/modules.d/vm"'

say "building $image"
rm -rf --one-file-system "$image.new"
mkdir "$image.new"
root=$image.new/root
cp -a --reflink=auto "$tree" "$root"
while [ $# -gt 0 ]; do
  mkdir -p "$root$(dirname "$2")"
  cp -RH --preserve=mode --no-target-directory "$1" "$root$2"
  shift 2
done
install -D -m 644 "$here/agent.sh" "$root/opt/microceph-vm/agent.sh"
install -m 644 "$here/agent.service" "$root/etc/systemd/system/microceph-vm.service"
# The host name and the address come from the kernel's command line, so one image serves many machines.
$emulate chroot "$root" systemctl --quiet enable microceph-vm systemd-networkd systemd-network-generator >>"$log" 2>&1
# Under emulation, a login prompt and periodic jobs would take processor time from the test.
$emulate chroot "$root" systemctl --quiet mask serial-getty@.service getty.target timers.target >>"$log" 2>&1
echo '/dev/vda / ext4 defaults 0 0' >"$root/etc/fstab"
if [ -n "$setup" ]; then run_setup "$root"; fi
rm -f "$root/etc/hostname" "$root/var/lib/dbus/machine-id"
: >"$root/etc/resolv.conf"
: >"$root/etc/machine-id"
cp "$root"/boot/vmlinuz-* "$image.new/vmlinuz"
cp "$root"/boot/initrd.img-* "$image.new/initrd"
mkfs.ext4 -q -d "$root" "$image.new/root.img" 16G >>"$log" 2>&1 || stop_with_log "cannot create the disk of the image $name"
rm -rf --one-file-system "$root" "$image"
echo "$stamp" >"$image.new/stamp"
mv "$image.new" "$image"
