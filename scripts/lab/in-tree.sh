#!/bin/sh
# Run a command with the programs of the newest release of Ceph that can be had (tree.sh) in the place of the machine's:
# in-tree.sh [--with-clients] COMMAND [ARG…]
# Only /usr and /etc are other ones, and only for the command and what it starts. Who is not root gets a machine of his
# own (machine.sh).
set -eu
here=$(cd "$(dirname "$0")" && pwd)
with=
if [ "$1" = --with-clients ]; then
  with=$1
  shift
fi
if [ -n "${MICROCEPH_LAB_IN_TREE:-}" ]; then exec "$@"; fi
MICROCEPH_LAB_IN_TREE=$(sh "$here/tree.sh" --quiet $with)
PATH=$(sh "$here/copy-node.sh"):$PATH
export MICROCEPH_LAB_IN_TREE
if [ "$(id -u)" != 0 ]; then exec sh "$here/machine.sh" "$@"; fi
# A lab's network is a mount below /run/netns (ip-netns(8)), which the next run has to find: of all mounts that one alone
# is shared with the machine.
mkdir -p /run/netns
(
  flock 9
  mountpoint -q /run/netns || mount --bind /run/netns /run/netns
  mount --make-shared /run/netns
) 9</run/netns
exec unshare --mount --propagation unchanged sh "$here/bind-tree.sh" "$@"
