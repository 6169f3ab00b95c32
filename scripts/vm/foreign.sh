#!/bin/sh
# Runs a command for which the programs of another architecture are executable, through qemu-user:
#   foreign.sh ARCHITECTURE COMMAND [ARGUMENT…]
# The handler is registered in a user namespace of the command's own (Linux 6.7), so this machine's handlers do not
# change. The namespace maps every user to itself. The command has its own mounts, and cannot create device nodes.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/../lab/tree-tools.sh"
qemu=$trees/vm-qemu-user

if [ "$1" = --inside ]; then
  handler=$2
  shift 2
  handlers=/proc/sys/fs/binfmt_misc
  mount -t binfmt_misc binfmt_misc $handlers || fail PROGRAM_FAILED 1 "emulating another architecture needs Linux 6.7 or later"
  # Debian's line has the flag F, so the kernel opens the emulator now, and it also works in a chroot.
  sed "s|:/usr/|:$qemu/usr/|" "$qemu/usr/share/qemu/binfmt.d/qemu-$handler.conf" >$handlers/register
  exec "$@"
fi

# QEMU's default processors have features that are slow to emulate, such as pointer authentication.
case $1 in
  arm64) handler=aarch64 && export QEMU_CPU=cortex-a72 ;;
  ppc64el) handler=ppc64le ;;
  *) handler=$1 ;;
esac
shift
[ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "only root can emulate another architecture"
mkdir -p "$trees"
log=$trees/log-vm-qemu-user
bootstrap "$qemu" --variant=extract --include=qemu-user

# Only a process outside the namespace may map more than one user.
(
  while [ "$(readlink /proc/$$/ns/user)" = "$(readlink /proc/self/ns/user)" ]; do sleep 0.05; done
  for map in gid_map uid_map; do echo '0 0 65536' >/proc/$$/$map; done
) &
# A program has root's capabilities only if it starts after root has been mapped.
exec unshare --user --mount sh -c 'until grep -q . /proc/self/uid_map; do sleep 0.05; done; exec sh "$@"' sh \
  "$0" --inside "$handler" "$@"
