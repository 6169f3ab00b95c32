#!/bin/sh
# Builds the image of the USB stick: stick.sh PACKAGE INSTALLER IMAGE
# It also writes IMAGE.sources, in which each line names source packages as `NAME (= VERSION)`.
# PACKAGE is our Debian package, and INSTALLER is the bundle of src/installer. package-stick.ts is the caller.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/../lab/tree-tools.sh"
[ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "only root can build the image of the stick"
leave_tree "$@"

package=$1 installer=$2 image=$3
files=$here/../../packaging/stick
packages=$(grep -v '^#' "$files/packages.txt" | xargs | tr ' ' ,)
security="deb $(mirror_of trixie-security) trixie-security main non-free-firmware"
base=$trees/stick-tree-$(recipe "$packages $security")
log=$trees/log-stick
mkdir -p "$trees"
exec 7>"$trees/.lock-stick"
flock 7
: >"$log"

# shellcheck disable=SC2016 # The hook's shell expands its argument.
bootstrap "$base" --variant=minbase --architectures=amd64 --components=main,non-free-firmware --include="$packages" \
  --setup-hook="echo '$security' >>\"\$1/etc/apt/sources.list\"" \
  --essential-hook='mkdir -p "$1/usr/share/initramfs-tools/modules.d" && echo squashfs >"$1/usr/share/initramfs-tools/modules.d/stick"' \
  --essential-hook='echo "grub-efi-amd64 grub2/force_efi_extra_removable boolean true" | chroot "$1" debconf-set-selections'

work=$trees/stick-work
root=$work/root
rm -rf --one-file-system "$work"
mkdir "$work"
trap 'rm -rf --one-file-system "$work"' EXIT

# Runs a script in a tree, where /mnt is the work directory. The PID namespace ends any process that it leaves behind.
run_in() { # TREE SCRIPT
  # shellcheck disable=SC2016 # The inner shell expands its own arguments.
  env -i PATH="$PATH" LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive unshare --mount --pid --fork sh -ec \
    'mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; mount --bind "$1" "$0/mnt"; exec chroot "$0" sh -exc "$2"' \
    "$1" "$work" "$2" >>"$log" 2>&1 || stop_with_log "cannot build the image of the stick"
}

say "installing the package in the stick's tree"
cp -a --reflink=auto "$base" "$root"
cp "$package" "$work/package.deb"
# The modes in a checkout depend on the builder's umask.
tar -C "$files/root" --mode=u=rwX,go=rX --owner=0 --group=0 -c . | tar -C "$root" -x
install -m 644 "$installer" "$root/usr/lib/microceph-installer/installer.cjs"
# The last command removes the builder's settings, and everything that would be the same on all machines.
run_in "$root" '
  dpkg --install /mnt/package.deb
  ls /var/cache/microceph-mesh/*.deb
  systemctl enable systemd-networkd getty@tty2
  systemctl disable ssh
  mkdir -p /boot/efi
  ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
  : >/etc/machine-id
  rm -f /etc/apt/sources.list /etc/apt/*/*mmdebstrap /etc/dpkg/*/*mmdebstrap /etc/hostname /etc/ssh/ssh_host_* \
    /var/lib/dbus/machine-id /var/lib/systemd/random-seed /var/log/*.log /var/log/apt/*'

say "compressing the stick's tree"
# Windows before version 10 shows only the first partition of a stick, so the owner's partition comes first.
# Windows damages a table whose first usable sector is sfdisk's default when it moves the table's backup.
sed "s/@TREE@/$(tee "$work/uuid" </proc/sys/kernel/random/uuid)/" "$files/grub.cfg" >"$work/grub.cfg"
# shellcheck disable=SC2016
run_in "$base" '
  cd /mnt
  mksquashfs root tree.img -comp zstd -Xcompression-level 6 -b 1M -no-progress
  mkfs.vfat -n MICROCEPH -C data.img $((32 * 1024))
  mkdir -p efi/EFI/BOOT efi/EFI/debian
  cp /usr/lib/shim/shimx64.efi.signed efi/EFI/BOOT/BOOTX64.EFI
  cp /usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed efi/EFI/BOOT/grubx64.efi
  cp grub.cfg efi/EFI/debian
  cp /boot/vmlinuz-* efi/vmlinuz
  cp /boot/initrd.img-* efi/initrd.img
  mkfs.vfat -F32 -C efi.img $((128 * 1024))
  mcopy -s -i efi.img efi/* ::
  truncate -s %1M tree.img
  truncate -s 1M gap.img
  cat gap.img data.img efi.img tree.img gap.img >stick.img
  printf "%s\n" "label: gpt" "first-lba: 34" "start=1MiB, size=32MiB, type=EBD0A0A2-B9E5-4433-87C0-68B6B72699C7" "size=128MiB, type=uefi" \
    "size=$(($(stat -c %s tree.img) / 512)), type=linux, uuid=$(cat uuid)" | sfdisk --quiet stick.img'
# shellcheck disable=SC2016 # dpkg-query expands the fields.
dpkg-query --admindir="$base/var/lib/dpkg" --show \
  --showformat='${source:Package} (= ${source:Version}), ${Built-Using}, ${Static-Built-Using}\n' >"$image.sources"
mv "$work/stick.img" "$image"
