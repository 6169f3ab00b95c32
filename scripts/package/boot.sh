#!/bin/sh
# boot.sh TREE [HOSTNAME]: run systemd in a Debian tree, as a container. The caller provides new namespaces.
# With HOSTNAME, the caller has also set up the network. Otherwise the machine gets a link to nobody.
# MICROCEPH_TRIAL_DISKS lists the block devices that the machine gets.
set -eu
tree=$1
mount --make-rprivate /
mount --bind "$tree" "$tree"
mount -t proc proc "$tree/proc"
# The kernel and its devices are the real machine's: packages and udev leave them as they are.
mount --bind "$tree/proc/sys/net" "$tree/proc/sys/net"
mount --rbind "$tree/proc/sys" "$tree/proc/sys"
mount -o remount,bind,ro "$tree/proc/sys"
mount -t sysfs -o ro sysfs "$tree/sys"
mount -t tmpfs tmpfs "$tree/sys/fs/cgroup"
mount -t cgroup2 cgroup2 "$tree/sys/fs/cgroup"
mount -t tmpfs -o mode=755 tmpfs "$tree/dev"
for device in null zero full random urandom tty; do
  touch "$tree/dev/$device"
  mount --bind "/dev/$device" "$tree/dev/$device"
done
if [ -e /dev/fuse ]; then
  touch "$tree/dev/fuse"
  mount --bind /dev/fuse "$tree/dev/fuse"
fi
for disk in ${MICROCEPH_TRIAL_DISKS:-}; do cp -a "$disk" "$tree$disk"; done
mkdir "$tree/dev/pts" "$tree/dev/shm"
mount -t devpts -o newinstance,ptmxmode=0666 devpts "$tree/dev/pts"
ln -s pts/ptmx "$tree/dev/ptmx"
ln -s /proc/self/fd "$tree/dev/fd"
mount -t tmpfs tmpfs "$tree/dev/shm"
mount -t tmpfs -o mode=755 tmpfs "$tree/run"
# Containers share the kernel's boot ID, so a reboot would go unnoticed.
cat /proc/sys/kernel/random/uuid >"$tree/dev/.boot-id"
mount --bind "$tree/dev/.boot-id" "$tree/proc/sys/kernel/random/boot_id"
hostname "${2:-node1}"
ip link set lo up
if [ $# = 1 ]; then
  ip link add lan0 type veth peer name other0
  ip link set other0 up
  ip addr add 10.97.0.1/24 dev lan0
  ip link set lan0 up
fi
# Not chroot: a program that enters a mount namespace, as each of a snap does, would be in the real machine's root.
cd "$tree"
pivot_root . mnt
umount --lazy /mnt
mount --make-rshared /
exec env -i container=trial PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --unit=multi-user.target
