#!/bin/sh
# npm run test:snap [-- vitest arguments]: the snap on three hosts of the lab, and with a real snapd in a virtual machine;
# without arguments also the manual's pages (pages.sh).
# MICROCEPH_TRIAL_SNAP: an image that is there already; else it is built. Needs root, and Debian's archive the first time.
set -eu
root=$(cd "$(dirname "$0")/../../.." && pwd)
[ "$(id -u)" = 0 ] || {
  echo "Error: the image is mounted by root [NEEDS_ROOT]" >&2
  exit 3
}
sh "$root/scripts/setup.sh" --quiet --with-vm
[ -n "${MICROCEPH_TRIAL_SNAP:-}" ] || sh "$root/scripts/package/build-for-tests.sh" snap
cd "$root"
case "${1:-}" in */pages.sh) exec sh "$1" ;; esac
vitest="node node_modules/vitest/vitest.mjs run --project snap --passWithNoTests"
# The lab needs a tree's programs; the base snap and the virtual machine need this machine's apt and QEMU.
node test/snap/support/built-snap.ts >/dev/null
sh scripts/lab/in-tree.sh $vitest --exclude '**/{base,machine}.test.ts' "$@"
$vitest --exclude '**/lab.test.ts' "$@"
[ $# != 0 ] || exec sh scripts/package/snap/pages.sh
