#!/bin/sh
# The manual's pages, typed after the built snap is installed by a real snapd on a clean Debian 13. The machine is a
# container, because an emulated one is too slow for gateways: snapd filters system calls there, but has no AppArmor.
set -u
root=$(cd "$(dirname "$0")/../../.." && pwd)
. "$root/scripts/package/machine.sh"

# The machine has no way to a store: it gets stand-ins for the snaps that snapd would fetch first.
with_snapd() {
  on apt-get install snapd squashfuse fuse3 && on snap wait system seed.loaded || return 1
  bases=$(node "$root/test/snap/support/built-snap.ts") || return 1
  for base in $bases; do
    cp "$base" "$tree/root/base.snap" && on snap install --dangerous /root/base.snap || return 1
  done
}

check "snap: has a clean tree" clean_tree trixie &&
  check "snap: finds all it needs" inside apt-get install --download-only snapd squashfuse fuse3 ceph-fuse &&
  check "snap: boots" boot &&
  check "snap: has snapd" with_snapd &&
  check "snap: does what the manual's pages say" pages_typed snap "${MICROCEPH_TRIAL_SNAP:-$(ls "$root"/dist/packages/microceph_*.snap)}"
echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" = 0 ]
